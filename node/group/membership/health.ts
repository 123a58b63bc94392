// The one notion of a member's health: the leader replicates to it, and it stores. `may_fail`, the
// alerts, the status page, the refusal of a removal and the reconciler all use it.
//
// Only the leader knows that, so it tells its verdict by gossip. Each voter tells it the members to
// which it has no link, because two followers that cannot talk elect no successor.

import { z } from 'zod'
import { type MemberHealth, memberHealthSchema } from '../../../client/contract/api/state.ts'
import { majority } from '../../../raft/core/quorum.ts'
import type { PeerStatus, Status } from '../../../raft/core/types.ts'
import type { Replica } from '../../../raft/replica.ts'
import type { Quorum } from '../../front/api.ts'
import type { Annex } from '../../peers/annex.ts'
import type { Roll } from './roll.ts'

export interface Trouble {
  readonly health: Exclude<MemberHealth, 'healthy'>
  /** With `unreachable`: the voter that has no link to the member. */
  readonly from?: string | undefined
}

const troubleSchema = z.object({
  health: memberHealthSchema.exclude(['healthy']),
  from: z.string().optional(),
})
const schema = z.object({
  isStopping: z.boolean(),
  unreached: z.array(z.string()),
  verdict: z.array(z.tuple([z.string(), troubleSchema])).optional(),
})
type Told = z.infer<typeof schema>

export interface HealthOptions {
  /** This node has an outbound link to the peer. */
  readonly reaches: (peer: string) => boolean
  /** The peer has a link to this node. */
  readonly linked: (peer: string) => boolean
}

interface Parts {
  readonly replica: Pick<Replica<unknown>, 'status'>
  readonly roll: Roll
  readonly isStopping: () => boolean
}

export class Health implements Annex {
  readonly #options: HealthOptions
  readonly #parts: Parts
  readonly #told = new Map<string, Told>()
  #lastSaid = ''

  constructor(options: HealthOptions, parts: Parts) {
    this.#options = options
    this.#parts = parts
  }

  /** The members that are not healthy. `without`: a node whose links no longer matter. */
  troubles(without?: string): ReadonlyMap<string, Trouble> {
    const status = this.#parts.replica.status()
    const troubles = status.role === 'leader' ? this.#judge(status) : this.#believe(status)
    if (without === undefined) return troubles
    // A verdict names only the first voter that has no link. One that stays may have none either.
    const witnesses = this.#parts.roll.staying.filter((id) => id !== without && !troubles.has(id))
    for (const [id, trouble] of troubles) {
      if (trouble.from !== without) continue
      const from = witnesses.find((witness) =>
        witness === status.id
          ? !this.#options.reaches(id)
          : this.#told.get(witness)?.unreached.includes(id),
      )
      if (from === undefined) troubles.delete(id)
      else troubles.set(id, { ...trouble, from })
    }
    return troubles
  }

  quorum(without?: string): Quorum {
    const { voters, votersMin } = this.#parts.roll
    const troubles = this.troubles(without)
    const copies = majority(voters.length)
    const mayFail = Math.max(0, voters.filter((id) => !troubles.has(id)).length - copies)
    return { voters, votersMin, copies, mayFail, away: [...troubles.keys()] }
  }

  own(): Told {
    const told = this.#toTell()
    this.#lastSaid = JSON.stringify(told)
    return told
  }

  hasNews(): boolean {
    return JSON.stringify(this.#toTell()) !== this.#lastSaid
  }

  heard(peer: string, message: unknown): void {
    const { members } = this.#parts.roll
    for (const id of this.#told.keys()) if (!members.includes(id)) this.#told.delete(id)
    const told = schema.safeParse(message).data
    if (told === undefined) this.#told.delete(peer)
    else this.#told.set(peer, told)
  }

  #toTell(): Told {
    const { replica, roll, isStopping } = this.#parts
    const status = replica.status()
    const unreached = roll.members.filter((id) => id !== status.id && !this.#options.reaches(id))
    const verdict = status.role === 'leader' && { verdict: [...this.#judge(status)] }
    return { isStopping: isStopping(), unreached, ...verdict }
  }

  #judge(status: Status): Map<string, Trouble> {
    const { members, staying } = this.#parts.roll
    const troubles = new Map<string, Trouble>()
    for (const id of members) {
      const peer = status.peers.find(({ node }) => node === id)
      const trouble = id === status.id ? this.#ofLeader(status) : this.#ofFollower(id, peer, status)
      if (trouble !== null) troubles.set(id, trouble)
    }
    for (const from of staying.filter((id) => !troubles.has(id))) {
      for (const id of this.#told.get(from)?.unreached ?? []) {
        // A follower that responds to the leader reaches it, whatever its last report says.
        const isNews = id !== status.id && members.includes(id) && !troubles.has(id)
        if (isNews) troubles.set(id, { health: 'unreachable', from })
      }
    }
    return troubles
  }

  #ofLeader({ isOutpaced, diskLow, clusterFull }: Status): Trouble | null {
    if (this.#parts.isStopping()) return { health: 'stopping' }
    return isOutpaced || (diskLow && !clusterFull) ? { health: 'behind' } : null
  }

  #ofFollower(
    id: string,
    peer: PeerStatus | undefined,
    { id: from, voters }: Status,
  ): Trouble | null {
    const { linked, reaches } = this.#options
    if (linked(id) && !reaches(id)) return { health: 'unreachable', from }
    if (!linked(id) || !peer?.recentlyActive) return { health: 'away' }
    if (voters.includes(id) && !peer.counts) return { health: 'suspect' }
    if (this.#told.get(id)?.isStopping) return { health: 'stopping' }
    return peer.stores ? null : { health: 'behind' }
  }

  /** A lost link shows sooner than a verdict, and a leader of an older release gives none. */
  #believe({ id: self, leader, voters, peers, standing }: Status): Map<string, Trouble> {
    const troubles = new Map(leader === null ? [] : this.#told.get(leader)?.verdict)
    for (const id of this.#parts.roll.members) {
      if (troubles.has(id)) continue
      const isSelf = id === self
      const counts = isSelf ? standing === 'member' : peers.some((p) => p.node === id && p.counts)
      if (!isSelf && !this.#options.linked(id)) troubles.set(id, { health: 'away' })
      else if (leader === null) troubles.set(id, { health: 'no_leader' })
      else if (voters.includes(id) && !counts) troubles.set(id, { health: 'suspect' })
    }
    return troubles
  }
}
