// Patterns of messages. tests/tools/tracebacks.test.ts has the exceptions of real programs.

import { expect, test } from 'vitest'
import { patternOf } from '../../../../client/contract/query/patterns.mjs'
import fc from '../../../properties.ts'

const PATTERNS = [
  ['GET /orders/17/items?page=2', 'GET /orders/<*>/items?page=<*>'],
  ['job 0b9e7c1e-aaaa-4bcd-9fab-deadbeefcafe of ana@example.com', 'job <*> of <*>'],
  ['cart VxStGXRu_ZjdHiqB-myTk is gone', 'cart <*> is gone'],
  [
    'XMLHttpRequestUploadError in getUserByIdOrName',
    'XMLHttpRequestUploadError in getUserByIdOrName',
  ],
  [
    'denied user=ana tenant_id="acme" orderId=abc valid=no',
    'denied user=<*> tenant_id="<*>" orderId=<*> valid=no',
  ],
  ['read 1.5 KB in 3 seconds from 2 servers', 'read <*> in <*> from <*> servers'],
  ['from 10.0.0.7:5432 and dsl-7.example.net.id', 'from <*> and <*>'],
  ['expired at Sun, 04 Dec 2005 04:47:44', 'expired at <*>'],
  ['订单17支付失败', '订单<*>支付失败'],
  ['\u001b[31mзаказ5 потерян\u001b[0m\r\n  at main', '<*> потерян'],
]

test.each(PATTERNS)('%j has the pattern %j', (text, pattern) => {
  expect(patternOf(text)).toBe(pattern)
})

test('each run of letters and spaces in a pattern occurs in the text or the type', () => {
  const pieces = PATTERNS.slice(0, -1).flatMap(([text]) => text.split(/\b/))
  const texts = fc
    .array(fc.constantFrom(...pieces), { maxLength: 200, size: 'max' })
    .map((some) => some.join(''))

  fc.assert(
    fc.property(texts, (text) =>
      patternOf(text, 'KeyError')
        .split(/[^A-Za-z ]+/)
        .every((run) => `${text}\nKeyError`.includes(run.trim())),
    ),
  )
})
