// GET /subscribe: sends the new events of a topic or pattern to a client, as Server-Sent Events.

import type { ServerResponse } from 'node:http'
import type { Context } from 'hono'
import type { z } from 'zod'
import { HEARTBEAT_HEADER } from '../../../../client/contract/api/headers.ts'
import { STREAM_HEARTBEAT_MS } from '../../../../client/contract/api/limits.ts'
import { MEMBERS_LINE } from '../../../../client/contract/api/members.ts'
import {
  START_EVENT,
  STREAM_MEDIA_TYPE,
  type subscribeQuerySchema,
} from '../../../../client/contract/api/subscribe.ts'
import { SekaliError } from '../../../../client/errors.ts'
import type { Caller } from '../../../front/access/caller.ts'
import type { Memory } from '../../../front/admission/memory.ts'
import { RESPONSE_ALREADY_SENT, standingHeaders } from '../../../front/http/answer.ts'
import type { Env } from '../../../front/http/env.ts'
import { badParameter, readDecimal } from '../../../front/http/query.ts'
import { refuseIfAhead, refuseIfUnreadable } from '../../../front/http/wait.ts'
import { parseTopicPattern } from '../../../util/topic-pattern.ts'
import { refuseOtherHistory, waitForIdentity } from '../../backup/index.ts'
import type { Sink, Subscription } from '../follow/sink.ts'
import { CLOUD_EVENT_STREAM, EVENT_STREAM } from '../follow/stream-text.ts'
import type { EventsApi } from '../needs.ts'
import { wantsCloudEvents } from './cloud-events.ts'
import { filtersOf } from './filters.ts'

const RETRY_MS = 1_000
const LAST_EVENT_ID = 'last-event-id'

const HEADERS = {
  'content-type': STREAM_MEDIA_TYPE,
  'cache-control': 'no-cache, no-transform',
  'x-accel-buffering': 'no', // otherwise nginx would collect events before it sends them
  [HEARTBEAT_HEADER]: String(STREAM_HEARTBEAT_MS),
  connection: 'close',
}

type Query = z.infer<typeof subscribeQuerySchema>

/** An EventSource gives up for good at any status but 200, and reconnects when a stream ends. */
export async function subscribe(api: EventsApi, c: Context<Env>, query: Query): Promise<Response> {
  try {
    return await answerStream(api, c, query)
  } catch (error) {
    const isEventSource = c.req.header('accept') === STREAM_MEDIA_TYPE
    if (!(isEventSource && error instanceof SekaliError && error.retryable)) throw error
    api.requests.problem(error.code)
    const text = `: ${error.code}: ${error.message}\nretry: ${retryMsOf(api)}\n\n`
    return new Response(text, { headers: HEADERS })
  }
}

/** If this node stops, its clients must not all connect to another node at the same moment. */
const retryMsOf = ({ random }: EventsApi): number => Math.round((0.5 + random()) * RETRY_MS)

async function answerStream(api: EventsApi, c: Context<Env>, query: Query): Promise<Response> {
  const caller = c.get('caller')
  const lastEventId = lastEventIdOf(c.req.header(LAST_EVENT_ID))
  const after = lastEventId ?? query.after ?? (query.since === undefined ? null : 0)
  const topic = query.topic ?? null
  if (topic !== null) parseTopicPattern(topic) // throws if the topic is wrong
  caller.need('read', topic ?? '**', 'topic')
  // A node that rebuilds is stale, so it begins the stream and ends it.
  if (!api.backend.unready().includes('rebuilding')) await refuseIfUnreadable(api)
  await waitForIdentity(api)
  await refuseOtherHistory(api, query.history, after ?? 0)
  await refuseIfAhead(api, lastEventId === undefined ? 'after' : 'Last-Event-ID', after ?? 0)
  // Hono also calls this for HEAD, and would wait for the end of the stream.
  if (c.req.method === 'HEAD') return new Response(null, { headers: HEADERS })

  const format = wantsCloudEvents(c) ? CLOUD_EVENT_STREAM : EVENT_STREAM
  const { outgoing } = c.env
  // A client learns the identity only from the head of a response, so it must connect again.
  const hasIdentity = api.backend.standing().identity !== null
  const mayGoOn = (): boolean =>
    (hasIdentity || api.backend.standing().identity === null) &&
    caller.stillMay('read', topic ?? '**')
  const stream = new EventStream(outgoing, api.memory, mayGoOn)
  const isFiltered = [
    query.source,
    query.since,
    query.contains,
    query.where,
    query.pattern,
    query.q,
  ].some((one) => one !== undefined)
  const filters = isFiltered ? filtersOf(query) : undefined
  const subscription = api.subscribers.add({ topic, after, format, filters }, stream)
  const closeStream = openStream(caller, subscription)
  const tellMembers = (list: string) => stream.members(api.backend.standing().appliedIndex, list)
  const stopTelling = api.memberNews.listen(tellMembers)
  const end = (): void => {
    stopTelling()
    subscription.close()
    closeStream()
  }
  if (outgoing.closed) end()
  else outgoing.once('close', end)
  outgoing.removeHeader('transfer-encoding') // chunks would need two more writes for each event
  outgoing.writeHead(200, { ...standingHeaders(api), ...HEADERS })
  stream.open(subscription, retryMsOf(api))
  if (api.memberNews.text !== null) tellMembers(api.memberNews.text)
  return RESPONSE_ALREADY_SENT
}

function openStream(caller: Caller, subscription: Subscription): () => void {
  try {
    return caller.openStream()
  } catch (error) {
    subscription.close()
    throw error
  }
}

function lastEventIdOf(text: string | undefined): number | undefined {
  if (text === undefined || text === '') return undefined
  const position = readDecimal(text, 0, Number.MAX_SAFE_INTEGER)
  if (position === null) throw badParameter('Last-Event-ID', 'is not a position')
  return position
}

class EventStream implements Sink {
  readonly #outgoing: ServerResponse
  readonly #memory: Memory
  readonly #mayGoOn: () => boolean
  #unsentBytes = 0

  constructor(outgoing: ServerResponse, memory: Memory, mayGoOn: () => boolean) {
    this.#outgoing = outgoing
    this.#memory = memory
    this.#mayGoOn = mayGoOn
  }

  open(subscription: Subscription, retryMs: number): void {
    const outgoing = this.#outgoing
    outgoing.on('drain', () => subscription.resume())
    outgoing.on('error', () => {}) // the event `close` follows and ends the stream
    outgoing.once('close', () => this.#wasSent(this.#unsentBytes))
    outgoing.write(`retry: ${retryMs}\n\n`)
  }

  begin(position: number, forgottenTo?: number): void {
    if (!this.#mayGoOn()) {
      this.end()
      return
    }
    const start = JSON.stringify({ position, forgotten_to: forgottenTo })
    this.#outgoing.write(`event: ${START_EVENT}\nid: ${position}\ndata: ${start}\n\n`)
  }

  missed(position: number, forgottenTo: number): void {
    this.begin(position, forgottenTo)
  }

  take(events: Uint8Array): boolean {
    if (!this.#mayGoOn()) {
      this.end()
      return false
    }
    if (events.length > 0) {
      this.#unsentBytes += events.length
      this.#memory.owe(events.length)
      this.#outgoing.write(events, () => this.#wasSent(events.length))
    }
    return !this.#outgoing.writableNeedDrain
  }

  #wasSent(bytes: number): void {
    // After `close`, this function may run again, but then no memory is left to give back.
    const given = Math.min(bytes, this.#unsentBytes)
    this.#unsentBytes -= given
    this.#memory.giveBack(given)
  }

  members(appliedIndex: number, list: string): void {
    if (this.#outgoing.writableEnded || !this.#mayGoOn()) return
    this.#outgoing.write(`${MEMBERS_LINE}${appliedIndex} ${list}\n\n`)
  }

  idle(position: number | null): void {
    if (!this.#mayGoOn()) {
      this.end()
      return
    }
    this.#outgoing.write(position === null ? ':\n\n' : `: ${position}\nid: ${position}\n\n`)
  }

  end(): void {
    this.#outgoing.end()
  }
}
