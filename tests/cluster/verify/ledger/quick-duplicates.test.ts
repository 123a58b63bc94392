// What the ledger demands of the counters of nodes with QUICK_DUPLICATES.

import { expect, test } from 'vitest'
import type { Counters, Outcome } from '../../../../cluster/verify/ledger/history.ts'
import { judge, type Operation } from './judge.ts'

const EVENT = { topic: 't', eventId: '1', hash: 'a' }

const published = (at: number, outcome: Outcome, hash = 'a'): Operation => ({
  ...{ client: 'c', node: 'n1', call: at, return: at + 1 },
  request: { type: 'publish', events: [{ ...EVENT, hash }] },
  answer: { type: 'published', outcomes: [outcome] },
})

/** One event, one conflict and two duplicates, all answered by n1. */
const HISTORY = [
  published(0, { type: 'accepted', position: 1 }),
  published(2, { type: 'duplicate', position: 1, conflict: true }, 'b'),
  published(4, { type: 'duplicate', position: 1, conflict: false }),
  published(6, { type: 'duplicate', position: 1, conflict: false }),
]

const countersOf = (received: number, unlogged?: number): Counters => ({
  ...{ applied: 9, received, unique: 1, duplicates: received - 1, unlogged },
  ...{ conflicts: Math.min(1, received - 1), lastPosition: 1, digest: 'd' },
})

test.each([
  [4, 0, true],
  [2, 0, true],
  [2, undefined, false],
  [1, 0, false],
  [5, 0, false],
])('at the end, %i received with unlogged %s is clean: %s', (received, unlogged, clean) => {
  const events = [{ ...EVENT, position: 1 }]

  const verdict = judge(HISTORY, [{ node: 'n1', counters: countersOf(received, unlogged), events }])

  expect(verdict.clean).toBe(clean)
})

test.each([
  ['n1', 0, 2, true],
  ['n1', 0, 1, false],
  ['n1', 1, 0, true],
  ['n2', 0, 0, true],
])('a read at %s in life %i with %i unlogged is clean: %s', (node, life, unlogged, clean) => {
  const read: Operation = {
    ...{ client: 'c', node, life, call: 10, return: 11 },
    request: { type: 'stats', consistency: 'linearizable' },
    answer: { type: 'counted', counters: countersOf(2, unlogged) },
  }

  expect(judge([...HISTORY, read]).clean).toBe(clean)
})
