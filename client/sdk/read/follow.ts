// Follows a topic. It returns each event after a position once and in order, until the caller
// stops.
//
// If its node fails, it continues at another one, after the last event that it has returned. Positions
// are the same on every node, so no event is missing and none comes twice. It has no deadline.

import { type StoredEvent, storedEventSchema } from '../../contract/api/event.ts'
import { START_EVENT, startSchema } from '../../contract/api/subscribe.ts'
import { SekaliError } from '../../errors.ts'
import { FILTER_OPTIONS, type Filters, filterQuery } from '../base/filters.ts'
import { lossReporter, type OnForgotten } from '../base/forgotten.ts'
import { callback, checked, duration, type Rules, text, whole } from '../base/options.ts'
import { CALL_OPTIONS, type CallOptions, type Connection, pathOf } from '../call/connection.ts'
import type { StreamItem } from '../call/event-stream.ts'
import { streamsOf } from '../call/streams.ts'

export interface FollowQuery extends Filters {
  /** Only events after this position; 0 means all. By default, only new events, or all from `since`. */
  readonly after?: number | string
  /**
   * Where `after` comes from: the value that `sekali.history` had. If the cluster was restored or
   * replaced since, and has other events now, the loop rejects with `history_changed`.
   */
  readonly history?: string
  /** Ends the loop, which then rejects with the reason of the signal. */
  readonly signal?: AbortSignal
  /**
   * If a node is silent for this time, another one is used. By default 5 s, in which a healthy
   * node sends two heartbeats.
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

interface Cursor {
  /** Where the next stream begins. Heartbeats advance it, too. */
  position: number | null
  /** The position of the last event that was returned, or that of the start. */
  returned: number | null
  /** Empty until a response has shown it. */
  history: string
}

interface Received {
  /** Everything up to this position has been sent, including this item. */
  readonly upTo: number | null
  readonly event?: StoredEvent
  readonly text?: string
  readonly forgottenTo?: number | undefined
}

/** Ends when the client is closed. */
export async function* followEvents(
  connection: Connection,
  given: FollowQuery,
): AsyncGenerator<StoredEvent, void, undefined> {
  for await (const item of eventsAndHistories(connection, given))
    if (typeof item !== 'string') yield item
}

/** A string is a history in which all events so far are valid. The events after it belong to it. */
export async function* eventsAndHistories(
  connection: Connection,
  given: FollowQuery,
): AsyncGenerator<StoredEvent | string, void, undefined> {
  connection.throwIfClosed()
  // A program that has no position yet may have null for it. It must not miss the first events.
  const wanted = given.after === null ? { ...given, after: 0 } : given
  const query = checked('follow()', wanted, FOLLOW_OPTIONS)
  const after = query.after === undefined ? null : Number(query.after)
  const returned = after ?? (query.since === undefined ? null : 0)
  const cursor: Cursor = { position: after, returned, history: query.history ?? '' }
  for (;;) {
    try {
      return yield* itemsAfter(cursor, connection, query)
    } catch (error) {
      if (connection.isClosed) return
      const shared = sharedPositionOf(error)
      const { position, returned } = cursor
      if (shared < (returned ?? 0) || shared >= (position ?? 0)) throw error
      // Only heartbeats have led beyond it.
      cursor.position = shared
    }
  }
}

const sharedPositionOf = (error: unknown): number =>
  error instanceof SekaliError && error.code === 'history_changed'
    ? (error.facts.shared_position ?? -1)
    : -1

async function* itemsAfter(
  cursor: Cursor,
  connection: Connection,
  query: FollowQuery,
): AsyncGenerator<StoredEvent | string, void, undefined> {
  const reportLoss = lossReporter(query.onForgotten)
  const filters = filterQuery(query)
  const { caller, tenure } = connection
  // "From now on" leaves out what this client has already seen, although a node may lag behind that.
  const seen = query.since === undefined ? caller.position : 0
  const path = (): string =>
    pathOf('/subscribe', { ...filters, after: cursor.position, history: cursor.history || null })
  const call = { path, silenceMs: query.silenceMs, parse }
  for await (const items of streamsOf(caller, call, connection.spanUntilClosed(query.signal))) {
    caller.shardCheck.need(query.topic)
    cursor.history = caller.history
    yield cursor.history
    for await (const { upTo, event, text, forgottenTo } of items) {
      // The program would save the position with another history.
      if (cursor.history !== caller.history) break
      if (event === undefined) {
        if (upTo !== null)
          cursor.position = Math.max(cursor.position ?? (tenure.aborted ? 0 : seen), upTo)
        cursor.returned ??= cursor.position
        if (forgottenTo !== undefined) reportLoss(forgottenTo)
      } else if (cursor.position === null || event.position > cursor.position) {
        cursor.position = cursor.returned = event.position
        caller.saw(event.position)
        yield connection.payloads.exact([event], text!)[0]!
      }
    }
  }
}

function parse({ name, id, data }: StreamItem): Received {
  const upTo = /^\d{1,16}$/.test(id) ? Number(id) : null
  if (data === null) return { upTo }
  if (name === START_EVENT)
    return { upTo, forgottenTo: startSchema.parse(JSON.parse(data)).forgotten_to }
  return { upTo, event: storedEventSchema.parse(JSON.parse(data)), text: data }
}
