// One slow clock makes no event older than it is.

import { expect, test } from 'vitest'
import { QuorumClock } from '../../../node/group/quorum-clock.ts'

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
