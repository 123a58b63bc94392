// What a node does when its digest differs from that of a voter (node/README.md, rule 15).
//
// Neither side knows which of them is wrong, so both are *in doubt* and audit their stores. The usual cause
// is an id that one node has lost, and so has accepted again. The other has just found that id, and names
// the positions of its recent duplicates: there the audit begins.
//
// A store gives way only to evidence of its own fault. A majority proves nothing: it may have begun with an
// old copy of a disk, and then this node has the last copy of acknowledged events.

import { z } from 'zod'
import { StoreDamagedError } from '../leveldb/store-errors.ts'
import type { Maintenance } from '../machine/maintenance.ts'
import type { Annex } from './annex.ts'
import type { Gossip } from './gossip.ts'

/** If a new store differs again, something else is wrong, and building it again does not help. */
const GIVES_WAY_AGAIN_MS = 600_000
/** A single voter that differs from its learner may be the one that is wrong. */
const OUTNUMBERING_VOTERS_MIN = 2
const AUDIT_AGAIN_MS = 10_000
/** At most 16 bytes each. */
const LEADS_PER_REPORT = 64

const statementSchema = z.object({
  /** The nodes whose digest it has found to differ from its own. */
  differs: z.array(z.string()),
  /** How many unexpired ids its audit has found at two positions. Null until the audit has ended. */
  doubled: z.int().nullable(),
  /** Positions that its opponents should check first. */
  leads: z.array(z.int().positive()),
})

export interface DisputeOptions {
  readonly nodeId: string
  readonly members: () => readonly string[]
  readonly voters: () => readonly string[]
  readonly store: Pick<Maintenance, 'audit' | 'recentDuplicates'>
  /** Changes when the store is given up. */
  readonly generation: () => number
  readonly isRebuilding: () => boolean
  readonly monotonicMs: () => number
  /** The leader whose log or snapshot does not continue this node's. No digests can be compared then. */
  readonly refusedLeader: () => string | null
  readonly onLost: (error: StoreDamagedError) => void
  /** Called once if this store is intact, and yet differs from that of a majority. */
  readonly onDiverged: (peer: string) => void
  /** That peer, if it was found before the start. */
  readonly divergedFrom?: string | null | undefined
}

interface Hearing {
  readonly ownLeads: number[]
  readonly givenLeads: number[]
  doubled: number | null
  auditDueMs: number
  /** Most voters are intact and differ from this node, whether or not they agree with each other. */
  isSplit?: boolean
}

export class Dispute implements Annex {
  readonly #options: DisputeOptions
  #gossip: Pick<Gossip, 'factsOf'> | null = null
  readonly #statements = new Map<string, z.infer<typeof statementSchema>>()
  /** By this node's own comparison. A peer stays here while it is down. */
  #differing: readonly string[] = []
  /** Also those that say so: a node that lags cannot compare. */
  #opponents: readonly string[] = []
  #hearing: Hearing | null = null
  #generation = 0
  /** Comparisons from before were about another store. */
  #rebuiltMs = Number.NEGATIVE_INFINITY
  #lostMs = Number.NEGATIVE_INFINITY
  #verdict: string | null

  constructor(options: DisputeOptions) {
    this.#options = options
    this.#verdict = options.divergedFrom ?? null
  }

  join(gossip: Pick<Gossip, 'attach' | 'factsOf'>): void {
    this.#gossip = gossip
    gossip.attach('dispute', this)
  }

  /**
   * A learner copies from the leader, so it casts doubt only on a voter that has no other witness. Voters
   * that are down cannot give way, and must not stop a majority that agrees for the time of its audit.
   */
  get isInDoubt(): boolean {
    if (this.#hearing?.doubled !== null) return false
    const voters = this.#options.voters()
    const opponents = this.#opponents.filter((peer) => voters.length === 1 || voters.includes(peer))
    const isPresent = (peer: string): boolean => this.#gossip!.factsOf(peer).fresh
    if (opponents.length === 0 || opponents.some(isPresent)) return opponents.length > 0
    const agrees = (peer: string): boolean =>
      peer === this.#options.nodeId ||
      (isPresent(peer) && this.#gossip!.factsOf(peer).digest_check?.verdict === 'equal')
    return voters.filter(agrees).length <= voters.length / 2
  }

  /** Most voters agree with each other, and not with this node. */
  get isOutnumbered(): boolean {
    return this.#hearing !== null && this.#areMajority(this.#differing)
  }

  /** A peer with another history. This node keeps its store, and only an operator can go on from here. */
  get divergedFrom(): string | null {
    const split = this.#hearing?.isSplit ? this.#differing[0] : undefined
    return this.#verdict ?? this.#options.refusedLeader() ?? split ?? null
  }

  /**
   * Two histories can have other entries at the same index and term, and Raft would splice them. So such a
   * node takes no part in it for as long as it has this store.
   */
  get hasWithdrawn(): boolean {
    return this.#verdict !== null && !this.#options.isRebuilding()
  }

  /** By the newest reports: nothing that this node has derived from its store may count for others. */
  isContested(): boolean {
    if (this.#gossip !== null) this.#review()
    return this.isInDoubt || this.isOutnumbered
  }

  own(): unknown {
    this.#review()
    if (this.#hearing === null || this.#options.isRebuilding()) return undefined
    const { doubled, ownLeads } = this.#hearing
    // Only the leader's own audit can show whether it has those ids twice, too.
    const refused = doubled ? this.#options.refusedLeader() : null
    const differs = refused === null ? this.#differing : [...this.#differing, refused]
    return { differs, doubled, leads: ownLeads.splice(0, LEADS_PER_REPORT) }
  }

  hasNews(): boolean {
    return (this.#hearing?.ownLeads.length ?? 0) > 0
  }

  heard(peer: string, message: unknown): void {
    const statement = message === undefined ? undefined : statementSchema.safeParse(message).data
    if (statement === undefined) this.#statements.delete(peer)
    else this.#statements.set(peer, statement)
    this.#review()
    if (this.#hearing?.doubled === null && this.#opponents.includes(peer))
      this.#hearing.givenLeads.push(...(statement?.leads ?? []))
  }

  #review(): void {
    const { nodeId, members, store, generation, isRebuilding, monotonicMs } = this.#options
    if (generation() !== this.#generation) this.#reset()
    if (isRebuilding()) return
    const peers = members().filter((peer) => peer !== nodeId)
    this.#differing = peers.filter((peer) => this.#differsFrom(peer))
    const refused = this.#options.refusedLeader()
    const opponents = peers.filter(
      (peer) => peer === refused || this.#differing.includes(peer) || this.#accuses(peer, nodeId),
    )
    // An audit vouches only for what was stored when it began.
    if (opponents.some((peer) => !this.#opponents.includes(peer))) {
      const givenLeads = this.#hearing?.givenLeads ?? []
      this.#hearing = {
        ownLeads: store.recentDuplicates(),
        givenLeads,
        doubled: null,
        auditDueMs: 0,
      }
    }
    this.#opponents = opponents
    if (opponents.length === 0) this.#hearing = null
    if (this.#hearing === null) return
    if (this.#hearing.doubled !== null) this.#judge(this.#hearing, this.#hearing.doubled)
    else if (monotonicMs() >= this.#hearing.auditDueMs) void this.#audit(this.#hearing)
  }

  #reset(): void {
    this.#generation = this.#options.generation()
    this.#rebuiltMs = this.#options.monotonicMs()
    this.#verdict = null
    this.#statements.clear()
    this.#differing = this.#opponents = []
    this.#hearing = null
  }

  #differsFrom(peer: string): boolean {
    const { report, digest_check: check } = this.#gossip!.factsOf(peer)
    if (check?.verdict !== 'differs' || report?.rebuilding) return false
    return this.#options.monotonicMs() - check.age_ms > this.#rebuiltMs
  }

  #accuses(peer: string, other: string): boolean {
    return this.#statements.get(peer)?.differs.includes(other) ?? false
  }

  async #audit(hearing: Hearing): Promise<void> {
    const { store, monotonicMs } = this.#options
    hearing.auditDueMs = Number.POSITIVE_INFINITY
    const step = store.audit()
    try {
      while (this.#hearing === hearing && hearing.doubled === null)
        hearing.doubled = await step(hearing.givenLeads.splice(0, LEADS_PER_REPORT))
    } catch {
      // Damage has been reported, and begins a rebuild. The node stays in doubt until then.
      hearing.auditDueMs = monotonicMs() + AUDIT_AGAIN_MS
    }
  }

  /**
   * The copy of a store that has accepted an id twice passes its audit, but has the id at two positions.
   * So the numbers decide. An id that all nodes have twice counts against none. A peer's word alone
   * is not enough: it may be about an earlier disk of this node.
   */
  #judge(hearing: Hearing, doubled: number): void {
    const { voters, monotonicMs, refusedLeader, onLost, onDiverged } = this.#options
    const doubledAt = (peer: string): number =>
      this.#statements.get(peer)?.doubled ?? Number.POSITIVE_INFINITY
    const better = [...this.#differing, refusedLeader()].find(
      (peer) => peer !== null && voters().includes(peer) && doubledAt(peer) < doubled,
    )
    if (better && monotonicMs() - this.#lostMs >= GIVES_WAY_AGAIN_MS) {
      this.#lostMs = monotonicMs()
      onLost(new StoreDamagedError(`this node stores an event twice that ${better} stores once`))
      return
    }
    const intact = this.#differing.filter(
      (peer) => voters().includes(peer) && doubledAt(peer) === doubled,
    )
    hearing.isSplit =
      intact.length > voters().length / 2 && intact.length >= OUTNUMBERING_VOTERS_MIN
    if (this.#verdict !== null || !this.#areMajority(intact)) return
    this.#verdict = intact[0]!
    onDiverged(this.#verdict)
  }

  #areMajority(peers: readonly string[]): boolean {
    const voters = this.#options.voters()
    const against = peers.filter((peer) => voters.includes(peer))
    return against.some((peer) => {
      const { length } = against.filter(
        (other) => !this.#accuses(peer, other) && !this.#accuses(other, peer),
      )
      return length > voters.length / 2 && length >= OUTNUMBERING_VOTERS_MIN
    })
  }
}
