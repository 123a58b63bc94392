// Slows the publishers at this node down while a voter's background work falls behind (background/scheduler.ts).
// It never stops them, so a node that is half alive cannot stop the cluster.

import { SekaliError } from '../../client/errors.ts'
import type { Annex } from '../peers/annex.ts'
import { REPORT_FRESH_MS } from '../peers/gossip.ts'

/** At full pressure, for each node. */
const THROTTLED_EVENTS_PER_SECOND_MIN = 5_000
/** Smaller requests than `batchMin` cannot outrun a job, and never wait. */
export const THROTTLE = { eventsPerSecMin: THROTTLED_EVENTS_PER_SECOND_MIN, batchMin: 16 }

export interface ThrottleOptions {
  readonly monotonicMs: () => number
  readonly throttle?: typeof THROTTLE
}

export class Throttle implements Annex {
  /** From 0 to 1. */
  ownPressure = (): number => 0
  readonly #options: ThrottleOptions
  readonly #voters: () => readonly string[]
  readonly #heard = new Map<string, { readonly pressure: number; readonly atMs: number }>()
  /** The batches so far have used up the rate until then. */
  #spentMs = 0

  constructor(options: ThrottleOptions, voters: () => readonly string[]) {
    this.#options = options
    this.#voters = voters
  }

  /** The highest of this node and all voters. */
  get pressure(): number {
    let highest = this.ownPressure()
    for (const [peer, { pressure, atMs }] of this.#heard) {
      if (this.#options.monotonicMs() - atMs > REPORT_FRESH_MS) this.#heard.delete(peer)
      else if (this.#voters().includes(peer)) highest = Math.max(highest, pressure)
    }
    return highest
  }

  /** When a batch may be proposed, or null for at once. It is refused if it would wait half its time. */
  turnOf(events: number, deadlineMs: number): number | null {
    const { monotonicMs, throttle: { eventsPerSecMin, batchMin } = THROTTLE } = this.#options
    const pressure = events < batchMin ? 0 : this.pressure
    if (pressure === 0) return null
    const nowMs = monotonicMs()
    const turnMs = Math.max(nowMs, this.#spentMs)
    if (turnMs > nowMs && turnMs - nowMs > deadlineMs - turnMs) {
      const detail = 'events arrive faster than the nodes can index or purge them; send them again'
      throw new SekaliError('overloaded', detail)
    }
    this.#spentMs = turnMs + (1_000 * events * pressure ** 2) / eventsPerSecMin
    return turnMs > nowMs ? turnMs : null
  }

  own(): number {
    return Math.round(100 * this.ownPressure()) / 100
  }

  heard(peer: string, message: unknown): void {
    if (typeof message === 'number' && message > 0)
      this.#heard.set(peer, { pressure: Math.min(message, 1), atMs: this.#options.monotonicMs() })
    else this.#heard.delete(peer)
  }
}
