// Follows a topic. It returns each event after a position once and in order, until the caller
// stops.
//
// It stays with one node until the stream ends, breaks, or is silent for longer than a healthy node
// ever is. Then it continues at another node, after the last event that it has returned. Positions
// are the same on every node, so no event is missing and none comes twice. It has no deadline: it
// looks for a node until the caller stops.

import { type StoredEvent, storedEventSchema } from '../../contract/api/event.ts'
import { FIRST_HISTORY, HEADERS } from '../../contract/api/headers.ts'
import { SUBSCRIBE_HEARTBEAT_MS } from '../../contract/api/limits.ts'
import { START_EVENT, startSchema } from '../../contract/api/subscribe.ts'
import { explainUnknownFilter, FILTER_OPTIONS, type Filters, filterQuery } from '../base/filters.ts'
import { lossReporter, type OnForgotten } from '../base/forgotten.ts'
import { callback, checked, duration, type Rules, text, whole } from '../base/options.ts'
import { Tries } from '../call/caller.ts'
import { CALL_OPTIONS, type CallOptions, type Connection, pathOf } from '../call/connection.ts'
import type { HttpAnswer } from '../platform/transport.ts'
import { type StreamItem, streamItems } from './event-stream.ts'

export interface FollowQuery extends Filters {
  /** Only events after this position; 0 means all. By default, only new events, or all from `since`. */
  readonly after?: number | string
  /**
   * Where `after` comes from: the value that `sekali.history` had. If the cluster was restored since
   * and has other events now, the loop rejects with `history_changed`.
   */
  readonly history?: string
  /** Ends the loop, which then rejects with the reason of the signal. */
  readonly signal?: AbortSignal
  /**
   * If a node is silent for this time, another one is used. By default 37.5 s. In this time, a
   * healthy node gives two signs of life.
   */
  readonly silenceMs?: number
  /**
   * Called if events after your position were forgotten before you could get them. Up to `position`,
   * some may be missing. By default, the process prints a warning.
   */
  readonly onForgotten?: OnForgotten
}

export const FOLLOW_OPTIONS: Rules<FollowQuery & CallOptions> = {
  ...CALL_OPTIONS, // a deadline has no effect, but every call takes one
  ...FILTER_OPTIONS,
  after: whole(0),
  history: text,
  silenceMs: duration,
  onForgotten: callback,
}

const SILENCE_MS = 2.5 * SUBSCRIBE_HEARTBEAT_MS

/** Ends when the client is closed. */
export async function* followEvents(
  connection: Connection,
  given: FollowQuery,
): AsyncGenerator<StoredEvent, void, undefined> {
  connection.throwIfClosed()
  // A program that has no position yet may have null for it. It must not miss the first events.
  const query = given.after === null ? { ...given, after: 0 } : given
  const options = checked('follow()', query, FOLLOW_OPTIONS)
  const reportLoss = lossReporter(options.onForgotten)
  // An error of the program's own functions ends the loop here. It is no failure of a node.
  for await (const received of receivedEvents(connection, options)) {
    if ('forgottenTo' in received) reportLoss(received.forgottenTo)
    else yield connection.payloads.exact([received.event], received.text)[0]!
  }
}

type Received =
  | { readonly event: StoredEvent; readonly text: string }
  | { readonly forgottenTo: number }

async function* receivedEvents(
  connection: Connection,
  query: FollowQuery,
): AsyncGenerator<Received, void, undefined> {
  const { topic, since, after, history: given, signal, silenceMs = SILENCE_MS } = query
  const filters = filterQuery(query)
  const { caller } = connection
  const span = connection.spanUntilClosed(signal)
  let position = after === undefined ? null : Number(after)
  // "From now on" leaves out what this client has already seen, although a node may lag behind that.
  const seen = since === undefined ? caller.position : 0
  // Null until an answer has shown it. Nodes of an older release do not know the parameter, but they
  // are never in a restored cluster.
  let history = given || null
  let isRestored = false
  const tries = new Tries()
  try {
    for (;;) {
      const asked = isRestored ? history : null
      const path = pathOf('/subscribe', { ...filters, after: position, history: asked })
      const read = (_: unknown, { stream, header }: HttpAnswer) =>
        stream === undefined ? null : { stream, shown: header(HEADERS.history) ?? FIRST_HISTORY }
      const call = { method: 'GET', path, streams: true, read } as const
      const { stream, shown } = await caller.call(call, span, tries)
      try {
        caller.shardCheck.need(topic)
      } catch (error) {
        stream.close()
        throw error
      }
      tries.wasServed = true
      tries.outdated.clear()
      isRestored = shown !== FIRST_HISTORY
      if (asked === null && history !== null && history !== shown) {
        stream.close()
        continue // Let the cluster check the position.
      }
      history = shown === '' ? null : shown
      try {
        for await (const item of streamItems(stream, span, silenceMs)) {
          tries.failures = 0
          if (item.members) caller.discovery.told(item.members.list, item.members.appliedIndex)
          const sent = positionOf(item)
          if (item.data !== null && item.name !== START_EVENT) {
            const event = storedEventSchema.parse(JSON.parse(item.data))
            if (position !== null && event.position <= position) continue
            position = event.position
            caller.saw(position)
            yield { event, text: item.data }
          } else if (sent !== null) position = Math.max(position ?? seen, sent)
          if (item.name === START_EVENT) {
            const { forgotten_to } = startSchema.parse(JSON.parse(item.data ?? '{}'))
            if (forgotten_to !== undefined) yield { forgottenTo: forgotten_to }
          }
        }
        throw new Error('the stream ended')
      } catch (error) {
        span.throwIfAborted()
        caller.failed(tries, error)
      }
    }
  } catch (error) {
    if (!connection.isClosed) explainUnknownFilter(error)
  }
}

/** Everything up to this position has been sent, including this item. */
function positionOf({ id }: StreamItem): number | null {
  return /^\d{1,16}$/.test(id) ? Number(id) : null
}
