// Sends a snapshot, and old entries for a learner, more slowly while clients publish events. At full
// speed, it could halve the speed of publishing. But a copy must end, so it stays faster than the publishers.
//
// So, while clients publish, a leader sends about 10 MB of events a second, or four times the rate of new events
// if that is more.

import type { ReadTask } from '../../raft/core/types.ts'

/** After a message of old entries. */
export const CHUNK_PAUSE_MS = 20
/** 10 MB a second, before compression. */
const BUSY_BYTES_PER_MS = 10_000
/** Pauses leave the copies of a node, together, so many times the rate of new events. */
const OUTRUN_FACTOR = 4
const RATE_PERIOD_MS = 1_000

export interface PaceOptions {
  readonly isBusy: () => boolean
  readonly lastPosition: () => number
  readonly monotonicMs: () => number
  readonly sleep: (ms: number) => Promise<unknown>
}

export class ChunkPace {
  readonly #options: PaceOptions
  readonly #leastLag = new Map<string, { readonly session: number; readonly entries: number }>()
  #nextChunkMs = 0
  #published: { atMs: number; position: number; eventsPerMs: number } | null = null

  constructor(options: PaceOptions) {
    this.#options = options
  }

  /** A learner pauses only when it is nearer than ever, so it catches up however fast the log grows. */
  async entries({ peer, session, from, to }: ReadTask): Promise<void> {
    const least = this.#leastLag.get(peer)
    if (least?.session === session && to - from >= least.entries) return
    this.#leastLag.set(peer, { session, entries: to - from })
    await this.turn()
  }

  chunk(bytes: number, events: number): Promise<void> {
    const rate = OUTRUN_FACTOR * this.#eventsPerMs()
    const pauseMs = bytes / BUSY_BYTES_PER_MS
    return this.turn(rate > 0 ? Math.min(pauseMs, events / rate) : pauseMs)
  }

  #eventsPerMs(): number {
    const [atMs, position] = [this.#options.monotonicMs(), this.#options.lastPosition()]
    this.#published ??= { atMs, position, eventsPerMs: 0 }
    const last = this.#published
    if (atMs - last.atMs >= RATE_PERIOD_MS)
      this.#published = {
        atMs,
        position,
        eventsPerMs: (position - last.position) / (atMs - last.atMs),
      }
    return this.#published.eventsPerMs
  }

  /** `pauseMs`: how long the next turn waits after this one. */
  async turn(pauseMs = CHUNK_PAUSE_MS): Promise<void> {
    const { isBusy, monotonicMs, sleep } = this.#options
    const nowMs = monotonicMs()
    const turnMs = isBusy() ? Math.max(this.#nextChunkMs, nowMs) : nowMs
    this.#nextChunkMs = turnMs + pauseMs
    if (turnMs > nowMs) await sleep(turnMs - nowMs)
  }
}
