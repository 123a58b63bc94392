// Discards, early runs and replays at their limits.

import { beforeEach, expect, test } from 'vitest'
import { DISCARDS_PER_RECORD } from '../../../../../node/capabilities/queue/replicated/discards.ts'
import {
  DISCARDS_BYTES_MAX,
  QUEUE_MARKS_MAX,
  REPLAYED_POSITIONS_MAX,
  UNFINISHED_PER_GROUP_MAX,
} from '../../../../../node/capabilities/queue/replicated/limits.ts'
import { QueueTrial } from './queue-trial.ts'

const RUN_AT_MS = 1_000

let trial: QueueTrial

beforeEach(() => {
  trial = new QueueTrial()
  trial.hasTwin = false
})

const range = (count, first = 1) => Array.from({ length: count }, (_, at) => first + at)
const scheduled = (positions) => positions.map((position) => [position, null, RUN_AT_MS])
const steer = (type, positions, more = {}) =>
  trial.ask({ type, group: trial.number, matches: scheduled(positions), ...more })
const replay = (name, positions) => steer('replay', positions, { replay: { name } })
const finish = (count) => trial.ack({ token: trial.take(count).token })
const atLimit = (name) => ({ code: 'limit_reached', facts: { limit: { name } } })

test('all groups share the limit of marks, and a cursor that passes frees them', () => {
  const group = trial.setUp({ group: 'other' })
  steer('discard', range(QUEUE_MARKS_MAX - 1), { group })

  for (const type of ['discard', 'runNow'])
    expect(steer(type, [1, 2])).toMatchObject(atLimit('queueMarksMax'))
  expect(steer('discard', [1])).toEqual({ acked: [1] })

  steer('stock', [1, 2], { group, after: 0, to: 2, cursors: [trial.group.cursor, [RUN_AT_MS, 2]] })
  expect(steer('discard', [2, 3])).toEqual({ acked: [2, 3] })
})

test('the removal of a group frees its marks, in several steps', () => {
  const { length } = trial.store.lines()
  const group = trial.setUp({ group: 'removed' })
  steer('discard', range(2_500), { group })
  steer('runNow', range(1_500, 3_000), { group })

  trial.ask({ type: 'remove', group })
  trial.pass(5_000)

  expect(trial.store.lines()).toHaveLength(length)
  expect(steer('discard', range(QUEUE_MARKS_MAX)).acked).toHaveLength(QUEUE_MARKS_MAX)
})

test('in a full group, an early run takes what fits, and a replay all or nothing', () => {
  trial.stock(range(UNFINISHED_PER_GROUP_MAX - 1, 5))
  steer('discard', [1, 2])
  expect(replay('fix', [1, 2])).toMatchObject(atLimit('unfinishedMessagesMax'))
  expect(steer('runNow', [3, 4])).toBe(1)
  expect(steer('runNow', [3, 4])).toMatchObject(atLimit('unfinishedMessagesMax'))

  finish(3)

  expect(steer('runNow', [3, 4])).toBe(1)
  expect(replay('fix', [1, 2])).toBe(2)
})

test('at their limit, a group gives up the notes of its oldest discards, and no others', () => {
  const group = trial.setUp({ group: 'small' })
  steer('discard', [1], { group })
  // Each note is a run of its own, which takes eight bytes.
  const positions = range((0.6 * DISCARDS_BYTES_MAX) / 8).map((number) => 2 * number)
  for (let at = 0; at < positions.length; at += 1_000) {
    const some = positions.slice(at, at + 1_000)
    trial.stock(some)
    trial.ask({ type: 'discard', group: trial.number, matches: some.map((position) => [position]) })
  }

  const { discarded, notesLostTo } = trial.group.record
  const kept = [...trial.group.discards.after(0)]
  expect([discarded, kept[0], kept.at(-1)]).toEqual([
    positions.length,
    notesLostTo + 2,
    positions.at(-1),
  ])
  expect(kept).toHaveLength(positions.length - notesLostTo / 2)
  expect(8 * kept.length).toBeLessThan(DISCARDS_BYTES_MAX / 2)
  expect(8 * (kept.length + 2 * DISCARDS_PER_RECORD)).toBeGreaterThan(DISCARDS_BYTES_MAX / 2)
  expect(trial.machine.groupAt(group).discards.has(1)).toBe(true)
})

test('beyond their limit, the oldest replays are no longer recognised', () => {
  const positions = range(REPLAYED_POSITIONS_MAX * 0.4)
  steer('discard', positions)
  for (const name of ['first', 'second', 'third']) {
    expect(replay(name, positions)).toBe(positions.length)
    finish(positions.length)
  }

  expect(['third', 'second', 'first'].map((name) => replay(name, [1]))).toEqual([0, 0, 1])
})
