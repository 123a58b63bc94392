// The README of a package is shown without the rest of the repository.

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { deadLinks, standalone } from '../../../cluster/packaging/readme.ts'
import { ROOT } from '../../docs/pages.ts'

test.for(['README.md', 'client/README.md', 'client/python/README.md'])(
  '%s has no dead link in its package',
  (page) => {
    const text = readFileSync(path.join(ROOT, page), 'utf8')

    expect(deadLinks(standalone(text, page))).toEqual([])
  },
)

test.for([
  ['[the `work` guide](../../docs/a.txt#top)', 'the `work` guide (`docs/a.txt`)'],
  ['[settings](pyproject.toml)', 'settings (`client/python/pyproject.toml`)'],
  ['a ![chart](chart.png) b', 'a  b'],
])('%s becomes %s', ([text, expected]) => {
  expect(standalone(text, 'client/python/page').split('\n')[0]).toBe(expected)
})

test('URLs, headings and code stay as they are', () => {
  const text =
    '## The `work` call\n[a](https://example.com) [b](#the-work-call) `f[0](x)`\n```\ng[1](y)\n```'

  expect(standalone(text, 'page').startsWith(text)).toBe(true)
  expect(deadLinks(text)).toEqual([])
})

test('a dead link is found in each notation', () => {
  const text = '[a](one) ![b](two "title") [c](#three)\n[d]: four\n<img src="five">'

  expect(deadLinks(text)).toEqual(['one', 'two', '#three', 'four', 'five'])
})
