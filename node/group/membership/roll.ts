// Who belongs to the cluster, as far as this node knows: the voters from its Raft log, and the
// learners and addresses from the records of node/capabilities/members/.

import type { Replica } from '../../../raft/replica.ts'
import type { MembersMachine } from '../../capabilities/members/index.ts'

export interface RollOptions {
  readonly nodeId: string
  /** PEERS. */
  readonly peerUrls: ReadonlyMap<string, string>
  /** What a connected node says about itself. */
  readonly toldPeerUrlOf?: (id: string) => string | null
  /** An empty node with this id and peer URL has dialled this cluster. */
  readonly isWaitingAt?: (id: string, url: string) => boolean
  /** A node with other founders is connected: it may be a member that has lost its data. */
  readonly hasStrangers?: () => boolean
}

type Source = Pick<Replica<unknown>, 'glance' | 'rebuilding' | 'setLearners' | 'checkpointSoon'>

export type Membership = 'voter' | 'learner' | 'leaving'

export class Roll {
  readonly #options: RollOptions
  readonly #replica: Source
  readonly #wishes: Pick<MembersMachine, 'all'>
  #version: { readonly voters: readonly string[]; readonly wishes: object } | null = null
  #passedOn: MembersMachine['all'] | null = null

  constructor(options: RollOptions, replica: Source, wishes: Pick<MembersMachine, 'all'>) {
    this.#options = options
    this.#replica = replica
    this.#wishes = wishes
  }

  /** False as long as nobody has added or removed a node. */
  get hasWishes(): boolean {
    return this.#wishes.all.size > 0
  }

  /** Replaced at each change. */
  get wishes(): object {
    return this.#wishes.all
  }

  /** Replaced at each change of the wishes or the voters. */
  get version(): object {
    const { voters, wishes } = this
    if (this.#version?.voters !== voters || this.#version.wishes !== wishes)
      this.#version = { voters, wishes }
    return this.#version
  }

  get voters(): readonly string[] {
    return this.#replica.glance().voters
  }

  /** Voters and learners, and always this node. In the order of PEERS until the first wish. */
  get members(): readonly string[] {
    const { nodeId, peerUrls } = this.#options
    const voters = this.voters.filter((id) => !this.isRemoved(id))
    const members = new Set([...voters, ...this.#wished, nodeId].sort())
    if (this.hasWishes) return [...members]
    return [...new Set([...peerUrls.keys(), ...members])].filter((id) => members.has(id))
  }

  /** See votersFor(). Only a cluster that has had a second voter has a config entry. */
  get votersMin(): number {
    const { founders, configIndex } = this.#replica.glance()
    return founders.length > 1 || configIndex > 0 ? 2 : 1
  }

  /** The voters that are not leaving. */
  get staying(): readonly string[] {
    return this.voters.filter((id) => !this.#leaves(id))
  }

  membershipOf(id: string): Membership {
    if (this.#leaves(id)) return 'leaving'
    return this.voters.includes(id) ? 'voter' : 'learner'
  }

  isRemoved(id: string): boolean {
    return this.#wishes.all.get(id)?.wish === 'removed'
  }

  /** It leaves and is no voter any more, so it will soon get no entries. */
  isRetired(id: string): boolean {
    return this.#leaves(id) && !this.voters.includes(id)
  }

  peerUrlOf(id: string): string | null {
    const { peerUrls, toldPeerUrlOf } = this.#options
    return peerUrls.get(id) ?? toldPeerUrlOf?.(id) ?? this.#recordedUrlOf(id)
  }

  /**
   * The records have another address for this node. Its DATA_DIR may be a copy, such as one for
   * staging, and the recorded addresses then lead to the cluster of the original.
   */
  get hasMoved(): boolean {
    const { nodeId, peerUrls } = this.#options
    const recorded = this.#wishes.all.get(nodeId)?.peerUrl ?? null
    return recorded !== null && recorded !== peerUrls.get(nodeId)
  }

  peerUrls(): Record<string, string | null> {
    return Object.fromEntries(this.members.map((id) => [id, this.peerUrlOf(id)]))
  }

  /** Call this regularly once the cluster has the log format of members. */
  tick(): void {
    const { all } = this.#wishes
    if (all === this.#passedOn || this.#replica.rebuilding) return
    if (!this.hasWishes && !this.#options.hasStrangers?.()) return
    this.#passedOn = all
    this.#replica.setLearners(this.#wished)
    // After a power cut, a node applies what follows its checkpoint only when it has a leader, and
    // it needs these addresses to find one.
    this.#replica.checkpointSoon()
  }

  #recordedUrlOf(id: string): string | null {
    const url = this.#wishes.all.get(id)?.peerUrl ?? null
    return url === null || !this.hasMoved || this.#options.isWaitingAt?.(id, url) ? url : null
  }

  get #wished(): string[] {
    return [...this.#wishes.all.keys()].filter((id) => !this.isRemoved(id))
  }

  #leaves(id: string): boolean {
    return (this.#wishes.all.get(id)?.wish ?? 'member') !== 'member'
  }
}
