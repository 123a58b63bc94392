// Workers in a ledger: each of two messages has one result, and each wrong end is flagged.

import { expect, test } from 'vitest'
import type { Verdict } from '../../../../cluster/verify/ledger/ledger.ts'
import { LEDGER_HEADER, LedgerReader } from '../../../../cluster/verify/ledger/lines.ts'
import { verdictWith } from './judge.ts'

interface Result {
  readonly of: number
  readonly token: number
}

/**
 * Messages 1 and 2 are given out under token 7. The second one comes back, and is given out again
 * under token 9. The results are stored from position 3 on.
 */
function verdictOn(stored: readonly Result[], queued: readonly number[] = []): Verdict {
  const reader = new LedgerReader()
  const read = (line: object) => reader.read(JSON.stringify(line))
  reader.read(LEDGER_HEADER)
  const jobs = ['a', 'b'].map((event_id) => ({ topic: 'jobs', event_id }))
  const results = stored.map(({ of, token }) => ({
    topic: 'results',
    event_id: `${of} by ${token}`,
  }))
  const accept = (position: number) => ({ outcome: 'accepted', position })
  read({ call: 0, at: 0, publish: jobs })
  read({ return: 0, at: 1, node: 'n1', results: [accept(1), accept(2)] })
  const given = (position: number, deliveries = 1) => ({ position, deliveries })
  read({ taken: 7, at: 2, topic: 'jobs', messages: [given(1), given(2)] })
  read({ taken: 9, at: 3, topic: 'jobs', messages: [given(2, 2)] })
  for (const [place, { of, token }] of stored.entries()) {
    const call = place + 1
    read({ call, at: 4, publish: [results[place]], done: { token, positions: [of] } })
    read({ return: call, at: 5, node: 'n1', results: [accept(place + 3)] })
  }
  const events = [...jobs, ...results].map(({ topic, event_id }, place) => {
    return { topic, eventId: event_id, position: place + 1, hash: null }
  })
  const count = events.length
  const counters = {
    ...{ applied: 9, received: count, unique: count, duplicates: 0, conflicts: 0 },
    ...{ lastPosition: count, digest: 'same' },
  }
  for (const position of queued) reader.ledger.queued(position)
  return verdictWith(reader.ledger, [{ node: 'n1', counters, events }])
}

test('one result for each message, by the last worker that got it', () => {
  const verdict = verdictOn([
    { of: 1, token: 7 },
    { of: 2, token: 9 },
  ])

  expect(verdict.violations).toEqual([])
  expect(verdict.work).toEqual({
    messages: 2,
    unfinished: 0,
    deliveries: [
      [1, 1],
      [2, 1],
    ],
  })
})

test('a message that its group still has is unfinished and not lost, and the verdict is not clean', () => {
  expect(verdictOn([], [1, 2])).toMatchObject({
    clean: false,
    violations: [],
    work: { unfinished: 2 },
  })
  expect(verdictOn([], [2])).toMatchObject({
    violations: [{ rule: 'no-result' }],
    work: { unfinished: 1 },
  })
})

test.each([
  ['no-result', [{ of: 2, token: 9 }]],
  [
    'two-results',
    [
      { of: 1, token: 7 },
      { of: 2, token: 9 },
      { of: 1, token: 8 },
    ],
  ],
  [
    'taken-over',
    [
      { of: 1, token: 7 },
      { of: 2, token: 7 },
    ],
  ],
])('flagged: %s', (rule, stored) => {
  const { violations } = verdictOn(stored)

  expect(violations.map((violation) => violation.rule)).toEqual([rule])
  expect(violations[0]!.sentence).toMatch(
    /^event "[ab]" of topic "jobs" at position [12] .{10,}\.$/,
  )
})
