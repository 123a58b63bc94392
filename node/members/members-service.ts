// Turns the call of an operator into a wish in the log. What only links and reports can tell, who is
// connected and who is away, is decided here and goes into the op, so that every replica applies the same.

import type { MemberChange } from '../../client/contract/members.ts'
import { SekaliError } from '../../client/errors.ts'
import type { Node } from '../api.ts'
import { shardMark } from '../config/shard.ts'
import { RecordsService } from '../http/records-service.ts'
import { waitForEarlierWrites } from '../http/wait.ts'
import type { WaitingNode } from '../peers/peer-addresses.ts'
import { MembersMachine } from './members-machine.ts'
import { type Known, MEMBERS, MEMBERS_LOG_FORMAT, type MembersOp } from './ops.ts'
import { quorumOf } from './quorum.ts'

export class MembersService extends RecordsService<MembersOp, MembersMachine, Node> {
  constructor(node: Node) {
    super(MEMBERS, MembersMachine, node)
  }

  async add(id: string): Promise<MemberChange> {
    const { backend, view } = this.node
    await waitForEarlierWrites(backend, this.deadline())
    const known = this.#known()
    const wish = this.machine.all.get(id)?.wish ?? (Object.hasOwn(known, id) ? 'member' : null)
    // No record for this: the first one would make a cluster of two or four founders demote a voter.
    if (wish === 'member') return this.#stateOf(id)
    const waiting = view.waiting()
    const newcomer = waiting.find(({ node_id }) => node_id === id)
    if (wish === null && newcomer !== undefined) this.#refuseOtherShard(newcomer)
    const peerUrl = newcomer?.peer_url ?? null
    // Before that format no stranger is admitted, and the proposal is refused with the real reason.
    const admitsStrangers = backend.process().log_format >= MEMBERS_LOG_FORMAT
    if (wish === null && peerUrl === null && admitsStrangers) {
      const others = waiting.map(({ node_id }) => node_id).join(', ') || 'none'
      throw new SekaliError('not_connected', `${id} is not connected; nodes that wait: ${others}`)
    }
    await this.ask({ type: 'add', node: id, peerUrl, known })
    return this.#stateOf(id)
  }

  async remove(id: string): Promise<MemberChange> {
    await waitForEarlierWrites(this.node.backend, this.deadline())
    const { voters, away } = quorumOf(this.node)
    await this.ask({ type: 'remove', node: id, known: this.#known(), voters, away })
    return this.#stateOf(id)
  }

  /** It would commit events of another shard to this log. */
  #refuseOtherShard({ node_id: id, shard: its }: WaitingNode): void {
    const own = shardMark(this.node.shard)
    if (its === own) return
    const [itsShard, ownShard] = [its, own].map((mark) =>
      mark === undefined ? 'no SHARD' : `SHARD=${mark.split(' ')[0]}`,
    )
    const [field, detail] =
      itsShard === ownShard
        ? ['SHARD_PLACES', `${id} has other SHARD_PLACES than this cluster`]
        : ['SHARD', `${id} has ${itsShard}, but this cluster has ${ownShard}`]
    throw new SekaliError('not_connected', `${detail}; correct it, and restart ${id}`, { field })
  }

  #known(): Known {
    const members = this.node.backend.members()
    return Object.fromEntries(members.map(({ node_id, peer_url }) => [node_id, peer_url || null]))
  }

  #stateOf(id: string): MemberChange {
    const { voters, mayFail } = quorumOf(this.node)
    const wish = this.machine.all.get(id)?.wish ?? 'member'
    const membership = wish !== 'member' ? wish : voters.includes(id) ? 'voter' : 'learner'
    return { node_id: id, membership, voters: [...voters], may_fail: mayFail }
  }
}
