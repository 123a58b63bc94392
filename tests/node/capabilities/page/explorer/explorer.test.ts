// The explorer's pure parts: its address, its intervals, and what a row
// shows of a payload. tests/browser/explorer.slow.test.ts has the whole page in a browser.

import { describe, expect, test } from 'vitest'
import { parseExactly } from '../../../../../node/capabilities/page/common/ask.mjs'
import { Facets } from '../../../../../node/capabilities/page/explorer/facets.mjs'
import {
  chosenFields,
  fieldsOf,
  previewOf,
  termOf,
} from '../../../../../node/capabilities/page/explorer/fields.mjs'
import {
  excerpt,
  matchesIn,
  soughtBy,
} from '../../../../../node/capabilities/page/explorer/marks.mjs'
import {
  addressOf,
  addressOfEvent,
  rangeFault,
  readQuery,
} from '../../../../../node/capabilities/page/explorer/query.mjs'
import { sumOf, Tally } from '../../../../../node/capabilities/page/explorer/tally.mjs'
import fc from '../../../../properties.ts'

describe('the address', () => {
  test('of a whole event names its topic, for the rights, and its id', () => {
    const event = { position: 7, topic: 'a&b', event_id: '..', source: '/s' }

    expect(addressOfEvent(event)).toBe('events?topic=a%26b&event_id=..&after=6&limit=1')
    expect(addressOfEvent({ ...event, cloudevent: true })).toBe(
      'events?topic=a%26b&source=%2Fs&where=id%3A..&after=6&limit=1',
    )
  })

  test('holds the whole query, and no defaults', () => {
    const query = {
      q: '"a&b" c:#',
      topic: 'logs.>',
      source: '/x y',
      since: '5m',
      until: '',
      live: false,
      order: 'asc',
      context: '17',
      ...{ pattern: 'path:/a/<*>', by: '"a b"', mask: true, of: 'ms', tab: 'patterns' as const },
    }

    expect(readQuery(new URL(addressOf(query), 'http://n1.test').search)).toEqual(query)
    expect(addressOf(readQuery(''))).toBe('explore')
  })

  test('ignores what it does not know, and is never live with the oldest first', () => {
    expect(addressOf(readQuery('?utm_source=mail&context=x&order=asc&live'))).toBe('explore?live=1')
  })

  test('with only an end, begins at the first event and is not live', () => {
    expect(readQuery('?until=2026-01-31T12:00:00+07:00&live=1')).toMatchObject({
      since: 'all',
      until: '2026-01-31T12:00:00+07:00',
      live: false,
    })
  })

  test.each([
    ['?since=yesterday', /^The start .* such as 15m/],
    ['?since=5', /^The start/],
    ['?until=2026-13-01T00:00:00Z', /^The end/],
    ['?since=2026-01-02T00:00:00Z&until=2026-01-01T00:00:00Z', /must end after it starts/],
  ])('%s is refused in words', (search, fault) => {
    expect(rangeFault(readQuery(search))).toMatch(fault)
  })
})

describe('the intervals', () => {
  const NOON_MS = Date.parse('2026-01-31T12:00:00Z')
  const OPEN = { since: false, until: false }

  test('cover any range with at most 92 bars', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 47 }), fc.boolean(), (power, isFixed) => {
        const untilMs = NOON_MS + 2 ** power
        const tally = new Tally(NOON_MS, untilMs, { since: isFixed, until: isFixed })

        expect(tally.bars.length).toBeLessThanOrEqual(92)
        expect(tally.timeOf(0)).toBeLessThanOrEqual(NOON_MS)
        expect(tally.timeOf(tally.bars.length)).toBeGreaterThanOrEqual(untilMs)
      }),
    )
  })

  test('slide with the time, and then show an event from a clock that was ahead', () => {
    const tally = new Tally(NOON_MS - 3_599_000, NOON_MS + 1_000, OPEN)
    const add = (ms: number, level: string) =>
      tally.addEvent({ timestamp: new Date(ms).toISOString(), payload: { level } })
    add(NOON_MS - 3_599_000, 'info')
    add(NOON_MS + 61_000, 'ERROR')
    add(NOON_MS + 61_000, 'no such level')
    add(NOON_MS + 10 ** 12, 'info')
    const before = [tally.bars.map(sumOf), tally.total, tally.later]

    expect(tally.advance(NOON_MS + 62_000, true)).toBe(true)

    expect(before).toEqual([[1, ...Array(60).fill(0)], 4, 3])
    expect(tally.bars).toEqual([...Array(60).fill({}), { error: 1, none: 1 }])
    expect([tally.total, tally.later]).toEqual([3, 1])
    expect(tally.advance(NOON_MS + 86_400_000, true)).toBe(false)
  })
})

test('the fields of several responses add up, to an estimate', () => {
  const facets = new Facets()
  const host = (...counts: [string, number][]) => ({
    name: 'host',
    count: 5,
    values: counts.map(([value, count]) => ({ value, count })),
  })

  facets.add({ fields: [host(['a', 3], ['b', 2])], sampled: false, next: '9' })
  expect(facets.isSampled).toBe(false)
  facets.add({ fields: [host(['b', 5])], sampled: false, next: null })

  expect(facets).toEqual({
    fields: [{ ...host(['b', 7], ['a', 3]), count: 10 }],
    isSampled: true,
    next: null,
  })
})

describe('a payload', () => {
  test('has a term for each field that a query can name', () => {
    const payload = parseExactly(
      `{"a":{"b.c":12345678901234567890.10},"ok":null,"tags":["x",""],"k:k":"v","no":{},"half":"\\ud800","":1,
        "severity":"WARN","attributes":{"level":"error","v4":{"10":true}},"hostname":"web-1","host":"db"}`,
    )

    expect([...fieldsOf(payload)].map((one) => [one.path, termOf(one, { payload })])).toEqual([
      ['a.b.c', 'a.b.c:12345678901234567890.10'],
      ['ok', 'ok:null'],
      ['tags[0]', 'tags:x'],
      ['tags[1]', 'tags:""'],
      ['k:k', '"k:k":v'],
      ['no', null],
      ['half', null],
      ['', null],
      ['severity', 'severity:WARN'],
      ['attributes.level', '"level":"error"'],
      ['attributes.v4["10"]', 'v4.10:true'],
      ['hostname', 'hostname:web-1'],
      ['host', '"host":"db"'],
    ])
  })

  test('a value whose escapes would make the query too long has no term', () => {
    const payload = { short: '\n'.repeat(50), long: '\n'.repeat(200) }

    const terms = [...fieldsOf(payload)].map((one) => termOf(one, { payload }))

    expect(terms).toEqual([expect.any(String), null])
  })

  test('of any size is cut, but not where it matches', () => {
    const many = Array.from({ length: 5_000 }, (_, place) => [`k${place}`, 'hay'])
    const payload = {
      ...Object.fromEntries(many),
      long: `${'x'.repeat(100_000)}NEEDLE${'y'.repeat(100_000)}`,
      msg: 'hello',
      level: 'warn',
    }

    const { fields, total } = chosenFields(payload, soughtBy('needle'), 3)
    const { level, message, others } = previewOf({ payload }, soughtBy('needle'))

    expect([fields.map(({ path }) => path), total]).toEqual([['k0', 'k1', 'long'], 5_003])
    expect([level, message]).toEqual(['warn', 'hello'])
    expect(others[0]?.text).toMatch(/^…x+NEEDLEy+…$/)
    expect(JSON.stringify(others).length).toBeLessThan(2_000)
    expect(excerpt('😀😀😀', 3)).toBe('😀…')
  })

  test('keeps the lines of a stack trace, in the message or in a field, and the one that matches', () => {
    const frames = Array.from({ length: 9 }, (_, place) => `  at f${place}`)
    const stack = ['Boom', ...frames].join('\r\n')
    const preview = (payload: object, q = '') =>
      previewOf({ payload, source: 'web-1' }, soughtBy(q))

    expect(preview({ msg: stack })).toMatchObject({
      host: 'web-1',
      message: 'Boom',
      trace: [...frames.slice(0, 4), '…'],
    })
    expect(preview({ msg: 'Failed', attributes: { stack, id: 7 } }, 'f6')).toMatchObject({
      others: [{ path: 'id', text: '7' }],
      trace: ['Boom', '  at f0', '…', '  at f6', '…'],
    })
  })

  test('leaves out the empty resource of a log line', () => {
    const payload = { body: 'paid', attributes: { items: [] }, resource: {} }

    expect(previewOf({ payload }, soughtBy('')).others).toEqual([{ path: 'items', text: '[]' }])
  })

  test('is marked where the node would match it', () => {
    expect(matchesIn('İ Timeout É x', soughtBy('time MEOUT é -x'))).toEqual([
      [2, 9],
      [10, 11],
    ])
  })
})
