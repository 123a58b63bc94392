// What `sekali search` prints of an event finds that event again, at the first try or as plain text.
// With LOG_FILES=FOLDER, 1,000 lines of those files take the place of the lines below.

import { globSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { asPlainText, queryFault } from '../../../../client/contract/query/query.mjs'
import { payloads } from '../../../../cluster/commands/common/payload-text.ts'
import { printable } from '../../../../cluster/commands/common/terminal.ts'
import { lineOf } from '../../../../cluster/commands/search/line.ts'
import { startNode } from '../../../node/harness.ts'
import fc from '../../../properties.ts'

const COUNT = process.env.LOG_FILES ? 1_000 : 100
const LINES = [
  'connect to db1:5432 refused',
  '- 1117838570 2005.06.03 R02-M1 RAS KERNEL INFO ip:0x0010 (generating core.2275',
  '[Sun Dec 04 04:47:44 2005] [error] mod_jk child init 1 -2 NOT found OR',
  'ls -la C:\\new\\table "unclosed  quote\tand a tab',
  'ssh2 user=root rhost=218.188.2.4 level:error ms:>x *:"',
  '\u001b[31mrot\u001b[0m \u202e Ошибка \ufffd',
  `delete ${Array.from({ length: 200 }, (_, i) => `blk_-${i * 7_919}`).join(' ')}`,
]

function logLines(): string[] {
  const files = process.env.LOG_FILES ? globSync(`${process.env.LOG_FILES}/*.log`) : []
  const all = files.flatMap((file) => readFileSync(file, 'utf8').split(/\r?\n/).filter(Boolean))
  if (all.length === 0) return LINES
  return Array.from({ length: COUNT }, (_, i) => all[Math.floor((i * all.length) / COUNT)])
}

const text = fc.oneof(
  fc.string(),
  fc.string({ unit: 'binary' }),
  fc.constantFrom(...LINES.slice(0, -1)),
)
const object = fc.dictionary(text, fc.oneof(text, fc.jsonValue({ stringUnit: 'grapheme' })), {
  maxKeys: 5,
})
const record = fc.record({
  ...{ body: text, severity_number: fc.integer({ min: 1, max: 24 }) },
  ...{ attributes: object, resource: fc.record({ 'host.name': text }) },
})
/** Serializers differ in their spaces and escapes. */
const spelled = (payload, place) =>
  place % 2 === 0
    ? JSON.stringify(payload)
    : JSON.stringify(payload, null, 1)
        .replaceAll('\n', '')
        .replace(
          /[/\u0080-\uffff]/g,
          (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`,
        )

async function positionsFor(node, q: string): Promise<number[]> {
  const positions = []
  for (let after = '0'; after !== null;) {
    const { body } = await node.request(
      `/events?${new URLSearchParams({ q, after, limit: '1000' })}`,
    )
    positions.push(...body.events.map(({ position }) => position))
    after = body.next
  }
  return positions
}

/** As the command does it. */
async function search(node, pasted: string): Promise<number[]> {
  const first = queryFault(pasted) === null ? await positionsFor(node, pasted) : []
  return first.length > 0 ? first : positionsFor(node, asPlainText(pasted))
}

test.each([
  [{ line: '\x1b[31mERROR\x1b[0m failed' }, 'ERROR failed'],
  [{ msg: '\x1b[31mERROR\x1b[0m failed' }, '{"msg":"ERROR failed"}'],
  [{ line: 'GET /a 502', method: 'GET', status: 502, host: 'h', file: '/b' }, 'h  GET /a 502'],
  [{ line: 'paid', order: 7 }, '{"line":"paid","order":7}'],
])('%j is printed as %s', (payload, printed) => {
  const event = payloads.parseEvent(JSON.stringify({ topic: 't', payload }))

  expect(lineOf(event)).toBe(`t  ${printed}`)
})

test.each([
  ['line', () => logLines().map((line) => JSON.stringify({ line }))],
  ['JSON payload', () => fc.sample(fc.oneof(object, record).map(spelled), { numRuns: COUNT })],
])('each %s finds itself', async (kind, all) => {
  const node = await startNode()
  const events = (await all()).map(
    (json, i) => `{"topic":"logs.a","event_id":"${i}","source":"web-1","payload":${json}}`,
  )
  await node.publish(`[${events}]`)
  const { text } = await node.request('/events?limit=1000')
  const stored = text
    .slice('{"events":['.length, text.lastIndexOf(']'))
    .split(/,(?=\{"position":\d+,"topic":"logs)/)

  const missed = []
  for (const json of stored) {
    const event = payloads.parseEvent(json)
    const printed = printable(lineOf(event))
    const forms = [
      printed,
      json,
      payloads.stringifyEvent(event),
      ...(kind === 'line' ? [printed.slice(printed.indexOf('web-1  ') + 7)] : []),
    ]
    for (const form of forms)
      if (!(await search(node, form)).includes(event.position)) missed.push(form)
  }

  expect(stored).toHaveLength(events.length)
  expect(missed).toEqual([])
})
