// How long a node sleeps, alone and with the ticker and a peer's heartbeats.

import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { SleepPlan } from '../../../node/group/sleep-plan.ts'
import { afterRealTime, Ticker } from '../../../node/group/ticker.ts'

const USUAL = { heartbeatTicks: 5, electionTicks: 50 }
const viewOf = (role, more = {}) => ({
  ...{ role, leader: 'n1', commit: 7, last: { index: 7, term: 1 }, term: 1, transferringTo: null },
  ...more,
})

function idle(view, settings = USUAL) {
  const plan = new SleepPlan(settings)
  plan.ticked(view, 0)
  plan.heard()
  plan.ticked(view, 1_000)
  return plan
}

beforeEach(() => vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] }))
afterEach(() => vi.useRealTimers())

test('a leader sleeps longer after a second without entries', () => {
  const [plan, view] = [new SleepPlan(USUAL), viewOf('leader')]

  const ticks = [0, 10, 999, 1_000].map((nowMs) => {
    plan.ticked(view, nowMs)
    return plan.ticks(view, false)
  })

  expect(ticks).toEqual([5, 5, 5, 10])
})

test('a leader wakes for each tick only while requests outlast its ticks', () => {
  const [plan, view] = [new SleepPlan(USUAL), viewOf('leader')]

  const ticks = [true, true, false].map((hadRequests, at) => {
    plan.ticked(view, at, hadRequests)
    return [plan.ticks(view, true), plan.ticks(view, false)].join()
  })

  expect(ticks).toEqual(['1,5', '1,5', '5,5'])
})

test.each([
  ['a request', 'leader', {}, true, 5],
  ['a request', 'follower', {}, true, 1],
  ['a commit', 'leader', { commit: 8, last: { index: 8, term: 1 } }, false, 5],
  ['an entry', 'leader', { last: { index: 8, term: 1 } }, false, 5],
  ['a handover', 'leader', { transferringTo: 'n2' }, false, 5],
  ['an entry', 'follower', { last: { index: 8, term: 1 } }, false, 5],
  ['a new term', 'follower', { term: 2 }, false, 5],
  ['the loss of the leader', 'follower', { leader: null }, false, 1],
])('%s wakes an idle %s', (_, role, change, hasRequests, ticks) => {
  const plan = idle(viewOf(role))
  expect(plan.ticks(viewOf(role), false)).toBe(role === 'leader' ? 10 : 15)

  expect(plan.ticks(viewOf(role, change), hasRequests)).toBe(ticks)
})

test.each([
  ['leader', 5, 49],
  ['follower', 5, 49],
  ['leader', 6, 1_000],
  ['follower', 10, 1_500],
])(
  'an idle %s keeps an interval of %i with a timeout of %i',
  (role, heartbeatTicks, electionTicks) => {
    const plan = idle(viewOf(role), { heartbeatTicks, electionTicks })

    expect(plan.ticks(viewOf(role), false)).toBe(heartbeatTicks)
  },
)

test.each(['leader', 'follower'])('a %s with a long interval wakes in time for locks', (role) => {
  const plan = idle(viewOf(role), { heartbeatTicks: 150, electionTicks: 1_500 })

  expect(plan.ticks(viewOf(role), false)).toBe(10)
})

test.each([0, 17, 49, 50, 99])(
  'an idle follower counts the silence after a heartbeat truly, with a phase of %i ms',
  (phaseMs) => {
    const [plan, view] = [new SleepPlan(USUAL), viewOf('follower')]
    let [silentTicks, wakes] = [0, 0]
    const ticker = new Ticker({
      ...{ tickMs: 10, calmTicks: 5, monotonicMs: () => performance.now() },
      after: afterRealTime,
      sleepTicks: () => plan.ticks(view, false),
      tick: (ticks) => (silentTicks += ticks),
      ticked: (_, nowMs) => {
        wakes += 1
        plan.ticked(view, nowMs)
      },
    })
    const hearFor = (heartbeats) => {
      for (let count = 0; count < heartbeats; count++) {
        vi.advanceTimersByTime(100)
        plan.heard()
        ticker.catchUp()
        silentTicks = 0
      }
    }
    vi.advanceTimersByTime(phaseMs)
    hearFor(20)
    wakes = 0
    hearFor(10)
    expect(wakes).toBe(10)

    vi.advanceTimersByTime(499)
    expect(silentTicks).toBe(45)
    vi.advanceTimersByTime(1)
    expect(silentTicks).toBe(50)
    ticker.stop()
  },
)
