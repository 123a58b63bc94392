// Wide events and long ids keep their columns, and a dear query takes short steps.

import { createRequire } from 'node:module'
import { expect, test } from 'vitest'
import { parseQuery } from '../../../../client/contract/query/query.mjs'
import { recordOf } from '../../../tools/scale/platform.ts'
import { comparable, InMemory } from './in-memory.ts'

const ALL_TIME = { sinceMs: 0, stepMs: 1e15, intervals: 1 }
const many = (length, payloadOf) =>
  new InMemory(Array.from({ length }, (_, row) => ({ payload: payloadOf(row) })))
const query = (text) => ({ query: parseQuery(text) })

function pathsOf(value, path = []) {
  if (Array.isArray(value)) return value.flatMap((element) => pathsOf(element, path))
  if (typeof value !== 'object' || value === null) return [path.join('.')]
  return Object.entries(value).flatMap(([key, inner]) => pathsOf(inner, [...path, key]))
}

test("each of GitHub's example webhooks has columns for the fields that a fifth of them have", () => {
  const hooks = createRequire(import.meta.url)('@octokit/webhooks-examples')
  const payloads = hooks.flatMap(({ examples }) => examples)
  const stored = many(payloads.length, (row) => payloads[row])
  const all = payloads.flatMap((payload) => [...new Set(pathsOf(payload))])
  const paths = [...Map.groupBy(all, (path) => path)]
  const common = paths.filter(([, { length }]) => length >= payloads.length / 5)

  expect(common.length).toBeGreaterThan(100)
  for (const [path, { length }] of common) {
    const { sure, unsure } = stored.byColumns(query(`"${path}":""*`))
    expect([sure.length, unsure], path).toEqual([length, []])
  }
  for (const [path, { length }] of paths.filter((_, place) => place % 200 === 0))
    expect(stored.byColumns(query(`"${path}":""*`)).all, path).toHaveLength(length)
})

test.each([
  [
    '80 services with fields of their own',
    (row) => ({ [`s${row % 80}`]: { a: 1, b: 2, c: 3, d: 4 } }),
  ],
  ['a new key in each event', (row) => ({ [`k${row.toString(36)}`]: { status: 599, ms: 1 } })],
  ['long arrays', (row) => ({ items: Array(row % 100 ? 1 : 3_000).fill({ ms: 1 }) })],
])('common fields need no event beside %s', (_, ownOf) => {
  const stored = many(2_000, (row) => ({ ...ownOf(row), status: row % 100 ? 200 : 503, ms: row }))

  for (const text of ['status:>=500', 'ms:<20'])
    expect(stored.byColumns(query(text))).toMatchObject({ sure: { length: 20 }, unsure: [] })
})

test('the end of a long array is found in its event', () => {
  const stored = many(2, (row) => ({ n: [...Array(row ? 3_000 : 5).keys()] }))

  expect(stored.byColumns(query('n:2999'))).toEqual({ sure: [], unsure: [1], all: [1] })
})

test('a field that comes after thousands of rare ones gets its column once it recurs', () => {
  const stored = many(4_000, (row) => (row < 3_000 ? { [`k${row.toString(36)}`]: 1 } : { late: 1 }))

  expect(stored.byColumns(query('late:1'))).toMatchObject({
    sure: { length: 993 },
    all: { length: 1_000 },
  })
})

test('in short lines with two UUIDs, the search for one reads one page', () => {
  const lineOf = ({ request_id, msg }) => `[${request_id}] ${msg}`
  const stored = many(15_000, (row) => ({ body: lineOf(recordOf(row)) }))
  const { all, unsure } = stored.byColumns(query(recordOf(5_000).request_id))

  expect(all).toEqual([5_000])
  expect(unsure.length).toBeLessThan(3_000)
  expect(stored.byColumns(query(recordOf(20_000).request_id)).unsure).toEqual([])
})

test('patterns are counted in many short tasks, and those of errors skip the other messages', () => {
  const stored = many(20_000, (row) =>
    row % 100
      ? {
          level: 'info',
          msg: `worker ${row % 50} has received block ${row * 7_919} of size ${row % 977}`,
        }
      : { level: 'error', msg: `block ${row} is lost` },
  )
  const count = (filters) =>
    stored.count(filters, { ...ALL_TIME, by: 'message', mask: true }, 'columns')
  const whole = comparable(count({}))
  const { readBytes } = stored

  expect(count(query('level:error')).groups).toMatchObject([{ count: 200 }])
  expect(stored.readBytes).toBeLessThan(readBytes / 20)
  stored.workMax = 2 * 1024 * 1024
  expect(comparable(count({}))).toEqual(whole)
  expect(stored.tasks).toBeGreaterThan(10)
})
