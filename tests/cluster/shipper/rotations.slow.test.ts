// A model of a log and its rotation: at any step of either, the follower may look, stop, or be killed.
// The first run is the code of release 0.5, and each later one is `ship`, or `publish --follow` of release 0.8.

import fs from 'node:fs'
import path from 'node:path'
import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Registry } from '../../../cluster/shipper/files/registry.ts'
import { Sightings } from '../../../cluster/shipper/files/sightings.ts'
import { OtherIds } from '../../../cluster/shipper/lines/other-ids.ts'
import { Records } from '../../../cluster/shipper/lines/records.ts'
import { LineStore, Rest } from '../../../cluster/shipper/lines/stored-lines.ts'
import { directoryOfFile } from '../../fixture.ts'
import fc from '../../properties.ts'
import { codeOf } from '../../released/releases.ts'
import { drawn, volume } from '../../volume.ts'
import * as present from './shipper.ts'

const { dated, machine, waiting } = present
const released = await import(
  path.join(codeOf('856617d', directoryOfFile()), 'tests/cluster/publish/shipper.ts')
)

const following = await import(
  path.join(codeOf('5556d54', directoryOfFile()), 'tests/cluster/shipper/shipper.ts')
)

/** `code` is one of the three. Each knows only its own classes of payloads and errors. */
function runOf(code, world, { paths, arriving = Number.POSITIVE_INFINITY, ...options }) {
  const cluster = new code.MapCluster()
  cluster.stored = world.cluster.stored
  let left = arriving
  const through = {
    publish: (event) => (left-- > 0 ? cluster.publish(event) : code.refusing('outcome_unknown')()),
    get: (topic, id) => cluster.get(topic, id).then((event) => (event?.isErased ? null : event)),
  }
  return code.ship(cluster, paths.map(world.at), { ...options, through })
}

/** Each `yield` is a moment at which the follower can see the directory. */
function* life({ file, write, tick }, { actions, hasTimes, hasBanner, isWrapped }, written) {
  let rotated = []
  const log = (text, stream = 'stdout') => {
    // A rotation takes a second. A file that begins with the same line at the same time is a copy, by definition.
    const second = String(rotated.length).padStart(2, '0')
    written.push(isWrapped ? `2026-03-04T10:00:${second}Z ${stream} F ${text}` : text)
    write(written.at(-1))
  }
  const record = (stream) =>
    log(hasTimes ? dated(written.length) : `ERROR ${written.length}`, stream)
  for (const [action, flag] of [['start'], ...actions]) {
    const stream = flag ? 'stderr' : 'stdout'
    if (action === 'create' || action === 'copytruncate') {
      tick()
      for (const [at, ending] of [...rotated.entries()].reverse())
        fs.renameSync(`${file}.${at + 1}${ending}`, `${file}.${at + 2}${ending}`)
      rotated = [flag ? '.gz' : '', ...rotated]
      const bytes = fs.readFileSync(file)
      if (action === 'create') fs.renameSync(file, `${file}.1`)
      else yield* slowly(`${file}.1`, bytes)
      tick()
      yield fs.writeFileSync(file, '')
      if (flag) {
        yield* slowly(`${file}.1.gz`, gzipSync(bytes))
        yield fs.rmSync(`${file}.1`)
      }
    }
    if (action === 'frame') log(`\tat frame(${written.length})`, stream)
    else if (action === 'half line') {
      record(stream)
      const rest = fs.readFileSync(file).subarray(flag ? -1 : -3)
      yield fs.truncateSync(file, fs.statSync(file).size - rest.length)
      fs.appendFileSync(file, rest)
    } else {
      if (action !== 'record' && hasBanner) yield log('shop 1.0')
      record(stream)
    }
    yield
  }
}

function* slowly(file, bytes) {
  yield fs.writeFileSync(file, bytes.subarray(0, bytes.length / 2))
  yield fs.appendFileSync(file, bytes.subarray(bytes.length / 2))
}

const history = fc.record({
  actions: fc.array(
    fc.tuple(
      fc.constantFrom('record', 'frame', 'frame', 'half line', 'create', 'copytruncate'),
      fc.boolean(),
    ),
    { maxLength: 14, size: 'max' },
  ),
  runs: fc.array(
    fc.record({
      /** How many steps the log makes before the start, and between two looks. */
      gaps: fc.array(fc.integer({ min: 1, max: 6 }), { minLength: 1, maxLength: 5 }),
      isKilled: fc.boolean(),
      isShip: fc.boolean(),
      /** So many of its publishes arrive. */
      arriving: fc.oneof(fc.nat(4), fc.constant(1_000)),
    }),
    { maxLength: 5 },
  ),
  paths: fc.constantFrom(['app.log'], ['*.log'], ['.']),
  ...{ hasTimes: fc.boolean(), hasBanner: fc.boolean(), isWrapped: fc.boolean() },
})

const EMPTIED_AND_RENAMED = {
  actions: [['copytruncate'], ['create']],
  runs: [{ gaps: [1], arriving: 1 }],
  paths: ['app.log'],
}

const EMPTIED_AND_RENAMED_WHILE_OPEN = {
  ...EMPTIED_AND_RENAMED,
  runs: [{ gaps: [1] }, { gaps: [1, 4], isShip: true }],
}

/** `erases`: after each run, the cluster forgets all content, and keeps the ids. */
async function play({ runs, paths, source, ...program }, erases = false) {
  const [world, written] = [machine(), []]
  const log = life(world, program, written)
  const advance = (steps) => () => Array.from({ length: steps }, () => log.next())

  for (const [place, run] of runs.entries()) {
    const [before, ...gaps] = run.gaps
    const { isKilled, arriving, isShip } = run
    const code = place === 0 ? released : isShip ? present : following
    advance(before)()
    const steps = [...gaps.map(advance), ...(isKilled ? [code.kill] : [])]
    await runOf(code, world, { paths, steps, arriving, isShip, source })
    for (const event of world.cluster.stored.values()) event.isErased = erases
  }
  Array.from(log)
  const steps = waiting(9)
  const last = await runOf(present, world, { paths, steps, source })
  const stored = world.lines().flatMap((text) => text.split('\n'))
  return { ...last, stored: stored.sort(), written: written.sort() }
}

const property = fc.property(history, async (given) => {
  const { stored, written, errors, notes } = await play(given)

  expect(stored).toEqual(written)
  expect([errors, notes]).toEqual([0, expect.not.stringContaining('missing')])
})

test('each line is in exactly one event', async () => {
  await fc.assert(property, {
    numRuns: volume(40, 1_000),
    examples: [[EMPTIED_AND_RENAMED], [EMPTIED_AND_RENAMED_WHILE_OPEN]],
  })
}, 1_200_000)

test('with a source, which `ship` puts into the ids, each line is in exactly one event', async () => {
  const holds = async (given) => {
    const { stored, written } = await play({ ...given, source: 'web' })

    expect(stored).toEqual(written)
  }

  await fc.assert(fc.property(history, holds), { numRuns: volume(30, 1_000) })
}, 1_200_000)

test('no erased line comes back, and no record is left out', async () => {
  const isFrame = (line) => line.includes('\tat frame')
  const holds = async (given) => {
    const { stored, written } = await play(given, true)

    expect(stored.filter((line) => !isFrame(line))).toEqual(
      written.filter((line) => !isFrame(line)),
    )
    // Nobody can tell whether an unsent frame belongs to an erased record, so it may be missing.
    expect(stored.filter(isFrame)).toEqual([...new Set(stored.filter(isFrame))])
  }

  await fc.assert(fc.property(history, holds), { numRuns: volume(30, 1_000) })
}, 1_200_000)

test('after a power cut has taken the tail of a file, any commands store what release 0.5 stores', async () => {
  const round = fc.record({
    added: fc.constantFrom(1, 3, 150),
    lostBytes: fc.constantFrom(0, 0, 1, 9, 70),
    isShip: fc.boolean(),
    follows: fc.boolean(),
  })
  const storedBy = async (rounds, later) => {
    const world = machine()
    const { write, file, lines } = world
    write(...Array.from({ length: 250 }, (_, line) => dated(line)))
    for (const [place, { added, lostBytes, isShip, follows }] of rounds.entries()) {
      write(...Array.from({ length: added }, (_, line) => dated(`${place} ${line}`)))
      const steps = follows ? waiting(3) : undefined
      await runOf(place === 0 ? released : later, world, {
        paths: ['app.log'],
        isShip: isShip || follows,
        steps,
      })
      fs.truncateSync(file, fs.statSync(file).size - lostBytes)
    }
    return lines()
  }
  const agrees = async (rounds) =>
    void expect(await storedBy(rounds, present)).toEqual(await storedBy(rounds, released))

  await fc.assert(fc.property(fc.array(round, { minLength: 3, maxLength: 5 }), agrees), {
    numRuns: volume(10, 300),
  })
})

const PLANTS = {
  'a command asks only for its own ids': () =>
    vi.spyOn(OtherIds.prototype, 'among').mockResolvedValue([]),
  'a restart forgets the files': () => vi.spyOn(Registry.prototype, 'load').mockReturnValue(),
  'a half-written copy is read': () =>
    vi.spyOn(Sightings.prototype, 'isSettled').mockReturnValue(true),
  'a checkpoint passes failed events': () =>
    vi.spyOn(Records.prototype, 'hasFailed', 'get').mockReturnValue(false),
  'a stored event counts as one line': () =>
    vi.spyOn(LineStore.prototype, 'restOf').mockResolvedValue(new Rest()),
}

test.each(drawn(Object.keys(PLANTS), 2))(
  'the model finds the planted bug that %s',
  async (bug) => {
    const planted = PLANTS[bug]()
    onTestFinished(() => planted.mockRestore())

    const found = fc.assert(property, { seed: 1, numRuns: 200, endOnFailure: true })

    await expect(found).rejects.toHaveProperty('cause.name', 'AssertionError')
  },
  300_000,
)
