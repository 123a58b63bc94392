// One slow clock makes no event older than it is.

import { expect, test } from 'vitest'
import { QuorumClock } from '../../../node/group/quorum-clock.ts'
import { RoundTrips } from '../../../node/group/round-trips.ts'

const RIGHT = 1.7e12
const DAYS_40 = 40 * 86_400_000
const voters = () => ['n1', 'n2', 'n3']

test.each([
  ['its own clock is slow', -DAYS_40, [0, 0], 0],
  ['its own clock is slow, and one peer is down', -DAYS_40, [0], 0],
  ['a peer is slow, and the other is down', 0, [-DAYS_40], 0],
  ['a peer is fast', 0, [DAYS_40, 0], 0],
  ['a peer and a learner are fast', 0, [0, DAYS_40, DAYS_40], 0],
  ['clocks differ a little', -300, [0, 0], -300],
  ['no peer reports a clock', -DAYS_40, [undefined], -DAYS_40],
])('the stamp if %s', (_, own, peers, expected) => {
  let passedMs = 0
  const clock = new QuorumClock({
    wallMs: () => RIGHT + own + passedMs,
    monotonicMs: () => passedMs,
    nodeId: 'n1',
    voters,
  })
  expect(clock.isKnown).toBe(false)
  for (const [place, offset] of peers.entries())
    clock.heard(`n${place + 2}`, offset === undefined ? offset : RIGHT + offset)
  passedMs += 5_000

  expect([clock.isKnown, clock.nowMs - passedMs - RIGHT]).toEqual([true, expected])
})

test.each([0, DAYS_40, -DAYS_40])(
  'reports that arrive 45 s late shorten no delay, at a clock that is off by %i ms',
  (own) => {
    let passedMs = 0
    const monotonicMs = () => passedMs
    const trips = new RoundTrips('n1', monotonicMs, voters)
    const other = new RoundTrips('n2', () => passedMs + 777, voters)
    const wallMs = () => RIGHT + own + passedMs
    const clock = new QuorumClock({
      wallMs,
      monotonicMs,
      nodeId: 'n1',
      voters,
      roundTripMs: (peer) => trips.msOf(peer),
    })
    const hearLate = () => {
      const report = other.own()
      passedMs += 45_000
      for (const peer of ['n2', 'n3']) {
        clock.heard(peer, RIGHT + passedMs - 45_000)
        trips.heard(peer, report)
      }
    }

    other.heard('n1', { at: 600_000, echoes: {} })
    hearLate()
    expect(clock.hasMedian, 'the echo of an earlier process').toBe(false)
    other.heard('n1', trips.own())
    hearLate()

    const nowMs = RIGHT + passedMs
    expect(clock).toMatchObject({
      hasMedian: true,
      correctedMs: nowMs,
      majorityAtMostMs: nowMs,
      majorityMs: nowMs - 45_000,
    })
  },
)

test.each([DAYS_40, -DAYS_40])(
  'a learner that is off by %i ms from the only voter knows it',
  (own) => {
    const clocks = { wallMs: () => RIGHT + own, monotonicMs: () => 0 }
    const clock = new QuorumClock({ ...clocks, nodeId: 'n2', voters: () => ['n1'] })
    expect(clock.offsetMs).toBe(0)

    clock.heard('n1', RIGHT)

    expect(clock.offsetMs).toBe(own)
  },
)
