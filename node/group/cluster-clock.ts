// Gives all nodes the same clocks, so that they agree when a lock or a cached value ends. The leader
// writes them into the log, and every node follows.

import type { Standing } from '../front/api.ts'
import { type ClockEntry, encodeClockEntry } from '../machine/formats/entry.ts'
import type { ReplicatedRecords } from '../machine/records/replicated-records.ts'

const CLOCK_ENTRY_EVERY_MS = 250
const SHARED_EVERY_MS = 1_000

interface ClusterClockOptions {
  readonly records: Pick<ReplicatedRecords, 'now' | 'needTime' | 'needSharedTime' | 'isDue'>
  readonly propose: (data: Uint8Array) => Promise<unknown>
  readonly monotonicMs: () => number
  readonly wallMs: () => number
}

export class ClusterClock {
  readonly #options: ClusterClockOptions
  #term = 0
  #writtenMs = 0
  #isWriting = false
  #followed: unknown = null
  #sharedMinusMonotonicMs: number

  constructor(options: ClusterClockOptions) {
    this.#options = options
    // While a node is off, only the time of day goes on.
    this.#sharedMinusMonotonicMs = options.wallMs() - options.monotonicMs()
  }

  /**
   * The clock that cached values live by. It began with the time of day, but if somebody sets that,
   * this clock does not jump.
   */
  get sharedMs(): number {
    return Math.max(0, Math.round(this.#options.monotonicMs() + this.#sharedMinusMonotonicMs))
  }

  /** Call this whenever the node may have applied a clock entry. */
  follow(standing: () => Standing): void {
    const { records, monotonicMs } = this.#options
    const { now } = records
    if (now === this.#followed) return
    this.#followed = now
    const { role, leader, commitIndex, appliedIndex } = standing()
    // Its entry took some time to come back. If the leader followed it, the clock would run slow.
    if (role === 'leader') return
    const difference = now.wall - monotonicMs()
    const isFresh = leader !== null && appliedIndex === commitIndex
    this.#sharedMinusMonotonicMs = isFresh
      ? difference
      : Math.max(difference, this.#sharedMinusMonotonicMs)
  }

  tick(term: number): void {
    const { records, monotonicMs } = this.#options
    if (this.#isWriting && term === this.#term) return
    const nowMs = monotonicMs()
    const isTime = (everyMs: number) => term !== this.#term || nowMs - this.#writtenMs >= everyMs
    const isNeeded =
      (records.needTime && isTime(CLOCK_ENTRY_EVERY_MS)) ||
      (records.needSharedTime && isTime(SHARED_EVERY_MS)) ||
      records.isDue(this.sharedMs)
    if (!isNeeded) return
    const elapsedMs = term === this.#term ? Math.round(nowMs - this.#writtenMs) : 0
    this.#term = term
    this.#writtenMs = nowMs
    this.#write({ term, elapsedMs: Math.min(elapsedMs, 2 ** 32 - 1), wallMs: this.sharedMs })
  }

  #write(entry: ClockEntry): void {
    this.#isWriting = true
    const end = () => {
      if (entry.term === this.#term) this.#isWriting = false
    }
    this.#options.propose(encodeClockEntry(entry)).then(end, end)
  }
}
