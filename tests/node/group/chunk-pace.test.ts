// When chunks of a snapshot may leave.

import { expect, test } from 'vitest'
import { CHUNK_PAUSE_MS, ChunkPace } from '../../../node/group/chunk-pace.ts'

function world() {
  const slept: number[] = []
  const at = { nowMs: 1_000, busy: true, position: 0 }
  const pace = new ChunkPace({
    isBusy: () => at.busy,
    lastPosition: () => at.position,
    monotonicMs: () => at.nowMs,
    sleep: async (ms) => slept.push(ms),
  })
  return { at, pace, slept }
}

test('while entries are on their way, chunks leave one pause apart, whoever asks', async () => {
  const { at, pace, slept } = world()
  await pace.turn()
  await pace.turn()
  at.nowMs += 5
  await pace.turn()

  expect(slept).toEqual([CHUNK_PAUSE_MS, 2 * CHUNK_PAUSE_MS - 5])
})

test('who asks later than the pause does not wait', async () => {
  const { at, pace, slept } = world()
  for (let chunk = 0; chunk < 3; chunk++) {
    await pace.turn()
    at.nowMs += CHUNK_PAUSE_MS
  }

  expect(slept).toEqual([])
})

test('when nobody publishes, nobody waits, and no debt is left for later', async () => {
  const { at, pace, slept } = world()
  at.busy = false
  for (let chunk = 0; chunk < 100; chunk++) await pace.turn()
  at.busy = true
  await pace.turn()

  expect(slept).toEqual([CHUNK_PAUSE_MS])
})

test('a learner gets old entries with pauses, but without when the log grows faster', async () => {
  const { pace, slept } = world()
  const read = (lag: number, session = 1) =>
    pace.entries({ peer: 'n4', session, from: 5_000, to: 5_000 + lag, bytesMax: 1 })

  for (const lag of [900, 800, 850, 820]) await read(lag)
  expect(slept).toHaveLength(1)
  await read(790)
  await read(2_000, 2)

  expect(slept).toHaveLength(3)
})

test.each([
  [100, 100],
  [50_000, 10],
])('beside %i new events a second, a megabyte of 2,000 events takes %i ms', async (rate, ms) => {
  const { at, pace, slept } = world()
  await pace.chunk(1e6, 2_000)
  at.nowMs += 1_000
  at.position += rate
  for (let chunk = 0; chunk < 2; chunk++) await pace.chunk(1e6, 2_000)

  expect(slept).toEqual([ms])
})
