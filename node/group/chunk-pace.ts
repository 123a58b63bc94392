// Sends a snapshot, and old entries for a learner, more slowly while clients publish events. At full
// speed, it could halve the speed of publishing.

import type { ReadTask } from '../../raft/core/types.ts'

/** This pause between two parts of a snapshot limits the speed to about 10 MB per second. */
export const CHUNK_PAUSE_MS = 20

export interface PaceOptions {
  readonly isBusy: () => boolean
  readonly monotonicMs: () => number
  readonly sleep: (ms: number) => Promise<unknown>
}

export class ChunkPace {
  readonly #options: PaceOptions
  readonly #leastLag = new Map<string, { readonly session: number; readonly entries: number }>()
  #nextChunkMs = 0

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

  async turn(): Promise<void> {
    const { isBusy, monotonicMs, sleep } = this.#options
    const nowMs = monotonicMs()
    const turnMs = isBusy() ? Math.max(this.#nextChunkMs, nowMs) : nowMs
    this.#nextChunkMs = turnMs + CHUNK_PAUSE_MS
    if (turnMs > nowMs) await sleep(turnMs - nowMs)
  }
}
