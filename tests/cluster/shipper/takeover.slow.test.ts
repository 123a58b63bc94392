// `ship` takes over from `publish --follow` of release 0.8, and `publish` imports again what that release has imported.

import fs from 'node:fs'
import path from 'node:path'
import { gzipSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { directoryOfFile } from '../../fixture.ts'
import { codeOf } from '../../released/releases.ts'
import { dated, machine, waiting } from './shipper.ts'

const released = await import(
  path.join(codeOf('5556d54', directoryOfFile()), 'tests/cluster/shipper/shipper.ts')
)

const BLIND = { through: { seen: released.refusing('forbidden') } }

function upgraded() {
  const world = machine()
  const written: string[] = []
  /** Each release knows only its own classes of payloads and errors. */
  async function publishOld({ paths = ['app.log'], ...options }): Promise<void> {
    const old = new released.MapCluster()
    const { errors } = await released.ship(old, paths.map(world.at), options)
    expect(errors).toBe(0)
    for (const event of old.stored.values())
      await world.cluster.publish({ ...event, payload: JSON.parse(event.payload.json) })
  }
  function log(): void {
    const lines = [0, 1].flatMap((at) => {
      const number = written.length + at
      return [dated(`failed ${number}`), `\tat frame(${number})`]
    })
    written.push(...lines)
    world.write(...lines)
  }
  const stored = () => world.lines().flatMap((text) => text.split('\n'))
  return { ...world, written, publishOld, log, stored }
}

const ROTATIONS: Record<string, (file: string) => void> = {
  grows: () => {},
  'is renamed': (file) => fs.renameSync(file, `${file}.1`),
  'is compressed and truncated': (file) => {
    fs.writeFileSync(`${file}.1.gz`, gzipSync(fs.readFileSync(file)))
    fs.truncateSync(file)
  },
}

describe.each([
  ['FILE --parse', {}],
  ['FILE', { parse: false }],
  ['FILE --parse --source', { source: 'web' }],
  ['FILE --parse, without the right read', BLIND],
  ['FILE, without the right read', { ...BLIND, parse: false }],
  ['FOLDER', { paths: ['.'], parse: false }],
  ['GLOB --parse', { paths: ['*.log'] }],
])('after publish --follow %s', (_, old) => {
  describe.each(Object.entries(ROTATIONS))('of a log that then %s', (_, rotate) => {
    async function takeOver(end: readonly unknown[], expires: boolean, steps?: unknown[]) {
      const { publishOld, publish, log, file, cluster, written, stored, tick } = upgraded()
      log()
      await publishOld({ ...old, steps: [...waiting(12), log, ...waiting(3), ...end] })
      const expired = expires ? stored() : []
      if (expires) cluster.expire()
      log()
      tick()
      rotate(file)
      log()

      const { errors } = await publish({
        paths: old.paths,
        source: old.source,
        isShip: true,
        steps,
      })

      expect(errors).toBe(0)
      expect([...expired, ...stored()].sort()).toEqual(written.sort())
    }

    test('ship stores each line once', () => takeOver([], false, waiting(9)))
    test('also after a kill', () => takeOver([released.kill], false, waiting(9)))
    test('also if the ids have expired', () => takeOver([], true, waiting(9)))
    test('and so does ship --once', () => takeOver([], true))
  })
})

test('ship fills the gap that a follower without the right read has left after a restore', async () => {
  const { publishOld, publish, log, cluster, written, stored } = upgraded()
  log()
  log()
  await publishOld({ ...BLIND, steps: waiting(3) })
  cluster.stored.delete([...cluster.stored.keys()][4])
  cluster.stored.delete([...cluster.stored.keys()][4])

  await publish({ steps: waiting(3) })

  expect(stored().sort()).toEqual(written.sort())
})

describe.each([true, false])('after an import of release 0.8, with --parse: %s', (parse) => {
  test.each([
    ['the file', ['app.log'], {}],
    ['its folder', ['.'], {}],
    ['its folder', ['.'], { isShip: true, parse: true }],
    ['a glob', ['*.log'], { isShip: true, parse: true }],
  ])('of %s %j, %j adds only the new lines', async (_, paths, options) => {
    const { publishOld, publish, log, written, stored } = upgraded()
    log()
    await publishOld({ paths, parse })
    log()

    const { errors } = await publish({ parse, ...options, ...(options.isShip && { paths }) })

    expect([errors, stored()]).toEqual([0, written])
  })

  test('its compressed copy adds nothing', async () => {
    const { publishOld, publish, log, file } = upgraded()
    log()
    await publishOld({ parse })
    ROTATIONS['is compressed and truncated']!(file)

    expect(await publish({ parse, paths: ['app.log.1.gz'] })).toMatchObject({
      accepted: 0,
      errors: 0,
    })
  })
})
