// A query finds what a record says, however the record is encoded and the term is spelled.

import { describe, expect, test } from 'vitest'
import { withoutColours } from '../../../../client/contract/logs/colours.mjs'
import { asPlainText } from '../../../../client/contract/query/query.mjs'
import { fieldsOf, previewOf } from '../../../../node/capabilities/page/explorer/fields.mjs'
import { excerpt, soughtBy } from '../../../../node/capabilities/page/explorer/marks.mjs'
import { copyUncoloured } from '../../../../node/machine/search/colour-bytes.ts'
import fc from '../../../properties.ts'
import { finderOf } from './matching.ts'

const red = (text: string) => `\x1b[1;31m${text}\x1b[0m`

describe('the second try', () => {
  const long = 'word '.repeat(100)

  test.each([
    [{ line: 'GET status=200 bytes=1500' }, '"status=200"', '"status=500"'],
    [{ status: 200, bytes: 500 }, 'status=200', 'status=500'],
    [{ status: 200, bytes: 500 }, '"status": 200,', '"status": 500,'],
    [{ line: 'to ana@example.org completed' }, 'ana@example.org', 'ana@example.com'],
    [{ line: 'sshd[123]: failed' }, 'sshd[123]: failed', 'sshd[12]: failed'],
    [{ user: 'CORP\\ana' }, 'CORP\\ana', 'CORP\\ina'],
    [{ to: 'Smith, Bo; Lee, Ana' }, 'Lee, Ana', 'Smith, Ana'],
    [{ user: { a: 1, id: 8 }, order: { id: 7 } }, 'user.id=8', 'user.id=7'],
    [{ user: { id: 8 }, order: { id: 7 } }, '"user":{"id":8}', '"user":{"id":7}'],
    [{ items: [{ sku: 'a' }, { sku: 'b' }] }, 'items[1].sku=b', 'items[0].sku=b'],
    [{ name: 'José' }, 'Jos\\u00e9', 'Jos\\u00e8'],
    [{ line: `${long}saved` }, `${long}saved`, `${long}lost`],
  ])('finds only what is printed (%#)', (payload, printed, other) => {
    expect([printed, other].map((text) => finderOf(payload)(asPlainText(text)!))).toEqual([
      true,
      false,
    ])
  })

  test('finds each field and each line of JSON that the explorer shows, also if it is cut short', async () => {
    const unit = fc.constantFrom(...'au01 .:="\\/,[]{}\n\0é😀\xa0', red('x'))
    const text = fc.string({ unit, maxLength: 6 })
    const payloads = fc.object({ key: text, values: [text, fc.integer()], maxDepth: 2, maxKeys: 3 })

    await fc.assert(
      fc.property(payloads, fc.integer({ min: 1, max: 40 }), (payload, max) => {
        const finds = finderOf(payload)
        const shown = [
          ...fieldsOf(payload).map(
            ({ path, text }) => `${excerpt(path, max)}=${excerpt(text, max)}`,
          ),
          excerpt(JSON.stringify(payload, null, 2), 3 * max),
          JSON.stringify(payload),
        ]
        expect(shown.filter((one) => !finds(asPlainText(one) ?? '*'))).toEqual([])
      }),
      { numRuns: 300 },
    )
  })
})

test.each([
  ['peer:db1:5432', 'peer:db2:5432'],
  ['-peer:db2:5432', '-peer:db1:5432'],
  ['peer:db1:*', 'peer:db2:*'],
  ['ip:::1', 'ip:::2'],
  ['dir:C:\\logs', 'dir:D:\\logs'],
  ['status=500', 'status=50'],
  ['status==500', 'status==200'],
  ['status!=200', 'status!=500'],
  ['status=*', 'absent!=500'],
  ['status>=500', 'status>500'],
  ['status:[500 TO 599]', 'status:{500 TO *]'],
  ['level=error', 'level<warn'],
  ['(user="Siti A" OR zz)', 'user="Siti B"'],
  ['arn:aws:s3 tries=3', 'tries=4'],
])('%s finds the event, and %s does not', (...queries) => {
  const finds = finderOf({
    ...{ peer: 'db1:5432', ip: '::1', dir: 'C:\\logs', status: 500, level: 50 },
    ...{ user: 'Siti A', msg: 'put arn:aws:s3 tries=3' },
  })

  expect(queries.map(finds)).toEqual([true, false])
})

describe('the copy of a line', () => {
  const fields = { msg: 'saved', timeout_ms: 300 }
  const [json, logfmt] = [JSON.stringify(fields), 'msg=saved timeout_ms=300']
  const time = '2026-03-04T10:00:00.1Z'
  const cri = (text: string, tag = 'F') => `${time} stdout ${tag} ${text}`
  const docker = (log: string) => JSON.stringify({ log, stream: 'stdout', time })
  const inLine = (line: string) => ({ line, ...fields, host: 'web-1' })

  test.each([
    ...[json, logfmt, logfmt.replace('timeout_ms', red)].flatMap((text) => [
      ...[text, cri(text), docker(`${text}\n`), `web-1  | ${text}`].map(inLine),
      inLine(`${cri(text.slice(0, 8), 'P')}\n${cri(text.slice(8))}`),
      inLine(`${docker(text.slice(0, 8))}\n${docker(`${text.slice(8)}\n`)}`),
      inLine(`Mar  4 10:00:00 web-1 shop[7]: ${text}`),
      { line_base64: 'AA==', ...inLine(text) },
      { body: text, fields },
    ]),
    { body: JSON.stringify(fields, null, 2), fields },
    inLine(docker(`${JSON.stringify({ ...fields, msg: red('saved') })}\n`)),
    { line: docker('saved\n'), log: 'saved' },
  ])('has no keys in %j', (payload) => {
    expect(['saved', 'timeout', 'stream'].filter(finderOf(payload))).toEqual(['saved'])
  })

  test.each([
    ['timeout', { line: json }],
    ['timeout', { line: logfmt, host: 'web-1' }],
    ['timeout', { body: json, attributes: {} }],
    ['host', { line: 'host=a is down', host: 'web-1' }],
    ['timeout', inLine(`${json}\n  at wait(timeout_ms=3)`)],
    ['Pay.run', inLine(`${docker(`${json}\n`)}\n${docker('  at Pay.run\n')}`)],
    ['stdout', inLine(docker(`${json}\n`))],
    ['first', inLine(`msg=first ${logfmt}`)],
    ['"saved timeout_ms=300"', inLine(logfmt)],
  ])('has %s in %j', (q, payload) => {
    expect(finderOf(payload)(q)).toBe(true)
  })
})

describe('colour codes', () => {
  const payload = { line: `${red('ERROR')} payment failed` }

  test('are found only by a text that asks for one', () => {
    const queries = ['"ERROR payment failed"', '"\\u001b[1;31mERROR"', '31m']

    expect(queries.map(finderOf(payload))).toEqual([true, true, false])
  })

  test('are not in a row of the explorer', () => {
    expect(previewOf({ payload }, soughtBy('')).message).toBe('payment failed')
  })

  test('are the same in bytes as in strings', async () => {
    const unit = fc.constantFrom(...'\x1b\\[1;:mKé', '\x1b[', '\\u001b[', '\\u001B[')

    await fc.assert(
      fc.property(fc.string({ unit }), (text) => {
        const json = Buffer.from(JSON.stringify(text))
        const out = Buffer.alloc(json.length, 'm')
        const end = copyUncoloured(json, 1, json.length - 1, out, 0)
        expect(out.toString('utf8', 0, end)).toBe(withoutColours(text))
      }),
      { numRuns: 1_000 },
    )
  })
})
