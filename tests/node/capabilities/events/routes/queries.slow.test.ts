// `q`, `sort=time`, GET /fields and `by=level`. search.slow.test.ts of the state machine compares them with a plain scan.

import { expect, test } from 'vitest'
import { cursorText } from '../../../../../client/contract/query/time-cursor.mjs'
import { startNode } from '../../../harness.ts'

const at = (second: number) => new Date(Date.UTC(2026, 0, 1, 0, 0, second)).toISOString()
const get = (node, route, parameters) => node.request(`${route}?${new URLSearchParams(parameters)}`)
const idsOf = ({ body }) => body.events.map((event) => event.event_id).join('')

async function withLogs() {
  const node = await startNode()
  const otlp = { resource: { 'host.name': 'web-1' }, attributes: { 'http.status_code': 504 } }
  const payloads = {
    a: [5, { ...otlp, body: 'Upstream TIMEOUT', severity_number: 17 }],
    b: [1, { level: 30, msg: 'Ошибка: café', hostname: 'web-2', path: '/health', ms: '12' }],
    c: [5, { line: 'timeout', level: 'WARNING', fields: { tags: ['x', { id: 7 }], ms: 900 } }],
    d: [3, { timeout: 1 }],
  }
  await node.publish(
    Object.entries(payloads).map(([event_id, [second, payload]]) => ({
      ...{ topic: event_id === 'd' ? 'shop' : 'logs', event_id, timestamp: at(second), payload },
    })),
  )
  return node
}

test.each([
  ['n:>=7', 'acef'],
  ['n:<7', 'dh'],
  ['n:7*', 'ace'],
  ['n:"7.5 x"*', ''],
])('%s reads numbers and starts in each of their spellings', async (q, ids) => {
  const node = await startNode()
  const values = { a: 7, b: '007', c: '7', d: -8, e: 7.5, f: '9'.repeat(20), g: '', h: 0 }
  await node.publish(
    Object.entries(values).map(([event_id, n]) => ({ topic: 't', event_id, payload: { n: [n] } })),
  )

  expect(idsOf(await get(node, '/events', { q }))).toBe(ids)
})

test.each([
  ['timeout', 'ac'],
  ['line', ''],
  ['ошибка CAFÉ', 'b'],
  ['timeout OR café', 'abc'],
  ['level:>=warn -host:web-1', 'c'],
  ['http.status_code:504', 'a'],
  ['tags:x tags.id:7', 'c'],
  ['ms:>=12 -path:/he*', 'c'],
  ['-ms:* -topic:shop', 'a'],
  ['NOT *', ''],
  ['*:"logs  ERROR  severity_number"', 'a'],
  ['*:"upstream"', ''],
])('q=%s finds "%s"', async (q, ids) => {
  expect(idsOf(await get(await withLogs(), '/events', { q }))).toBe(ids)
})

test.each(['/events', '/subscribe', '/fields', '/histogram'])(
  '%s names the place of a fault',
  async (route) => {
    const range = route === '/histogram' ? { since: at(0), until: at(1) } : {}

    const { status, body } = await get(await startNode(), route, { q: 'a (b', ...range })

    expect([status, body.field]).toEqual([400, 'q'])
    expect(body.detail).toContain('has a ( that is not closed, at character 3')
  },
)

test('pages by time break ties by position, in both orders', async () => {
  const node = await withLogs()

  for (const [order, ids] of [
    ['asc', 'bdac'],
    ['desc', 'cadb'],
  ]) {
    const first = await get(node, '/events', { sort: 'time', order, limit: 3 })
    const rest = await get(node, '/events', { sort: 'time', order, after: first.body.next })

    expect([idsOf(first) + idsOf(rest), rest.body.next]).toEqual([ids, null])
  }
})

const KEY = { timestamp: at(0), position: 1 }

test.each([
  [{ sort: 'time', after: '2' }, 'is a position'],
  [{ sort: 'time', after: 'txyz' }, 'is not `next`'],
  [{ sort: 'time', after: cursorText({ after: { ...KEY, timestamp: 'noon' } }) }, 'is not `next`'],
  [{ after: cursorText({ after: KEY }) }, 'needs sort=time'],
  [{ after: '-1' }, 'is no position'],
  [{ sort: 'time', wait: 5 }, 'is for sort=position'],
])('%j is refused', async (parameters, detail) => {
  const { status, body } = await get(await withLogs(), '/events', parameters)

  expect([status, body.detail]).toEqual([400, expect.stringContaining(detail)])
})

test('a forged cursor brings no event of another topic', async () => {
  const after = cursorText({ after: null, scan: { reached: 1, upTo: null, found: [1, 2, 4, 4] } })

  const page = await get(await withLogs(), '/events', {
    topic: 'shop',
    sort: 'time',
    order: 'desc',
    after,
  })

  expect(idsOf(page)).toBe('d')
})

test('a page by time holds about a megabyte, and the next ones have the rest', async () => {
  const node = await startNode()
  const payload = { text: 'x'.repeat(400_000) }
  await node.publish(
    [...'31402'].map((id) => ({ topic: 'a', event_id: id, timestamp: at(+id), payload })),
  )

  const pages = []
  for (let after = {}; after !== null;) {
    const page = await get(node, '/events', { sort: 'time', q: 'xx -y -z', ...after })
    pages.push(idsOf(page))
    after = page.body.next && { after: page.body.next }
  }

  expect(pages.filter(Boolean)).toEqual(['01', '23', '4'])
})

test('a histogram counts each level', async () => {
  const range = { since: at(0), until: at(6), step: '3s' }

  const { body } = await get(await withLogs(), '/histogram', { ...range, by: 'level' })

  expect(body.counts).toEqual([1, 3])
  expect(body.by_level).toEqual({ info: [1, 0], warn: [0, 1], error: [0, 1], none: [0, 1] })
})

test('the fields of a few matches are exact, and have the names of the query language', async () => {
  const { body } = await get(await withLogs(), '/fields', { q: 'timeout', limit: 1 })

  expect(body).toMatchObject({ matches: 2, sampled: false, next: null })
  expect(body.fields.slice(0, 2)).toEqual([
    { name: 'level', count: 2, values: [{ value: 'error', count: 1 }] },
    { name: 'topic', count: 2, values: [{ value: 'logs', count: 2 }] },
  ])
  expect(body.fields.map(({ name }) => name)).toEqual(
    expect.arrayContaining(['host', 'http.status_code', 'tags.id']),
  )
})

test('of a long payload, the first fields count, and the response says so', async () => {
  const node = await startNode()
  const long = 'x'.repeat(20_000)
  const payloads = [{ level: 'info', hostname: long, last: 1 }, { first: [long] }, { [long]: 1 }]
  await node.publish(payloads.map((payload, i) => ({ topic: 'a', event_id: `${i}`, payload })))

  const { body } = await get(node, '/fields', {})

  expect(body.sampled).toBe(true)
  expect(body.fields.map(({ name }) => name)).toEqual(['topic', 'first', 'hostname', 'level'])
})

test('a sample is spread over all matches, and estimates their counts', async () => {
  const node = await startNode()
  for (let batch = 0; batch < 8; batch++) {
    const payload = { age: batch < 2 ? 'old' : 'new' }
    await node.publish(
      Array.from({ length: 10_000 }, (_, i) => ({
        topic: 'a',
        event_id: `${batch}-${i}`,
        payload,
      })),
    )
  }

  const { body } = await get(node, '/fields', {})

  const [fresh, old] = body.fields.find(({ name }) => name === 'age').values
  expect(body).toMatchObject({ sampled: true, next: null })
  expect([fresh.value, old.value]).toEqual(['new', 'old'])
  expect(Math.abs(body.matches / 80_000 - 1)).toBeLessThan(0.3)
  expect(Math.abs(old.count / body.matches - 0.25)).toBeLessThan(0.15)
})

test('a sample of a few large events is not left to the chance of whole windows', async () => {
  const node = await startNode()
  const publish = (topic: string, length: number, payload: object) =>
    node.publish(Array.from({ length }, (_, i) => ({ topic, event_id: `${i}`, payload })))
  await publish('small', 64, {})
  await publish('large', 200, { stack: 'x'.repeat(17_000) })

  const { body } = await get(node, '/fields', { topic: 'large' })

  expect(body.sampled).toBe(true)
  expect(Math.abs(body.matches / 200 - 1)).toBeLessThan(0.3)
})
