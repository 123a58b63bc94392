// How far one paged read has come in each cluster. Another call may move the client while events of a page
// are still to be returned, and the program would save their positions with the new history.

import { type EventsPage, eventsPageSchema } from '../../contract/api/read.ts'
import type { CallOptions, Connection } from '../call/connection.ts'

export class ReadPositions {
  readonly #query: CallOptions & { readonly topic?: string }
  readonly #reached = new Map<Connection, { readonly after: number; history: string }>()

  constructor(query: CallOptions & { readonly topic?: string }) {
    this.#query = query
  }

  note(connection: Connection, { events, next }: EventsPage): void {
    // A cursor by time is no position.
    const after = events.reduce((max, { position }) => Math.max(max, position), Number(next) || 0)
    this.#reached.set(connection, { after, history: connection.caller.history })
  }

  /** Rejects with `history_changed` unless the last page of each cluster is valid in its present history. */
  async *checked<Item>(items: readonly Item[]): AsyncGenerator<Item, void, undefined> {
    for (const item of items) {
      while (this.#isDue) await this.#check()
      yield item
    }
  }

  get #isDue(): boolean {
    for (const [{ caller }, { history }] of this.#reached)
      if (history !== caller.history) return true
    return false
  }

  async #check(): Promise<void> {
    for (const [connection, reached] of this.#reached) {
      if (reached.history === connection.caller.history) continue
      const query = { topic: this.#query.topic, limit: 1, ...reached }
      const span = connection.span(this.#query)
      await connection.ask('GET /events', eventsPageSchema, { query, span })
      reached.history = connection.caller.history
    }
  }
}
