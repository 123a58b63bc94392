// What the status page says about a test event whose outcome it does not know, or learns late.

import { expect, test } from 'vitest'
import { AskError } from '../../../../../node/capabilities/page/common/ask.mjs'
import { sentAnswer, unsentAnswer } from '../../../../../node/capabilities/page/status/answers.mjs'

const errorOf = (status: number, code?: string) =>
  new AskError('Why.', new Response(null, { status }), { code })

test.each([
  [503, 'outcome_unknown', { isOutage: false, isTransient: true, mayHaveEffect: true }],
  [503, 'no_leader', { isOutage: false, isTransient: true, mayHaveEffect: false }],
  [401, 'unauthenticated', { isOutage: false, isTransient: false, mayHaveEffect: false }],
  [502, undefined, { isOutage: true, isTransient: true, mayHaveEffect: true }],
])('%i with the code %s is told from an outage', (status, code, meaning) => {
  expect(errorOf(status, code)).toMatchObject(meaning)
})

test.each([
  [errorOf(503, 'outcome_unknown'), true, true, 'It may still be stored. Why. Trying again …'],
  [errorOf(403, 'forbidden'), false, true, 'It may still be stored. Why.'],
  [errorOf(403, 'forbidden'), false, false, 'Why.'],
])(
  'an event may be stored while any attempt may take effect (%#)',
  (error, isRunning, isInDoubt, text) => {
    expect(unsentAnswer({ error, isRunning, isInDoubt }, false).text).toBe(text)
  },
)

test('an event is no duplicate of its own lost attempt', () => {
  expect(sentAnswer({ outcome: 'duplicate', position: 7 }, true).text).toBe(
    'Stored once, at position 7.',
  )
})
