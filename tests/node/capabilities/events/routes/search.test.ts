// The filters of GET /events, GET /histogram, and a consumer group that starts at a time.

import { expect, test, vi } from 'vitest'
import { startNode } from '../../../harness.ts'

const at = (minute: number) => `2026-01-01T00:${String(minute).padStart(2, '0')}:00Z`
const HOUR = `since=${at(0)}&until=2026-01-01T01:00:00Z`

async function withLogs() {
  const node = await startNode()
  const line = (id, minute, payload, topic = 'logs.web') =>
    `{"topic":"${topic}","event_id":"${id}","timestamp":"${at(minute)}","payload":${payload}}`
  const lines = [
    line('a', 5, '{"msg":"Connection TIMEOUT","attributes":{"http.status_code":500}}'),
    line('b', 30, '{"msg":"caf\\u00e9 \\/cart","order":820982911946154509}'),
    line('c', 6, '{"msg":"timeout again","attributes":{"http":{"status_code":"500"}}}', 'logs.db'),
    line('d', 59, '{"tags":["timeout"],"url":"http://a/b","order":820982911946154500}'),
  ]
  await node.publish(lines.join('\n'), 'application/x-ndjson')
  return node
}

test.each([
  ['contains=timeout', 'acd'],
  ['contains=timeout&contains=connection', 'a'],
  ['contains=timeout&topic=logs.db', 'c'],
  ['contains=caf%C3%A9+/cart', 'b'],
  ['contains=msg%22', ''],
  ['contains=logs.web', ''],
  ['where=attributes.http.status_code:500', 'ac'],
  ['where=attributes.http.status_code:5e2', 'a'],
  ['where=order:820982911946154509', 'b'],
  ['where=url:http://a/b', 'd'],
  ['where=tags:timeout', ''],
  ['where=msg:timeout', ''],
  [`contains=timeout&since=${at(6)}&order=desc`, 'dc'],
])('/events?%s finds "%s"', async (query, ids) => {
  const { body } = await (await withLogs()).request(`/events?${query}`)

  expect(body.events.map((event) => event.event_id).join('')).toBe(ids)
})

test('a histogram counts the matches of each interval', async () => {
  const node = await withLogs()

  const { body } = await node.request(`/histogram?${HOUR}&step=25m&contains=timeout`)
  const older = await node.request(`/histogram?${HOUR}&after=3`)

  expect(body).toMatchObject({
    step_ms: 1_500_000,
    counts: [2, 0, 1],
    next: null,
    last_position: 4,
  })
  expect(older.body.counts.flatMap((count, minute) => (count ? [minute] : []))).toEqual([5, 30])
})

test('a histogram leaves out forgotten events', async () => {
  const node = await withLogs()
  const headers = { 'content-type': 'application/json' }
  await node.request('/forget', { method: 'POST', headers, body: '{"topic":"logs.web"}' })

  expect((await node.request(`/histogram?${HOUR}&step=1h`)).body.counts).toEqual([1])
})

test.each([
  ['/events?where=level', 'where', 'where=level:error'],
  ['/subscribe?where=:error', 'where', 'where=level:error'],
  ['/events?contains=', 'contains', 'contains=timeout'],
  [`/events?contains=${'x'.repeat(1_025)}`, 'contains', 'contains=timeout'],
  [`/events?${'contains=x&'.repeat(17)}limit=1`, 'contains', 'contains=timeout'],
  ['/subscribe?since=15m', 'since', '2026-03-04T10:00:00'],
  ['/events?topic=logs.**.error', 'topic', 'logs.*.error'],
  [`/histogram?since=${at(0)}`, 'until', 'until=2026-'],
  [`/histogram?since=${at(1)}&until=${at(1)}`, 'until', 'until=2026-'],
  [`/histogram?${HOUR}&step=0`, 'step', 'step=5m'],
  [`/histogram?${HOUR}&step=1s`, 'step', 'step=3600'],
])('%.60s gets 400, with the parameter and an example', async (path, field, example) => {
  const { status, body } = await (await startNode()).request(path)

  expect({ status, ...body }).toMatchObject({ status: 400, code: 'bad_parameter', field })
  expect(body.detail).toContain(example)
})

test('a group from a time begins with the first event of that time, and can be set up again', async () => {
  const node = await withLogs()
  const setUp = (group, since) =>
    node.request('/queue/groups', {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ topic: 'logs.*', group, start: { since } }),
    })

  const start = { since: '2026-01-01T00:30:00.000Z' }
  expect((await setUp('one', at(30))).body).toMatchObject({ start, waiting: 3 })
  expect((await setUp('one', '2026-01-01T01:30:00+01:00')).body).toMatchObject({
    start,
    waiting: 3,
  })
  expect((await setUp('one', at(31))).body.code).toBe('group_exists')
  expect((await setUp('future', '2036-01-01T00:00:00Z')).body.waiting).toBe(0)
  const far = await setUp('far', '9999-12-31T23:59:59-07:00')
  expect(far.body.start).toEqual({ since: '9999-12-31T23:59:59.999Z' })
  expect((await setUp('wrong', 'yesterday')).body).toMatchObject({ code: 'invalid_request' })
})

test('a group from a time that is removed during its set-up begins at that time again', async () => {
  const node = await withLogs()
  const send = (method, path, body) =>
    node.request(path, {
      method,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ topic: 'logs.*', ...body }),
    })
  const setUp = () => send('PUT', '/queue/groups', { start: { since: at(30) } })
  await setUp()
  await send('POST', '/queue/consume', { max: 3 })
  const request = node.backend.request.bind(node.backend)
  vi.spyOn(node.backend, 'request').mockImplementation(async (ops, ...rest) => {
    if (ops.some(([, op]) => op.type === 'setUp'))
      await node.request('/queue/groups?topic=logs.*', { method: 'DELETE' })
    return request(ops, ...rest)
  })

  expect((await setUp()).body).toMatchObject({ waiting: 3, held: 0 })
})
