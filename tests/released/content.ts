// What each archive holds, and how a node is asked for it. The archives are never written again, so
// neither may change.

import { hash } from 'node:crypto'
import { keepDigits } from '../../client/contract/api/keep-digits.mjs'

/** More than one block, so that there is something to summarize and to pack. */
const EVENTS = 5_500
const BATCH = 500
const TOPICS = ['orders', 'orders.paid', 'logs/web', 'größe.😀']
const TEXTS = ['card declined', 'Grüße aus İzmir', 'a "quoted"\tback\\slash', '日本語', '']
const NUMBERS = ['1.10', '9007199254740993', '-0', '1e400', '42', '0.12345678901234567891', '7']

function eventOf(number: number): string {
  const pick = (all: string[]) => all[number % all.length]
  const timestamp = new Date(Date.UTC(2026, 0, 1) + 250 * number).toISOString()
  const head = { topic: pick(TOPICS), event_id: `e-${number}`, source: `s${number % 3}`, timestamp }
  const payload = `{"text":${JSON.stringify(pick(TEXTS))},"of":{"total":${pick(NUMBERS)}}}`
  return `${JSON.stringify(head).slice(0, -1)},"payload":${payload}}`
}

export async function call(url: string, body?: string, method = 'POST') {
  const post = { method, headers: { 'content-type': 'application/json' }, body }
  const response = await fetch(url, body === undefined ? {} : post)
  const text = await response.text()
  if (!response.ok) throw new Error(`${url}: ${response.status} ${text}`)
  return JSON.parse(text, keepDigits)
}

/** Returns the result of each event. */
export async function publishAll(url: string) {
  const results = []
  for (let from = 0; from < EVENTS; from += BATCH) {
    const events = Array.from({ length: BATCH }, (_, place) => eventOf(from + place))
    results.push(...(await call(`${url}/publish`, `[${events}]`)).results)
  }
  return results
}

export async function eventsOf(url: string, filters: Record<string, string> = {}) {
  const events = []
  for (let after: string | null = '0'; after !== null;) {
    const query = new URLSearchParams({ ...filters, after, limit: '1000' })
    const page = await call(`${url}/events?consistency=linearizable&${query}`)
    events.push(...page.events)
    after = page.next
  }
  return events
}

export async function contentOf(url: string) {
  const fields = ['position', 'topic', 'event_id', 'source', 'timestamp', 'received_at', 'payload']
  const rows = (await eventsOf(url)).map((event) => fields.map((field) => event[field]))
  return { events: rows.length, sha256: hash('sha256', JSON.stringify(rows)) }
}

/** True also for a release that neither summarizes nor packs. */
export async function isAtRest(url: string): Promise<boolean> {
  const metrics = await (await fetch(`${url}/metrics`)).text()
  return !/^sekali_(?:pack_pending_blocks|search_blocks\{summary="pending"\}) [1-9]/m.test(metrics)
}
