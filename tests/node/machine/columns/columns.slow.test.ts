// Columns give the results of their events, from few bytes, and stay small whatever the events are.

import { hash } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import {
  asPlainText,
  parseQuery,
  pathText,
  quote,
} from '../../../../client/contract/query/query.mjs'
import { queries, queryText } from '../../../plain-query.ts'
import fc from '../../../properties.ts'
import { volume } from '../../../volume.ts'
import { comparable, InMemory } from './in-memory.ts'

const KEYS = ['k', 'n', 'k.n', '', 'é', 'data', 'fields', 'attributes', 'line', 'body', 'msg']
KEYS.push('level', 'host', 'source', 'err', 'type', 'stack', 'line_base64')
// These look like ids, so they are opaque until they recur.
KEYS.push('k1234', 'k1234.n', 'data.k1234')
const TEXTS = [
  ...['', 'warn', 'Timed out', 'user 17 left', 'user 123456 left', '10.201.13.77', '1.2.3.4.5'],
  ...['req-0A1b2c3d4e5f6', 'a"b\\', 'É😀', 'ΣΊΣΥΦΟΣ', '1.0', '{"k":1}', 'k=1 n=warn', '{}', '[ ]'],
  ...['E\x1b[31mRR\x1b[0mOR', 'a\\u001b[1mbold', 'failed\nTypeError: x\n  at f', 'x'.repeat(400)],
]
const LITERALS = ['1', '1.0', '10e-1', '-0.0', '-7', '123456', '1.23456e5', '1e999', 'true', 'null']
const of = (items) => fc.constantFrom(...items)
const escaped = (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`
const string = (texts) =>
  fc
    .tuple(of(texts), of([/$^/g, /$^/g, /[\u0080-\uffff]/g, /[k.=7]/g]))
    .map(([text, spelt]) => JSON.stringify(text).replace(spelt, escaped))
const { object: payload } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    { weight: 3, arbitrary: string(TEXTS) },
    of([...LITERALS, '{ }', '[ ]']),
    tie('object'),
    fc.array(tie('value'), { maxLength: 3 }).map((items) => `[${items}]`),
  ),
  // Keys may repeat.
  object: fc
    .array(fc.tuple(string(KEYS), of(['', '', '', ' ']), tie('value')), { maxLength: 4 })
    .map((all) => `{${all.map(([key, _, value]) => `${key}${_}:${_}${value}`)}}`),
}))
const tenthsOfMs = fc.integer({ min: 0, max: 60 })
/** As a parsed line of JSON is stored. */
const echoed = (json) =>
  json === '{}' ? json : `{"line":${JSON.stringify(json)},"file":"f",${json.slice(1)}`
const plain = fc.dictionary(
  of(['k', 'n', 'msg', '@m', 'k=1', 'k1234']),
  of([...TEXTS.slice(0, 6), 1, [1, true], 'k=1 n=warn']),
)
const event = fc.record({
  payload: fc.oneof(
    payload,
    payload,
    payload.map(echoed),
    plain.map((fields) => echoed(JSON.stringify(fields))),
  ),
  topic: of(['a', 'a.warn']),
  event_id: of(['17', 'warn-17']),
  source: of(['', 'warn', 'a"b\\']),
  timestamp: tenthsOfMs.map((n) => `1970-01-01T00:00:00.00${`${n}`.padStart(2, '0')}Z`),
})
const part = fc
  .tuple(
    of([...TEXTS, ...KEYS, ...LITERALS, '"msg":"warn",', ':[1,true]}', 'k=1']),
    fc.nat(4),
    fc.nat(30),
    fc.boolean(),
  )
  .map(
    ([text, from, length, isUpper]) =>
      [...(isUpper ? text.toUpperCase() : text)].slice(from, from + length).join('') || 'k',
  )
const values = [...TEXTS.slice(0, -1), ...LITERALS]
const q = queries({ texts: values, paths: KEYS, values, names: ['a', 'warn', ''] })
const filters = fc.oneof(
  fc.constant({}),
  q.map((one) => ({ query: parseQuery(queryText(one)) })),
  part.map((text) => ({ query: parseQuery(quote(text)) })),
  part.map((text) => ({ query: parseQuery(asPlainText(text) ?? '') })),
  part.map((text) => ({ contains: [text] })),
  fc.tuple(of(KEYS), of(values)).map(([key, value]) => ({ where: [`${key || 'k'}:${value}`] })),
)
const aggregation = fc.record({
  sinceMs: of([-1e13, 0, 1, 0.5]),
  by: of([
    undefined,
    'message',
    'message',
    'topic',
    '"level"',
    ...KEYS.filter(Boolean).map(pathText),
  ]),
  of: of([undefined, 'k', 'n', 'k.n', 'k1234']),
  mask: fc.boolean(),
})

test('for any events, columns select and count what the events do', async () => {
  const seen = { sure: 0, unsure: 0, patterns: 0 }
  const events = fc.array(event, { minLength: 10, maxLength: 30 })
  const asked = fc.array(fc.tuple(filters, aggregation, tenthsOfMs), {
    minLength: 20,
    maxLength: 20,
  })
  const property = fc.property(
    events,
    asked,
    of([Infinity, Infinity, 3_000]),
    (events, asked, workMax) => {
      const stored = Object.assign(new InMemory(events), { workMax })
      for (const [filters, given, tenths] of asked) {
        const { sure, unsure, all } = stored.byColumns(filters)
        expect(all, JSON.stringify(filters)).toEqual(stored.byEvents(filters))
        seen.sure += sure.length
        seen.unsure += unsure.length

        const query = { ...given, stepMs: 2 - Math.min(0, given.sinceMs), intervals: 4 }
        const timed = { ...filters, sinceMs: query.sinceMs, untilMs: 2 + tenths / 10 }
        const counted = stored.count(timed, query, 'columns')
        expect(comparable(counted), JSON.stringify(query)).toEqual(
          comparable(stored.count(timed, query, 'events')),
        )
        for (const { value, count } of query.mask ? counted.groups : []) {
          if (value === null) continue
          const pattern = `${query.by}:${value}`
          expect(stored.byColumns({ ...timed, pattern }).all, pattern).toHaveLength(count)
          seen.patterns += 1
        }
      }
    },
  )
  await fc.assert(property, { numRuns: Number(process.env.SEARCH_RUNS ?? volume(40, 100)) })

  expect(Math.min(seen.sure / 2, seen.patterns * 10)).toBeGreaterThan(1_000)
  expect(seen.unsure).toBeGreaterThan(100)
}, 600_000)

const hex = (seed, length) => hash('sha256', `${seed}`).slice(0, length)
const number = (seed, below) => Number.parseInt(hex(seed, 8), 16) % below
const many = (length, eventOf) => new InMemory(Array.from({ length }, (_, row) => eventOf(row)))

describe('among many log records', () => {
  const addressOf = (row) => `10.${row % 250}.${number(row, 250)}.${number(-row, 250)}`
  const stored = many(40_000, (row) => ({
    payload: {
      msg:
        row % 100 === 7
          ? `query ${row} timed out`
          : `session of user ${1e6 + 71 * row} renewed from ${addressOf(row)}`,
      ...{ trace: hex(row >> 2, 16), status: row % 50 ? 200 : 502, ms: number(row, 900) },
      agent: 'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/141',
    },
  }))

  test.each([
    ['"TIMED OUT"', 400, 0.02],
    ['status:>=500', 800, 0.01],
    ['quarantined', 0, 0.01],
    ['*:"quarantined"', 0, 0.01],
    ['"10.251.13.77"', 0, 0.02],
    [`trace:${hex(-1, 16)}`, 0, 0.03],
    [`"${addressOf(1_234)}"`, 1, 0.25],
    [`${1e6 + 71 * 1_234}`, 1, 0.25],
    [`trace:${hex(9, 16)}`, 4, 0.25],
    ['ms:>=0 renewed', 39_600, 0.8],
  ])('%s needs no event, and only a part of the segment', (text, count, share) => {
    const filters = { query: parseQuery(text) }
    const { sure, unsure } = stored.byColumns(filters)

    expect([sure.length, unsure.length]).toEqual([count, 0])
    expect(stored.byEvents(filters, sure)).toHaveLength(count)
    expect(stored.readBytes / Buffer.concat(stored.parts).length).toBeLessThan(share)
  })

  test('a field with too many values keeps some groups, and has the rest in one', () => {
    const query = { sinceMs: 0, stepMs: 1, intervals: 1, by: 'trace', of: 'ms' }
    const { groups, other, cut } = stored.count({}, query, 'columns')

    expect(groups.length).toBeGreaterThanOrEqual(2_000)
    expect(groups.length).toBeLessThanOrEqual(2_020)
    expect([other.count, cut]).toEqual([40_000 - 4 * groups.length, true])
    expect(new Set(groups.map(({ count }) => count))).toEqual(new Set([4]))
  })
})

test('a parsed line of JSON is in the columns once, and only a text across its members needs events', () => {
  const jsonOf = (row) => JSON.stringify({ msg: `user ${row} left`, trace: hex(row >> 3, 16) })
  const stored = many(3_000, (row) => ({ payload: echoed(jsonOf(row)) }))
  const fields = many(3_000, (row) => ({ payload: jsonOf(row) }))

  expect(Buffer.concat(stored.parts).length / Buffer.concat(fields.parts).length).toBeLessThan(1.05)
  for (const filters of [{ contains: ['user 7 '] }, { query: parseQuery('"user 7 " -status=500') }])
    expect(stored.byColumns(filters)).toMatchObject({ sure: [7], unsure: [] })
  expect(stored.byColumns({ contains: [`"trace":"${hex(0, 16)}"`] })).toMatchObject({
    unsure: { length: 8 },
    all: { length: 8 },
  })
})

test('random bytes get no column, and the fields beside them keep theirs', () => {
  const blobOf = (row) =>
    hash('shake256', `${row}`, { outputLength: 3_000, outputEncoding: 'base64' })
  const stored = many(500, (row) => ({ payload: { blob: blobOf(row), n: row } }))

  expect(stored.share).toBeLessThan(0.01)
  expect(stored.byColumns({ where: ['n:7'] })).toMatchObject({ sure: [7], unsure: [] })
  expect(stored.byColumns({ contains: [blobOf(7).slice(50, 70)] }).all).toEqual([7])
})

test.each([
  ['thousands of keys', 2_000, 200],
  ['an id as their key', 1, 8_000],
])('events with %s take no columns from other topics', (_, keys, length) => {
  const keysOf = (row) => Array.from({ length: keys }, (_, key) => [`u${row}_${key}`, 'active'])
  const stored = many(length + 1, (row) =>
    row < length
      ? { payload: Object.fromEntries(keysOf(row)) }
      : { topic: 'logs', payload: { status: 502 } },
  )

  expect(stored.share).toBeLessThan(0.06)
  expect(stored.byColumns({ where: ['status:502'] })).toMatchObject({ sure: [length], unsure: [] })
  expect(stored.byColumns({ where: [`u${length - 1}_0:active`] }).all).toEqual([length - 1])
})

test.each([
  (text) => ({ payload: { level: text, hostname: text } }),
  (text) => ({ payload: { data: { log: { level: text } }, resource: { host: { name: text } } } }),
  (text) => ({ payload: { line: `[${text}] x` }, source: text }),
  (text) => ({ payload: { line: `[${text}] x`, host: 'error' } }),
])('neighbours with the same keys have levels and hosts of their own: %#', (eventOf) => {
  const stored = new InMemory(['info', 'info', 'error', 'info'].map(eventOf))

  for (const query of ['level:error', 'host:error'].map(parseQuery)) {
    expect(stored.byEvents({ query })).toContain(2)
    expect(stored.byColumns({ query }).sure).toEqual(stored.byEvents({ query }))
  }
})
