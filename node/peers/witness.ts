// Finds out whether another voter has the same events as this node, before a step that must not rest on
// one store: sending a snapshot, or telling a client that an erasure is done (node/README.md, rule 15).

import type { Index } from '../../raft/core/types.ts'
import type { Annex } from './annex.ts'
import { type Gossip, REPORT_FRESH_MS } from './gossip.ts'

/** A voter that says nothing for so long is no witness. The step then goes on without one. */
export const WITNESS_WAIT_MS = REPORT_FRESH_MS

export interface WitnessOptions {
  readonly nodeId: string
  readonly voters: () => readonly string[]
  readonly appliedIndex: () => Index
  readonly digestAt: (index: Index) => string | undefined
  readonly monotonicMs: () => number
}

type Reports = Pick<Gossip, 'attach' | 'factsOf'>

export class Witnesses implements Annex {
  readonly #options: WitnessOptions
  #gossip: Reports | null = null
  /** This node wants the digests of its peers at this index or later. */
  #wanted = { index: 0, isTold: true }
  /** The same, by the peer that waits for this node's digest. */
  readonly #owed = new Map<string, Index>()
  readonly #offers = new Map<string, { index: Index; sinceMs: number }>()

  constructor(options: WitnessOptions) {
    this.#options = options
  }

  join(gossip: Reports): void {
    this.#gossip = gossip
    gossip.attach('witness', this)
  }

  /** True also if no voter could tell. Otherwise it asks them, so call it again. */
  confirm(index: Index, except?: string): boolean {
    const { nodeId, voters, digestAt } = this.#options
    const gossip = this.#gossip
    if (gossip === null) return true
    const checks = voters()
      .filter((peer) => peer !== nodeId && peer !== except)
      .map((peer) => gossip.factsOf(peer))
      .filter(({ linked, report }) => linked && report?.rebuilding !== true)
      .map(({ digest_check }) => digest_check)
    const digest = digestAt(index) ?? null
    const covers = (checked: Index): boolean => checked >= index || digestAt(checked) === digest
    if (checks.length === 0 || checks.some((one) => one?.verdict === 'equal' && covers(one.index)))
      return true
    if (index > this.#wanted.index) this.#wanted = { index, isTold: false }
    return false
  }

  /** A copy would repeat any mistake of this node, and then pass for a second witness. */
  allowSnapshot(receiver: string, index: Index): boolean {
    const nowMs = this.#options.monotonicMs()
    if (this.#offers.get(receiver)?.index !== index)
      this.#offers.set(receiver, { index, sinceMs: nowMs })
    const hasWaited = nowMs - this.#offers.get(receiver)!.sinceMs >= WITNESS_WAIT_MS
    return hasWaited || this.confirm(index, receiver)
  }

  isUrgent(): boolean {
    for (const index of this.#owed.values()) if (index <= this.#options.appliedIndex()) return true
    return !this.#wanted.isTold
  }

  own(): unknown {
    for (const [peer, index] of this.#owed)
      if (index <= this.#options.appliedIndex()) this.#owed.delete(peer)
    if (this.#wanted.isTold) return undefined
    this.#wanted.isTold = true
    return this.#wanted.index
  }

  heard(peer: string, index: unknown): void {
    if (typeof index === 'number') this.#owed.set(peer, index)
  }
}
