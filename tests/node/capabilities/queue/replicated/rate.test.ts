// A node knows the time only within bounds, and neither of them may let a group exceed its rate.

import { expect, test } from 'vitest'
import { allowanceOf, windowAfter } from '../../../../../node/capabilities/queue/replicated/rate.ts'

const rate = { count: 2, seconds: 30 }
const between = (from, to) => ({ nowMs: 1e12 + 1_000 * from, atMostMs: 1e12 + 1_000 * to, aged: 2 })

test.each([
  [29, 29, 0],
  [25, 31, 0],
  [-90, 10, 0],
  [30, 30, 2],
])(
  '%i to %i seconds after a take of a stalled node, the allowance is %i',
  (from, to, allowance) => {
    const group = { rate, ...windowAfter({ rate }, between(-45, 0), 2) }

    expect(allowanceOf(group, between(from, to))).toBe(allowance)
  },
)
