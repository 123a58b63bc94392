// The options of a search, and what a terminal gets of its progress.

import { expect, test } from 'vitest'
import { parseCommand, UsageError } from '../../../../cluster/commands/common/args.ts'
import { filtersOf } from '../../../../cluster/commands/common/filters.ts'
import type { Screen } from '../../../../cluster/commands/common/screen.ts'
import { SearchProgress } from '../../../../cluster/commands/search/progress.ts'
import { COMMANDS } from '../../../../cluster/commands.mjs'

const NOW_MS = Date.parse('2026-03-04T10:00:00Z')
const filters = (...words: string[]) => filtersOf(parseCommand(COMMANDS.search, words)!, NOW_MS)

test('each word is a text to search for, and --where may be repeated', () => {
  expect(filters('a b', '--where', 'x:1', 'c', '--contains=-d', '--where', 'x:')).toEqual({
    contains: ['-d', 'a b', 'c'],
    where: ['x:1', 'x:'],
  })
})

test.each([
  ['15m', '2026-03-04T09:45:00.000Z'],
  ['1.5d', '2026-03-02T22:00:00.000Z'],
  ['2026-03-04 10:00:00+0700', '2026-03-04T10:00:00+07:00'],
  ['2026-03-04', new Date(2026, 2, 4).toISOString()],
  ['2026-03-04 10:30', new Date(2026, 2, 4, 10, 30).toISOString()],
])('--since %s is %s', (text, since) => {
  expect(filters('--since', text)).toEqual({ since })
})

test.each([
  [['--since', '15'], 'such as 30s'],
  [['--since', '2026-02-30'], 'such as 30s'],
  [['--until', '99999999999d'], '--until must be'],
  [['--since', '1h', '--until', '2h'], 'later than --until'],
  [['--where', 'status=500'], 'PATH:VALUE'],
  [[''], 'empty'],
])('%j is refused', (words, message) => {
  expect(() => filters(...words)).toThrow(UsageError)
  expect(() => filters(...words)).toThrow(message)
})

test('progress is the share of the positions of all shards', () => {
  const progress = new SearchProgress({ redraws: false } as Screen)

  progress.reached('0:3000,1:1000', 0)
  progress.reached('0:1000,1:0', 7)

  expect(progress.text).toBe('searching: 75 %, 7 found, 1,000 events to go')
})
