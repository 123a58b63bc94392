// `sekali check` compares a ledger with nodes that have many other events. Here a node is a list of
// events in memory.

import { expect, test } from 'vitest'
import type { StoredEvent } from '../../../../client/contract/api/event.ts'
import type { NodeClient } from '../../../../cluster/commands/common/node-client.ts'
import { Ledger } from '../../../../cluster/verify/ledger/ledger.ts'
import { readBack } from '../../../../cluster/verify/ledger/read-back.ts'
import { sentEvent } from '../../../../cluster/verify/ledger/wire.ts'

const STORED = 20_000

const eventAt = (position: number): StoredEvent => ({
  ...{ position, topic: 't', event_id: `e${position}`, source: '', payload: { n: position } },
  ...{ timestamp: '2026-01-01T00:00:00Z', received_at: '2026-01-01T00:00:00Z' },
})

/** `shown`: how many events it has shown. */
function nodeWith(id: string, change: (event: StoredEvent) => StoredEvent | null = (same) => same) {
  const events = Array.from({ length: STORED }, (_, place) => change(eventAt(place + 1)))
  const node = {
    url: `http://${id}`,
    shown: 0,
    stats: async () => ({
      ...{ node_id: id, role: 'follower', term: 1, applied_index: 9, last_position: STORED },
      ...{ received: STORED, unique_processed: STORED, duplicate_dropped: 0, conflicts: 0 },
      ...{ digest: 'd', state_digest: 's', topics_total: 1 },
    }),
    request: async (_: string, path: string, body: string | null) => {
      if (path === '/seen') {
        const { ids } = JSON.parse(body!) as { ids: { topic: string; event_id: string }[] }
        const found = ids.map(({ topic, event_id }) => {
          const event = events.find((one) => one?.event_id === event_id)
          return { topic, event_id, position: event?.position ?? null }
        })
        return { status: 200, body: { results: found } }
      }
      const { searchParams } = new URL(path, node.url)
      const [after, limit] = ['after', 'limit'].map((name) => Number(searchParams.get(name)))
      const rest = events.slice(after).filter((event) => event !== null)
      // Short pages, as if the events were large.
      const page = rest.slice(0, Math.min(limit!, 40))
      node.shown += page.length
      return { status: 200, body: { events: page, next: `${page.at(-1)!.position}` } }
    },
  }
  return node
}

/** A ledger of publishes that were accepted at these positions. */
function ledgerOf(positions: readonly number[]): Ledger {
  const ledger = new Ledger({ exclusive: false })
  for (const position of positions) {
    const call = ledger.call({ type: 'publish', events: [sentEvent(eventAt(position))] }, 0)
    const answer = { type: 'published', outcomes: [{ type: 'accepted', position }] } as const
    ledger.return(call, answer, { node: 'n1', at: 1 })
  }
  return ledger
}

const MINE = [5, 6, 7, 900, ...Array.from({ length: 200 }, (_, place) => 15_001 + place)]

async function verdictOn(nodes: ReturnType<typeof nodeWith>[]) {
  const ledger = ledgerOf(MINE)
  await readBack(ledger, nodes as unknown as NodeClient[], 1_000)
  return ledger.verdict()
}

test('a short ledger needs only its own events', async () => {
  const nodes = [nodeWith('n1'), nodeWith('n2')]

  expect(await verdictOn(nodes)).toMatchObject({ clean: true, lost: 0, acknowledged: MINE.length })
  for (const { shown } of nodes) expect(shown).toBe(MINE.length)
})

test.each([
  ['is missing', (event: StoredEvent) => (event.position === 900 ? null : event), 'lost'],
  [
    'has another content',
    (event: StoredEvent) => (event.position === 900 ? { ...event, payload: {} } : event),
    'content-changed',
  ],
  [
    'stands elsewhere',
    (event: StoredEvent) =>
      event.position === 900 || event.position === 901
        ? { ...eventAt(1_801 - event.position), position: event.position }
        : event,
    'two-positions',
  ],
] as const)('an event that %s on one node is found', async (_, change, rule) => {
  const { clean, violations } = await verdictOn([nodeWith('n1'), nodeWith('n2', change)])

  expect(clean).toBe(false)
  expect(violations.map((violation) => violation.rule)).toContain(rule)
})
