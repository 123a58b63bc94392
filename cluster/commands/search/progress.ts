// Shows on a terminal how far a search has come. A search that ends at once shows nothing.

import { readCursor, TIME_CURSOR } from '../../../client/contract/query/time-cursor.mjs'
import { grouped } from '../common/format.ts'
import type { Screen } from '../common/screen.ts'

const REFRESH_MS = 200

export class SearchProgress {
  readonly #screen: Screen
  readonly #timer: NodeJS.Timeout | undefined
  /** By shard: the first cursor and the latest. A search goes down to position 0. */
  readonly #cursors = new Map<string, { readonly first: number; readonly latest: number }>()
  #found = 0

  constructor(screen: Screen) {
    this.#screen = screen
    if (screen.redraws) this.#timer = setInterval(() => screen.draw(`${this.text}\n`), REFRESH_MS)
  }

  /** `next` of a page: a position, a cursor by time, or a place such as `0:71,1:9`. */
  reached(next: string, found: number): void {
    this.#found = found
    for (const part of next.split(',')) {
      const [after = '', shard = ''] = part.split(':').reverse()
      const latest = TIME_CURSOR.test(after)
        ? (readCursor(after)?.scan?.reached ?? 0)
        : Number(after)
      const first = Math.max(this.#cursors.get(shard)?.first ?? 0, latest)
      this.#cursors.set(shard, { first, latest })
    }
  }

  get text(): string {
    const cursors = [...this.#cursors.values()]
    const total = cursors.reduce((sum, { first }) => sum + first, 0)
    const left = cursors.reduce((sum, { latest }) => sum + latest, 0)
    if (total === 0) return 'searching'
    const share = Math.floor((100 * (total - left)) / total)
    return `searching: ${share} %, ${grouped(this.#found)} found, ${grouped(left)} events to go`
  }

  end(): void {
    clearInterval(this.#timer)
    this.#screen.clear()
  }
}
