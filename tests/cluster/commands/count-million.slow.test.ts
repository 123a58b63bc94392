// A field with a million different values, at a node whose heap could not hold a group for each.

import { expect } from 'vitest'
import { test } from '../../fixture.ts'
import { volume } from '../../volume.ts'

const VALUES = volume(50_000, 1_000_000)
const BATCH = 10_000
const RANGE = 'since=2000-01-01T00:00:00Z&until=2100-01-01T00:00:00Z'

test(`${VALUES} values give a small result, which says that it is cut`, {
  timeout: 300_000,
}, async ({ newCluster }) => {
  const cluster = await newCluster({ count: 1, env: { NODE_OPTIONS: '--max-old-space-size=128' } })
  const [url, pid] = [cluster.url('n1'), cluster.pid('n1')]
  for (let first = 0; first < VALUES; first += BATCH) {
    const events = Array.from({ length: BATCH }, (_, place) => ({
      topic: 'logs',
      event_id: `${first + place}`,
      payload: { user: `u${first + place}`, ms: 2 },
    }))
    const headers = { 'content-type': 'application/json' }
    const response = await fetch(`${url}/publish`, {
      method: 'POST',
      headers,
      body: JSON.stringify(events),
    })
    expect(response.ok, (await response.text()).slice(0, 300)).toBe(true)
  }

  const page = await (await fetch(`${url}/histogram?${RANGE}&by=user&of=ms`)).text()
  const { groups, ...rest } = await cluster.client().count({ by: 'user', of: 'ms' })

  expect(page.length).toBeLessThan(2 * 1024 * 1024)
  expect(JSON.parse(page).cut).toBe(true)
  expect(groups).toHaveLength(2_000)
  expect(rest).toMatchObject({
    count: VALUES,
    cut: true,
    other: { count: VALUES - 2_000, sum: 2 * (VALUES - 2_000) },
  })
  expect(cluster.pid('n1')).toBe(pid)
})
