// The clients of a chaos run. Some publish over HTTP, some publish with the SDK, and some read.
// Each client sends one request after the other, and tells the recorder what it sent and which
// answer it got.
//
// An HTTP client belongs to one node. If the node gives no clear answer, the client publishes the
// same events again through the next node.

import { setTimeout as sleep } from 'node:timers/promises'
import { storedEventSchema } from '../../../client/contract/api/event.ts'
import { eventsPageSchema } from '../../../client/contract/api/read.ts'
import { statsSchema } from '../../../client/contract/api/state.ts'
import { failureText } from '../../../client/sdk/platform/transport.ts'
import type { Answer, NodeClient } from '../../commands/common/node-client.ts'
import type { Engine } from '../../local/engine.ts'
import type { Answer as LedgerAnswer, Reading, Request } from '../ledger/history.ts'
import {
  countersOf,
  errorKind,
  type Id,
  lostOutcome,
  publishOutcome,
  sentEvent,
  shownEvent,
} from '../ledger/wire.ts'
import type { Recorder, Returned } from './recorder.ts'
import { SdkPublisher } from './sdk-publisher.ts'
import type { ChaosEvent, Workload } from './workload.ts'

const SDK_PUBLISHERS = 3
const PUBLISHERS_PER_NODE = 3
/** How many reads each node gets in a second. */
const READS_PER_NODE = 12
/** How many of the HTTP publishes are sent through two nodes at the same time. */
const TWICE_SHARE = 0.05
/** How many events Workload puts into one publish on average: (2 + 10.5) / 2. */
const BATCH_MEAN = 6.25
/** The pause after an error. A dead node refuses at once, and would get too many requests. */
const ERROR_PAUSE_MS = 100
const PAGE_EVENTS = 50

export interface ClientPorts {
  readonly engine: Engine
  readonly nodes: ReadonlyMap<string, NodeClient>
  readonly recorder: Recorder
  readonly workload: Workload
  /** How many events per second all publishers together try to send. */
  readonly rate: number
}

export class Clients {
  readonly #ports: ClientPorts
  readonly #sdks: readonly SdkPublisher[]
  readonly #loops: Promise<void>[] = []
  #stopped = false
  /** The highest position of an event for which a client has got an answer. */
  #position = 0

  constructor(ports: ClientPorts) {
    const { engine, nodes, recorder, rate } = ports
    this.#ports = ports
    const urls = [...engine.urls.values()]
    this.#sdks = Array.from({ length: SDK_PUBLISHERS }, () => new SdkPublisher(urls, recorder))
    const publishers = nodes.size * PUBLISHERS_PER_NODE + SDK_PUBLISHERS
    const publishEveryMs = (1_000 * BATCH_MEAN * publishers) / rate
    for (let place = 0; place < nodes.size; place += 1) {
      for (let number = 0; number < PUBLISHERS_PER_NODE; number += 1) {
        this.#loop(publishEveryMs, () => this.#publish(place))
      }
      this.#loop(1_000 / READS_PER_NODE, () => this.#read(place))
    }
    for (const sdk of this.#sdks) {
      this.#loop(publishEveryMs, async () => {
        this.#notePositions(await sdk.publish(ports.workload.batch()))
      })
    }
  }

  /** Resolves when no request is running any more. */
  async stop(): Promise<void> {
    this.#stopped = true
    await Promise.all(this.#loops)
    await Promise.all(this.#sdks.map((sdk) => sdk.close()))
  }

  /** Members change, so a place is not always the same node. */
  #nodeAt(place: number): [id: string, client: NodeClient] {
    const nodes = [...this.#ports.nodes]
    return nodes[place % nodes.length]!
  }

  #loop(everyMs: number, act: () => Promise<unknown>): void {
    const run = async (): Promise<void> => {
      // The clients do not all begin at the same moment.
      let nextMs = performance.now() + everyMs * Math.random()
      while (!this.#stopped) {
        await act()
        // A client that was delayed must not send many requests at once to catch up.
        const nowMs = performance.now()
        nextMs = Math.max(nowMs, nextMs + everyMs)
        await sleep(nextMs - nowMs)
      }
    }
    this.#loops.push(run())
  }

  async #publish(place: number): Promise<void> {
    const { workload } = this.#ports
    const events = workload.batch()
    const tries = [this.#publishThrough(place, events)]
    if (workload.chance(TWICE_SHARE)) tries.push(this.#publishThrough(place + 1, events))
    let [known] = await Promise.all(tries)
    // Is the event stored? The client asks other nodes, because a clear answer proves more.
    for (let next = place + 1; !known && !this.#stopped; next += 1) {
      await sleep(ERROR_PAUSE_MS)
      known = await this.#publishThrough(next, events)
    }
  }

  /** True if the node has answered for every event whether it was new. */
  async #publishThrough(place: number, events: readonly ChaosEvent[]): Promise<boolean> {
    const { recorder } = this.#ports
    const [id, node] = this.#nodeAt(place)
    const call = recorder.call('http', { type: 'publish', events: events.map(sentEvent) })
    const returned = await learned(node.publish(JSON.stringify({ events })), events, id)
    recorder.return(call, returned)
    this.#notePositions(returned.answer)
    return returned.answer.type === 'published'
  }

  async #read(place: number): Promise<void> {
    const { recorder, workload } = this.#ports
    const [sentTo, node] = this.#nodeAt(place)
    const reading = this.#reading()
    const draw = workload.below(10)
    const known = workload.known()
    const { request, path, read } =
      draw < 5 && known !== null
        ? getOf(known, reading)
        : draw < 8
          ? listOf(workload.topic(), workload.below(this.#position + 1), reading)
          : statsOf(reading)
    const call = recorder.call('read', request)
    const returned = await node.request('GET', path).then(
      (answer): Returned => {
        const learnt = read(answer)
        const error = learnt === null ? errorKind(answer) : null
        return { answer: learnt ?? REFUSED, ...toldBy(answer), error, sentTo }
      },
      (error): Returned => ({ answer: REFUSED, node: '', error: failureText(error), sentTo }),
    )
    recorder.return(call, returned)
    if (returned.error !== null) await sleep(ERROR_PAUSE_MS)
  }

  #reading(): Reading {
    const { engine, workload } = this.#ports
    // After a restart, a node may show less than before. So local reads are possible only if chaos
    // itself counts the starts of the nodes.
    const mayBeLocal = engine.ids.every((id) => engine.life(id) !== null)
    return {
      consistency: mayBeLocal && workload.chance(0.5) ? 'local' : 'linearizable',
      // Another node may have acknowledged the event at this position. Then this node must wait
      // until it has the event, too.
      minPosition: (workload.chance(0.2) && this.#position) || undefined,
    }
  }

  #notePositions(answer: LedgerAnswer): void {
    if (answer.type !== 'published') return
    for (const outcome of answer.outcomes) {
      if ('position' in outcome) this.#position = Math.max(this.#position, outcome.position)
    }
  }
}

/** Waits for the answer to a publish of these events, and says what it means. */
export function learned(
  sending: Promise<Answer>,
  events: readonly Id[],
  sentTo: string | null,
): Promise<Returned> {
  return sending.then(
    (answer) => {
      const outcome = publishOutcome(answer, events)
      const error = outcome.type === 'published' ? null : errorKind(answer)
      return { answer: outcome, ...toldBy(answer), error, sentTo }
    },
    (error) => ({ answer: lostOutcome(error), node: '', error: failureText(error), sentTo }),
  )
}

interface Read {
  readonly request: Request
  readonly path: string
  /** Makes the answer for the ledger. Returns null if the node answered with an error. */
  readonly read: (answer: Answer) => LedgerAnswer | null
}

const REFUSED: LedgerAnswer = { type: 'refused' }

function getOf({ topic, event_id: eventId }: ChaosEvent, reading: Reading): Read {
  return {
    request: { type: 'get', topic, eventId, ...reading },
    path: `/events/${encodeURIComponent(topic)}/${encodeURIComponent(eventId)}?${queryOf(reading)}`,
    read: (answer) => {
      if (errorKind(answer) === '404 event_not_found') return { type: 'absent' }
      if (answer.status !== 200) return null
      const { position, hash } = shownEvent(storedEventSchema.parse(answer.body))
      return { type: 'present', position, hash }
    },
  }
}

function listOf(topic: string | null, after: number, reading: Reading): Read {
  const about = topic === null ? '' : `topic=${encodeURIComponent(topic)}&`
  return {
    request: { type: 'list', topic, after, ...reading },
    path: `/events?${about}after=${after}&limit=${PAGE_EVENTS}&${queryOf(reading)}`,
    read: ({ status, body }) => {
      if (status !== 200) return null
      const { events, next } = eventsPageSchema.parse(body)
      return {
        type: 'page',
        events: events.map(shownEvent),
        through: next === null ? null : Number(next),
      }
    },
  }
}

function statsOf(reading: Reading): Read {
  return {
    request: { type: 'stats', ...reading },
    path: `/stats?${queryOf(reading)}`,
    read: ({ status, body }) =>
      status === 200 ? { type: 'counted', counters: countersOf(statsSchema.parse(body)) } : null,
  }
}

function queryOf({ consistency, minPosition }: Reading): string {
  return minPosition === undefined
    ? `consistency=${consistency}`
    : `consistency=${consistency}&min_position=${minPosition}`
}

function toldBy({ node, position }: Answer): Pick<Returned, 'node' | 'lastPosition'> {
  return { node: node ?? '', lastPosition: position ?? undefined }
}
