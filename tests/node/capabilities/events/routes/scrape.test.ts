// GET /metrics/search. tests/interop/monitoring/log-alerts.slow.test.ts has it read by Prometheus.

import { expect, test, vi } from 'vitest'
import { startNode, startNodes, turnsUntil } from '../../../harness.ts'
import { forget, idsIn, MINUTE_MS, pass, publish, setRules } from '../../retention/tools.ts'

const ARRIVAL = 'last_arrival_timestamp_seconds'
const eventsOf = (payloads) =>
  payloads.map((payload, id) => ({ topic: 'logs', event_id: `${id}`, payload }))

async function samples(node, query, name = 'events') {
  const { status, text } = await node.request(`/metrics/search?${query}`)
  expect(status, text).toBe(200)
  const start = `sekali_search_${name}`
  return text
    .split('\n')
    .flatMap((line) => (line.startsWith(start) ? line.slice(start.length) : []))
}

test('each topic of the pattern has a count, which is 0 if it is quiet', async () => {
  const node = await startNode()
  const between = Array.from({ length: 300 }, (_, place) => `logs-${place}`)
  const topics = ['logr.z', 'logs', ...between, 'logs.api', 'logs/web', 'logt']
  await node.publish(topics.map((topic) => ({ topic, event_id: '1', payload: { topic } })))

  expect(await samples(node, 'topic=logs.**&by=topic&q=api')).toEqual([
    '{topic="logs"} 0',
    '{topic="logs.api"} 1',
    '{topic="logs/web"} 0',
  ])
  expect(await samples(node, 'topic=never&by=topic')).toEqual(['{topic="never"} 0'])
  expect(await samples(node, 'q=nothing')).toEqual([' 0'])
  expect(await samples(node, 'q=nothing', ARRIVAL)).toHaveLength(topics.length)
})

test('a late event counts until its timestamp leaves the window, and an early one when its time comes', async () => {
  const node = await startNode()
  await node.publish(
    [-6, -4, 0, 1].map((minutes) => ({
      ...{ topic: 'logs', event_id: `${minutes}`, payload: { minutes } },
      timestamp: new Date(node.clock.wallMs() + minutes * 60_000),
    })),
  )

  expect((await samples(node, 'by=minutes')).sort()).toEqual([
    '{minutes="-4"} 1',
    '{minutes="0"} 1',
  ])
  node.clock.advance(120_000)
  expect((await samples(node, 'by=minutes')).sort()).toEqual(['{minutes="0"} 1', '{minutes="1"} 1'])
})

test('the last arrival is that of the newest event that is not forgotten', async () => {
  const node = await startNode()
  const arrivals: string[] = []
  for (const event of eventsOf([{}, {}])) {
    node.clock.advance(1_000)
    await node.publish({ ...event, timestamp: '2020-01-01T00:00:00Z' })
    arrivals.push(`{topic="logs"} ${node.clock.wallMs() / 1_000}`)
  }

  expect(await samples(node, '', ARRIVAL)).toEqual([arrivals[1]])
  await forget(node, { ids: [{ topic: 'logs', event_id: '1' }] })
  expect(await samples(node, '', ARRIVAL)).toEqual([arrivals[0]])
  await forget(node, { topic: 'logs' })
  expect(await samples(node, '', ARRIVAL)).toEqual([])
})

test('the arrivals of many topics in one batch are read together, and each keeps its topic', async () => {
  const node = await startNode()
  const delays = Array.from({ length: 300 }, (_, seconds) => seconds)
  await node.publish(
    delays.map((seconds) => ({
      topic: `t${seconds}`,
      event_id: '1',
      timestamp: new Date(node.clock.wallMs() - 1_000 * seconds),
    })),
  )
  const reads = vi.spyOn(node.machine, 'at')

  const found = await samples(node, '', 'last_delay_seconds')

  expect(found.sort()).toEqual(delays.map((seconds) => `{topic="t${seconds}"} ${seconds}`).sort())
  expect(reads.mock.calls.length).toBeLessThan(10)
})

test('local times that were read as UTC show as a delay', async () => {
  const node = await startNode()
  for (const [topic, hours] of Object.entries({ east: 7, west: -5 }))
    await node.publish({
      topic,
      event_id: '1',
      timestamp: new Date(node.clock.wallMs() + hours * 3_600_000),
    })

  expect(await samples(node, '', 'last_delay_seconds')).toEqual([
    '{topic="east"} -25200',
    '{topic="west"} 18000',
  ])
})

test('the node logs why it refuses a scrape', async () => {
  const node = await startNode()
  const warn = vi.spyOn(node.api.log, 'warn')

  await node.request('/metrics/search?window=5')

  expect(warn).toHaveBeenCalledWith('a scrape was refused as bad_parameter', {
    detail: expect.stringContaining('window'),
  })
})

test('an empty value and a missing one are one series, with the numbers of both', async () => {
  const node = await startNode()
  await node.publish(eventsOf([{ 'http.route': '', ms: 1 }, { ms: 9 }, { 'http.route': '/' }]))

  expect(await samples(node, 'by=http.route&of=ms', 'value')).toEqual([
    ...Object.entries({ sum: 10, min: 1, max: 9, p50: 1, p95: 9, p99: 9 }).map(
      ([name, value]) => `{http_route="",statistic="${name}"} ${value}`,
    ),
    '{http_route="/",statistic="sum"} 0',
  ])
})

test('too many groups or topics fail the scrape', async () => {
  const node = await startNode()
  await node.publish(
    Array.from({ length: 2_001 }, (_, id) => ({
      topic: `t.${id}`,
      event_id: '1',
      payload: { id },
    })),
  )

  for (const [query, field] of [
    ['by=id', 'by'],
    ['', 'topic'],
  ]) {
    const { body } = await node.request(`/metrics/search?${query}`)
    expect(body).toMatchObject({ status: 400, field, limit: { value: 2_000 } })
  }
})

test.each([
  [5, 'sekali_search_events 5\n'],
  [20, 'scrapeMsMax'],
  [20, 'sekali_search_events 20\n', { 'x-prometheus-scrape-timeout-seconds': '30' }],
])(
  'a count that takes %i pages of a second is complete, or fails',
  async (pages, text, headers = {}) => {
    const node = await startNode()
    for (const event of eventsOf(Array(pages).fill({}))) await node.publish(event)
    const scan = node.machine.scan.bind(node.machine)
    vi.spyOn(node.machine, 'scan').mockImplementation((query, visitor) => {
      node.clock.advance(1_000)
      return scan({ ...query, scanMax: 1 }, visitor)
    })

    expect((await node.request('/metrics/search', { headers })).text).toContain(text)
  },
)

test('a node that lags fails the scrape', async () => {
  const [leader, follower] = await startNodes(3)
  follower.replica.pauseApply()
  await leader.publish(eventsOf([{}]))

  let status = 0
  void follower.request('/metrics/search').then((reply) => {
    status = reply.status
  })
  await turnsUntil(() => {
    follower.clock.advance(100)
    return status > 0
  })

  expect(status).toBe(503)
})

const HISTOGRAM = '/histogram?since=2026-01-01T00:00:00Z&until=2026-01-02T00:00:00Z&'
const WRONG = [
  'by=',
  'by=a+b',
  'by=a:1',
  'by=%22a',
  'by=a&by=b',
  'of=',
  'of=ms>5',
  'mask=yes',
  'mask=true',
  'pattern=x',
  'topic=a..b',
]

test('a wrong parameter of a histogram or a scrape gets a 400 that names it', async () => {
  const node = await startNode()
  const requests = [
    ...WRONG.map((query) => [HISTOGRAM, query]),
    ...[...WRONG, 'window=300', 'window=0s', 'window=1.5h', 'since=5m'].map((query) => [
      '/metrics/search?',
      query,
    ]),
  ]

  for (const [route, query] of requests) {
    const { body } = await node.request(route + query)
    expect(body, route + query).toMatchObject({
      status: 400,
      field: expect.stringContaining(query.split('=')[0]),
    })
  }
})

test('a scrape reads the counts of only its own topics', async () => {
  const node = await startNode()
  const topics = [...Array.from({ length: 300 }, (_, place) => `customers.${place}`), 'shop.web']
  await node.publish(topics.map((topic) => ({ topic, event_id: '1', payload: {} })))
  const { mock } = vi.spyOn(node.machine, 'topics')

  expect(await samples(node, 'topic=*.web', ARRIVAL)).toHaveLength(1)
  expect(mock.settledResults.flatMap(({ value }) => value.topics)).toHaveLength(1)
})

test('topics that are forgotten whole do not count towards the limit', async () => {
  const node = await startNode()
  for (const day of [1, 2, 3])
    await node.publish(
      Array.from({ length: 700 }, (_, pod) => ({
        topic: `pods.${day}.${pod}`,
        event_id: '1',
        payload: {},
      })),
    )
  await node.publish(eventsOf([{}]))
  expect((await node.request('/metrics/search')).status).toBe(400)

  await forget(node, { topic: 'pods.**' })

  expect(await samples(node, 'by=topic')).toEqual(['{topic="logs"} 1'])
})

test('a rule that moves outdates only the arrivals that it forgets', async () => {
  const node = await startNode()
  await publish(node, 'kept', '1')
  await publish(node, 'brief', '1', '2')
  await forget(node, { ids: [{ topic: 'brief', event_id: '2' }] })
  await setRules(node, { topic: 'brief', max_age_sec: 60 })
  expect(await samples(node, '', ARRIVAL)).toHaveLength(2)
  while ((await idsIn(node, '?topic=brief')).length > 0) await pass([node], MINUTE_MS)
  const reads = vi.spyOn(node.machine, 'at')

  expect(await samples(node, '', ARRIVAL)).toEqual([expect.stringContaining('kept')])
  expect(reads.mock.calls.flatMap(([positions]) => positions)).not.toContain(1)
})
