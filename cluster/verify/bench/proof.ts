// Checks the store after a load. Every acknowledged event must be on each node exactly once, at the
// acknowledged position and with the content that was sent. There must be no other events.
//
// First, all nodes must reach the same applied index. There, their counters and digests must be
// equal. Then everything on each node is read, from the first position to the last.

import { performance } from 'node:perf_hooks'
import type { EventsPage } from '../../../client/contract/api/read.ts'
import type { Stats } from '../../../client/contract/api/state.ts'
import { failureText } from '../../../client/sdk/platform/transport.ts'
import { NodeClient } from '../../commands/common/node-client.ts'
import { meet } from '../../commands/compare/meeting.ts'
import { judge, NodeHistory } from '../../commands/compare/verdict.ts'
import { eventsOf } from '../ledger/read-back.ts'
import type { SentEvents } from './sent-events.ts'

const MEETING_MS_MAX = 60_000
const FAULTS_OF_NODE_MAX = 5

/** One sentence for each fault. An empty list means that everything is correct. */
export async function prove(sent: SentEvents, urls: readonly string[]): Promise<string[]> {
  const faults = [...sent.faults]
  const clients = urls.map((url) => new NodeClient(url, { connections: 1 }))
  try {
    const watched = clients.map((client) => ({ client, history: new NodeHistory(client.url) }))
    const meeting = await meet(watched, performance.now() + MEETING_MS_MAX, false)
    const histories = watched.map(({ history }) => history)
    const verdict = judge(histories, meeting, null, false)
    if (!verdict.equal || meeting.index === null) return [...faults, ...verdict.findings]
    const { index } = meeting
    const readings = watched.map(({ client, history }) =>
      faultsOn(client, history.looks.get(index)!, sent),
    )
    faults.push(...(await Promise.all(readings)).flat())
  } catch (error) {
    faults.push(`the nodes could not be read: ${failureText(error)}`)
  } finally {
    await Promise.all(clients.map((client) => client.close()))
  }
  return faults
}

/** Reads everything on one node and compares it with the events that were sent. */
async function faultsOn(client: NodeClient, stats: Stats, sent: SentEvents): Promise<string[]> {
  const faults: string[] = []
  const add = (fault: string): void => {
    if (faults.length < FAULTS_OF_NODE_MAX) faults.push(`${stats.node_id} ${fault}`)
  }
  /** For each position: the number of the event there, plus one. */
  const found = new Uint32Array(stats.last_position + 1)
  let expected = 1
  const others = sent.auditOfOthers?.()
  // The pages are not checked against a schema, because each part of each event is compared with
  // what was sent.
  const parse = (body: unknown) => body as EventsPage
  for await (const events of eventsOf(client, stats.last_position, parse)) {
    for (const event of events) {
      const { position, topic, event_id } = event
      if (position !== expected) add(`shows position ${position}, but ${expected} comes next`)
      expected = position + 1
      if (others?.owns(event)) continue
      const number = sent.numberOf(event)
      const told = number === null ? 0 : sent.positionOf(number)
      if (number === null) add(`holds ${topic}/${event_id}, which nobody sent with this content`)
      else found[position] = number + 1
      if (told !== 0 && told !== position) {
        add(`holds ${topic}/${event_id} at position ${position}; it was acknowledged at ${told}`)
      }
    }
  }
  for (const [number, position] of sent.positions()) {
    if (found[position] !== number + 1) {
      add(`lacks ${sent.name(number)}, acknowledged at position ${position}`)
    }
  }
  for (const fault of others?.faults() ?? []) add(fault)
  return faults
}
