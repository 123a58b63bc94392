// Several values of one field in parentheses.

import { expect, test } from 'vitest'
import { parseQuery, queryFault } from '../../../../client/contract/query/query.mjs'
import { notesAbout } from '../../../../client/contract/query/query-notes.mjs'

const meaningOf = (text) =>
  JSON.stringify(parseQuery(text), (key, value) => (['from', 'to'].includes(key) ? 0 : value))

test.each([
  ['status:(500 OR 502)', 'status:500 OR status:502'],
  ['-status:( 5* OR 429 ) slow', '-(status:5* OR status:429) slow'],
  ['ms:((>=100 AND <500) OR -1)', '(ms:>=100 ms:<500) OR ms:-1'],
  ['level:(warn OR error)', 'level:warn OR level:error'],
  ['"level":(NOT warn)', 'NOT "level":warn'],
  ['(peer:("a,b" OR db1:5432))', 'peer:"a,b" OR peer:"db1:5432"'],
  ['ms:(>=100)', 'ms:>=100 OR ms:"(>=100)"'],
  ['user:(none)', 'user:none OR user:"(none)"'],
])('%s means %s', (text, plain) => {
  expect(meaningOf(text)).toBe(meaningOf(plain))
  expect(notesAbout(text)).toEqual([])
})

test.each([
  ['status:(500 OR 502', 'not closed'],
  ['status:(500 OR 502 504)', 'needs OR or AND'],
  [`status:(${'1 OR '.repeat(32)}1)`, 'more than 32 terms'],
])('%s is wrong', (text, fault) => {
  expect(queryFault(text)?.message).toContain(fault)
})
