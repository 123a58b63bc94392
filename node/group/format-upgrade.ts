// Switches the cluster to a new log format after an upgrade. After that, the old release does not
// work any more. So the switch happens only when all nodes have had the new release for a minute.
//
// A format in which no node serves is left at once, without the members that are away: they may never
// come back, and no node with an older release is admitted.

import { SekaliError } from '../../client/errors.ts'
import type { Formats } from '../../raft/transport/handshake.ts'
import { encodeRaise } from '../machine/formats/entry.ts'
import { OLDEST_SERVED_LOG_FORMAT } from '../machine/formats/log-format.ts'
import type { AddressedOp } from '../machine/records/contract.ts'
import type { ReplicatedRecords } from '../machine/records/replicated-records.ts'

const KNOWN_FOR_MS = 60_000

export interface FormatUpgradeOptions {
  readonly records: Pick<
    ReplicatedRecords,
    'format' | 'formatOf' | 'newestFormat' | 'firstEntryTerm'
  >
  readonly nodeId: string
  /** Voters and learners. */
  readonly members: () => readonly string[]
  /** No leader has led since a restore. Events that are sent again then need the keys that they had. */
  readonly isJustRestored: () => boolean
  readonly logFormatMax?: number | undefined
  /** The newest log format that the peer can read. Null if the peer is not connected. */
  readonly newestFormatOf: (peer: string) => number | null
  readonly propose: (data: Uint8Array) => Promise<unknown>
  readonly formatKnownForMs?: number | undefined
  readonly monotonicMs: () => number
}

export class FormatUpgrade {
  readonly #options: FormatUpgradeOptions
  #knownByAll = { format: 0, term: 0, sinceMs: 0, isFirstMeeting: true }
  #hasMetAll = false
  #proposed = 0

  constructor(options: FormatUpgradeOptions) {
    this.#options = options
  }

  get own(): Formats {
    const { records, logFormatMax = Number.POSITIVE_INFINITY } = this.#options
    const min = records.format
    const max = Math.max(min, Math.min(records.newestFormat, logFormatMax))
    return { min, max, served: OLDEST_SERVED_LOG_FORMAT }
  }

  get isServed(): boolean {
    return this.#options.records.format >= OLDEST_SERVED_LOG_FORMAT
  }

  /** The next raise must come before the first request. */
  get isUrgent(): boolean {
    return !this.isServed || this.#options.isJustRestored()
  }

  newestOf(member: string): number | null {
    const { nodeId, newestFormatOf } = this.#options
    return member === nodeId ? this.own.max : newestFormatOf(member)
  }

  tick(term: number): void {
    const { min, max } = this.own
    if (max === min) return
    const { records, members, monotonicMs, propose } = this.#options
    const { formatKnownForMs = KNOWN_FOR_MS } = this.#options
    const format = Math.min(...members().map((id) => this.newestOf(id) ?? 0))
    const nowMs = monotonicMs()
    if (format !== this.#knownByAll.format || term !== this.#knownByAll.term) {
      this.#knownByAll = { format, term, sinceMs: nowMs, isFirstMeeting: !this.#hasMetAll }
      this.#hasMetAll ||= format > 0
      this.#proposed = 0
    }
    const isNewCluster = this.#knownByAll.isFirstMeeting && term === records.firstEntryTerm
    const isDue = nowMs - this.#knownByAll.sinceMs >= formatKnownForMs
    const mayRaise = isNewCluster || isDue || this.isUrgent
    const next = Math.max(OLDEST_SERVED_LOG_FORMAT, mayRaise ? format : 0)
    if (next <= Math.max(min, this.#proposed)) return
    this.#proposed = next
    // The proposal fails only if the leader changes or stops. Then the next leader proposes again.
    propose(encodeRaise({ term, format: next })).catch(() => {})
  }

  refusal(ops: readonly AddressedOp[], formatMin = 0): SekaliError | null {
    const { records, members } = this.#options
    const format = Math.max(formatMin, records.formatOf(ops))
    if (format <= records.format) return null
    const behind = members().filter((id) => (this.newestOf(id) ?? 0) < format)
    const reason =
      behind.length > 0
        ? `these nodes do not know it yet or are not connected: ${behind.join(', ')}`
        : 'all nodes know it, and the cluster will use it soon'
    return new SekaliError('upgrading', `this needs log format ${format}: ${reason}`, {
      behind,
    })
  }
}
