// Payloads that JavaScript cannot hold: what a program publishes and reads as text keeps every digit and key.

import { describe, expect, onTestFinished, test } from 'vitest'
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

describe('by default', () => {
  const read = (json: string) => {
    const text = `{"events":[{"payload":{"payload":{}}},{"payload":${json}}]}`
    return new PayloadJson().inAnswer(JSON.parse(text), text).events[1].payload
  }

  test.each([
    ['9007199254740991', 9007199254740991],
    ['-9007199254740991', -9007199254740991],
    ['9007199254740992', 9007199254740992n],
    ['-9007199254740993', -9007199254740993n],
    [`1${'0'.repeat(400)}`, 10n ** 400n],
    ['9007199254740993.0', 9007199254740992],
    ['1e21', 1e21],
    ['"9007199254740993"', '9007199254740993'],
    ['[null,{"a":[1.5,18446744073709551615]}]', [null, { a: [1.5, 2n ** 64n - 1n] }]],
  ])('%s is read', (json, n) => {
    expect(read(`{"n": ${json}}`)).toStrictEqual({ n })
  })

  test('a bigint under the key __proto__ stays a field', () => {
    const payload = read('{"__proto__":{"n":9007199254740993}}')

    expect(Object.entries(payload)).toEqual([['__proto__', { n: 9007199254740993n }]])
  })

  test('a payload without large integers is not parsed again', () => {
    const text = '{"events":[{"payload":{"n":"9007199254740993"}},{"payload":{"n":1e21}}]}'
    const answer = JSON.parse(text)

    expect(new PayloadJson().inAnswer(answer, text).events[0]).toBe(answer.events[0])
  })

  test('a bigint is written with its digits, and is a bigint again in an error', () => {
    const event = { topic: 't', event_id: '1', payload: { id: -(2n ** 63n), none: {} } }

    const { json } = encodeEvent(event, 0, String)

    expect(json).toContain('{"id":-9223372036854775808,"none":{}}')
    expect(new PayloadJson().parseEvent(json)).toEqual(event)
  })

  test('a bigint keeps its digits in a program that has given it a toJSON', () => {
    Object.defineProperty(BigInt.prototype, 'toJSON', { value: () => 'text', configurable: true })
    onTestFinished(() => void Reflect.deleteProperty(BigInt.prototype, 'toJSON'))
    const payload = { id: 2n ** 63n, list: [1n], at: new Date(0) }

    const { json } = encodeEvent({ topic: 't', event_id: '1', payload }, 0, String)

    expect(json).toContain('{"id":9223372036854775808,"list":[1],"at":"1970-01-01T00:00:00.000Z"}')
  })

  test('a bigint does not hide a value whose content JSON would drop', () => {
    const event = { topic: 't', payload: { id: 1n, tags: new Set('a') } }

    expect(() => encodeEvent(event, 0, () => '1')).toThrow('payload.tags is of the type Set')
  })

  test('a count that is named `events` is no list of events', () => {
    expect(new PayloadJson().inAnswer({ events: 3 }, '{"events":3}')).toEqual({ events: 3 })
  })
})

test('half an object has no end', () => {
  expect(() => endOfObject('{"a":[1', 0)).toThrow(SyntaxError)
  expect(() => endOfObject('{"a":"}', 0)).toThrow(SyntaxError)
})
