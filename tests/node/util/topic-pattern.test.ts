// Which topics a pattern matches.

import { describe, expect, test } from 'vitest'

import { SekaliError } from '../../../client/errors.ts'
import { parseTopicPattern } from '../../../node/util/topic-pattern.ts'

describe('matches', () => {
  test.each([
    ['a', ['a'], ['b', '/a', 'a.b']],
    ['a.b', ['a.b'], ['a/b', 'a', 'a.b.c']],
    ['*', ['a', 'a b', '/a'], ['a.b', '/a/b']],
    ['a.*', ['a.b', 'a/b'], ['a', 'a.b.c', '/a/b', 'ab']],
    ['a/*', ['a.b', 'a/b'], ['a', 'a.b.c']],
    ['*.b', ['a.b', 'a/b', '/a/b'], ['b', 'a.c', 'a.b.b']],
    ['a.*.c', ['a.b.c', 'a/b.c'], ['a.c', 'a.b.b.c', 'a.b.d']],
    ['a.**', ['a', 'a.b', 'a/b/c'], ['ab', 'b', '/a']],
    ['a.>', ['a.b', 'a/b/c'], ['a', 'ab', '/a/b']],
    ['**', ['a', 'a.b', '/a/b'], []],
    ['>', ['a', 'a.b', '/a/b'], []],
    ['*.>', ['a.b', '/a/b/c'], ['a', '/a']],
    ['/prod/*/paid', ['/prod/billing/paid', '/prod.billing.paid'], ['prod/billing/paid']],
    ['/*', ['/a'], ['a', '/a/b']],
    ['/**', ['/a', '/a/b'], ['a']],
    ['a*', ['a*'], ['ab']],
    ['é.*', ['é.世'], ['e.世']],
  ])('%s', (text, matching, others) => {
    const pattern = parseTopicPattern(text)

    expect([...matching, ...others].filter((topic) => pattern.matches(topic))).toEqual(matching)
  })

  test('a text without wildcards is an exact topic', () => {
    expect(parseTopicPattern('/a.b').exact).toBe(true)
    expect(parseTopicPattern('a*').exact).toBe(true)
    expect(parseTopicPattern('a.*').exact).toBe(false)
  })
})

test.each(['', '/', 'a..b', '.a', 'a.', '//a', '**.a', 'a.>.b', 'a.**.*', 'x'.repeat(256)])(
  'refuses %j',
  (text) => {
    expect(() => parseTopicPattern(text)).toThrow(SekaliError)
  },
)

describe('covers', () => {
  test.each([
    [
      'billing.**',
      ['billing', 'billing.paid', 'billing.*', 'billing.a.>'],
      ['**', '*.paid', '/billing.a'],
    ],
    ['**', ['**', '>', '*', '/a.*', 'a/b'], []],
    ['a.*', ['a.b', 'a/b', 'a.*'], ['a.**', 'a.>', 'a', '*.*']],
    ['a.b', ['a.b'], ['a/b', 'a.*', 'a.b.**']],
    ['/**', ['/a', '/*'], ['*', 'a']],
  ])('%s', (text, inside, outside) => {
    const pattern = parseTopicPattern(text)

    const covered = [...inside, ...outside].filter((other) =>
      pattern.covers(parseTopicPattern(other)),
    )
    expect(covered).toEqual(inside)
  })

  test('as every topic says, over small alphabets', () => {
    const topics = textsOf(['a', 'b', 'c'], 4)
    const fixed = ['', ...textsOf(['a', 'b', '*'], 2)]
    const tails = ['', '**', '>']
    const texts = fixed.flatMap((text) =>
      tails.map((tail) => (text === '' || text === '/' || tail === '' ? text : `${text}.`) + tail),
    )
    const patterns = [...new Set([...texts, '/**', '/>'])].filter((text) => text !== '')
    const matched = patterns.map((text) => {
      const pattern = parseTopicPattern(text)
      return { pattern, topics: new Set(topics.filter((topic) => pattern.matches(topic))) }
    })

    const wrong = matched.flatMap((outer) =>
      matched
        .filter((inner) => {
          const covered = [...inner.topics].every((topic) => outer.topics.has(topic))
          return outer.pattern.covers(inner.pattern) !== covered
        })
        .map((inner) => `${outer.pattern.text} and ${inner.pattern.text}`),
    )

    expect(patterns.length).toBeGreaterThan(100)
    expect(wrong).toEqual([])
  })
})

/** Every text of one to `levelsMax` of these levels, with both separators, with and without a leading slash. */
function textsOf(levels: readonly string[], levelsMax: number): string[] {
  let longest = levels.flatMap((level) => [level, `/${level}`])
  const all = [...longest]
  for (let count = 2; count <= levelsMax; count += 1) {
    longest = longest.flatMap((text) =>
      levels.flatMap((level) => [`${text}.${level}`, `${text}/${level}`]),
    )
    all.push(...longest)
  }
  return all
}
