// Compares the speed of disks (raft/README.md, rule 7). Slow is relative: if all disks need seconds
// for a write, no node is at fault, and another leader would not help.

import type { Index } from './types.ts'

/** An entry may wait for a whole write before its own, so equal disks differ by a factor of two. */
const SLOWER_FACTOR = 4
/** A quorum that needs this many times `diskStallTicks` misses the deadlines of clients. */
const STALLED_FACTOR = 20
/** Later entries share the last mark, and so seem older than they are. */
const MARKS_MAX = 256

/** For how many ticks the oldest entry that is due somewhere has not been stored there. */
export class Lag {
  /** Each tick in which entries became due, with the last of them. */
  readonly #marks: { index: Index; readonly tick: number }[] = []
  #now = 0
  #stored: Index = 0
  #lastTicks = 0

  /** `overdue`: entries up to here count as late from the start. */
  constructor(overdue: Index = 0) {
    if (overdue > 0) this.#marks.push({ index: overdue, tick: Number.NEGATIVE_INFINITY })
  }

  tick(stored: Index, due: Index): void {
    const marks = this.#marks
    this.#now++
    if (stored > this.#stored) this.#lastTicks = this.ticks
    this.#stored = stored
    while (marks.length > 0 && marks[0]!.index <= stored) marks.shift()
    while (marks.length > 0 && marks.at(-1)!.index > due) marks.pop()
    if (due <= (marks.at(-1)?.index ?? stored)) return
    if (marks.length < MARKS_MAX) marks.push({ index: due, tick: this.#now })
    else marks.at(-1)!.index = due
  }

  get ticks(): number {
    return this.#now - (this.#marks[0]?.tick ?? this.#now)
  }

  /** What entries take: the wait of the present one, or that of the one before if it was longer. */
  get usualTicks(): number {
    return Math.max(this.ticks, this.#lastTicks)
  }

  /** True if this lag is at least `ticksMin`, and far longer than what entries take at `others`. */
  exceeds(others: Lag, ticksMin: number): boolean {
    const { usualTicks } = others
    return this.ticks >= Math.max(ticksMin, SLOWER_FACTOR * usualTicks)
  }
}

/** How long entries take to reach this node's disk, and those of a quorum. */
export class Lags {
  readonly #own = new Lag()
  readonly #quorum = new Lag()
  readonly #stallTicks: number

  constructor(stallTicks: number) {
    this.#stallTicks = stallTicks
  }

  /** A follower that lags far may not even have got what the quorum has stored. */
  tick(stable: Index, storedByQuorum: Index, last: Index): void {
    const due = Math.max(last, storedByQuorum)
    this.#own.tick(stable, due)
    this.#quorum.tick(storedByQuorum, due)
  }

  /** A quorum without this node is measurably faster than it. */
  get isOutpaced(): boolean {
    return this.isSlow(this.#own)
  }

  /** Entries wait for a quorum that is too slow to be of use, although no node may be faster. */
  get isQuorumStalled(): boolean {
    return this.#quorum.ticks > 0 && this.#quorum.usualTicks >= STALLED_FACTOR * this.#stallTicks
  }

  isSlow(lag: Lag): boolean {
    return lag.exceeds(this.#quorum, this.#stallTicks)
  }
}
