// Merges the pages of several shards: by timestamp, or newest first by `received_at`, the only other order that
// shards share. Each shard keeps its own order, so a place (places.ts) says where to continue.
//
// An event is returned only when every other shard has shown a later one, or has ended. Until then
// the pages are empty, and their `next` advances.

import type { StoredEvent } from '../../contract/api/event.ts'
import type { EventsPage, Order } from '../../contract/api/read.ts'
import { cursorText } from '../../contract/query/time-cursor.mjs'
import { placeText } from './places.ts'

type After = number | string

export interface ShardPages {
  readonly shard: number
  /** Where its pages begin. Undefined: at the start. */
  readonly after: After | undefined
  readonly pages: AsyncIterator<EventsPage, void>
}

export interface MergeOrder {
  /** The lowest comes first. */
  rankOf(event: StoredEvent): number
  /** Goes on right behind this event. */
  after(event: StoredEvent): After
  /** Goes on behind all events, if there is such a cursor. */
  readonly end?: After
}

export const NEWEST_FIRST: MergeOrder = {
  rankOf: (event) => -Date.parse(event.received_at),
  after: (event) => event.position,
  end: 0,
}

export const byTime = (order: Order): MergeOrder => ({
  rankOf: ({ timestamp }) => (order === 'asc' ? 1 : -1) * msOf(timestamp),
  after: (event) => cursorText({ after: event }),
})

/** Date.parse would cut the fraction, and refuse a leap second. */
function msOf(timestamp: string): number {
  const parts = /^(.{16}):([\d.]+)(Z|[+-]\d\d:\d\d)$/.exec(timestamp.toUpperCase())
  const [, minute, seconds, offset] = parts ?? []
  return Date.parse(`${minute}:00${offset}`) + 1_000 * Number(seconds)
}

export async function* mergedPages(
  shards: readonly ShardPages[],
  order: MergeOrder,
  pageSize: number,
): AsyncGenerator<EventsPage, void, undefined> {
  const cursors = shards.map((shard) => new Cursor(shard, order))
  for (;;) {
    await Promise.all(cursors.filter(({ needsPage }) => needsPage).map((one) => one.fetch()))
    const events: StoredEvent[] = []
    while (events.length < pageSize && !cursors.some(({ needsPage }) => needsPage)) {
      const first = cursors.reduce((one, other) => (other.rank < one.rank ? other : one))
      if (first.hasEnded) break
      events.push(first.take())
    }
    if (cursors.every(({ hasEnded }) => hasEnded)) return yield { events, next: null }
    const reached = cursors.flatMap(({ shard, after }) =>
      after === undefined ? [] : [[shard, after] as const],
    )
    yield { events, next: placeText(new Map(reached)) }
  }
}

class Cursor {
  readonly shard: number
  /** All matches up to there were taken. */
  after: After | undefined
  readonly #pages: ShardPages['pages']
  readonly #order: MergeOrder
  /** The rest of the last page, in reverse. */
  #events: StoredEvent[] = []
  /** `next` of the last page. Undefined before the first. */
  #next: string | null | undefined

  constructor({ shard, after, pages }: ShardPages, order: MergeOrder) {
    this.shard = shard
    this.after = after
    this.#pages = pages
    this.#order = order
  }

  get hasEnded(): boolean {
    return this.#events.length === 0 && this.#next === null
  }

  get needsPage(): boolean {
    return this.#events.length === 0 && !this.hasEnded
  }

  get rank(): number {
    const head = this.#events.at(-1)
    return head === undefined ? Number.POSITIVE_INFINITY : this.#order.rankOf(head)
  }

  async fetch(): Promise<void> {
    const { events, next } = (await this.#pages.next()).value!
    this.#events = [...events].reverse()
    this.#next = next
    this.#passEndOfPage()
  }

  take(): StoredEvent {
    const event = this.#events.pop()!
    this.after = this.#order.after(event)
    this.#passEndOfPage()
    return event
  }

  #passEndOfPage(): void {
    if (this.#events.length === 0) this.after = this.#next ?? this.#order.end ?? this.after
  }
}
