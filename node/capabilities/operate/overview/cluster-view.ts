// What this node knows about the whole cluster, for GET /overview and the status page: the reports of
// its peers, the recent leaders, and the rate of events.

import { CopyMeter, type CopyProgress } from '../../../../client/contract/api/copy-progress.ts'
import type {
  Leadership,
  NodeReport,
  Overview,
  OverviewNode,
} from '../../../../client/contract/api/overview.ts'
import type { Backend } from '../../../front/api.ts'
import { ageMs, Gossip, type GossipOptions, type PeerFacts } from '../../../peers/gossip.ts'
import type { WaitingNode } from '../../../peers/peer-addresses.ts'
import type { PeerReport } from '../../../peers/report.ts'
import { figuresOf } from '../figures.ts'
import { RATE_INTERVAL_MS, RateHistory } from './rate-history.ts'

export const PERIODS_MAX = 64

export interface ClusterViewOptions
  extends Omit<GossipOptions, 'ownReport' | 'members' | 'digestAt'> {
  readonly backend: Pick<
    Backend,
    'standing' | 'events' | 'process' | 'members' | 'voters' | 'quorum' | 'unready'
  > & { readonly roll: { readonly members: readonly string[]; isRemoved(id: string): boolean } }
  /** The nodes without a log that are connected to this node or to a peer. */
  readonly newcomers: () => readonly WaitingNode[]
  /**
   * After a restart, the node applies old events again, up to this log index. The chart on the web
   * page must not count them.
   */
  readonly redoneAt: number
  /** The last event that has arrived of a snapshot, or null without one. */
  readonly copiedTo?: () => number | null
}

export class ClusterView {
  readonly gossip: Gossip
  /** Null until the watch over the disk has begun. */
  disk: { readonly freeBytes: number } | null = null
  readonly #options: ClusterViewOptions
  readonly #periods: (Omit<Leadership, 'age_ms'> & { readonly sinceMs: number })[] = []
  readonly #rates = new RateHistory()
  #copyMeter: CopyMeter | null = null

  constructor(options: ClusterViewOptions) {
    this.#options = options
    const { backend } = options
    this.gossip = new Gossip({
      ...options,
      ownReport: () => ({ ...this.#ownReport(), lags: this.#ownLags() }),
      members: () => backend.roll.members,
      digestAt: (index) => backend.events.digestsAt(index)?.events ?? null,
    })
  }

  tick(): void {
    const { monotonicMs, backend, redoneAt } = this.#options
    this.look()
    const nowMs = monotonicMs()
    this.gossip.tick(nowMs)
    if (backend.standing().appliedIndex >= redoneAt)
      this.#rates.tick(nowMs, () => backend.events.stats())
  }

  look(): void {
    const { role, term, leader } = this.#options.backend.standing()
    const leader_id = leader?.node_id ?? null
    const last = this.#periods.at(-1)
    if (last?.term === term && last.leader_id === leader_id && last.role === role) return
    this.gossip.reportSoon()
    this.#periods.push({ term, leader_id, role, sinceMs: this.#options.monotonicMs() })
    if (this.#periods.length > PERIODS_MAX) this.#periods.shift()
  }

  waiting(): readonly WaitingNode[] {
    const { backend, newcomers } = this.#options
    const { roll } = backend
    return newcomers().filter(
      ({ node_id: id }) => !roll.members.includes(id) && !roll.isRemoved(id),
    )
  }

  copyOf(id: string): CopyProgress | undefined {
    if (id === this.#options.backend.standing().nodeId) return this.#ownCopy()
    const { fresh, report } = this.gossip.factsOf(id)
    return fresh ? report?.copy : undefined
  }

  /** Towards the newest event of the cluster, because further snapshots follow a long one. */
  #ownCopy(): CopyProgress | undefined {
    const { backend, copiedTo, monotonicMs } = this.#options
    const position = copiedTo?.() ?? null
    if (position === null) this.#copyMeter = null
    const { role, leader } = backend.standing()
    if (position === null || leader === null || role === 'leader') return undefined
    const last = this.gossip.factsOf(leader.node_id).report?.last_position ?? 0
    if (last === 0) return undefined
    this.#copyMeter ??= new CopyMeter()
    return this.#copyMeter.note(position, last, monotonicMs())
  }

  duplicates(): readonly WaitingNode[] {
    const members = this.#options.backend.members()
    return this.#options
      .newcomers()
      .filter(({ node_id, peer_url }) =>
        members.some((member) => member.node_id === node_id && member.peer_url !== peer_url),
      )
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
      nodes: this.#nodes(),
      voters: [...backend.voters()],
      may_fail: backend.quorum().mayFail,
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

  #nodes(): OverviewNode[] {
    const lags = this.#lags()
    return this.#options.backend.members().map((member) => {
      const { node_id, url, self, counts, membership, health, unreachable_from } = member
      const lag = lags.find((one) => one.node_id === node_id)?.lag ?? null
      const facts = self ? this.#ownFacts() : this.gossip.factsOf(node_id)
      return { node_id, url, self, counts, membership, health, unreachable_from, lag, ...facts }
    })
  }

  #ownFacts(): PeerFacts {
    return {
      report: this.#ownReport(),
      age_ms: 0,
      linked: true,
      fresh: true,
      digest_check: null,
      reports_ignored: 0,
    }
  }

  /** Only the leader knows how many log entries each node lags behind. */
  #lags(): PeerReport['lags'] {
    const { role, leader } = this.#options.backend.standing()
    if (role === 'leader') return this.#ownLags()
    return leader === null ? [] : this.gossip.lagsToldBy(leader.node_id)
  }

  #ownLags(): PeerReport['lags'] {
    const { backend } = this.#options
    if (backend.standing().role !== 'leader') return []
    return backend.members().flatMap(({ node_id, lag }) => (lag === null ? [] : [{ node_id, lag }]))
  }

  #ownReport(): NodeReport {
    const { backend } = this.#options
    const unready = backend.unready()
    const { logicalBytes, storedBytes } = backend.events.packing()
    return {
      ...figuresOf(backend),
      state_digest: backend.events.stats().stateDigest,
      standing: backend.process().standing,
      rebuilding: unready.includes('rebuilding'),
      copy: this.#ownCopy(),
      ready: unready.length === 0,
      disk_free_bytes: this.disk?.freeBytes,
      packed: { logical_bytes: logicalBytes, stored_bytes: storedBytes },
    }
  }
}
