// The query language: what a text parses to, where a wrong one fails, and how printed text is found again.

import { expect, test } from 'vitest'
import { printedParts } from '../../../../client/contract/query/printed-text.mjs'
import {
  asPlainText,
  fieldTerm,
  foldCase,
  parseQuery,
  queryFault,
} from '../../../../client/contract/query/query.mjs'
import { hintsAbout } from '../../../../client/contract/query/query-hints.mjs'
import fc from '../../../properties.ts'

function shown({ type, of, text, levels, parts, path = type, test }) {
  if (of) return `${type}(${of.map(shown).join(', ')})`
  if (test) return `${type === 'field' ? '.' : ''}${path} ${test.is} ${test.value ?? ''}`.trim()
  return text === undefined ? `${type} ${levels ?? parts}` : `'${text}'`
}

test.each([
  ['', 'and()'],
  ['*', 'and()'],
  ['timeout  "connection reset"', "and('timeout', 'connection reset')"],
  ['a b OR c AND d', "or(and('a', 'b'), and('c', 'd'))"],
  ['a or not b ORDER', "and('a', 'or', 'not', 'b', 'ORDER')"],
  ['-a NOT(b OR c) -"d e"', "and(not('a'), not(or('b', 'c')), not('d e'))"],
  ['- -1 --force a-b', "and('-', '-1', '--force', 'a-b')"],
  ['(a OR f(x)) g(y) z)', "and(or('a', 'f(x)'), 'g(y)', 'z)')"],
  ['time*', "'time'"],
  ['"C:\\new \\"x\\" \\u000a"', '\'C:\\new "x" \n\''],
  ['status:504 user:"Siti A"', 'and(.status = 504, .user = Siti A)'],
  [
    'path:/api/* who:"a b"* trace_id:*',
    'and(.path prefix /api/, .who prefix a b, .trace_id present)',
  ],
  ['(ms:>=500) n:<-1.5', 'and(.ms >= 500, .n < -1.5)'],
  ['"a:b": "c" "level":"x"', 'and(.a:b = c, .level = x)'],
  ['url:https://a.test/b', '.url = https://a.test/b'],
  [
    'https://a.test 12:30:05 fe80::1 error:',
    "and('https://a.test', '12:30:05', 'fe80::1', 'error:')",
  ],
  ['level:ERR level:50', 'and(level error, level error)'],
  ['level:>=warn', 'level warn,error,fatal'],
  ['level:<info', 'level trace,debug'],
  ['level:audit', '.level = audit'],
  ['host:web-* topic:a.b source:"x y"', 'and(host prefix web-, topic = a.b, source = x y)'],
  ['*:"{\\"a\\":1}  b c"', 'printed {"a":1},b c'],
])('%j is %s', (text, meaning) => {
  expect(shown(parseQuery(text))).toBe(meaning)
})

test.each([
  ['a (b', 'has a ( that is not closed, at character 3'],
  ['a ) b', 'has a ) without a (, at character 3'],
  ['a "b', 'has a quote that is not closed, at character 3'],
  ['a OR', 'needs a word, a "phrase" or a field:value, at character 5'],
  ['OR a', 'needs a word, a "phrase" or a field:value, at character 1'],
  ['a AND AND b', 'needs a word, a "phrase" or a field:value, at character 7'],
  ['()', 'needs a word, a "phrase" or a field:value, at character 2'],
  ['a ""', 'has quotes without a text, at character 3'],
  ['"a"b', 'needs a space behind the closing quote, at character 4'],
  ['"a":', 'needs a value behind the colon, at character 5'],
  ['a ms:>slow', 'needs a number behind >, as in ms:>500, at character 3'],
  [
    'level:>=loud',
    'needs one of the levels trace, debug, info, warn, error, fatal behind >=, at character 1',
  ],
  ['a '.repeat(33), 'has more than 32 terms, at character 65'],
  [`${'('.repeat(9)}a`, 'has more than 8 levels of ( and NOT, at character 10'],
  ['a'.repeat(1_025), 'has more than 1024 characters, at character 1025'],
])('%j %s', (text, fault) => {
  expect(queryFault(text)?.message).toBe(fault)
})

const odd = fc.string({ unit: fc.constantFrom(...' ab1":()*-<\\/.,é\n😀{['), maxLength: 12 })

test('fieldTerm() writes any name and value so that they are read back', async () => {
  await fc.assert(
    fc.property(odd.filter(Boolean), odd, (path, value) => {
      expect(parseQuery(`(${fieldTerm(path, value)})`)).toMatchObject({
        path,
        test: { is: '=', value },
      })
    }),
    { numRuns: 2_000 },
  )
})

test('any text of any length gives a valid second try, whose parts it contains', async () => {
  await fc.assert(
    fc.property(fc.array(odd, { maxLength: 400, size: 'max' }), (pieces) => {
      const text = pieces.join('')
      const plain = asPlainText(text)

      expect(plain === null).toBe(printedParts(text).length === 0)
      for (const part of plain === null ? [] : parseQuery(plain).parts) expect(text).toContain(part)
    }),
  )
})

test('no other character has the case of an ASCII letter, or of one without a case', () => {
  const wrong = []
  for (let code = 0x80; code < 0x1f000; code++) {
    const character = String.fromCodePoint(code)
    const folded = foldCase(character)
    const isAlone = folded < '\x80' || folded.toUpperCase() === folded || [...folded].length > 1
    if (folded !== character && isAlone) wrong.push(character)
  }

  expect(wrong).toEqual([])
  expect(foldCase('ΟΔΟΣ Ошибка')).toBe(foldCase('οδοσ оШИБКА'))
})

const field = (name, ...values) => ({ name, values: values.map((value) => ({ value })) })
const FIELDS = [
  field('level', 'info'),
  field('host', 'web-1', 'db'),
  field('http.status_code', '200'),
  field('data.size', '1'),
]

test.each([
  ['status:504', 'No event has the field status. The nearest is http.status_code.'],
  ['http.staus_code:*', 'No event has the field http.staus_code. The nearest is http.status_code.'],
  ['severity:error', 'No event has the field severity. The nearest is level.'],
  ['ohts:db', 'No event has the field ohts. The nearest is host.'],
  ['colour:red', 'No event has the field colour.'],
  ['host:Web1', 'A value must match whole, and in its case. host has values such as "web-1".'],
  ['level:loud', 'The levels are trace, debug, info, warn, error, fatal.'],
  [
    'position:7',
    'position is not in the payload. *:"TEXT" also finds the id and the times of an event.',
  ],
  ['http:* data.size:1', undefined],
  ['attributes.http.status_code:200 -colour:red timeout', undefined],
])('the hint for %s', (text, hint) => {
  expect(hintsAbout(parseQuery(text), { fields: FIELDS, sampled: false })).toEqual(
    [hint].filter(Boolean),
  )
})

test('a full list of fields does not prove that no event has another one', () => {
  const fields = Array.from({ length: 200 }, (_, i) => field(`f${i}`))

  expect(hintsAbout(parseQuery('colour:red'), { fields, sampled: false })).toEqual([
    'colour is not among the 200 commonest fields.',
  ])
})
