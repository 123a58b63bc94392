// What the explorer does to the text of its search field: the edits of a click, completion, and the second try.

import { describe, expect, test } from 'vitest'
import { parseQuery, queryFault } from '../../../../../client/contract/query/query.mjs'
import {
  queryFor,
  suggestionsFor,
  wordAt,
} from '../../../../../node/capabilities/page/explorer/completion.mjs'
import {
  editedAlike,
  narrowed,
  toggled,
} from '../../../../../node/capabilities/page/explorer/edits.mjs'
import { plainQuery } from '../../../../../node/capabilities/page/explorer/second-try.mjs'
import fc from '../../../../properties.ts'

describe('a click', () => {
  test.each([
    ['', 'host:a', false, 'host:a'],
    ['x  "y z"', 'host:a', true, 'x "y z" -host:a'],
    ['x OR y', 'host:a', false, '(x OR y) host:a'],
    ['(x OR y)', 'host:a', false, '(x OR y) host:a'],
    ['(x) OR (y)', 'host:a', false, '((x) OR (y)) host:a'],
    ['ok:) OR f(', 'host:a', false, '(ok:")" OR "f(") host:a'],
    ['host:(a) OR a', 'z:1', false, '(host:(a) OR a) z:1'],
    ['ms:(>5 AND <9)', 'z:1', false, 'ms:(>5 AND <9) z:1'],
    ['(k:(a AND b))', 'z:1', false, '(k:(a AND b)) z:1'],
    ['k:(NOT a)', 'a', true, 'k:(NOT a) -a'],
    ['x host:a y', 'host:a', false, 'x y'],
    ['x NOT host:a y', 'host:a', false, 'x host:a y'],
    ['x OR y', '(x OR y)', true, '-(x OR y)'],
    ['504', '504', true, 'NOT 504'],
  ])('in %j on %s (negated: %s) gives %j', (q, term, isNegated, expected) => {
    expect(toggled(q, term, isNegated)).toBe(expected)
  })

  test('in a row never widens the query', () => {
    expect(narrowed('x host:a', 'host:a', false)).toBe('x host:a')
  })

  test('keeps the meaning of the rest of any query', async () => {
    const unit = fc.constantFrom(
      ...'ab1  ()-"*:',
      ' OR ',
      ' OR ',
      'NOT ',
      ' AND a',
      'k:',
      'k:(',
      'host:',
      'level:>warn',
    )
    const meaning = (node) =>
      JSON.stringify(node, (key, value) => (key === 'from' || key === 'to' ? undefined : value))
    const operands = (node) => (node.type === 'and' ? node.of.flatMap(operands) : [node])
    const clauses = (q: string) => operands(parseQuery(q)).map(meaning)

    await fc.assert(
      fc.property(fc.string({ unit, maxLength: 9 }), (q) => {
        fc.pre(queryFault(q) === null)
        expect(clauses(toggled(q, 'z:1', false))).toEqual([...clauses(q), ...clauses('z:1')])
      }),
      { numRuns: 3_000 },
    )
  })
})

describe('completion', () => {
  const values = (...all: string[]) => all.map((value) => ({ value, count: 1 }))
  const FIELDS = [
    { name: 'http.status', count: 9, values: values('200', '504') },
    { name: 'state', count: 5, values: [] },
    { name: 'user name', count: 2, values: values('Siti Aminah', 'Budi') },
    { name: 'level', count: 1, values: values('error') },
  ]

  test.each([
    ['STA|', '', ['state:', 'http.status:']],
    ['a -(us| b)', '', ['a -("user name": b)', 'a -(http.status: b)']],
    ['(a OR http.status:5|00)', 'http.status:"5"*', ['(a OR http.status:504)']],
    ['attributes.http.status:2|', 'attributes.http.status:"2"*', ['attributes.http.status:200']],
    ['"user name":"Siti A|', '"user name":"Siti A"*', ['"user name":"Siti Aminah"']],
    ['level:>=w|', '', ['level:>=warn']],
  ])('of %s', (typed, q, expected) => {
    const text = typed.replace('|', '')
    const word = wordAt(text, typed.indexOf('|'))!
    const completed = suggestionsFor(word, FIELDS).map(
      (one) => text.slice(0, word.from) + one.text + text.slice(word.to),
    )

    expect([queryFor(word), completed]).toEqual([q, expected])
  })

  test('leaves a phrase alone', () => {
    expect(wordAt('a "the sta', 10)).toBeNull()
  })
})

test.each([
  ['Mar 4, 2019 09:05:07.120  error  boom', '*:"07.12  error  boom"'],
  ['4 09:05:10.000  boom', '*:"boom  10"'],
  ['2019 09:05:00.001', '*:"00.001"'],
  ['Oct 24, 2025 01:43:59.630', '*:"59" OR *:"60"'],
  ['06:59:59.000  leap', '*:"leap"'],
  ['at 2019-03-04T09:05:07.120Z', '*:"at 2019-03-04T09:05:07.120Z"'],
])('of the local time in %j, the second try keeps what no zone changes', (text, q) => {
  expect(plainQuery(text)).toBe(q)
})

test.each([
  ['a b', 'a', 'a level:error', 'a b level:error'],
  ['a OR b', '', 'level:error', '(a OR b) level:error'],
  ['level:error b', 'level:error', '-level:error', 'b -level:error'],
  ['level:error', '', 'level:error', 'level:error'],
  ['say "hel', '', 'level:error', 'say "hel level:error'],
])('the typed text %j stays when a click turns %j into %j', (typed, before, after, q) => {
  expect(editedAlike(typed, before, after)).toBe(q)
})
