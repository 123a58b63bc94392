// Payloads that JavaScript cannot hold: what a program publishes and reads as text keeps every digit and key.

import { describe, expect, test } from 'vitest'
import { endOfObject } from '../../../../client/contract/json-text.ts'
import { encodeEvent } from '../../../../client/sdk/base/encode.ts'
import type { PublishError } from '../../../../client/sdk/base/outcome.ts'
import { PayloadJson } from '../../../../client/sdk/base/payload.ts'
import { A, B, World } from '../world.ts'

const EXACT = [
  '{"id":9007199254740993}',
  '{"big":1e400,"small":-0}',
  '{"share":0.12345678901234567891,"price":1.50}',
  '{"__proto__":{"a":1}}',
  '{"payload":{"payload":"}\\\\"},"text":",\\"payload\\":{\\u0041","list":[{"id":12345678901234567890}]}',
]
/** Reads and writes payloads as text. */
const AS_TEXT = {
  parsePayload: (json: string) => ({ json }),
  stringifyPayload: ({ json }: Record<string, unknown>) => json as string,
}

describe.each(EXACT)('%s', (json) => {
  test('is sent and read back with every byte', () => {
    const payloads = new PayloadJson(AS_TEXT)
    const event = { topic: 'ids', event_id: '1', payload: { json }, source: 'payload' }

    const text = payloads.stringifyEvent(event)

    expect(text).toBe(`{"topic":"ids","event_id":"1","source":"payload","payload":${json}}`)
    expect(payloads.parseEvent(text)).toEqual(event)
  })

  test('is found in each form of an answer', () => {
    const payloads = new PayloadJson(AS_TEXT)
    const items = `[{"topic":"\\",\\"payload\\":{","payload":${json}},{"payload": ${json}}]`
    const expected = [{ topic: '","payload":{', payload: { json } }, { payload: { json } }]

    for (const field of ['events', 'messages']) {
      const text = `{"${field}":${items},"next":null}`
      expect(payloads.inAnswer(JSON.parse(text), text)).toEqual({ [field]: expected, next: null })
    }
  })
})

test('an answer without events is left as it is, whatever its keys are called', () => {
  const answer = { lock_table: { payload: { mode: 'exclusive' } } }

  expect(new PayloadJson(AS_TEXT).inAnswer(answer, JSON.stringify(answer))).toBe(answer)
})

test('a number that the program published as raw JSON is in the error as it was', async () => {
  const { rawJSON } = JSON as unknown as { rawJSON(text: string): unknown }
  const world = new World()
  for (const url of [A, B]) world.script(url, 'hangs')

  const event = { topic: 'ids', event_id: '1', payload: { id: rawJSON('9007199254740993'), n: 2 } }
  const { events } = (await world.failure(world.client().publish(event))) as PublishError

  expect(encodeEvent(events[0]!, 0, String).json).toBe(world.asked[0]!.body!.slice(11, -2))
  expect(events[0]!.payload!.n).toBe(2)
})

test('half an object has no end', () => {
  expect(() => endOfObject('{"a":[1', 0)).toThrow(SyntaxError)
  expect(() => endOfObject('{"a":"}', 0)).toThrow(SyntaxError)
})
