// Log files that begin in the same way each time. A line is lost if a new one gets the id of an old one,
// and stored twice if an old one gets another id.

import {
  appendFileSync,
  mkdtempSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { lineInput } from '../../../cluster/publish/input.ts'
import { Lives } from '../../../cluster/publish/lives.ts'
import type { OutgoingEvent } from '../../../cluster/publish/outgoing.ts'

const OPTIONS = { topic: 'boots', source: '', fileId: null }
const BOOT = 'service started\nlistening\n'

let directory: string
let file: string
/** The ids of all events that the cluster has. */
let stored: Set<string>

beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'sekali-lives-'))
  file = path.join(directory, 's.log')
  stored = new Set()
  vi.stubEnv('XDG_STATE_HOME', path.join(directory, 'state'))
})

afterEach(() => {
  vi.unstubAllEnvs()
  rmSync(directory, { recursive: true, force: true })
})

/** `sekali publish --lines FILE`. With steps it follows the file, and each step changes it. */
async function publish(options: { emptied?: boolean; steps?: (() => void)[]; at?: string } = {}) {
  const { emptied = false, steps, at = file } = options
  const left = [...(steps ?? [])]
  let isAsked = false
  const stop = {
    asked: new Promise<void>(() => {}),
    isAsked: () => isAsked,
    sleep: async () => {
      isAsked = left.length === 0
      left.shift()?.()
    },
  }
  const wanted = { path: at, follow: steps !== undefined, complete: false, emptied }
  const { source, notes } = await lineInput(wanted, OPTIONS, stop as never)
  let accepted = 0
  for await (const item of source) {
    if (item.type === 'barrier') continue
    const { event_id: id } = (item as OutgoingEvent).event
    if (!stored.has(id)) accepted += 1
    stored.add(id)
  }
  return { accepted, note: notes!()[0] ?? null }
}

test('the same file gives nothing new, also after it has grown, was renamed, or both', async () => {
  writeFileSync(file, BOOT)
  expect(await publish()).toEqual({ accepted: 2, note: null })
  expect(await publish()).toEqual({ accepted: 0, note: null })

  appendFileSync(file, 'ready\n')
  expect(await publish()).toEqual({ accepted: 1, note: null })

  renameSync(file, `${file}.1`)
  appendFileSync(`${file}.1`, 'stopped\n')
  expect(await publish({ at: `${file}.1` })).toEqual({ accepted: 1, note: null })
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
  expect(note).toContain('publish it with --emptied')

  expect(await publish({ emptied: true })).toEqual({ accepted: 2, note: null })
  expect(await publish({ emptied: true })).toEqual({ accepted: 0, note: null })
  expect(await publish()).toEqual({ accepted: 0, note: null })
})

test('lines that come while the file is followed are stored each time it is emptied', async () => {
  writeFileSync(file, BOOT)
  const boot = [() => truncateSync(file), () => appendFileSync(file, BOOT)]

  expect(await publish({ steps: [...boot, ...boot] })).toEqual({ accepted: 6, note: null })
  expect(await publish({ steps: [] })).toEqual({ accepted: 0, note: null })
})

test('without a place to remember files, the user is told', async () => {
  writeFileSync(path.join(directory, 'state'), 'not a directory')
  writeFileSync(file, BOOT)

  const { accepted, note } = await publish()

  expect(accepted).toBe(2)
  expect(note).toContain('XDG_STATE_HOME')
})

test('two commands that follow one file give its lines the same ids after it was emptied', () => {
  writeFileSync(file, BOOT)
  const inode = String(statSync(file, { bigint: true }).ino)
  let nowMs = 1
  const follower = () => new Lives(file, { emptied: false, nowMs: () => nowMs++ })
  const begin = (lives: Lives, isNew: boolean) => lives.begin(inode, Buffer.from('started'), isNew)
  const [quick, slow] = [follower(), follower()]
  const first = [begin(quick, false), begin(slow, false)]

  writeFileSync(file, BOOT)
  const second = begin(quick, true)
  slow.read(BOOT.length - 1) // still of the life before

  expect(first).toEqual([inode, inode])
  expect(second).not.toBe(inode)
  expect([begin(slow, true), begin(follower(), false)]).toEqual([second, second])
})
