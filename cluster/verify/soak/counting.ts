// Counts and scrapes read columns, which the purge, snapshots and lost disks destroy all the time.

import type { Sekali } from '../../../client/sekali.ts'
import { DEADLINE_MS, type Soak } from './context.ts'
import { type Acknowledged, topicOf } from './flows.ts'

const EVERY_MS = 5_000
const RANGE_MS = 10_000

export function startCounting(soak: Soak, acknowledged: () => Acknowledged): void {
  const sekali = soak.client()
  soak.every(EVERY_MS, 'a count', () => compareCounts(soak, sekali))
  soak.every(EVERY_MS, 'a scrape', () => scrape(soak, acknowledged))
}

async function compareCounts(soak: Soak, sekali: Sekali): Promise<void> {
  const sinceMs = Date.now() - RANGE_MS - (soak.random() * soak.retentionMs) / 2
  const range = {
    topic: topicOf('loki'),
    consistency: 'linearizable',
    since: new Date(sinceMs),
    until: new Date(sinceMs + RANGE_MS),
  } as const
  const read = async (): Promise<string> => {
    const events = await Array.fromAsync(sekali.events({ ...range, onForgotten: () => {} }))
    const times = events.map(({ payload }) =>
      Number(/\bms\W+(\d+)/.exec(JSON.stringify(payload))![1]),
    )
    return times.length === 0 ? '' : `${times.length} with ${times.reduce((a, b) => a + b)} ms`
  }
  const before = await read()
  const { groups } = await sekali.count({ ...range, by: 'message', mask: true, of: 'ms' })
  const counted = groups.map(({ count, sum }) => `${count} with ${sum} ms`).join(', ')
  // A sender that retries can still add to the range.
  if (counted !== before && (await read()) === before)
    throw new Error(`the pages have "${before}", and the count has "${counted}"`)
  if (counted === before && counted !== '') soak.count('counts')
}

async function scrape(soak: Soak, acknowledged: () => Acknowledged): Promise<void> {
  const [[id, node], least] = [soak.anyNode(), acknowledged().kept]
  const window = `${Math.ceil((soak.now() + DEADLINE_MS) / 1_000)}s`
  const text = await soak.unlessHarmed(async () => {
    const path = `/metrics/search?topic=${topicOf('kept')}&window=${window}`
    const { status, body } = await node.request('GET', path)
    if (status !== 200) throw new Error(`${id} responded ${status}`)
    return String(body)
  })
  if (text === null) return
  const count = Number(/^sekali_search_events\S* (\d+)/m.exec(text)?.[1])
  // One more may be on its way.
  if (!(count >= least && count <= acknowledged().kept + 1))
    throw new Error(`${id} counts ${count} of ${least} events`)
  soak.count('scrapes')
}
