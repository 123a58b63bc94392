// Turns the call of an operator into a wish in the log. What only links and reports can tell, who is
// connected and who is away, is decided here and goes into the op, so that every replica applies the same.

import type { Founding, MemberChange } from '../../../client/contract/api/members.ts'
import { SekaliError } from '../../../client/errors.ts'
import { shardConflict, shardMark } from '../../config/shard.ts'
import type { Node, Quorum } from '../../front/api.ts'
import type { Guard } from '../../front/http/env.ts'
import { RecordsService } from '../../front/http/records-service.ts'
import { waitForEarlierWrites } from '../../front/http/wait.ts'
import type { WaitingNode } from '../../peers/peer-addresses.ts'
import { MembersMachine } from './members-machine.ts'
import { type Known, MEMBERS, type MembersOp } from './ops.ts'

/** The leader's verdict on a node that has just become ready reaches a follower within this time. */
const VERDICT_MS = 1_000
const VERDICT_LOOK_MS = 50

const NO_FIRST_LEADER = 'the founding has begun, but there is no leader yet; repeat the request'

export class MembersService extends RecordsService<MembersOp, MembersMachine, Node> {
  constructor(node: Node) {
    super(MEMBERS, MembersMachine, node)
  }

  /** Resolves when the cluster has a leader. `onBegun` is called only if this call founds it. */
  async found(onBegun: () => void): Promise<Founding> {
    const { backend } = this.node
    const refusal = backend.founding.begin()
    if (refusal?.code === 'not_connected') throw refusal
    if (refusal === null) onBegun()
    // A node with data may be about to elect a leader, or may just have founded the cluster itself.
    if (await backend.linearize(this.deadline())) return { outcome: refusal ? 'exists' : 'founded' }
    throw refusal ?? new SekaliError('outcome_unknown', NO_FIRST_LEADER)
  }

  async add(id: string, guard: Guard): Promise<MemberChange> {
    const { backend, view } = this.node
    await waitForEarlierWrites(backend, this.deadline())
    const known = this.#known()
    const wish = this.machine.all.get(id)?.wish ?? (Object.hasOwn(known, id) ? 'member' : null)
    if (wish === 'member') return this.#addAgain(id, guard)
    const waiting = view.waiting()
    const newcomer = waiting.find(({ node_id }) => node_id === id)
    if (wish === null && newcomer !== undefined) this.#refuseOtherShard(newcomer)
    const peerUrl = newcomer?.peer_url ?? null
    if (wish === null && peerUrl === null) {
      const others = waiting.map(({ node_id }) => node_id).join(', ') || 'none'
      throw new SekaliError('not_connected', `${id} is not connected; nodes that wait: ${others}`)
    }
    await this.ask({ type: 'add', node: id, peerUrl, known }, guard)
    return this.#stateOf(id)
  }

  async remove(id: string, guard: Guard): Promise<MemberChange> {
    await waitForEarlierWrites(this.node.backend, this.deadline())
    const { voters, away } = await this.#quorumWithout(id)
    await this.ask({ type: 'remove', node: id, known: this.#known(), voters, away }, guard)
    return this.#stateOf(id)
  }

  /** A member that is away and has lost its disk may come back from another address. */
  async #addAgain(id: string, guard: Guard): Promise<MemberChange> {
    const { backend, view } = this.node
    const returning = view.duplicates().find(({ node_id }) => node_id === id)
    const isAway = backend.members().some((one) => one.node_id === id && one.health === 'away')
    // Otherwise no record is written: the first one would make four founders demote a voter.
    if (returning !== undefined && isAway) {
      this.#refuseOtherShard(returning)
      await this.ask(
        { type: 'add', node: id, peerUrl: returning.peer_url, known: this.#known() },
        guard,
      )
    }
    return this.#stateOf(id)
  }

  async #quorumWithout(id: string): Promise<Quorum> {
    const { backend, monotonicMs } = this.node
    for (const endMs = monotonicMs() + VERDICT_MS; ;) {
      const quorum = backend.quorum(id)
      const members = backend.members().filter((one) => one.node_id !== id)
      const mayBeStale = members.some(({ health }) => health !== 'healthy' && health !== 'away')
      if (!mayBeStale || monotonicMs() >= endMs || backend.unready().length > 0) return quorum
      await new Promise<void>((next) => backend.at(monotonicMs() + VERDICT_LOOK_MS, next))
    }
  }

  /** Its links would carry no `Invite`, so it would be a learner for ever. */
  #refuseOtherShard({ node_id: id, shard: mark }: WaitingNode): void {
    const own = { mark: shardMark(this.node.shard), isEmpty: false }
    const conflict = shardConflict(own, { mark, isEmpty: true })
    if (conflict === null) return
    const { field, text } = conflict
    throw new SekaliError('not_connected', `${id} ${text}; correct it, and restart ${id}`, {
      field,
    })
  }

  #known(): Known {
    const members = this.node.backend.members()
    return Object.fromEntries(members.map(({ node_id, peer_url }) => [node_id, peer_url || null]))
  }

  #stateOf(id: string): MemberChange {
    const { voters, mayFail } = this.node.backend.quorum()
    const wish = this.machine.all.get(id)?.wish ?? 'member'
    const membership = wish !== 'member' ? wish : voters.includes(id) ? 'voter' : 'learner'
    return { node_id: id, membership, voters: [...voters], may_fail: mayFail }
  }
}
