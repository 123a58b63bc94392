// Collects what this node knows about the whole cluster, for people who look at the web page. Each
// node regularly sends a report about itself to the other nodes. Raft and the health checks do not
// use these reports. A leader looks at them before it hands over to the preferred node.

import type {
  Leadership,
  NodeReport,
  Overview,
  OverviewNode,
} from '../../../client/contract/overview.ts'
import type { Backend, WaitingNode } from '../../api.ts'
import type { Annex } from '../../util/annex.ts'
import type { Log } from '../../util/log.ts'
import { PeerReports } from './peer-reports.ts'
import { RATE_INTERVAL_MS, RateHistory } from './rate-history.ts'
import { encodeReport, figuresOf, type PeerReport } from './report.ts'

export const REPORT_EVERY_MS = 500
export const REPORT_GAP_MS_MIN = 100
export const REPORT_FRESH_MS = 4 * REPORT_EVERY_MS

export const PERIODS_MAX = 64

export interface ClusterViewOptions {
  readonly backend: Pick<
    Backend,
    'standing' | 'events' | 'process' | 'members' | 'voters' | 'unready'
  > & { readonly roll: { isRemoved(id: string): boolean } }
  readonly monotonicMs: () => number
  readonly linked: (peer: string) => boolean
  /** The nodes without a log that are connected to this node or to a peer. */
  readonly newcomers: () => readonly WaitingNode[]
  readonly tell: (report: Uint8Array) => void
  /**
   * After a restart, the node applies old events again, up to this log index. The chart on the web
   * page must not count them.
   */
  readonly redoneAt: number
  readonly log: Pick<Log, 'warn' | 'error'>
  /** Most nodes store the same, and this one stores something else. */
  readonly onOutvoted?: () => void
}

/** If a new database differs again, something else is wrong, and building it again does not help. */
const OUTVOTED_AGAIN_MS = 600_000

export class ClusterView {
  readonly #options: ClusterViewOptions
  readonly #reports: PeerReports
  readonly #periods: (Omit<Leadership, 'age_ms'> & { readonly sinceMs: number })[] = []
  readonly #rates = new RateHistory()
  readonly #annexes = new Map<string, Annex>()
  #reportedMs = Number.NEGATIVE_INFINITY
  #hasChanged = false
  #outvotedMs = Number.NEGATIVE_INFINITY

  constructor(options: ClusterViewOptions) {
    this.#options = options
    const { log, backend } = options
    this.#reports = new PeerReports({
      digestAt: (index) => backend.events.digestsAt(index)?.events ?? null,
      onIgnored: (peer) => log.warn('this node cannot read a report of a peer', { peer }),
      onDiffers: (peer, index) =>
        log.error('a peer stores other events than this node: their digests differ', {
          peer,
          index,
        }),
    })
  }

  tick(): void {
    const { monotonicMs, backend, redoneAt } = this.#options
    this.look()
    const nowMs = monotonicMs()
    const sinceReportMs = nowMs - this.#reportedMs
    if (
      sinceReportMs >= REPORT_EVERY_MS ||
      (this.#hasChanged && sinceReportMs >= REPORT_GAP_MS_MIN)
    ) {
      this.#reportedMs = nowMs
      this.#hasChanged = false
      const annexes = Object.fromEntries(
        Array.from(this.#annexes, ([name, annex]) => [name, annex.own()]),
      )
      this.#options.tell(encodeReport({ ...this.#ownReport(), lags: this.#ownLags(), annexes }))
      this.#reports.keep(backend.members().map(({ node_id }) => node_id))
      this.#countVotes(nowMs)
    }
    if (backend.standing().appliedIndex >= redoneAt)
      this.#rates.tick(nowMs, () => backend.events.stats())
  }

  /**
   * Damage can hide an id, so that a repeated event is stored twice. No checksum shows this, but the
   * digests of the other nodes do.
   */
  #countVotes(nowMs: number): void {
    const { backend } = this.#options
    const { nodeId } = backend.standing()
    // A learner copies from the leader, so its digest is no second opinion.
    const voters = backend.voters()
    const against = voters.filter(
      (id) => id !== nodeId && this.#reports.of(id).check?.verdict === 'differs',
    )
    const isOutvoted = against.length > voters.length / 2
    if (!isOutvoted || nowMs - this.#outvotedMs < OUTVOTED_AGAIN_MS) return
    this.#outvotedMs = nowMs
    this.#options.onOutvoted?.()
  }

  look(): void {
    const { role, term, leader } = this.#options.backend.standing()
    const leader_id = leader?.node_id ?? null
    const last = this.#periods.at(-1)
    if (last?.term === term && last.leader_id === leader_id && last.role === role) return
    this.#hasChanged = true
    this.#periods.push({ term, leader_id, role, sinceMs: this.#options.monotonicMs() })
    if (this.#periods.length > PERIODS_MAX) this.#periods.shift()
  }

  hear(peer: string, report: Uint8Array): void {
    const annexes = this.#reports.hear(peer, report, this.#options.monotonicMs())
    for (const [name, annex] of this.#annexes) annex.heard(peer, annexes?.[name])
  }

  attach(name: string, annex: Annex): void {
    this.#annexes.set(name, annex)
  }

  waiting(): readonly WaitingNode[] {
    const { backend, newcomers } = this.#options
    const members = backend.members().map(({ node_id }) => node_id)
    return newcomers().filter(
      ({ node_id: id }) => !members.includes(id) && !backend.roll.isRemoved(id),
    )
  }

  /** For a peer that has just connected. */
  reportSoon(): void {
    this.#hasChanged = true
  }

  /** False also if the peer is not connected, stores other events, or runs a release without `ready`. */
  isReady(peer: string): boolean {
    const { fresh, report, digest_check } = this.#peerFacts(peer, this.#options.monotonicMs())
    return fresh && report?.ready === true && digest_check?.verdict !== 'differs'
  }

  overview(): Omit<Overview, 'control_url'> {
    const { backend, monotonicMs } = this.#options
    this.look()
    const nowMs = monotonicMs()
    const { nodeId, term, leader } = backend.standing()
    return {
      node_id: nodeId,
      term,
      leader_id: leader?.node_id ?? null,
      topics_total: backend.events.stats().topicsTotal,
      nodes: this.#nodes(nowMs),
      voters: [...backend.voters()],
      waiting: this.waiting().map(({ node_id }) => node_id),
      leadership: this.#periods.map(({ sinceMs, ...period }) => ({
        ...period,
        age_ms: ageMs(sinceMs, nowMs),
      })),
      rates: {
        interval_ms: RATE_INTERVAL_MS,
        age_ms: ageMs(this.#rates.endedMs, nowMs),
        accepted: [...this.#rates.accepted],
        duplicates: [...this.#rates.duplicates],
      },
    }
  }

  #nodes(nowMs: number): OverviewNode[] {
    const lags = this.#lags(nowMs)
    return this.#options.backend.members().map(({ node_id, url, self, counts, membership }) => {
      const lag = lags.find((one) => one.node_id === node_id)?.lag ?? null
      const facts = self ? this.#ownFacts() : this.#peerFacts(node_id, nowMs)
      return { node_id, url, self, counts, membership, lag, ...facts }
    })
  }

  #ownFacts() {
    return {
      report: this.#ownReport(),
      age_ms: 0,
      linked: true,
      fresh: true,
      digest_check: null,
      reports_ignored: 0,
    }
  }

  #peerFacts(peer: string, nowMs: number) {
    const { report, atMs, check, ignored } = this.#reports.of(peer)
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

  /** Only the leader knows how many log entries each node lags behind. */
  #lags(nowMs: number): PeerReport['lags'] {
    const { role, leader } = this.#options.backend.standing()
    if (role === 'leader') return this.#ownLags()
    if (leader === null || !this.#peerFacts(leader.node_id, nowMs).fresh) return []
    return this.#reports.of(leader.node_id).lags
  }

  #ownLags(): PeerReport['lags'] {
    const { backend } = this.#options
    if (backend.standing().role !== 'leader') return []
    return backend.members().flatMap(({ node_id, lag }) => (lag === null ? [] : [{ node_id, lag }]))
  }

  #ownReport(): NodeReport {
    const { backend } = this.#options
    const unready = backend.unready()
    return {
      ...figuresOf(backend),
      state_digest: backend.events.stats().stateDigest,
      standing: backend.process().standing,
      rebuilding: unready.includes('rebuilding'),
      ready: unready.length === 0,
    }
  }
}

function ageMs(atMs: number, nowMs: number): number {
  return Math.round((nowMs - atMs) * 10) / 10
}
