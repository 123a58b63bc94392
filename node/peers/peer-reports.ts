// Keeps the last report of each other node, and checks whether that node stores the same events as
// this one.

import type { NodeReport } from '../../client/contract/api/overview.ts'
import { decodeReport, type PeerReport } from './report.ts'

export interface DigestCheck {
  readonly verdict: 'equal' | 'differs'
  readonly index: number
  readonly reportAtMs: number
}

export interface Heard {
  readonly report: NodeReport | null
  readonly lags: PeerReport['lags']
  readonly atMs: number
  readonly check: DigestCheck | null
  readonly ignored: number
}

export interface PeerReportsOptions {
  readonly digestAt: (index: number) => string | null
  readonly onIgnored: (peer: string) => void
  readonly onDiffers: (peer: string, index: number) => void
}

const NEVER: Heard = { report: null, lags: [], atMs: 0, check: null, ignored: 0 }

export class PeerReports {
  readonly #options: PeerReportsOptions
  readonly #heard = new Map<string, Heard>()

  constructor(options: PeerReportsOptions) {
    this.#options = options
  }

  /** Returns the annexes of the report. */
  hear(peer: string, bytes: Uint8Array, nowMs: number): PeerReport['annexes'] {
    const before = this.of(peer)
    const decoded = decodeReport(bytes)
    if (decoded === null) {
      this.#heard.set(peer, { ...before, ignored: before.ignored + 1 })
      if (before.ignored === 0) this.#options.onIgnored(peer)
      return undefined
    }
    const { lags, annexes, ...report } = decoded
    // The last comparison may have been about a store that the peer has given up or lost.
    const isSetBack = report.rebuilding || report.applied_index < (before.check?.index ?? 0)
    const check = isSetBack && before.check?.verdict === 'differs' ? null : before.check
    this.#heard.set(peer, { ...before, report, lags, check, atMs: nowMs })
    return annexes
  }

  keep(members: readonly string[]): void {
    for (const peer of this.#heard.keys()) if (!members.includes(peer)) this.#heard.delete(peer)
  }

  of(peer: string): Heard {
    const heard = this.#heard.get(peer) ?? NEVER
    if (heard.report === null || heard.check?.reportAtMs === heard.atMs) return heard
    const { applied_index: index, digest } = heard.report
    const own = this.#options.digestAt(index)
    if (own === null) return heard
    const verdict = own === digest ? 'equal' : 'differs'
    if (verdict === 'differs' && heard.check?.verdict !== 'differs') {
      this.#options.onDiffers(peer, index)
    }
    const checked = { ...heard, check: { verdict, index, reportAtMs: heard.atMs } as const }
    this.#heard.set(peer, checked)
    return checked
  }
}
