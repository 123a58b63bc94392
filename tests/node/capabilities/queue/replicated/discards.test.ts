// The notes of discards: their size, their limit, and the upgrade to the log format that has them.

import { expect, test } from 'vitest'
import { DISCARDS_PER_RECORD } from '../../../../../node/capabilities/queue/replicated/discards.ts'
import { QueueTrial } from './queue-trial.ts'

const range = (count, step = 1) => Array.from({ length: count }, (_, at) => (at + 1) * step)
const notesOf = (trial) =>
  trial.store
    .lines()
    .map(String)
    .filter((line) => line.includes('"part"'))
const discard = (trial, matches, more = {}) =>
  trial.ask({
    type: 'discard',
    group: trial.number,
    matches: matches.map((one) => [one].flat()),
    ...more,
  })

test('neighbours take the space of one discard, and a replay splits their run', () => {
  const trial = new QueueTrial()
  trial.stock(range(500))

  discard(trial, range(500))
  trial.ask({ type: 'replay', group: trial.number, matches: [[7]], replay: { name: 'undo' } })

  expect(notesOf(trial)).toEqual([expect.stringContaining('"runs":[1,6,8,493]')])
  expect([6, 7, 8, 501].map((at) => trial.group.discards.has(at))).toEqual([
    true,
    false,
    true,
    false,
  ])
})

test('the state is checked when the discard is applied', () => {
  const trial = new QueueTrial()
  trial.stock([1, 2, 3])
  trial.nack({ token: trial.take(3).token, mode: 'dead' })
  trial.ask({ type: 'redrive', group: trial.number, positions: [1, 2] })
  trial.take()

  expect(discard(trial, [1, 2, 3], { states: ['dead'] })).toEqual({ acked: [3] })
})

test('the removal of a group deletes its notes', () => {
  const trial = new QueueTrial()
  trial.hasTwin = false
  const positions = range(1_500, DISCARDS_PER_RECORD)
  trial.stock(positions)
  discard(trial, positions)

  trial.ask({ type: 'remove', group: trial.number })
  trial.pass(2_000)

  expect(trial.store.lines()).toEqual([])
})

test('log format 10 gets no notes, and the upgrade keeps those of its cancelled jobs', () => {
  const trial = new QueueTrial({}, 10)
  const cancelled = [2, null, 1_000]
  trial.stock([1])
  discard(trial, [1, cancelled, 4])
  expect(trial.store.lines().join()).not.toMatch(/part|notedAfter|"discarded/)
  const { cursor } = trial.group

  trial.raise(11)
  const cursors = [cursor, [1_000, 2]]
  const matches = [cancelled, [3], [4], [5]]
  trial.ask({ type: 'stock', group: trial.number, after: 1, to: 5, matches, cursors })

  expect([...trial.group.discards.after(0)]).toEqual([2])
  expect(trial.group.record.notedAfter).toEqual({ frontier: 4, cursor })
})

test('in log format 10, the ack of a dead job that ran early leaves its mark as it is', () => {
  const trial = new QueueTrial({}, 10)
  trial.ask({ type: 'runNow', group: trial.number, matches: [[1, null, 1_000]] })
  trial.nack({ token: trial.take().token, mode: 'dead' })

  expect(trial.ack({ positions: [1] })).toEqual([1])

  expect(trial.store.lines().join()).not.toMatch(/discarded/i)
})
