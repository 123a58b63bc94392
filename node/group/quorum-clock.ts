// The time of day with which this node stamps events (`received_at`). Retention judges an event's age by
// that stamp, so it must not be early because one clock is slow (node/README.md, rule 11).
//
// Each node reports its clock to the others. If this node's is behind the voters' median, it takes that.
// Of two clocks, the later one counts: a late stamp only keeps an event longer.
//
// A report is old when it arrives, so it is a lower bound of its clock. With its round trip, it is an upper
// bound. A job falls due by the lower bounds, and its delay counts from the upper ones.

import { majority } from '../../raft/core/quorum.ts'

/** Reports take time, and right clocks differ a little. */
const TOLERANCE_MS = 1_000
/** While a voter is down, a delay may be so much too long, rather than be refused. */
const DOUBT_MS_MAX = 60_000

export interface QuorumClockOptions {
  readonly wallMs: () => number
  readonly monotonicMs: () => number
  readonly nodeId: string
  readonly voters: () => readonly string[]
  readonly roundTripMs?: (peer: string) => number | null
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
    const { own, all } = this.#differences()
    return own - (all[all.length >> 1] ?? own)
  }

  /** The latest time that the clocks of a majority have reached, or 0 while too few are known. */
  get majorityMs(): number {
    return this.#reachedBy(this.#differences().all)
  }

  /** Its upper bound, which does not fall back when this node reads old reports after a stall. */
  get majorityAtMostMs(): number {
    return this.#reachedBy(this.#upperBounds().all)
  }

  #reachedBy(differences: readonly number[]): number {
    const { voters, monotonicMs } = this.#options
    const difference = differences.at(-majority(voters().length))
    return difference === undefined ? 0 : Math.floor(monotonicMs() + difference)
  }

  /** Unlike `nowMs`, this also corrects a clock that is ahead. A delay counts from here. */
  get correctedMs(): number {
    const { own, all } = this.#upperBounds()
    const offsetMs = own - (all[all.length >> 1] ?? own)
    const isRight = offsetMs >= 0 && offsetMs <= TOLERANCE_MS
    return Math.ceil(this.#options.wallMs() - (isRight ? 0 : offsetMs))
  }

  /** False if `correctedMs` depends on a clock that is not known yet, as when two of three disagree. */
  get hasMedian(): boolean {
    const { length } = this.#options.voters()
    const { all } = this.#upperBounds()
    const latest = all[length >> 1]
    const earliest = all[(length >> 1) - (length - all.length)]
    return latest !== undefined && earliest !== undefined && latest - earliest <= DOUBT_MS_MAX
  }

  #upperBounds(): { own: number; all: number[] } {
    return this.#differences(this.#options.roundTripMs)
  }

  /** To this node's monotonic time: of its own clock, and in ascending order of the voters' clocks. */
  #differences(lagMsOf: (peer: string) => number | null = () => 0): { own: number; all: number[] } {
    const { wallMs, monotonicMs, voters, nodeId } = this.#options
    const own = wallMs() - monotonicMs()
    const all = voters().flatMap((id) => {
      if (id === nodeId) return own
      const heard = this.#peers.get(id) ?? null
      const lagMs = lagMsOf(id)
      return heard === null || lagMs === null ? [] : heard + lagMs
    })
    return { own, all: all.sort((one, other) => one - other) }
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
