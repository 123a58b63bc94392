// The time that all jobs take from clients together, and what happens when that is not enough.

import { expect, test } from 'vitest'
import { JobHealth } from '../../../node/background/job-health.ts'
import { BACKLOG } from '../../../node/background/scheduler.ts'
import { THROTTLE, Throttle } from '../../../node/group/throttle.ts'
import { Clock } from './clock.ts'

const STEP_MS = 100
const BUSY = { isBusy: true }

function jobOf(clock, offer, afterStep = () => {}, stepMs = STEP_MS) {
  const job = {
    workMs: 0,
    health: new JobHealth('job', Number.POSITIVE_INFINITY, { ...clock, log: { error() {} } }),
    offer: () => ({ startMs: 0, deadlineMs: Number.POSITIVE_INFINITY, ...offer() }),
    async step() {
      await clock.sleep(stepMs)
      job.workMs += stepMs
      afterStep()
    },
  }
  return job
}

test.each([
  ['on an idle node', { isBusy: false }, {}, 1],
  ['in time', BUSY, {}, 0.05 / 4],
  ['late', BUSY, { deadlineMs: 0 }, 0.25 / 4],
  ['behind', BUSY, { backlog: BACKLOG.behind + 1 }, 1],
  ['urgent', BUSY, { isUrgent: true }, 1],
])('four jobs that are %s get equal shares of one budget', async (_, load, offer, share) => {
  const clock = new Clock()
  const jobs = [1, 2, 3, 4].map(() => jobOf(clock, () => offer))

  await clock.run(jobs, load, 80_000)

  for (const { workMs } of jobs) expect(workMs / clock.nowMs).toBeCloseTo(share, 2)
})

test('a step that hangs holds up no other job', async () => {
  const clock = new Clock()
  const jobs = [1e9, STEP_MS].map((ms) => jobOf(clock, () => ({ deadlineMs: 0 }), undefined, ms))

  await clock.run(jobs, BUSY, 60_000)

  expect(jobs[1].workMs / clock.nowMs).toBeGreaterThan(0.24)
})

/** Publishers want `wanted` events a second, and the job does `speed`. */
async function flooded({ wanted = 200_000, speed = 50_000, inherited = 0, fails = false }) {
  const clock = new Clock()
  const seen = { backlog: inherited, most: 0, published: 0 }
  clock.lastPosition = () => seen.published
  const work = () => {
    if (fails) throw new Error('no further')
    seen.backlog = Math.max(0, seen.backlog - (speed * STEP_MS) / 1_000)
  }
  const job = jobOf(clock, () => ({ backlog: seen.backlog }), work)
  const throttle = new Throttle(clock, () => [])
  throttle.ownPressure = () => clock.scheduler.pressure
  const publish = () => {
    seen.backlog += wanted / 10
    seen.published += wanted / 10
    seen.most = Math.max(seen.most, seen.backlog)
    const turnMs = throttle.turnOf(wanted / 10, Number.POSITIVE_INFINITY) ?? 0
    clock.after(Math.max(100, turnMs - clock.nowMs), publish)
  }
  clock.after(1, publish)
  await clock.run([job], BUSY, 900_000)
  return { ...seen, perSec: seen.published / 900, health: job.health }
}

test('publishers who outrun a job get its speed, and its backlog stays within the bound', async () => {
  const { most, perSec, health } = await flooded({})

  expect(most).toBeLessThan(BACKLOG.max)
  expect(perSec).toBeGreaterThan(50_000)
  expect(health.isOverdue).toBe(false)
})

test('a month of inherited work delays nobody who leaves the job time, and shrinks in any case', async () => {
  const inherited = 260_000_000

  expect((await flooded({ inherited, wanted: 40_000 })).perSec).toBeCloseTo(40_000, -2)
  expect((await flooded({ inherited, wanted: 100, speed: 200 })).health.isOverdue).toBe(false)
  expect((await flooded({ inherited })).backlog).toBeLessThan(inherited)
})

test('a job that crawls never stops publishers, and is overdue', async () => {
  const { perSec, health } = await flooded({ speed: 10 })

  expect(perSec).toBeGreaterThan(THROTTLE.eventsPerSecMin)
  expect(health.isOverdue).toBe(true)
})

test('a job that fails is tried again, and slows nobody down', async () => {
  const { perSec, health } = await flooded({ fails: true })

  expect(perSec).toBeCloseTo(200_000, -3)
  expect(health.errors).toBeGreaterThan(80)
})

test('the pressure of a voter counts while its reports are fresh, and that of a learner never', () => {
  const clock = new Clock()
  const throttle = new Throttle(clock, () => ['n1', 'n2'])
  throttle.heard('n2', 0.5)
  throttle.heard('n4', 1)
  expect(throttle.pressure).toBe(0.5)

  clock.nowMs += 3_000

  expect(throttle.pressure).toBe(0)
})

test('a batch that would wait half of its time is refused, and a single event never waits', () => {
  const throttle = new Throttle(new Clock(), () => [])
  throttle.ownPressure = () => 1
  const turnOf = (events) => throttle.turnOf(events, 10_000)

  expect([10_000, 10_000, 10_000, 1].map(turnOf)).toEqual([null, 2_000, 4_000, null])
  expect(() => turnOf(100)).toThrow(expect.objectContaining({ code: 'overloaded' }))
})
