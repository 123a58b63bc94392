// The time of day with which this node stamps events (`received_at`). Retention judges an event's age by
// that stamp, so it must not be early because one clock is slow (node/README.md, rule 11).
//
// Each node reports its clock to the others. If this node's is behind the voters' median, it takes that.
// Of two clocks, the later one counts: a late stamp only keeps an event longer.

/** Reports take time, and right clocks differ a little. */
const TOLERANCE_MS = 1_000

export interface QuorumClockOptions {
  readonly wallMs: () => number
  readonly monotonicMs: () => number
  readonly nodeId: string
  readonly voters: () => readonly string[]
}

export class QuorumClock {
  readonly #options: QuorumClockOptions
  /** By peer, its time of day minus this node's monotonic time. Null for a release that reports none. */
  readonly #peers = new Map<string, number | null>()

  constructor(options: QuorumClockOptions) {
    this.#options = options
  }

  /** Nothing is stamped before. A node that has heard no voter has no leader either. */
  get isKnown(): boolean {
    const { nodeId, voters } = this.#options
    const others = voters().filter((id) => id !== nodeId)
    return others.length === 0 || others.some((id) => this.#peers.has(id))
  }

  /** This node's clock minus the median. */
  get offsetMs(): number {
    const { wallMs, monotonicMs, voters, nodeId } = this.#options
    const own = wallMs() - monotonicMs()
    const all = voters().flatMap((id) => (id === nodeId ? own : (this.#peers.get(id) ?? [])))
    return own - (all.sort((one, other) => one - other)[all.length >> 1] ?? own)
  }

  get nowMs(): number {
    const { offsetMs } = this
    return this.#options.wallMs() - (offsetMs < -TOLERANCE_MS ? Math.round(offsetMs) : 0)
  }

  own(): number {
    return this.#options.wallMs()
  }

  heard(peer: string, wallMs: unknown): void {
    this.#peers.set(peer, typeof wallMs === 'number' ? wallMs - this.#options.monotonicMs() : null)
  }
}
