// A simulated cluster: the world, its nodes, their network and the checkers that look at them.
//
// It says what can be done to a cluster and found out about it; what is done, and when, others decide (faults.ts, a
// scenario, a test).

import { NEWEST_LOG_FORMAT } from '../../../node/machine/formats/log-format.ts'
import type { NodeId, StoreId, WireMessage } from '../../../raft/core/types.ts'
import { DIVERGED_PAUSE_TIMEOUTS_MAX } from '../../../raft/snapshot-transfer.ts'
import { NoFalseFork } from '../checks/commit-checks.ts'
import { Configs } from '../checks/configs.ts'
import {
  HealthNeedsBothLinks,
  KeepsTwoCopies,
  ShardsStayApart,
  ShowsNoPast,
} from '../checks/copy-checks.ts'
import { ClearedHasVoted, OnlyTheForgetfulAreSuspected } from '../checks/identity-checks.ts'
import { allInvariants, LeadsOnlyWhoIsHeard } from '../checks/invariants.ts'
import { Marks } from '../checks/marks.ts'
import { VotersChangeByOne } from '../checks/member-checks.ts'
import { MemberMarks } from '../checks/member-marks.ts'
import { LogView, Memories } from '../checks/memory.ts'
import { type Observer, Observers } from '../checks/observer.ts'
import { MatchNeverFalls } from '../checks/progress-checks.ts'
import { LowDisksDoNotFill } from '../checks/room-checks.ts'
import { HandsOverWell } from '../checks/sim-handovers.ts'
import type { Plan } from '../faults/swarm.ts'
import { Trace } from '../run/trace.ts'
import { GOOD_DISK } from './log-probe.ts'
import { SimGossip } from './sim-gossip.ts'
import { loadedFrom } from './sim-image.ts'
import { CLEAR, SimNetwork } from './sim-network.ts'
import { type SimDirectory, SimNode, shownBy } from './sim-node.ts'
import { MS, SECOND, World } from './world.ts'

/**
 * lost: the directory is empty, and its store id new. set back: it is an older copy, or lacks its end, under the old id.
 * damaged: a record is unsound; the next start finds that out.
 */
export type Loss = 'lost' | 'set back' | 'damaged'

export type ImportantWrite = 'vote' | 'checkpoint' | 'base' | 'overwrite'

/** What leaves, what has arrived and, unless its receiver is paused, been taken in, and what begins to be written. */
export interface Look extends Pick<Observer, 'sent' | 'writing' | 'noted'> {
  arrived?(message: WireMessage): void
}

interface Amnesia {
  readonly life: number
  readonly loss: Loss
  /** What its disk held before. */
  readonly had: LogView
  /** What its directory showed when it was next read. */
  found: StoreId | null
}

/** What was to happen while a node is set back waits so long before it looks again. */
const WHILE_SETTING_BACK_US = 50 * MS

export class SimCluster {
  readonly plan: Plan
  readonly world: World
  readonly network: SimNetwork
  readonly memories: Memories
  readonly marks: Marks
  readonly configs: Configs
  /** Founders and spares. */
  readonly machines: SimNode[] = []
  /** The machines in service, whether they are members or not. */
  readonly nodes: SimNode[] = []
  readonly observers: Observers
  /** Nodes whose directory was lost or set back, with the life that found it so. */
  readonly #amnesiacs = new Map<SimNode, Amnesia>()
  /** Faults may strike, and what they broke is mended by their own follow-ups. */
  #safe = false

  constructor(plan: Plan, trace = new Trace()) {
    this.plan = plan
    this.world = new World(plan.seed, trace)
    const ids = [...plan.members, ...(plan.changes?.spares ?? [])]
    this.memories = new Memories(ids)
    this.configs = new Configs(plan.members, this.memories)
    this.marks = new Marks(this.memories, this.nodes)
    this.observers = new Observers(
      this.marks,
      ...allInvariants(this.memories, this.configs, plan),
      new LeadsOnlyWhoIsHeard(this),
      new VotersChangeByOne(this.configs, this.memories, this.world),
      new MatchNeverFalls(),
      new NoFalseFork(),
      new LowDisksDoNotFill(plan),
      new HandsOverWell(this),
      new OnlyTheForgetfulAreSuspected(this.memories),
      new ClearedHasVoted(this.memories),
      new KeepsTwoCopies(this),
      new ShardsStayApart(),
      new ShowsNoPast(),
      new HealthNeedsBothLinks(this),
      this.#watchSuspects(),
      this.#watchWrites(),
    )
    if (plan.changes !== null)
      this.observers.push(new MemberMarks(this.configs, (mark) => this.marks.hit(mark)))
    const byId = new Map<NodeId, SimNode>()
    this.network = new SimNetwork(this.world, ids, {
      sent: (message) => {
        this.observers.sent(byId.get(message.from)!, message)
      },
      dropped: () => {},
      arrived: (message) => {
        for (const look of this.#looks) look.arrived?.(message)
      },
    })
    this.network.weather = plan.network
    this.network.silenceUs = plan.silenceUs
    this.world.graceUs = () => this.#pauseAfterDamageUs()
    const around = {
      world: this.world,
      network: this.network,
      members: plan.members,
      machines: ids,
      changes: plan.changes,
      observers: this.observers,
      settings: plan.settings,
      storeFaults: plan.store,
      damagedChunks: plan.damagedChunks,
      shard: plan.shard,
      sleeps: plan.sleeps,
      logs: plan.logs,
      quickDuplicates: plan.quickDuplicates === true,
      damagesKeys: plan.damagesKeys,
      gossip: new SimGossip(this.world, this.network, this.machines),
      wallMsOf: (id: NodeId) => this.node(id).wallMs,
      lastApplied: () => this.configs.lastApplied.index,
      isReady: (id: NodeId) => this.node(id).isReady,
    }
    for (const [i, id] of ids.entries()) {
      const node = new SimNode(id, { ...around, keepEntries: plan.keepEntries[i] ?? 0 }, plan.disk)
      node.tickRate = plan.tickRates[i] ?? 1
      node.onEnd = () => this.#ended(node)
      byId.set(id, node)
      this.machines.push(node)
      if (plan.abandons) node.newestFormat = NEWEST_LOG_FORMAT
      if (plan.members.includes(id)) this.nodes.push(node)
    }
  }

  /** A node takes a damaged snapshot for a fork, and pauses for twice as long after each. */
  #pauseAfterDamageUs(): number {
    const { damagedChunks, settings } = this.plan
    const pauses = this.machines.some(({ running }) => running?.replica.divergedFrom)
    if (damagedChunks === 0 || !pauses) return 0
    return DIVERGED_PAUSE_TIMEOUTS_MAX * settings.raft.electionTicks * settings.tickUs
  }

  // ---- Who is there ----

  node(id: NodeId): SimNode {
    const node = this.machines.find((candidate) => candidate.id === id)
    if (node === undefined) throw new RangeError(`no node ${id}`)
    return node
  }

  /** Of the committed config, and of those that may still be committed. */
  get voters(): readonly SimNode[] {
    const { live } = this.configs
    return this.nodes.filter(({ id }) => live.some(({ voters }) => voters.includes(id)))
  }

  anyNode(): SimNode {
    return this.world.streams.faults.pick(this.nodes)
  }

  /** Of those that think they lead, the one in the highest term. */
  leader(): SimNode | null {
    let leader: SimNode | null = null
    let highest = -1
    for (const node of this.nodes) {
      const status = node.status()
      if (status?.role !== 'leader' || status.term <= highest) continue
      leader = node
      highest = status.term
    }
    return leader
  }

  // ---- What is done to them ----

  startAll(): void {
    for (const node of this.nodes) this.startSoon(node, this.world.streams.faults.below(50 * MS))
  }

  startSoon(node: SimNode, delayUs: number): void {
    this.world.after(delayUs, 'start', () => {
      if (!this.#keptDown.has(node) && this.nodes.includes(node)) node.start()
    })
  }

  commission(node: SimNode): void {
    if (!this.nodes.includes(node)) this.nodes.push(node)
    node.start()
  }

  /** It is switched off, and neither faults nor clients find it. */
  retire(node: SimNode): void {
    node.crash('kill')
    if (this.nodes.includes(node)) this.nodes.splice(this.nodes.indexOf(node), 1)
  }

  /** It is removed, so whatever it forgets matters to nobody. */
  excuse(node: SimNode): void {
    this.#excused.add(node)
    this.#amnesiacs.delete(node)
  }
  readonly #excused = new Set<SimNode>()

  /** One of two voters has lost its disk. No entry may be lost, but only a restore would go on. */
  needsRestore = false

  /** Whatever changes of members are under way, a majority without this node remains. */
  isDispensable: (node: SimNode) => boolean = () => this.nodes.length > 1

  /** So many publishes reach this node at once: set by whoever has clients. */
  burst: (node: SimNode, publishes: number) => void = () => {}
  /** And one linearizable read. */
  readAt: (node: SimNode) => void = () => {}
  /** An operator erases an event through a node whose positions a lost id has shifted. */
  eraseShifted: (node: SimNode, intact: SimNode, lose: (key: Uint8Array) => boolean) => void =
    () => {}

  /** The next node that begins such a write does not live to hear of it. */
  dieInNext(kind: ImportantWrite, how: 'kill' | 'power'): void {
    this.#trap = { kind, how }
  }
  #trap: { kind: ImportantWrite; how: 'kill' | 'power' } | null = null

  /** The next node that grants a vote forgets that it did, and all else. */
  forgetNextVote(downUs: number): void {
    this.#forgetsVote = { downUs }
  }
  #forgetsVote: { downUs: number } | null = null

  /** The next write that overwrites a tail is durable, and after a while it and all that followed is lost. */
  forgetNextOverwrite(afterUs: number): void {
    this.#forgetsOverwrite = { afterUs }
  }
  #forgetsOverwrite: { afterUs: number } | null = null

  #overwriting(node: SimNode): void {
    if (this.#forgetsOverwrite === null) return
    const { afterUs } = this.#forgetsOverwrite
    this.#forgetsOverwrite = null
    const { durableWrites } = node.logDisk
    this.later(afterUs, 'the disk has lied', () => {
      if (!this.mayBeSetBack(node)) return
      node.crash('power')
      const lost = node.logDisk.durableWrites - durableWrites
      if (lost > 0) this.setBack(node, node.directory(lost))
      this.startSoon(node, this.world.streams.faults.below(SECOND))
    })
  }

  /** A directed fault looks at what happens until it ends that, or the cluster is healed. */
  watch(look: Look): { end(): void } {
    this.#looks.add(look)
    return { end: () => this.#looks.delete(look) }
  }
  readonly #looks = new Set<Look>()

  #watchWrites(): Observer {
    return {
      noted: (observed, event) => {
        for (const look of this.#looks) look.noted?.(observed, event)
      },
      sent: (observed, message) => {
        for (const look of this.#looks) look.sent?.(observed, message)
        if (this.#forgetsVote === null || this.#safe) return
        if (message.type !== 'VoteResp' || !message.granted) return
        const { downUs } = this.#forgetsVote
        this.#forgetsVote = null
        const node = observed as SimNode
        this.later(0, 'vote forgotten', () => {
          if (!this.mayForget(node)) return
          node.crash('power')
          this.forget(node, 'lost', () => node.wipe())
          this.startSoon(node, downUs)
        })
      },
      writing: (observed, write) => {
        for (const look of this.#looks) look.writing?.(observed, write)
        if (this.#safe) return
        const node = observed as SimNode
        const overwrites =
          (write.entries[0]?.index ?? Number.MAX_SAFE_INTEGER) <= this.memories.of(node.id).last
        if (overwrites) this.#overwriting(node)
        const trap = this.#trap
        if (trap === null) return
        const springs = {
          vote: write.hardState !== null,
          checkpoint: write.checkpoint !== null && !write.base,
          base: write.base,
          overwrite: overwrites,
        }
        if (!springs[trap.kind]) return
        this.#trap = null
        const { process } = node
        this.later(this.world.streams.faults.below(2 * MS), 'trap', () => {
          if (node.process !== process) return
          node.crash(trap.how)
          this.startSoon(node, this.world.streams.faults.below(SECOND))
        })
      },
    }
  }

  /**
   * The follow-up of a fault: void once the cluster is healed, and due only when no node is set back, since what such a
   * one has forgotten may be known to a single process; unless it was that fault which set it back, and has more `toDo`.
   */
  later(delayUs: number, label: string, run: () => void, toDo = () => false): void {
    this.world.after(delayUs, label, () => {
      if (this.#safe) return
      if (this.isSettingBack && !toDo()) return this.later(WHILE_SETTING_BACK_US, label, run, toDo)
      this.world.unsettled()
      run()
    })
  }

  /** A supervisor starts it again; if it refuses, somebody takes the damaged directory away, and it begins anew. */
  #ended(node: SimNode): void {
    if (node.down !== 'refused to start')
      return this.startSoon(node, this.world.streams.faults.below(SECOND))
    this.world.after(SECOND, 'operator', () => {
      if (node.down !== 'refused to start') return
      if (!this.mayForget(node)) return this.#ended(node)
      this.forget(node, 'lost', () => node.wipe())
      this.startSoon(node, 0)
    })
  }

  stopCleanly(node: SimNode, downUs: number): void {
    const { process } = node
    node.stop().then(
      () => this.startSoon(node, downUs),
      (error) => {
        if (node.process === process && process.alive) this.world.fail(error)
      },
    )
    this.world.unsettled()
  }

  /** All faults end, for the nodes of the core; the others are cut off, or down, until they are in a core too. */
  heal(core: readonly SimNode[] = this.nodes): void {
    this.world.trace.note('', `heal ${core.map(({ id }) => id).join()}`)
    this.#safe = true
    this.#looks.clear()
    this.network.weather = CLEAR
    this.network.healAll()
    this.#keptDown.clear()
    for (const node of this.nodes) {
      node.setDiskLow(false)
      node.storeDisk.dropDamagedColumns()
      node.correctShard()
      if (!core.includes(node)) this.#leaveBroken(node)
      else {
        node.diskWeather = GOOD_DISK
        node.damagedChunks = 0
        node.resume()
        node.start()
      }
    }
  }
  readonly #keptDown = new Set<SimNode>()

  #leaveBroken(node: SimNode): void {
    if (this.world.streams.faults.chance(0.5)) {
      node.crash('power')
      this.#keptDown.add(node)
    }
    for (const other of this.nodes) {
      if (other === node) continue
      this.network.cut(node.id, other.id)
      this.network.cut(other.id, node.id)
    }
  }

  // ---- Who may forget ----

  /** Losing the store alone costs this node nothing but time, if somebody can refill it. */
  maySuffer(node: SimNode): boolean {
    return this.isDispensable(node) && this.#othersAreSound(node)
  }

  mayForget(node: SimNode): boolean {
    if (this.#amnesiacs.has(node)) return this.#othersAreSound(node)
    return this.#amnesiacs.size === 0 && this.maySuffer(node)
  }

  #othersAreSound(node: SimNode): boolean {
    return this.voters.every((other) => {
      if (other === node) return true
      const isWhole = !other.storeDisk.isDamaged && other.running?.replica.rebuilding === false
      return this.#isMember(other) && isWhole
    })
  }

  /** It says so, and its disk does: what clears a node may wait for a write that hangs, and die with the process. */
  #isMember(node: SimNode): boolean {
    return node.status()?.standing === 'member' && this.memories.of(node.id).member
  }

  /**
   * Only while all can talk to each other and every disk answers: what was forgotten here must be told soon, if it is known
   * there. Nothing else gives a directory away that shows its old id.
   */
  mayBeSetBack(node: SimNode): boolean {
    const sound = (other: SimNode) => !other.isPaused && other.diskWeather === this.plan.disk
    const answers = (other: SimNode) => other.writingForUs < 200 * MS
    return (
      this.mayForget(node) &&
      // With its own log, it would be a member to which a rolling restart has added SHARD.
      node.shardMark === undefined &&
      this.configs.live.length === 1 &&
      this.configs.isVoter(node.id) &&
      this.network.isWhole &&
      this.nodes.every((other) => sound(other) && answers(other))
    )
  }

  get isSettingBack(): boolean {
    for (const { loss } of this.#amnesiacs.values()) if (loss === 'set back') return true
    return false
  }

  /**
   * A node that is down gets this older directory, if its own store or everybody else can show it what it has forgotten.
   * Else too much would be: the disk forgot, and so did a process that had seen it; and whoever knows nothing may be the
   * first to ask for a vote.
   */
  setBack(node: SimNode, older: SimDirectory): void {
    const image = older.log.images.at(-1)
    if (image === undefined) return this.forget(node, 'lost', () => node.putBack(older))
    const left = LogView.of(loadedFrom(image, []))
    const had = this.memories.of(node.id)
    // The voters of an older config may be gone, and the present ones need not know them.
    const then = this.configs.at({ index: left.last, term: left.termAt(left.last)! })
    if (String(then?.voters) !== String(this.configs.committed.voters)) return
    // A copy that knows none of the present stores takes them for another cluster, and needs an operator.
    const isKnown = ({ id }: SimNode) =>
      id !== node.id &&
      (left.pins.get(id) ?? this.memories.of(id).store) === this.memories.of(id).store
    if (this.voters.length > 1 && !this.voters.some(isKnown)) return
    const tells = (other: SimNode) => other === node || this.#canTell(other, node, had, left)
    const isFoundOut = left.lacksApplied(shownBy(older)) || this.voters.every(tells)
    if (left.keeps(had) || isFoundOut) this.forget(node, 'set back', () => node.putBack(older))
  }

  /** It has seen the node promise more than is left there, or has pinned a newer id than is shown there. */
  #canTell(other: SimNode, node: SimNode, had: LogView, left: LogView): boolean {
    const peer = other.status()?.peers.find((candidate) => candidate.node === node.id)
    if (peer === undefined || this.memories.of(other.id).pins.get(node.id) !== had.store)
      return false
    return left.store !== had.store || (peer.seen !== null && left.lacks(peer.seen))
  }

  forget(node: SimNode, loss: Loss, how: () => void): void {
    const had = this.memories.of(node.id).copy()
    node.hasLost = true
    how()
    this.observers.forgot(node)
    if (this.#excused.has(node)) return
    this.#amnesiacs.set(node, { life: node.life + 1, loss, had, found: null })
  }

  get amnesiacs(): readonly SimNode[] {
    return [...this.#amnesiacs.keys()]
  }

  #watchSuspects(): Observer {
    return {
      loaded: (observed, { identity }) => {
        const amnesia = this.#amnesiacs.get(observed as SimNode)
        if (amnesia !== undefined) amnesia.found ??= identity.store
      },
      turned: (observed) => {
        const node = observed as SimNode
        const amnesia = this.#amnesiacs.get(node)
        if (amnesia === undefined || node.life < amnesia.life) return
        const isLearner = node.status()?.leader != null && !this.configs.isVoter(node.id)
        if (isLearner || (this.#isMember(node) && this.#isOver(node, amnesia)))
          this.#amnesiacs.delete(node)
      },
    }
  }

  /**
   * A directory that was set back is cleared under a new id only: it may hold the old entry that cleared its own. But a loss that
   * was mended before anybody told is none any more: the node has promised as much again.
   */
  #isOver(node: SimNode, { loss, had, found }: Amnesia): boolean {
    const left = this.memories.of(node.id)
    if (loss !== 'set back' || left.store !== found) return true
    return !this.nodes.some((peer) => this.#canTell(peer, node, had, left))
  }
}
