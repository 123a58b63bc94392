// Each node regularly sends a report about itself to its peers. A report has the node's progress and
// digests, and annexes: addresses, clocks, health, disputes and retention watermarks. Raft does not use reports.

import type { OverviewNode } from '../../client/contract/api/overview.ts'
import { REPORT_BYTES_MAX } from '../../raft/transport/limits.ts'
import type { Log } from '../util/log.ts'
import type { Annex } from './annex.ts'
import { PeerReports } from './peer-reports.ts'
import { encodeReport, type PeerReport } from './report.ts'

export const REPORT_EVERY_MS = 500
export const REPORT_GAP_MS_MIN = 100
export const REPORT_FRESH_MS = 4 * REPORT_EVERY_MS

export interface GossipOptions {
  readonly ownReport: () => Omit<PeerReport, 'annexes'>
  readonly members: () => readonly string[]
  readonly digestAt: (index: number) => string | null
  readonly monotonicMs: () => number
  /** The peer has an inbound link. */
  readonly linked: (peer: string) => boolean
  readonly tell: (report: Uint8Array) => void
  readonly log: Pick<Log, 'warn' | 'error'>
}

export type PeerFacts = Pick<
  OverviewNode,
  'report' | 'age_ms' | 'linked' | 'fresh' | 'digest_check' | 'reports_ignored'
>

export class Gossip {
  readonly #options: GossipOptions
  readonly #reports: PeerReports
  readonly #annexes = new Map<string, Annex>()
  #reportedMs = Number.NEGATIVE_INFINITY
  #askedMs = Number.NEGATIVE_INFINITY
  #hasNews = false

  constructor(options: GossipOptions) {
    this.#options = options
    const { log, digestAt } = options
    this.#reports = new PeerReports({
      digestAt,
      onIgnored: (peer) => log.warn('this node cannot read a report of a peer', { peer }),
      onDiffers: (peer, index) =>
        log.error('a peer stores other events than this node: their digests differ', {
          peer,
          index,
        }),
    })
  }

  /** An annex that is attached later gets the room that the earlier ones leave. */
  attach(name: string, annex: Annex): void {
    this.#annexes.set(name, annex)
  }

  reportSoon(): void {
    this.#hasNews = true
  }

  tick(nowMs: number): void {
    if (!this.#isDue(nowMs)) return
    this.#reportedMs = nowMs
    this.#options.tell(this.#report())
    this.#hasNews = false
    this.#reports.keep(this.#options.members())
  }

  hear(peer: string, report: Uint8Array): void {
    const annexes = this.#reports.hear(peer, report, this.#options.monotonicMs())
    for (const [name, annex] of this.#annexes) annex.heard(peer, annexes?.[name])
  }

  /** False also if the peer is not connected, stores other events, or runs a release without `ready`. */
  isReady(peer: string): boolean {
    const { fresh, report, digest_check } = this.factsOf(peer)
    return fresh && report?.ready === true && digest_check?.verdict !== 'differs'
  }

  factsOf(peer: string): PeerFacts {
    const { report, atMs, check, ignored } = this.#reports.of(peer)
    const nowMs = this.#options.monotonicMs()
    const linked = this.#options.linked(peer)
    return {
      report,
      age_ms: report && ageMs(atMs, nowMs),
      linked,
      fresh: report !== null && linked && nowMs - atMs <= REPORT_FRESH_MS,
      digest_check: check && {
        verdict: check.verdict,
        index: check.index,
        age_ms: ageMs(check.reportAtMs, nowMs),
      },
      reports_ignored: ignored,
    }
  }

  lagsToldBy(leader: string): PeerReport['lags'] {
    return this.factsOf(leader).fresh ? this.#reports.of(leader).lags : []
  }

  #isDue(nowMs: number): boolean {
    for (const annex of this.#annexes.values()) if (annex.isUrgent?.()) return true
    const sinceMs = nowMs - this.#reportedMs
    if (sinceMs < REPORT_GAP_MS_MIN) return false
    if (sinceMs >= REPORT_EVERY_MS || this.#hasNews) return true
    if (nowMs - this.#askedMs < REPORT_GAP_MS_MIN) return false
    this.#askedMs = nowMs
    return [...this.#annexes.values()].some((annex) => annex.hasNews?.())
  }

  #report(): Uint8Array {
    const annexes: Record<string, unknown> = {}
    const report = { ...this.#options.ownReport(), annexes }
    let roomBytes = REPORT_BYTES_MAX - bytesOf(report)
    for (const [name, annex] of this.#annexes) {
      roomBytes -= `"${name}":,`.length
      annexes[name] = annex.own(roomBytes)
      roomBytes -= bytesOf(annexes[name])
    }
    return encodeReport(report)
  }
}

const bytesOf = (value: unknown): number => Buffer.byteLength(JSON.stringify(value) ?? '')

export function ageMs(atMs: number, nowMs: number): number {
  return Math.round((nowMs - atMs) * 10) / 10
}
