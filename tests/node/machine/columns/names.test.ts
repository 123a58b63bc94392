// The columns of names say what the events say, also where events share a reading of their level and host.

import { expect, test } from 'vitest'
import { comparable, InMemory } from './in-memory.ts'

const ALL_TIME = { sinceMs: 0, stepMs: 1e15, intervals: 1 }

function countsBy(by: string, segment: InMemory) {
  const counted = segment.count({}, { ...ALL_TIME, by }, 'columns')
  expect(comparable(counted)).toEqual(comparable(segment.count({}, { ...ALL_TIME, by }, 'events')))
  return Object.fromEntries(counted.groups.map(({ value, count }) => [value, count]))
}

test('interleaved shapes keep their own levels and hosts, though their readings share slots', () => {
  const shapes = [
    (row) => ({ level: row % 3 ? 'info' : 'error', host: `h${row % 997}` }),
    (row) => ({ note: row % 3 ? 'info' : 'error', host: `h${row % 7}` }),
    (row) => ({ line: row % 3 ? 'INFO served' : 'FATAL failed' }),
    (row) => ({ log: { level: row % 3 ? 'debug' : 'warn' }, ms: row }),
  ]
  const segment = new InMemory(
    Array.from({ length: 6_000 }, (_, row) => ({
      source: `s${row % 5}`,
      payload: shapes[row % shapes.length](row),
    })),
  )

  expect(countsBy('level', segment)).toMatchObject({
    debug: 1_000,
    info: 2_000,
    warn: 500,
    error: 500,
    fatal: 500,
  })
  expect(Object.keys(countsBy('host', segment))).toHaveLength(997 + 5)
})

test('a source is found by its whole name, whatever JSON must escape in it and however long it is', () => {
  const long = [253, 254, 255].map((length) => 'x'.repeat(length))
  const sources = ['till', 'till "7"', 'C:\\till', 'käse', 'x', ...long]
  const segment = new InMemory([...sources, ...sources].map((source) => ({ source, payload: {} })))

  for (const [row, source] of sources.entries())
    expect(segment.byColumns({ source }).sure, source).toEqual([row, row + sources.length])
})
