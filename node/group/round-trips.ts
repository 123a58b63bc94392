// How late the newest report of each peer may have arrived, as in NTP. Each report has its sender's monotonic
// time, and returns that of each peer, advanced by the time for which the sender has held it.

import { z } from 'zod'
import type { Annex } from '../peers/annex.ts'

/** Monotonic clocks run at slightly different rates, as while NTP slews one. */
const DRIFT_MS = 100

const reportSchema = z.object({ at: z.number(), echoes: z.record(z.string(), z.number()) })

export class RoundTrips implements Annex {
  readonly #nodeId: string
  readonly #monotonicMs: () => number
  readonly #members: () => readonly string[]
  /** `differenceMs`: the peer's monotonic time minus this node's, when its report arrived. */
  readonly #peers = new Map<string, { differenceMs: number; tripMs: number | null }>()

  constructor(nodeId: string, monotonicMs: () => number, members: () => readonly string[]) {
    this.#nodeId = nodeId
    this.#monotonicMs = monotonicMs
    this.#members = members
  }

  /** Null until the peer has heard this process. 0 for a release that measures none. */
  msOf(peer: string): number | null {
    const known = this.#peers.get(peer)
    return known === undefined ? 0 : known.tripMs
  }

  own(): z.infer<typeof reportSchema> {
    const nowMs = this.#monotonicMs()
    const members = this.#members()
    const echoes = [...this.#peers]
      .filter(([peer]) => members.includes(peer))
      .map(([peer, { differenceMs }]) => [peer, Math.floor(nowMs + differenceMs)])
    return { at: Math.floor(nowMs), echoes: Object.fromEntries(echoes) }
  }

  heard(peer: string, message: unknown): void {
    const report = reportSchema.safeParse(message).data
    if (report === undefined) return
    const nowMs = this.#monotonicMs()
    // The echo of an earlier process lies ahead, because monotonic time counts from the start.
    const tripMs = nowMs - (report.echoes[this.#nodeId] ?? Number.POSITIVE_INFINITY)
    this.#peers.set(peer, {
      differenceMs: report.at - nowMs,
      tripMs: tripMs > -DRIFT_MS ? Math.max(0, tripMs) : null,
    })
  }
}
