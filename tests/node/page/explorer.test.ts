// The explorer's pure parts: the syntax of its search field, its address, its intervals, and what a row
// shows of a payload. tests/tools/explorer.test.ts has the whole page in a browser.

import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { parseExactly } from '../../../node/page/assets/ask.mjs'
import {
  chosenFields,
  excerpt,
  fieldsOf,
  matchesIn,
  previewOf,
  termOf,
} from '../../../node/page/assets/fields.mjs'
import {
  addressOf,
  addressOfEvent,
  filtersOf,
  rangeFault,
  readQuery,
} from '../../../node/page/assets/query.mjs'
import { Tally } from '../../../node/page/assets/tally.mjs'
import { parseTerms, writeTerms } from '../../../node/page/assets/terms.mjs'

const text = (value: string) => ({ path: null, value })
const field = (path: string, value: string) => ({ path, value })

describe('the search field', () => {
  test.each([
    ['  disk   full ', [text('disk'), text('full')]],
    ['"disk full" level:error', [text('disk full'), field('level', 'error')]],
    [
      'http.status:500 path:/api/orders',
      [field('http.status', '500'), field('path', '/api/orders')],
    ],
    ['at:"12:30" note:""', [field('at', '12:30'), field('note', '')]],
    ['url:https://shop.test:8443/a?b=c', [field('url', 'https://shop.test:8443/a?b=c')]],
    ['"status": 500 "user name":"Siti"', [field('status', '500'), field('user name', 'Siti')]],
    ['"level:error"', [text('level:error')]],
    ['Error: timeout', [text('Error:'), text('timeout')]],
    [String.raw`"say \"hi\"" "C:\new folder"`, [text('say "hi"'), text(String.raw`C:\new folder`)]],
    ['"not closed', [text('not'), text('closed')]],
    ['"" "', []],
  ])('reads %s', (typed, terms) => {
    expect(parseTerms(typed)).toEqual(terms)
  })

  test.each([
    'https://shop.test:8443/orders?id=7&a=b:c',
    '12:30:05',
    '2026-01-31T12:00:00+07:00',
    '10.0.0.7:5432',
    'fe80::1',
    'aa:bb:cc:dd:ee:ff',
    'arn:aws:s3:::bucket',
    String.raw`C:\Users\siti`,
    'user=siti',
    '{"a":1}',
    "it's",
  ])('takes a pasted %s as text', (pasted) => {
    expect(parseTerms(pasted)).toEqual([text(pasted)])
  })

  test('takes a pasted line with more words than the node accepts as one phrase', () => {
    const line = Array.from({ length: 17 }, (_, place) => `word${place}`).join(' ')

    expect(parseTerms(line)).toEqual([text(line)])
  })

  test('reads back whatever a click has written into it, on one line', () => {
    const unit = fc.constantFrom(...'ab1u0 :"\\/.\n\0\u2028é😀', 'http://', '\\u0041')
    const word = fc.string({ unit, minLength: 1, maxLength: 8 })
    const path = word.filter((one) => !one.includes(':'))
    const term = fc.oneof(word.map(text), fc.record({ path, value: fc.string({ unit }) }))

    fc.assert(
      fc.property(fc.array(term, { maxLength: 4 }), (terms) => {
        expect(parseTerms(writeTerms(terms).trim())).toEqual(terms)
        expect(writeTerms(terms)).not.toContain('\n')
      }),
      { seed: 47, numRuns: 400 },
    )
  })
})

describe('the address', () => {
  test('of a whole event names its topic, for the rights, and its id', () => {
    const event = { position: 7, topic: 'a&b', event_id: '..', source: '/s' }

    expect(addressOfEvent(event)).toBe('/events?topic=a%26b&event_id=..&after=6&limit=1')
    expect(addressOfEvent({ ...event, cloudevent: true })).toBe(
      '/events?topic=a%26b&source=%2Fs&where=id%3A..&after=6&limit=1',
    )
  })

  test('holds the whole query, and no defaults', () => {
    const query = {
      q: '"a&b" c:#',
      topic: 'logs.>',
      source: '/x y',
      since: '5m',
      until: '',
      live: true,
    }

    expect(readQuery(new URL(addressOf(query), 'http://n1.test').search)).toEqual(query)
    expect(addressOf(readQuery(''))).toBe('/explore')
    expect(filtersOf(query)).toEqual([
      ['topic', 'logs.>'],
      ['source', '/x y'],
      ['contains', 'a&b'],
      ['where', 'c:#'],
    ])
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

  test('cover any range with at most 92 bars', () => {
    fc.assert(
      fc.property(fc.integer({ min: 0, max: 47 }), fc.boolean(), (power, isFixed) => {
        const untilMs = NOON_MS + 2 ** power
        const tally = new Tally(NOON_MS, untilMs, { since: isFixed, until: isFixed })

        expect(tally.counts.length).toBeLessThanOrEqual(92)
        expect(tally.timeOf(0)).toBeLessThanOrEqual(NOON_MS)
        expect(tally.timeOf(tally.counts.length)).toBeGreaterThanOrEqual(untilMs)
      }),
      { seed: 47 },
    )
  })

  test('slide with the time, and then show an event from a clock that was ahead', () => {
    const tally = new Tally(NOON_MS - 3_599_000, NOON_MS + 1_000, OPEN)
    tally.add(NOON_MS - 3_599_000, 5)
    tally.add(NOON_MS + 61_000, 2)
    const before = tally.counts

    expect(tally.advance(NOON_MS + 62_000, true)).toBe(true)

    expect(before).toEqual([5, ...Array(60).fill(0)])
    expect(tally.counts).toEqual([...Array(60).fill(0), 2])
    expect(tally.advance(NOON_MS + 86_400_000, true)).toBe(false)
  })
})

describe('a payload', () => {
  test('has a term for each field that the event then matches', () => {
    const payload = parseExactly(
      '{"a":{"b.c":12345678901234567890.10},"ok":null,"tags":["x",""],"k:k":"v","no":{},"half":"\\ud800"}',
    )

    expect([...fieldsOf(payload)].map((one) => [one.path, termOf(one)])).toEqual([
      ['a.b.c', field('a.b.c', '12345678901234567890.10')],
      ['ok', field('ok', 'null')],
      ['tags[0]', text('x')],
      ['tags[1]', null],
      ['k:k', text('v')],
      ['no', null],
      ['half', null],
    ])
  })

  test('of any size is cut, but not where it matches', () => {
    const many = Array.from({ length: 5_000 }, (_, place) => [`k${place}`, 'hay'])
    const payload = {
      ...Object.fromEntries(many),
      long: `${'x'.repeat(100_000)}NEEDLE${'y'.repeat(100_000)}`,
      msg: 'hello',
      level: 'warn',
    }

    const { fields, total } = chosenFields(payload, [text('needle')], 3)
    const { level, message, others } = previewOf(payload, [text('needle')])

    expect([fields.map(({ path }) => path), total]).toEqual([['k0', 'k1', 'long'], 5_003])
    expect([level, message]).toEqual(['warn', 'hello'])
    expect(others[0]?.text).toMatch(/^…x+NEEDLEy+…$/)
    expect(JSON.stringify(others).length).toBeLessThan(2_000)
    expect(excerpt('😀😀😀', [], 3)).toBe('😀…')
  })

  test('is marked where the node would match it', () => {
    expect(matchesIn('İ Timeout É', [text('time'), text('MEOUT'), text('é')])).toEqual([[2, 9]])
  })
})
