// A model of a log and its rotation: at any step of either, the follower may look, stop, or be killed.
// The first run leaves the ids and the state of release 0.5, and each later one is `ship` or `publish`.

import fs from 'node:fs'
import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Registry } from '../../../../cluster/shipper/files/registry.ts'
import { Sightings } from '../../../../cluster/shipper/files/sightings.ts'
import { OtherIds } from '../../../../cluster/shipper/lines/other-ids.ts'
import { Records } from '../../../../cluster/shipper/lines/records.ts'
import { LineStore, Rest } from '../../../../cluster/shipper/lines/stored-lines.ts'
import {
  asOfRelease,
  dated,
  kill,
  machine,
  refusing,
  waiting,
} from '../../../cluster/shipper/shipper.ts'
import fc from '../../../properties.ts'
import { volume } from '../../../volume.ts'

/** Each `yield` is a moment at which the follower can see the directory. */
function* life({ file, write, tick }, { actions, hasTimes, hasBanner, isWrapped }, written) {
  const log = (text, stream = 'stdout') => {
    written.push(isWrapped ? `2026-03-04T10:00:00Z ${stream} F ${text}` : text)
    write(written.at(-1))
  }
  const record = (stream) =>
    log(hasTimes ? dated(written.length) : `ERROR ${written.length}`, stream)
  let rotated = []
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
  endsWithShip: fc.boolean(),
  paths: fc.constantFrom(['app.log'], ['*.log'], ['.']),
  ...{ hasTimes: fc.boolean(), hasBanner: fc.boolean(), isWrapped: fc.boolean() },
})

const EMPTIED_AND_RENAMED = {
  actions: [['copytruncate'], ['create']],
  runs: [{ gaps: [1], arriving: 1 }],
  paths: ['app.log'],
}

const property = fc.asyncProperty(history, async ({ runs, paths, endsWithShip, ...program }) => {
  const [world, written] = [machine(), []]
  const log = life(world, program, written)
  const advance = (steps) => () => Array.from({ length: steps }, () => log.next())

  for (const [place, run] of runs.entries()) {
    const [before, ...gaps] = run.gaps
    let { isKilled, arriving } = run
    advance(before)()
    const publish = (event) =>
      arriving-- > 0 ? world.cluster.publish(event) : refusing('outcome_unknown')()
    await world.publish({
      paths,
      steps: [...gaps.map(advance), ...(isKilled ? [kill] : [])],
      isShip: place > 0 && run.isShip,
      through: { publish },
    })
    if (place === 0) asOfRelease(world.state)
  }
  Array.from(log)
  const { notes, errors } = await world.publish({ paths, steps: waiting(9), isShip: endsWithShip })

  expect(
    world
      .lines()
      .flatMap((text) => text.split('\n'))
      .sort(),
  ).toEqual(written.sort())
  expect([errors, notes]).toEqual([0, expect.not.stringContaining('missing')])
})

test('each line is in exactly one event', async () => {
  await fc.assert(property, { numRuns: volume(40, 1_000), examples: [[EMPTIED_AND_RENAMED]] })
}, 1_200_000)

test('after a power cut has taken the tail of a file, any commands store what publish alone stores', async () => {
  const round = fc.record({
    added: fc.constantFrom(1, 3, 150),
    lostBytes: fc.constantFrom(0, 0, 1, 9, 70),
    isShip: fc.boolean(),
    follows: fc.boolean(),
  })
  const storedBy = async (rounds, mayShip) => {
    const { write, publish, file, lines } = machine()
    write(...Array.from({ length: 250 }, (_, line) => dated(line)))
    for (const [place, { added, lostBytes, isShip, follows }] of rounds.entries()) {
      write(...Array.from({ length: added }, (_, line) => dated(`${place} ${line}`)))
      await publish({ isShip: mayShip && isShip, steps: follows ? waiting(3) : undefined })
      fs.truncateSync(file, fs.statSync(file).size - lostBytes)
    }
    return lines()
  }
  const agrees = async (rounds) =>
    void expect(await storedBy(rounds, true)).toEqual(await storedBy(rounds, false))

  await fc.assert(fc.asyncProperty(fc.array(round, { minLength: 3, maxLength: 5 }), agrees), {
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

test.each(Object.keys(PLANTS))(
  'the model finds the planted bug that %s',
  async (bug) => {
    const planted = PLANTS[bug]()
    onTestFinished(() => planted.mockRestore())

    const { errorInstance } = await fc.check(property, {
      seed: 1,
      numRuns: 200,
      endOnFailure: true,
    })

    expect(errorInstance?.name).toBe('AssertionError')
  },
  300_000,
)
