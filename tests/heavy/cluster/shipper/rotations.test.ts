// A model of a log and its rotation: at any step of either, the follower may look, stop, or be killed.

import fs from 'node:fs'
import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Registry } from '../../../../cluster/shipper/files/registry.ts'
import { Sightings } from '../../../../cluster/shipper/files/sightings.ts'
import { Records } from '../../../../cluster/shipper/lines/records.ts'
import { LineStore, Rest } from '../../../../cluster/shipper/lines/stored-lines.ts'
import { dated, kill, machine, refusing, waiting } from '../../../cluster/shipper/shipper.ts'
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
    else {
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
    fc.tuple(fc.constantFrom('record', 'frame', 'frame', 'create', 'copytruncate'), fc.boolean()),
    { maxLength: 14, size: 'max' },
  ),
  runs: fc.array(
    fc.record({
      /** How many steps the log makes before the start, and between two looks. */
      gaps: fc.array(fc.integer({ min: 1, max: 6 }), { minLength: 1, maxLength: 5 }),
      isKilled: fc.boolean(),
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

const property = fc.asyncProperty(history, async ({ runs, paths, ...program }) => {
  const [world, written] = [machine(), []]
  const log = life(world, program, written)
  const advance = (steps) => () => Array.from({ length: steps }, () => log.next())

  for (let {
    gaps: [before, ...gaps],
    isKilled,
    arriving,
  } of runs) {
    advance(before)()
    const publish = (event) =>
      arriving-- > 0 ? world.cluster.publish(event) : refusing('outcome_unknown')()
    await world.publish({
      paths,
      steps: [...gaps.map(advance), ...(isKilled ? [kill] : [])],
      through: { publish },
    })
  }
  Array.from(log)
  const { notes, errors } = await world.publish({ paths, steps: waiting(9) })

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

const PLANTS = {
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
