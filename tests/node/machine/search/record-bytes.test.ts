// The node reads level, message and host from stored bytes as the contract does from the parsed payload.

import { expect, test } from 'vitest'
import { REQUEST_LIMITS } from '../../../../client/contract/api/limits.ts'
import { hostOf, KEYS, levelOf, messageOf } from '../../../../client/contract/logs/log-record.mjs'
import { EXCEPTION_SOURCES, exceptionOf } from '../../../../client/contract/query/patterns.mjs'
import { readPublish } from '../../../../node/front/ingest/read-publish.ts'
import { EventCursor } from '../../../../node/machine/formats/command.ts'
import {
  exceptionAt,
  hostAt,
  levelAt,
  messageAt,
} from '../../../../node/machine/search/record-bytes.ts'
import fc from '../../../properties.ts'

const escaped = (text: string) => `\\u00${text.charCodeAt(0).toString(16)}${text.slice(1)}`
const written = (...texts: string[]) =>
  fc.constantFrom(...texts).chain((text) => fc.constantFrom(`"${text}"`, ` "${escaped(text)}" `))

/** As text, so that it can have escapes, white space, and a key twice. */
const { object: payloads } = fc.letrec((tie) => ({
  object: fc
    .array(fc.tuple(written(...Object.values(KEYS).flat(), 'other', '__proto__'), tie('value')), {
      maxLength: 6,
    })
    .map((members) => `{${members.map((member) => member.join(':'))}}`),
  value: fc.oneof(
    { maxDepth: 3 },
    written('ERROR', 'warning', '50', 'web-1', 'a \\"}\\" é'),
    fc.constantFrom('17', '1.7e1', '3', '30.0', 'null', 'true', '""', '[{"level":"info"}]'),
    tie('object'),
  ),
}))

test('both readings are equal', async () => {
  const found = new Set()
  await fc.assert(
    fc.property(payloads, fc.constantFrom('', 'a'), (json, source) => {
      const event = Buffer.from(
        `{"topic":"a","event_id":"1","source":"${source}","payload":${json}}`,
      )
      const { bytes } = readPublish(event, {
        format: 'json',
        limits: REQUEST_LIMITS,
        receivedAtMs: 0,
      })
      const cursor = new EventCursor(bytes, 0, 1)
      cursor.next()
      const payload = JSON.parse(json)

      const read = [levelAt(cursor), messageAt(cursor), hostAt(cursor)]

      expect(read).toEqual([levelOf(payload), messageOf(payload), hostOf(payload, source)])
      for (const value of read) found.add(value)
    }),
    {
      numRuns: 1_000,
      examples: [['{"data":{"log":{"level":"warn"},"host":{"name":{"name":"x"}}}}', 'a']],
    },
  )
  expect([...found]).toEqual(expect.arrayContaining(['error', 'warn', 'info', 'web-1', undefined]))
})

test('an exception is found wherever the contract finds it', () => {
  const trace = 'TypeError: no\n    at f (a.js:1:1)'
  for (const { path } of EXCEPTION_SOURCES) {
    const payload = path.reduceRight<unknown>((inner, key) => ({ a: [{}], [key]: inner }), trace)
    const event = Buffer.from(JSON.stringify({ topic: 'a', event_id: '1', payload }))
    const options = { format: 'json', limits: REQUEST_LIMITS, receivedAtMs: 0 } as const
    const cursor = new EventCursor(readPublish(event, options).bytes, 0, 1)
    cursor.next()

    expect(exceptionOf(payload)).toContain('TypeError')
    expect(exceptionAt(cursor), `${path}`).toBe(exceptionOf(payload))
  }
})
