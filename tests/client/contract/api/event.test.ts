// The rules for an event. Three programs know them: the schemas, the client, which needs less time, and the node, which
// reads the bytes of a body. All get the same cases, and the schemas and the node random ones, too.

import { describe, expect, test } from 'vitest'
import { eventSchema } from '../../../../client/contract/api/event.ts'
import { REQUEST_LIMITS } from '../../../../client/contract/api/limits.ts'
import { publishRequestSchema } from '../../../../client/contract/api/publish.ts'
import { isPattern, patternFault } from '../../../../client/contract/api/topic.ts'
import { SekaliError } from '../../../../client/errors.ts'
import { encodeEvent, type NewEvent } from '../../../../client/sdk/base/encode.ts'
import { events, read } from '../../../node/front/ingest/batches.ts'
import fc from '../../../properties.ts'

test.each([
  ['a.*.c', null],
  ['a.**', null],
  ['/prod/>', null],
  ['a.**.c', '** before its end'],
  ['>.a', '> before its end'],
  ['a..*', 'empty level'],
])('the pattern %s', (pattern, fault) => {
  expect(isPattern(pattern)).toBe(/\*|>/.test(pattern))
  if (fault === null) expect(patternFault(pattern)).toBeNull()
  else expect(patternFault(pattern)).toContain(fault)
})
/** What each program says to this event: null, or the field that it refuses. */
function refusedFields(event: object): Record<string, unknown> {
  const issue = eventSchema.safeParse(event).error?.issues[0]
  const fieldOf = (use: () => unknown) => {
    try {
      use()
      return null
    } catch (error) {
      if (!(error instanceof SekaliError)) throw error
      expect(error).toMatchObject({ code: 'invalid_event', facts: { index: 0 } })
      return error.facts.field
    }
  }
  return {
    schema:
      issue === undefined
        ? null
        : issue.code === 'unrecognized_keys'
          ? issue.keys[0]
          : issue.path[0],
    client: fieldOf(() => encodeEvent(event as NewEvent, 0, String)),
    node: fieldOf(() => events(JSON.stringify(event))),
  }
}

function isTakenByNode(body: unknown): boolean {
  try {
    return read(JSON.stringify(body), 'json', REQUEST_LIMITS).count > 0
  } catch (error) {
    if (error instanceof SekaliError) return false
    throw error
  }
}

const event = { topic: 'a', event_id: '1' }
const TAKEN = { schema: null, client: null, node: null }
const WILD = 'a\u0000b\nc\u001b[31m\u202e'

describe('an event', () => {
  test.each<[string, object, object?]>([
    ['only a topic and an id', {}, { source: '', payload: '{}' }],
    ...['x', 'é', '世', '𝄞'].map((character): [string, object] => {
      const name = character.repeat(255)
      return [`names of 255 times ${character}`, { topic: name, event_id: name, source: name }]
    }),
    ['control and bidirectional characters', { topic: WILD, event_id: WILD, source: WILD }],
    ['an id of blanks', { event_id: '  ' }],
    ['an empty source', { source: '' }],
    ...['a.b/c', '/prod/billing/paid', '/a', 'a b', 'a*', '*a.b', 'a>', '***', 'a*b.c**'].map(
      (topic): [string, object] => [`the topic ${topic}`, { topic }],
    ),
    ...[
      '0000-01-01T00:00:00Z',
      '9999-12-31T23:59:59Z',
      '2016-12-31T23:59:60Z',
      '2026-01-31t23:59:59.123456789+05:30',
    ].map((timestamp): [string, object] => [`the timestamp ${timestamp}`, { timestamp }]),
    ...Object.entries({
      '2026-03-04T10:00:00+0000': '2026-03-04T10:00:00+00:00',
      '2026-03-04 10:00:00.5-05': '2026-03-04T10:00:00.5-05:00',
      '2026-03-04 10:00:00Z': '2026-03-04T10:00:00Z',
    }).map(([written, timestamp]): [string, object, object] => [
      `the timestamp ${written}, as many programs write it`,
      { timestamp: written },
      { timestamp },
    ]),
  ])('may have %s', (_, fields, stored = fields) => {
    expect(refusedFields({ ...event, ...fields })).toEqual(TAKEN)
    expect(events(JSON.stringify({ ...event, ...fields }))).toMatchObject([stored])
  })

  test.each<[string, object, string]>([
    ['no topic', { topic: undefined }, 'topic'],
    ['no event_id', { event_id: undefined }, 'event_id'],
    ['an unknown field', { tpoic: 'b' }, 'tpoic'],
    ['events inside it', { events: [] }, 'events'],
    ...['topic', 'event_id', 'source'].flatMap((field): [string, object, string][] => [
      [`256 characters in ${field}`, { [field]: 'x'.repeat(256) }, field],
      [`256 wide characters in ${field}`, { [field]: '𝄞'.repeat(256) }, field],
      [`half a surrogate pair in ${field}`, { [field]: '\ud800' }, field],
      [`a number as ${field}`, { [field]: 123 }, field],
    ]),
    ['null as topic', { topic: null }, 'topic'],
    ['null as event_id', { event_id: null }, 'event_id'],
    ['an empty topic', { topic: '' }, 'topic'],
    ['an empty event_id', { event_id: '' }, 'event_id'],
    ...['a..b', 'a.', '.a', 'a//b', '/', '//a', 'a/', 'a.*', '*', '**', 'a/**', '>', 'a.>.b'].map(
      (topic): [string, object, string] => [`the topic ${topic}`, { topic }, 'topic'],
    ),
    ...['', 'yesterday', '2026/03/04', '2024-02-30T00:00:00Z', '1769904000', 1.7e12].map(
      (timestamp): [string, object, string] => [
        `the timestamp ${JSON.stringify(timestamp)}`,
        { timestamp },
        'timestamp',
      ],
    ),
    ...[[], '{}', 1].map((payload): [string, object, string] => [
      `the payload ${JSON.stringify(payload)}`,
      { payload },
      'payload',
    ]),
  ])('must not have %s', (_, fields, field) => {
    expect(refusedFields({ ...event, ...fields })).toEqual({
      schema: field,
      client: field,
      node: field,
    })
  })

  test.each(['source', 'timestamp', 'payload'])('has null as %s only in the client', (field) => {
    const refused = refusedFields({ ...event, [field]: null })

    expect(refused).toEqual({ schema: field, client: null, node: field })
  })

  test('the schemas and the node take and refuse the same', async () => {
    const name = fc.oneof(
      fc.string({ unit: 'binary', maxLength: 8 }),
      fc.constantFrom('a', 'a.b', '/a', 'a..b', '*', 'a/**', '>', '', 'é', '\ud800', '\0'),
      fc.integer({ min: 254, max: 257 }).map((length) => '€'.repeat(length)),
    )
    const timestamp = fc.oneof(
      fc
        .date({ min: new Date(0), max: new Date('9999-12-31'), noInvalidDate: true })
        .map((date) => date.toISOString()),
      fc.stringMatching(/^20\d\d-[01]\d-[0-3]\dT[0-2]\d:[0-6]\d:[0-6]\d(Z|[+-][0-2]\d:[0-6]\d)$/),
      fc.constantFrom('', 'yesterday', '2026-02-30T00:00:00Z'),
    )
    const event = fc.record(
      {
        topic: fc.oneof(name, fc.integer()),
        event_id: fc.oneof(name, fc.constant(null)),
        timestamp: fc.oneof(timestamp, fc.integer()),
        source: fc.oneof(name, fc.boolean()),
        payload: fc.oneof(fc.dictionary(fc.string(), fc.jsonValue()), fc.jsonValue()),
        unknown: fc.constant(1),
      },
      { requiredKeys: ['topic', 'event_id'] },
    )
    const body = fc.oneof(
      { weight: 8, arbitrary: event },
      fc.array(event, { maxLength: 3 }),
      fc.record({ events: fc.array(event, { maxLength: 3 }) }),
      fc.jsonValue(),
    )

    await fc.assert(
      fc.property(body, (candidate) => {
        const taken = publishRequestSchema.safeParse(candidate).success
        expect(isTakenByNode(candidate)).toBe(taken)
      }),
      { numRuns: 500 },
    )
  })

  test('may have any keys in its payload: they are plain data', () => {
    const payload = '{"toJSON":1,"then":2,"length":3,"__proto__":{"polluted":true},"constructor":4}'
    const sent = { ...event, payload: JSON.parse(payload) }

    expect(refusedFields(sent)).toEqual(TAKEN)
    expect(events(JSON.stringify(sent))).toMatchObject([{ payload }])
    expect({}).not.toHaveProperty('polluted')
  })
})
