// Reads the events of every node into the ledger, so that the ledger can compare them. If the ledger
// only has publishes, it needs just their events, however many others the cluster has.
//
// Clients may publish at the same time. So this file first finds an index of the Raft log at which
// every node has shown its counters. Then it reads only the events that the nodes had at this
// index.

import { performance } from 'node:perf_hooks'
import type { StoredEvent } from '../../../client/contract/api/event.ts'
import { PAGE_LIMIT_MAX } from '../../../client/contract/api/limits.ts'
import { TAKE_MAX } from '../../../client/contract/api/queue.ts'
import {
  type MessagesAnswer,
  messagesAnswerSchema,
} from '../../../client/contract/api/queue-states.ts'
import {
  type EventsPage,
  eventsPageSchema,
  seenEventsAnswerSchema,
} from '../../../client/contract/api/read.ts'
import { failureText } from '../../../client/sdk/platform/transport.ts'
import { seenBatches } from '../../../client/sdk/read/seen-batches.ts'
import { CommandError } from '../../commands/common/args.ts'
import { grouped } from '../../commands/common/format.ts'
import { detailOf, type NodeClient } from '../../commands/common/node-client.ts'
import { meet } from '../../commands/compare/meeting.ts'
import { furthest, NodeHistory } from '../../commands/compare/verdict.ts'
import type { NodeReading } from './final.ts'
import type { KnownEvent, Ledger } from './ledger.ts'
import { countersOf, shownEvent } from './wire.ts'

const PAGE_TRIES_MAX = 5
/** So many other events in between cost less than another request. */
const READ_TOGETHER_DISTANCE_MAX = 32

/** Throws a CommandError if a node cannot be read, or if the nodes are too far apart. */
export async function readBack(
  ledger: Ledger,
  nodes: readonly NodeClient[],
  meetingMsMax: number,
): Promise<void> {
  const watched = nodes.map((client) => ({ client, history: new NodeHistory(client.url) }))
  const { index } = await meet(watched, performance.now() + meetingMsMax, false)
  if (index === null) throw new CommandError(apart(watched.map(({ history }) => history)))
  for (const { client, history } of watched) {
    const stats = history.looks.get(index)!
    const reading = ledger.readBack(stats.node_id)
    reading.counters = countersOf(stats)
    if (ledger.needsAll) {
      for await (const events of eventsOf(client, stats.last_position, eventsPageSchema.parse)) {
        reading.add(events.map(shownEvent))
      }
    } else await readKnown(client, ledger.known(), stats.last_position, reading)
  }
  if (ledger.workTopic !== null) await readQueued(nodes[0]!, ledger.workTopic, ledger)
}

/** Without workers, a message passes through the states in this order, so none is missed. */
async function readQueued(client: NodeClient, topic: string, ledger: Ledger): Promise<void> {
  for (const state of ['held', 'retrying', 'waiting']) {
    for (let after: string | null = '0'; after !== null;) {
      const query = new URLSearchParams({ topic, state, after, limit: String(TAKE_MAX) })
      const path = `/queue/messages?${query}`
      const page: MessagesAnswer = await answerOf(client, path, messagesAnswerSchema.parse)
      for (const { position } of page.messages) ledger.queued(position)
      after = page.next
    }
  }
}

/** Reads only the events that the ledger knows. */
async function readKnown(
  client: NodeClient,
  known: readonly KnownEvent[],
  last: number,
  reading: NodeReading,
): Promise<void> {
  const wanted = new Set<number>()
  let start = 0
  for (const ids of seenBatches(
    known.map(({ topic, eventId }) => ({ topic, event_id: eventId })),
  )) {
    const asked = known.slice(start, start + ids.length)
    start += ids.length
    const { results } = await answerOf(client, '/seen', seenEventsAnswerSchema.parse, { ids })
    for (const [place, event] of asked.entries()) {
      const { position } = results[place]!
      if (position !== null && position <= last) reading.found(event, position)
      // The node may have lost the id and not the event, or the other way round.
      for (const each of [position ?? 0, event.position]) {
        if (each > 0 && each <= last) wanted.add(each)
      }
    }
  }
  for await (const events of eventsAt(client, wanted)) {
    for (const event of events) {
      reading.skipTo(event.position - 1)
      reading.add([shownEvent(event)])
    }
  }
  reading.skipTo(last)
}

/** The events at these positions, as far as the node has them. */
async function* eventsAt(
  client: NodeClient,
  wanted: ReadonlySet<number>,
): AsyncGenerator<StoredEvent[]> {
  const parse = (body: unknown): EventsPage => {
    const { events, next } = body as EventsPage
    // Most of the time goes into checking events, so the others are not checked.
    const asked = events.filter(({ position }) => wanted.has(position))
    return eventsPageSchema.parse({ events: asked, next })
  }
  const positions = [...wanted].sort((a, b) => a - b)
  for (let first = 0; first < positions.length;) {
    const after = positions[first]! - 1
    let end = first
    while (
      positions[end + 1]! - positions[end]! <= READ_TOGETHER_DISTANCE_MAX &&
      positions[end + 1]! - after <= PAGE_LIMIT_MAX
    ) {
      end += 1
    }
    const { events, next } = await pageOf(client, `${after}`, parse, positions[end]! - after)
    yield events
    // A page with large events is shorter.
    const read = Math.min(Number(next ?? Number.POSITIVE_INFINITY), positions[end]!)
    do first += 1
    while (positions[first]! <= read)
  }
}

/** All events of one node up to this position, page by page. */
export async function* eventsOf(
  client: NodeClient,
  last: number,
  parse: (body: unknown) => EventsPage,
): AsyncGenerator<StoredEvent[]> {
  for (let after: string | null = '0'; after !== null && Number(after) < last;) {
    const page: EventsPage = await pageOf(client, after, parse)
    yield page.events.filter(({ position }) => position <= last)
    after = page.next
  }
}

function pageOf(
  client: NodeClient,
  after: string,
  parse: (body: unknown) => EventsPage,
  limit = PAGE_LIMIT_MAX,
): Promise<EventsPage> {
  return answerOf(client, `/events?after=${after}&limit=${limit}`, parse)
}

async function answerOf<Value>(
  client: NodeClient,
  path: string,
  parse: (body: unknown) => Value,
  body?: object,
): Promise<Value> {
  for (let tries = 1; ; tries += 1) {
    try {
      const answer = await (body === undefined
        ? client.request('GET', path)
        : client.request('POST', path, JSON.stringify(body)))
      if (answer.status === 200) return parse(answer.body)
      throw new Error(`it answered ${answer.status}${detailOf(answer.body)}`)
    } catch (error) {
      if (tries < PAGE_TRIES_MAX) continue
      throw new CommandError(`${client.url}${path} could not be read: ${failureText(error)}`)
    }
  }
}

function apart(histories: readonly NodeHistory[]): string {
  const target = furthest(histories) ?? 0
  const where = histories.map(({ url, latest, failure }) =>
    latest === null
      ? `${url} does not answer (${failure})`
      : `${latest.node_id} is at ${grouped(latest.applied_index)}`,
  )
  return `the nodes were never seen at one applied index: ${where.join(', ')}; the furthest was ${grouped(target)}`
}
