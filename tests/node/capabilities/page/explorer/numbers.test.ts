// The parts of the pages that need no browser: new patterns, files, rows with exceptions, and retention rules.

import { expect, test } from 'vitest'
import { measure } from '../../../../../node/capabilities/page/common/format.mjs'
import {
  csvWith,
  fileOf,
  NDJSON,
} from '../../../../../node/capabilities/page/explorer/download.mjs'
import { previewOf } from '../../../../../node/capabilities/page/explorer/fields.mjs'
import { GroupCount, Patterns } from '../../../../../node/capabilities/page/explorer/grouped.mjs'
import { soughtBy } from '../../../../../node/capabilities/page/explorer/marks.mjs'
import {
  chartedOf,
  sorted,
  splitText,
} from '../../../../../node/capabilities/page/explorer/series.mjs'
import { hasRule } from '../../../../../node/capabilities/page/status/kept.mjs'
import { TopicPattern } from '../../../../../node/util/topic-pattern.ts'
import fc from '../../../../properties.ts'

const timestamp = '2026-01-31T12:00:05.120Z'
const eventOf = (payload: object) => ({
  position: 1,
  topic: 't',
  event_id: 'e',
  timestamp,
  received_at: timestamp,
  payload,
})
const preview = (payload: object, q = '') => previewOf(eventOf(payload), soughtBy(q))

test('if the range before was cut, only a search proves that a pattern is new', async () => {
  const patterns = new Patterns({ sinceMs: 1_000, untilMs: 2_000 })
  const rare = Array.from({ length: 21 }, (_, place) => `rare ${place}`)
  const page = (values: string[], next: string | null) => ({
    counts: [values.length],
    groups: values.map((value) => ({ value, counts: [1] })),
    next,
  })

  await patterns.count(async (route, { since, after, pattern }) => {
    if (route === '/events') return { events: pattern === 'message:hidden' ? [{}] : [], next: null }
    if (since === '1970-01-01T00:00:00Z') return { ...page(['old'], null), other: { counts: [1] } }
    return after ? page(['old', ...rare], null) : page(['old', 'hidden'], '7')
  })

  expect(patterns.list!.map(({ novelty }) => novelty)).toEqual([
    ...Array(19).fill('new'),
    'maybe new',
    'maybe new',
    '',
    '',
  ])
  expect(patterns.list!.slice(-2)).toMatchObject([
    { value: 'old', count: 2 },
    { value: 'hidden', count: 1 },
  ])
})

test.each([
  ['=1+1', `"'=1+1"`],
  [' @A1', `"' @A1"`],
  ['-1+1', `"'-1+1"`],
  ['a;+A1\n=A2', `"a;'+A1\n'=A2"`],
  ['a "b", c', '"a ""b"", c"'],
  ['-1.5', '-1.5'],
])('in CSV, %j is no formula, as a name or as a value', (text, cell) => {
  expect(csvWith([text]).head).toContain(`,${cell},`)
  expect(csvWith(['a']).lineOf(eventOf({ a: text }))).toContain(`,${cell},`)
})

test.each(['a;-b', ';"=1', 'a\\; @b\t+c'])(
  'in CSV, the payload with %j is as stored, and no formula',
  (a) => {
    const line = csvWith([]).lineOf(eventOf({ [a]: a }))
    const cell = line.slice(line.indexOf('"{') + 1, -3)

    expect(JSON.parse(cell.replaceAll('""', '"'))).toEqual({ [a]: a })
    expect(cell).not.toMatch(/[;\t][ "]*[=+@-]/)
  },
)

test('a group without a number is not charted, and comes last in both orders', () => {
  const groups = [null, 5, 40].map((p95) => ({ value: `r${p95}`, count: 1, counts: [1], p95 }))
  const p95s = (some: { p95?: number | null }[]) => some.map(({ p95 }) => p95)

  expect(p95s(chartedOf(groups, 'ms'))).toEqual([40, 5])
  expect(p95s(sorted(groups, { column: 'p95', isAscending: true }))).toEqual([5, 40, null])
})

test.each([
  [null, true, ['/users/<*>', '/checkout'], true],
  [false, true, ['/users/<*>', '/checkout'], false],
  [null, false, ['/users/<*>', '/checkout'], false],
  [null, true, ['/users/<*>', null], false],
])(
  'with mask %s, too many values %s and the patterns %j, a split masks: %s',
  async (mask, isCut, patterns, masks) => {
    const split = new GroupCount({ sinceMs: 0, untilMs: 1_000 }, { by: 'path', of: '', mask })

    const { groups } = await split.count(async (_, asked) => ({
      counts: [9],
      groups: (asked.mask ? patterns : ['/users/1']).map((value) => ({ value, counts: [1] })),
      ...(isCut && !asked.mask && { other: { counts: [8] } }),
      next: null,
    }))

    expect(groups.map(({ value }) => value).sort()).toEqual(
      masks ? patterns.toSorted() : ['/users/1'],
    )
    expect([split.grouping.mask, splitText(split).includes('too many values')]).toEqual([
      masks,
      masks,
    ])
  },
)

test('a split says what it merges', () => {
  const groups = [...'abcdefghi'].map((value) => ({ value, count: 1, counts: [1] }))
  const result = { groups, other: { count: 5 }, unlisted_max: 1 }

  expect(splitText({ grouping: { by: 'path', of: '', mask: true }, result })).toBe(
    'More than 9 groups. The chart shows the 7 largest, and merges the other 2 in grey. ' +
      'Values that differ only in numbers or ids are merged. ' +
      'There are too many groups, so these counts lack 5 events, at most 1 of each value. Narrow the search.',
  )
})

test('a download that is too large fails, and is not cut', async () => {
  async function* pages() {
    for (;;) yield [eventOf({ text: 'x'.repeat(400_000) })]
  }

  await expect(fileOf(pages(), NDJSON, () => {}, 2 ** 20)).rejects.toThrow('exceed 1 MiB')
})

test('a row shows the exception of a traceback, also beside a match', () => {
  const frames = [...'abcdef'].map((name) => `  File "${name}.py", line 1`)
  const message = [
    'Failed',
    'Traceback (most recent call last):',
    ...frames,
    "KeyError: 'sku'",
  ].join('\n')

  expect(preview({ message }).trace).toEqual(['…', ...frames.slice(3), "KeyError: 'sku'"])
  expect(preview({ message }, 'b.py').trace).toEqual([
    '…',
    frames[1],
    '…',
    frames[5],
    "KeyError: 'sku'",
  ])
})

test.each([
  ['2026-01-31 17:30:05,120 - ERROR - no stock', 'no stock'],
  ['2026/01/31 12:00:05 [error] no stock', 'no stock'],
  ['ERROR:    no stock', 'no stock'],
  ['Error reading the stock', 'Error reading the stock'],
  ['INFO is no command', 'INFO is no command'],
  ['2026-01-31 12:01:00 is too late', '2026-01-31 12:01:00 is too late'],
])('a row repeats neither its time nor its level: %s', (line, message) => {
  const payload = { line, level: 'error', time: Date.parse(timestamp), ts: 12 }

  expect(preview(payload)).toMatchObject({ message, others: [{ path: 'ts' }] })
})

test('the status page matches rules to topics as the node does', async () => {
  const topics = fc.stringMatching(/^\/?([ab][./]){0,2}[ab]$/)
  const patterns = fc.stringMatching(/^\/?([ab*][./]){0,2}([ab*>]|\*\*)$/)
  const agrees = fc.property(topics, patterns, (topic, pattern) => {
    expect(hasRule(topic, [{ topic: pattern }])).toBe(new TopicPattern(pattern).matches(topic))
  })

  await fc.assert(agrees, { numRuns: 2_000 })
})

test('a percentile of any magnitude fits into its cell', () => {
  expect([0, 1_234.5, 2 ** 64, -1e-300].map(measure)).toEqual(['0', '1,235', '1.84E19', '-1E-300'])
})
