// When a node erases its Raft log, how far, and what holds it back.

import { expect, test } from 'vitest'
import { LogErasing } from '../../../node/background/log-erasing.ts'
import { Clock } from './clock.ts'

const SECOND = 1_000

/** A log of ten entries, of which the fourth has forgotten content. */
function world(erasures: number) {
  const clock = new Clock()
  const state = { firstIndex: 1, answers: [], reads: 0, checkpoints: 0, erased: [] }
  const disk = { freeBytes: Number.POSITIVE_INFINITY }
  const machine = {
    forgotten: { index: 10, isAny: true, erasures },
    lastWithForgotten: async (entries) => (entries.some(({ index }) => index === 4) ? 4 : 0),
    verifyImages: async () => {},
  }
  const replica = {
    rebuilding: false,
    glance: () => state,
    checkpoint: async () => void state.checkpoints++,
    readLog: async (index) => ++state.reads && [{ index }],
    async eraseLogThrough(index) {
      const answer = state.answers.shift() ?? 'erased'
      if (answer !== 'erased' || index < state.firstIndex) return answer
      state.erased.push([index, Math.round(clock.nowMs / SECOND)])
      state.firstIndex = index + 1
      return answer
    },
  }
  const job = new LogErasing({
    machine,
    replica,
    disk,
    log: { error() {} },
    monotonicMs: clock.monotonicMs,
  })
  const run = (seconds: number, look?) =>
    clock.run([job], { isBusy: false }, seconds * SECOND, look)
  return { clock, state, disk, machine, replica, job, run }
}

test.each([
  ['an erasure', 1, 90],
  ['a rule', 0, 1_200],
])(
  'after %s (%i erasures), it erases through the last forgotten entry in %i seconds',
  async (_, erasures, seconds) => {
    const { state, job, run } = world(erasures)

    await run(2 * seconds + 5)

    expect([state.erased, state.reads, job.cleanIndex]).toEqual([[[4, seconds]], 10, 10])
  },
)

test('steady erasures do not put a pass off, and share it', async () => {
  const { clock, state, machine, job, run } = world(1)

  await run(100, () => {
    const seconds = Math.floor(clock.nowMs / SECOND)
    machine.forgotten = { index: 10 + seconds, isAny: true, erasures: 1 + seconds }
  })

  expect(state.erased).toEqual([[4, 90]])
  expect(job.cleanIndex).toBeGreaterThanOrEqual(99)
})

test('somebody who waits gets a pass at once, but not for an entry that the node lacks', async () => {
  const { state, job, run } = world(1)
  job.hurry(11)
  await run(5)
  expect(state.erased).toEqual([])

  job.hurry(10)
  await run(10)

  expect([state.erased.length, job.cleanIndex]).toEqual([1, 10])
})

test.each([
  ['a node that has forgotten nothing', ({ machine }) => (machine.forgotten.isAny = false)],
  ['a log that has moved on by itself', ({ state }) => (state.firstIndex = 11)],
])('%s is not searched', async (_, change) => {
  const one = world(1)
  change(one)

  await one.run(100)

  expect([one.state.reads, one.job.cleanIndex]).toEqual([0, 10])
})

test('it takes a checkpoint if the replica needs one, and tries again after a refusal', async () => {
  const { state, job, run } = world(1)
  state.answers = ['needsCheckpoint', 'refused', 'refused']

  await run(120)

  expect([state.erased, state.checkpoints, job.cleanIndex]).toEqual([[[4, 110]], 1, 10])
})

test.each([
  ['the disk has no room for two segments', ({ disk }) => (disk.freeBytes = 1_000_000)],
  [
    'an image cannot be read',
    ({ machine }) => (machine.verifyImages = () => Promise.reject(new Error('damaged'))),
  ],
  [
    'an event cannot be read',
    ({ machine }) => (machine.lastWithForgotten = () => Promise.reject(new Error('damaged'))),
  ],
])('while %s, it erases nothing, and is overdue in the end', async (_, harm) => {
  const one = world(1)
  harm(one)

  await one.run(720)

  expect([one.state.erased, one.job.cleanIndex, one.job.health.isOverdue]).toEqual([[], 0, true])
})
