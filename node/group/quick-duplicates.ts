// With QUICK_DUPLICATES, answers a publish from the applied state if all its events are recent
// duplicates. Their number goes into the log afterwards.
//
// An applied event is committed, so only the expiry of its id can make such an answer wrong. Topics
// under a rule for ids therefore take the log. A node knows of that rule in time, because it answers
// only within LEASE_MS of a ReadIndex, and no id expires within ID_NOTICE_MS of a new rule.

import { ID_NOTICE_MS, RetentionMachine } from '../capabilities/retention/index.ts'
import type { Backend } from '../front/api.ts'
import { type EncodedEvents, EventCursor } from '../machine/formats/command.ts'
import { encodeRequests } from '../machine/formats/entry.ts'
import { DUPLICATE, type EntryOutcome } from '../machine/formats/results.ts'
import { DUPLICATE_COUNTS, DuplicateCounts } from '../machine/records/duplicate-counts.ts'
import type { Waiters } from './waiters.ts'

const LEASE_MS = ID_NOTICE_MS / 2
/** A report beside another entry shares its sync. With a tick and a commit, either takes under 100 ms. */
const REPORT_EVERY_MS = { beside: 65, alone: 80 }
/** /stats must also respond at a node that is cut off. */
const REPORT_WAIT_MS = 250

interface Options {
  readonly nodeId: string
  readonly monotonicMs: () => number
  readonly backend: Pick<Backend, 'events' | 'machine' | 'linearize'>
  readonly waiters: Waiters
  /** False if the log format is too old, or this node is not ready or in dispute. */
  readonly mayAnswer: () => boolean
  readonly propose: (data: Uint8Array) => Promise<unknown>
  /** Makes the replica call gather() soon. */
  readonly wake: () => void
}

export class QuickDuplicates {
  readonly #options: Options
  readonly #counts: DuplicateCounts
  readonly #retention: RetentionMachine
  /** When the last ReadIndex that this node has applied was asked for. */
  #leasedMs = Number.NEGATIVE_INFINITY
  #renewal: Promise<void> | null = null
  /** Both go on from what the log has of earlier starts of this node. */
  #total = 0
  #logged = 0
  #reportedMs = Number.NEGATIVE_INFINITY
  #isReporting = false

  constructor(options: Options) {
    this.#options = options
    this.#counts = options.backend.machine(DuplicateCounts)
    this.#retention = options.backend.machine(RetentionMachine)
  }

  /** Null if the batch must go through the log. */
  answer(
    batch: EncodedEvents,
    deadlineMs: number,
  ): EntryOutcome | null | Promise<EntryOutcome | null> {
    const outcome = this.#lookUp(batch)
    if (outcome === null) return null
    if (this.#leaseAgeMs >= LEASE_MS / 2) this.#renewal ??= this.#renew(deadlineMs)
    if (this.#leaseAgeMs < LEASE_MS) return this.#count(outcome)
    return this.#renewal!.then(() => {
      const fresh = this.#leaseAgeMs < LEASE_MS ? this.#lookUp(batch) : null
      return fresh && this.#count(fresh)
    })
  }

  /** So many answered duplicates are not in the applied state yet. */
  get unlogged(): number {
    this.#logged = Math.max(this.#logged, this.#counts.of(this.#options.nodeId))
    return Math.max(0, this.#total - this.#logged)
  }

  /** Waits until those answered so far are applied. The returned function tells how many still are not. */
  async report(): Promise<() => number> {
    const { waiters, monotonicMs, wake } = this.#options
    const total = this.#total
    const missing = (): number => Math.max(0, this.unlogged - (this.#total - total))
    this.#reportedMs = Number.NEGATIVE_INFINITY
    wake()
    await waiters.until(monotonicMs() + REPORT_WAIT_MS, () => missing() === 0)
    return missing
  }

  gather(isBesideEntry: boolean): void {
    const { nodeId, monotonicMs, propose } = this.#options
    if (this.#isReporting || this.unlogged === 0) return
    const everyMs = isBesideEntry ? REPORT_EVERY_MS.beside : REPORT_EVERY_MS.alone
    if (monotonicMs() - this.#reportedMs < everyMs) return
    this.#isReporting = true
    this.#reportedMs = monotonicMs()
    const ops = JSON.stringify([[DUPLICATE_COUNTS, [nodeId, this.#total]]])
    const end = (): void => {
      this.#isReporting = false
    }
    propose(encodeRequests([{ ops, command: null }])).then(end, end)
  }

  #lookUp({ bytes, count }: EncodedEvents): EntryOutcome | null {
    const { events } = this.#options.backend
    const positions: number[] = []
    for (const event = new EventCursor(bytes, 0, count); event.next();) {
      const position = events.recentOriginal(event)
      if (position === null || position <= events.cuts.ids.highest) return null
      // The original of a CloudEvent can have any topic.
      const topic = event.isCloudEvent ? null : event.text(event.topicAt, event.eventIdAt)
      if (this.#retention.expiresIds(topic)) return null
      positions.push(position)
    }
    if (!this.#options.mayAnswer()) return null
    const flags = new Uint8Array(count).fill(DUPLICATE)
    return { count, positions: Float64Array.from(positions), flags, accepted: 0 }
  }

  #count(outcome: EntryOutcome): EntryOutcome {
    const { unlogged } = this
    if (unlogged === 0) this.#options.wake()
    this.#total = this.#logged + unlogged + outcome.count
    return outcome
  }

  get #leaseAgeMs(): number {
    return this.#options.monotonicMs() - this.#leasedMs
  }

  async #renew(deadlineMs: number): Promise<void> {
    const askedMs = this.#options.monotonicMs()
    const untilMs = Math.min(deadlineMs, askedMs + LEASE_MS)
    if (await this.#options.backend.linearize(untilMs)) this.#leasedMs = askedMs
    this.#renewal = null
  }
}
