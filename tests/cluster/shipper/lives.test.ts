// Log files that begin in the same way each time. A line is lost if a new one gets the id of an old one,
// and stored twice if an old one gets another id.

import { appendFileSync, renameSync, truncateSync, utimesSync, writeFileSync } from 'node:fs'
import { beforeEach, expect, test } from 'vitest'
import { idle, machine } from './shipper.ts'

const BOOT = 'service started\nlistening\n'

let world: ReturnType<typeof machine>
let file: string

beforeEach(() => {
  world = machine()
  file = world.file
})

async function publish(options = {}) {
  const { accepted, told } = await world.publish({ parse: 'steps' in options, ...options })
  return { accepted, note: told.find((text) => !text.includes('--time-format')) ?? null }
}

test('the same file gives nothing new, also after it has grown, was renamed, or both', async () => {
  writeFileSync(file, BOOT)
  expect(await publish()).toEqual({ accepted: 2, note: null })
  expect(await publish()).toEqual({ accepted: 0, note: null })

  appendFileSync(file, 'ready\n')
  expect(await publish()).toEqual({ accepted: 1, note: null })

  renameSync(file, `${file}.1`)
  appendFileSync(`${file}.1`, 'stopped\n')
  expect(await publish({ paths: ['app.log.1'] })).toEqual({ accepted: 1, note: null })
})

test('a file that was emptied and has fewer or other lines since is a new one', async () => {
  writeFileSync(file, `${BOOT}ready\n`)
  expect(await publish()).toMatchObject({ accepted: 3 })

  truncateSync(file)
  appendFileSync(file, BOOT)
  expect(await publish()).toEqual({ accepted: 2, note: null })
  expect(await publish()).toEqual({ accepted: 0, note: null })

  writeFileSync(file, `${BOOT}failed, and a longer line\n`)
  expect(await publish()).toMatchObject({ accepted: 1 })
})

test('a file that was written since and looks the same is told, and --emptied stores its lines', async () => {
  writeFileSync(file, BOOT)
  await publish()
  writeFileSync(file, BOOT)
  utimesSync(file, new Date(), new Date(Date.now() + 1_000))

  const { accepted, note } = await publish()
  expect(accepted).toBe(0)
  expect(note).toContain('again with --emptied')

  expect(await publish({ emptied: true })).toEqual({ accepted: 2, note: null })
  expect(await publish({ emptied: true })).toEqual({ accepted: 0, note: null })
  expect(await publish()).toEqual({ accepted: 0, note: null })
})

test('lines that come while the file is followed are stored each time it is emptied', async () => {
  writeFileSync(file, BOOT)
  const boot = [() => truncateSync(file), () => appendFileSync(file, BOOT)]

  expect(await publish({ steps: [...boot, ...boot] })).toEqual({
    accepted: 6,
    note: expect.stringContaining('was emptied'),
  })
  expect(await publish({ steps: [] })).toEqual({ accepted: 0, note: null })
})

test('without a place to remember files, the user is told', async () => {
  writeFileSync(world.state, 'not a directory')
  writeFileSync(file, BOOT)

  const { accepted, note } = await publish()

  expect(accepted).toBe(2)
  expect(note).toContain('XDG_STATE_HOME')
})

test('two commands that follow one file give its lines the same ids after it was emptied', async () => {
  writeFileSync(file, `${BOOT}ready\n`)
  const quick = () => publish({ steps: [() => writeFileSync(file, BOOT), idle] })

  await publish({ steps: [quick, idle] })
  await publish()

  expect(world.lines()).toHaveLength(5)
})
