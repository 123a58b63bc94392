// Reads stored events for clients, one page at a time. The search for a rare topic could take very
// long. So a page ends after SCAN_EVENTS_MAX events, even if it is not full.

import { SekaliError } from '../../client/errors.ts'
import type { Memory } from '../admission/memory.ts'
import { nextTurn } from '../admission/turns.ts'
import { PAGE_BYTES_MAX } from '../machine/events/queries.ts'
import type { EventReader, Page, PageQuery } from '../machine/events/types.ts'

const SCAN_EVENTS_MAX = 20_000
const SCAN_EVENTS_A_TURN = 1_000
const PAGES_AT_ONCE = 8
const PAGES_WAITING_MAX = 1_000

export class Pages {
  readonly #events: EventReader
  readonly #memory: Pick<Memory, 'refuseIfFull'>
  readonly #waiting: (() => void)[] = []
  #reading = 0

  constructor(events: EventReader, memory: Pick<Memory, 'refuseIfFull'>) {
    this.#events = events
    this.#memory = memory
  }

  async read(query: PageQuery): Promise<Page> {
    await this.#waitForPlace()
    try {
      this.#memory.refuseIfFull()
      return await this.#page(query)
    } finally {
      const next = this.#waiting.shift()
      if (next === undefined) this.#reading -= 1
      else next()
    }
  }

  async #waitForPlace(): Promise<void> {
    if (this.#reading < PAGES_AT_ONCE) {
      this.#reading += 1
      return
    }
    if (this.#waiting.length === PAGES_WAITING_MAX) {
      throw new SekaliError('overloaded', 'more pages are asked for than this node can read', {
        limit: { name: 'pagesWaitingMax', value: PAGES_WAITING_MAX },
      })
    }
    await new Promise<void>((resolve) => this.#waiting.push(resolve))
  }

  async #page(query: PageQuery): Promise<Page> {
    const events: Uint8Array[] = []
    let rest = { ...query, upTo: this.#events.stats().lastPosition }
    let bytes = 0
    for (let seen = SCAN_EVENTS_A_TURN; ; seen += SCAN_EVENTS_A_TURN) {
      const part = await this.#events.page({
        ...rest,
        limit: query.limit - events.length,
        scanMax: SCAN_EVENTS_A_TURN,
        bytesMax: PAGE_BYTES_MAX - bytes,
      })
      events.push(...part.events)
      for (const event of part.events) bytes += event.length
      const isFull = events.length === query.limit || bytes >= PAGE_BYTES_MAX
      if (part.next === null || isFull || seen >= SCAN_EVENTS_MAX) return { ...part, events }
      rest = { ...rest, after: part.next }
      await nextTurn()
    }
  }
}
