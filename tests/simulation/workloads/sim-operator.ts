// Operators who add and remove nodes: through any node, twice, at the same time, and with whatever
// that node believes about the others. They steer towards a size, and then towards another one.
//
// They keep to the world's rules (faults.ts): while a node lacks data, they leave a majority without
// it. When one of two voters loses its disk (copy-faults.ts), the run ends without the liveness phase.

import { SekaliError } from '../../../client/errors.ts'
import {
  MEMBERS,
  MembersMachine,
  type MembersOp,
} from '../../../node/capabilities/members/index.ts'
import type { NodeId } from '../../../raft/core/types.ts'
import { broken } from '../checks/broken.ts'
import { changesVoters } from '../checks/configs.ts'
import { converged } from '../checks/converged.ts'
import type { Observed, Observer } from '../checks/observer.ts'
import type { SimCluster } from '../world/sim-cluster.ts'
import { peerUrlOf } from '../world/sim-dialling.ts'
import type { SimNode } from '../world/sim-node.ts'
import type { Stream } from '../world/stream.ts'
import { MS, SECOND } from '../world/world.ts'

export interface Changes {
  /** Machines that may be added. */
  readonly spares: readonly NodeId[]
  /** Mean pause between two wishes. */
  readonly thinkUs: number
  /** Links refuse a removed node, and it ends. Otherwise it runs on, and Raft alone must bear it. */
  readonly refusesRemoved: boolean
}

const SIZES = [1, 2, 3, 3, 3, 3, 4, 4, 5, 5]
const DEADLINE_MS = 2_000
const TRIES_MAX = 4
/** These promise that the wish is not stored. */
const REFUSALS = new Set(['id_was_removed', 'limit_reached', 'would_lose_majority', 'not_found'])

export class Operator implements Observer {
  readonly #cluster: SimCluster
  readonly #changes: Changes
  readonly #random: Stream
  readonly #unused: SimNode[]
  /** Founders, and nodes for which an `add` was sent. */
  readonly #invited: Set<SimNode>
  /** How many `remove` of each node may have been stored, or may still be. */
  readonly #removals = new Map<SimNode, number>()
  readonly #confirmed = { add: new Set<SimNode>(), remove: new Set<SimNode>() }
  /** An index at which the tombstone of each removed node existed. */
  readonly #removedAt = new Map<SimNode, number>()
  #size: number
  #running = false

  constructor(cluster: SimCluster, changes: Changes) {
    this.#cluster = cluster
    this.#changes = changes
    this.#random = cluster.world.streams.members
    this.#unused = changes.spares.map((id) => cluster.node(id))
    this.#invited = new Set(cluster.nodes)
    this.#size = this.#random.pick(SIZES)
    cluster.isDispensable = (node) => this.#isDispensable(node)
    for (const node of cluster.machines) {
      node.peersWhenEmpty = () => this.#peersOf(node)
      node.onRefused = () => this.#refused(node)
    }
  }

  start(): void {
    this.#running = true
    this.#actSoon()
  }

  stop(): void {
    this.#running = false
  }

  mayLeave(node: SimNode): boolean {
    return (this.#removals.get(node) ?? 0) > 0
  }

  /** All wishes are fulfilled, while removed nodes may still run. Then only members stay in service. */
  async ended(withinUs: number): Promise<void> {
    const cluster = this.#cluster
    const members = () => cluster.leader()?.running?.backend.roll.members ?? []
    const isAtRest = () => {
      const { network, configs } = cluster
      const roll = cluster.leader()?.running?.backend.roll
      if (roll === undefined || network.strays > 0) return false
      const ids = roll.members
      if (ids.some((id) => roll.membershipOf(id) === 'leaving')) return false
      const hadPeers = configs.committed.index > 0 || cluster.plan.members.length > 1
      const due = ids.length === 2 && hadPeers ? 2 : ids.length - 1 + (ids.length % 2)
      if (roll.hasWishes && configs.committed.voters.length !== due) return false
      return converged(ids.map((id) => cluster.node(id)))
    }
    const settle = async () => {
      await cluster.world.until(isAtRest, withinUs, 'the wished members are reached')
      const ids = members()
      const outsiders = cluster.nodes.filter(({ id }) => !ids.includes(id))
      const isQuiet = outsiders.every((node) => (node.status()?.pendingProposals ?? 0) === 0)
      return { ids, outsiders, isQuiet }
    }
    // A request that waits at a removed node may still get through.
    let rest = await settle()
    if (!rest.isQuiet) {
      for (const node of rest.outsiders) if (this.#removedAt.has(node)) cluster.retire(node)
      await cluster.world.run(SECOND)
      rest = await settle()
    }
    for (const node of rest.outsiders) cluster.retire(node)
    this.#judge(rest.ids)
  }

  /** Tombstones are final, and no config names a node after its tombstone. */
  applied(observed: Observed): void {
    const { running } = observed as SimNode
    if (running === null || running.replica.rebuilding) return
    const { appliedIndex } = running.machine
    const { all } = running.backend.machine(MembersMachine)
    for (const node of this.#removals.keys()) {
      const isRemoved = all.get(node.id)?.wish === 'removed'
      const index = this.#removedAt.get(node)
      if (index === undefined) {
        if (isRemoved) this.#removed(node, appliedIndex)
      } else if (!isRemoved && appliedIndex >= index)
        broken('I25', `${observed.id} has lost the tombstone of ${node.id}`)
      if (isRemoved && this.#cluster.configs.committed.voters.includes(node.id))
        broken('I25', `${node.id} has a tombstone, and is a voter`)
    }
  }

  #judge(members: readonly NodeId[]): void {
    const cluster = this.#cluster
    for (const node of cluster.machines) {
      const { id } = node
      const wasMember = cluster.plan.members.includes(id) || this.#confirmed.add.has(node)
      if (members.includes(id)) {
        if (!this.#invited.has(node)) broken('members', `nobody has added ${id}`)
        if (this.#confirmed.remove.has(node)) broken('members', `${id} was removed, and stays`)
      } else if (wasMember && !this.#removedAt.has(node))
        broken('members', `${id} is gone without a tombstone`)
      if (this.#removedAt.has(node) && !this.mayLeave(node))
        broken('members', `${id} is gone, although each removal was refused`)
    }
  }

  // ---- What they do ----

  #actSoon(): void {
    const { world } = this.#cluster
    world.after(this.#random.exponential(this.#changes.thinkUs), 'operator', () => {
      if (!this.#running) return
      world.unsettled()
      this.#act()
      if (this.#random.chance(0.3)) this.#act()
      this.#actSoon()
    })
  }

  #act(): void {
    const random = this.#random
    const any = random.pick([...this.#invited])
    if (random.chance(0.1))
      return this.#wish(this.mayLeave(any) && random.chance(0.5) ? 'remove' : 'add', any)
    const wanted = [...this.#invited].filter((node) => !this.mayLeave(node))
    if (wanted.length === this.#size && random.chance(0.1)) this.#size = random.pick(SIZES)
    // At the right size, a node is replaced, as long as there are spares.
    const isRight = wanted.length === this.#size
    const grows = isRight
      ? this.#unused.length === 0 || random.chance(0.6)
      : wanted.length < this.#size
    if (grows) this.#add(wanted)
    else if (wanted.length > 0) this.#remove(wanted)
  }

  #add(wanted: readonly SimNode[]): void {
    const isFounder = ({ id }: SimNode) => this.#cluster.plan.members.includes(id)
    const unanswered = wanted.find((node) => !isFounder(node) && !this.#confirmed.add.has(node))
    const node = unanswered && this.#random.chance(0.5) ? unanswered : this.#unused.shift()
    if (node === undefined) return
    this.#invited.add(node)
    this.#cluster.commission(node)
    const waitUs = this.#random.exponential(100 * MS)
    this.#cluster.later(waitUs, 'add', () => this.#wish('add', node))
  }

  /** The oldest, so that everybody is replaced; the leader; one that is down; or any. */
  #remove(wanted: readonly SimNode[]): void {
    const random = this.#random
    const troubled = wanted.find((node) => node.running === null || this.#lacksData(node))
    const chosen = random.pick([wanted[0], wanted[0], this.#cluster.leader(), troubled, null])
    this.#wish('remove', chosen ?? random.pick(wanted))
  }

  #wish(type: 'add' | 'remove', node: SimNode, tries = 1): void {
    const cluster = this.#cluster
    if (
      cluster.isSettingBack ||
      cluster.needsRestore ||
      (type === 'remove' && !this.#mayRemove(node))
    )
      return
    const again = () => {
      if (tries < TRIES_MAX)
        cluster.later(this.#random.exponential(300 * MS), type, () =>
          this.#wish(type, node, tries + 1),
        )
    }
    const at = this.#random.pick(this.#random.chance(0.7) ? cluster.voters : cluster.nodes)
    const op = at === undefined || at.isPaused ? null : opAt(at, type, node.id)
    if (op === null) return again()
    cluster.world.trace.note(at.id, `${type} ${node.id}`)
    if (type === 'remove') this.#countRemoval(node, 1)
    if (type === 'remove' && node === cluster.leader())
      cluster.marks.hit('a leader is asked to leave')
    const stored = () => {
      this.#confirmed[type].add(node)
      if (this.#random.chance(0.2)) again()
    }
    const failed = (error: unknown) => {
      if (!(error instanceof SekaliError)) return cluster.world.fail(error)
      cluster.world.trace.note(at.id, `${type} ${node.id}: ${error.code}`)
      if (type === 'remove' && error.code !== 'outcome_unknown') this.#countRemoval(node, -1)
      if (REFUSALS.has(error.code)) cluster.marks.hit('a change of members is refused')
      else again()
    }
    const deadlineMs = cluster.world.nowMs + DEADLINE_MS
    at.running!.backend.request([[MEMBERS, op]], deadlineMs).then(stored, failed)
  }

  #countRemoval(node: SimNode, count: number): void {
    this.#removals.set(node, (this.#removals.get(node) ?? 0) + count)
  }

  /** Its machine runs on, or is switched off and perhaps on again. */
  #removed(node: SimNode, index: number): void {
    const cluster = this.#cluster
    const random = this.#random
    this.#removedAt.set(node, index)
    cluster.excuse(node)
    if (random.chance(0.3)) return
    cluster.later(random.logarithmic(10 * MS, 5 * SECOND), 'switch off', () => {
      cluster.retire(node)
      if (random.chance(0.5)) return
      cluster.later(random.exponential(3 * SECOND), 'switch on', () => cluster.commission(node))
    })
  }

  #refused(node: SimNode): void {
    if (!this.#removedAt.has(node) && !this.mayLeave(node))
      broken('members', `${node.id} is refused as removed, which nobody has asked for`)
    this.#cluster.marks.hit('a removed node is refused and ends')
    this.#cluster.retire(node)
  }

  /** PEERS of a node with an empty directory: the founders, or itself and one voter. */
  #peersOf(node: SimNode): readonly NodeId[] {
    const { plan, configs, machines } = this.#cluster
    const founders = machines.filter(({ id }) => plan.members.includes(id))
    // Strangers are admitted only when the cluster has the log format of members.
    const hasWishes = this.#confirmed.add.size > 0 || configs.all.some(changesVoters)
    if (founders.includes(node) && !(node.hasLost && hasWishes)) return plan.members
    // Founders that have all lost their data would found a second cluster of the same name.
    const isRemembered = founders.includes(node) && founders.some(({ hasLost }) => !hasLost)
    const others = configs.committed.voters.filter((id) => id !== node.id)
    if (others.length === 0 || (isRemembered && this.#random.chance(0.7))) return plan.members
    return [node.id, this.#random.pick(others)]
  }

  // ---- The world's rules ----

  #isOutsider(node: SimNode): boolean {
    return this.#removedAt.has(node) || !this.#invited.has(node)
  }

  #lacksData(node: SimNode): boolean {
    if (this.#isOutsider(node)) return false
    if (node.lacksStore || node.storeDisk.isDamaged || node.running?.replica.rebuilding) return true
    return this.#cluster.amnesiacs.includes(node)
  }

  /** How many other nodes are voters in every config that is possible now, and will stay. */
  #stayingBeside(node: SimNode): number {
    const { voters, configs } = this.#cluster
    const { live } = configs
    const stays = (other: SimNode) =>
      !this.mayLeave(other) && live.every((config) => config.voters.includes(other.id))
    return voters.filter((other) => other !== node && stays(other)).length
  }

  #isDispensable(node: SimNode): boolean {
    if (this.#isOutsider(node)) return true
    const isVoter = this.#cluster.configs.live.every(({ voters }) => voters.includes(node.id))
    return this.#stayingBeside(node) >= (isVoter ? 2 : 3)
  }

  #mayRemove(node: SimNode): boolean {
    const othersLack = this.#cluster.nodes.some((other) => other !== node && this.#lacksData(other))
    return !othersLack || this.#stayingBeside(node) >= 3
  }
}

/** As the route builds it. Null if this node would not take the call. */
function opAt({ running }: SimNode, type: 'add' | 'remove', node: NodeId): MembersOp | null {
  if (running === null || running.replica.glance().leader === null) return null
  const { backend } = running
  const known = backend.roll.peerUrls()
  if (type === 'add') return { type, node, peerUrl: peerUrlOf(node), known }
  const { voters, away } = backend.quorum(node)
  return { type, node, known, voters, away }
}
