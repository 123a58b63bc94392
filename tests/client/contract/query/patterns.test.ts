// Patterns of messages. tests/interop/tracebacks.slow.test.ts has the exceptions of real programs.

import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { patternOf } from '../../../../client/contract/query/patterns.mjs'
import { InMemory } from '../../../node/machine/columns/in-memory.ts'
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
  ['[     task-9] at 3:04:05 PM   |   1.2ms |', '[<*>] at <*> | <*> |'],
  ['fetch of https://example.com/a?b=c failed, see /var/log/x.', 'fetch of <*> failed, see <*>.'],
  ['https://example.com/orders/7?q=red', 'https://example.com/orders/<*>?q=<*>'],
  ['query returned 502 rows; code 481516 was sent', 'query returned <*> rows; code <*> was sent'],
  [
    'x url=http://a/b,status=502 无法打开 /var/a.log，权限不足',
    'x url=<*>,status=502 无法打开 <*>，权限不足',
  ],
  ['Order 417 Not Found; GET /h 123 µs', 'Order <*> Not Found; GET /h <*>'],
  ['订单17支付失败', '订单<*>支付失败'],
  ['\u001b[31mзаказ5 потерян\u001b[0m\r\n  at main', '<*> потерян'],
]

test.each(PATTERNS)('%j has the pattern %j', (text, pattern) => {
  expect(patternOf(text)).toBe(pattern)
})

test.each([
  [
    'ERROR 1 --- [shop] [         task-9] Pay : declined',
    'ERROR 1 --- [shop] [nio-8080-exec-1] Pay : declined',
  ],
  [
    '[GIN] 11:50:00 | 500 |    1.204518ms | POST "/pay"',
    '[GIN] 12:10:00 | 500 |      12.204µs | POST "/pay"',
  ],
  [
    '[Nest] 19  - 03/04/2026, 11:50:00 AM   ERROR no',
    '[Nest] 19  - 03/04/2026, 2:10:00\u202fPM   ERROR no',
  ],
  ['due Monday, March 2 10:00 CET', 'due Friday, April 3 10:00 CEST'],
  ['Not Found: /wp-admin/', 'Not Found: /.env'],
])('%j and %j have one pattern', (one, other) => {
  expect(patternOf(one)).toBe(patternOf(other))
})

test.each([
  'Request failed with status code 502',
  '502 Server Error: for url: https://example.com/',
  'upstream returned 502 for order 7',
  '{"statusCode":502}',
  'GET /pay 502 3.1 ms - 12',
  '[GIN] 2026/03/04 - 11:50:00 | 502 | 1ms',
  'shop shop/a 0/-1/-1/-1/0 502 217 - - SC--',
  '[Errno 502] unknown',
  'Request finished HTTP/1.1 GET http://shop/pay - 502 0',
  'http_code=502',
  'failed (SQLSTATE 23502)',
  'ORA-01502: index',
])('another code in %j is another pattern', (text) => {
  expect(patternOf(text)).toContain('502')
  expect(patternOf(text.replace('502', '504'))).not.toBe(patternOf(text))
})

test.each(['"GET /a HTTP/1.1" 511', '501 Not Implemented', 'signal=9'])(
  '%j keeps its code',
  (text) => {
    expect(patternOf(text)).toContain(text.match(/\d+/g).at(-1))
  },
)

test.each(['go-log', 'go-text', 'java', 'nginx', 'postgres', 'python-timed'])(
  'the recorded log of %s has the same patterns at any time and in any zone',
  (program) => {
    const patternsIn = (zone) => {
      const file = new URL(`../../../log-samples/recorded/${zone}/${program}.txt`, import.meta.url)
      return new Set(
        readFileSync(file, 'utf8')
          .split('\n')
          .map((line) => patternOf(line)),
      )
    }

    for (const zone of ['Europe/Berlin', 'Asia/Jakarta', 'America/Sao_Paulo'])
      expect(patternsIn(zone)).toEqual(patternsIn('UTC'))
  },
)

test('a filter with a pattern of release 0.5 finds what it found there', () => {
  const messages = ['status 502 from /pay', 'status 504 from /pay', 'status 502 from /cart']
  const stored = new InMemory(messages.map((msg) => ({ payload: { msg } })))

  expect(stored.byColumns({ pattern: 'message:status <*> from /pay' }).all).toEqual([0, 1])
  expect(stored.byColumns({ pattern: 'message:status 502 from <*>' }).all).toEqual([0, 2])
})

test('each run of letters and spaces in a pattern occurs in the text or the type', async () => {
  const pieces = PATTERNS.slice(0, -1).flatMap(([text]) => text.split(/\b/))
  const texts = fc
    .array(fc.constantFrom(...pieces), { maxLength: 200, size: 'max' })
    .map((some) => some.join(''))

  await fc.assert(
    fc.property(texts, (text) =>
      patternOf(text, 'KeyError')
        .split(/[^A-Za-z ]+/)
        .every((run) => `${text}\nKeyError`.includes(run.trim())),
    ),
  )
})
