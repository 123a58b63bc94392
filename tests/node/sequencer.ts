// Consensus for tests of the API: one order, in this process, without a network or a disk. All else
// is the node's own: each has its state machine and its backend, and answers from its own apply.
//
// It can lose its leader (nothing is proposed) or stall (proposed, not committed): the two ways in
// which a publish may have to wait, with different answers at the deadline.

import type { Backend, Consensus } from '../../node/group/backend.ts'
import type { DedupStateMachine } from '../../node/machine/dedup-state-machine.ts'
import type { EntryResult } from '../../node/machine/formats/results.ts'
import type { Checkpoint, Entry, Glance, ProposalId, Status } from '../../raft/core/types.ts'
import { encodePins } from '../../raft/core/voters.ts'
import type { Proposal } from '../../raft/replica.ts'
import type { ManualClock } from './manual-clock.ts'

/** So small that a few events are more than one part of a backup. */
const CHUNK_BYTES_MAX = 1_000

interface Proposed {
  readonly id: ProposalId
  readonly data: Uint8Array
  /** Index of its entry; null: no leader has taken it yet. */
  index: number | null
}

export class Sequencer {
  readonly replicas: SequencedReplica[] = []
  readonly backends: Backend[] = []
  /** All that was ever proposed, as the log on disk would hold it. */
  readonly entries: Entry[] = []
  readonly clock: ManualClock
  leader: string | null = 'n1'
  term = 1
  #committed = 0
  #stalled = false
  #proposed: Proposed[] = []

  constructor(clock: ManualClock) {
    this.clock = clock
  }

  get committed(): number {
    return this.#committed
  }

  /** Publishes without an outcome, in all nodes. */
  get pending(): number {
    return this.backends.reduce((sum, backend) => sum + backend.pending, 0)
  }

  /** Nodes that say another format than they know, as an older release would; null: no link. */
  readonly otherFormats = new Map<string, number | null>()

  newestFormatOf(node: string): number | null {
    const other = this.otherFormats.get(node)
    if (other !== undefined) return other
    const backend = this.backends.find((one) => one.standing().nodeId === node)
    return backend?.formats.own.max ?? null
  }

  /** What is in the log already was committed in an earlier life. */
  resume(): void {
    this.#committed = this.entries.length
  }

  loseLeader(): void {
    this.leader = null
    this.#moved()
  }

  stall(): void {
    this.#stalled = true
  }

  /** A leader of the next term; all that waited goes on. */
  heal(leader = 'n1'): void {
    this.#stalled = false
    this.leader = leader
    this.term += 1
    this.#turn()
    this.#moved()
  }

  /** Appends a config entry. */
  found(): boolean {
    return false
  }

  changeVoters(voters: readonly string[]): void {
    const data = encodePins(voters.map((node) => ({ node, store: node })))
    const index = this.entries.length + 1
    this.entries.push({ index, term: this.term, type: 'config', proposal: null, data })
    for (const replica of this.replicas) replica.voters = voters
    this.#turn()
  }

  propose(id: ProposalId, data: Uint8Array): void {
    this.#proposed.push({ id, data, index: null })
    queueMicrotask(() => this.#turn())
  }

  /** True: it is in no log and never will be. */
  abandon(id: ProposalId): boolean {
    const found = this.#proposed.find((proposed) => proposed.id === id)
    this.#proposed = this.#proposed.filter((proposed) => proposed !== found)
    return found?.index === null
  }

  #turn(): void {
    if (this.leader === null) return
    for (const proposed of this.#proposed) {
      if (proposed.index !== null) continue
      const { id, data } = proposed
      const index = this.entries.length + 1
      this.entries.push({ index, term: this.term, type: 'normal', proposal: id, data })
      proposed.index = index
    }
    if (!this.#stalled) this.#commit()
  }

  #commit(): void {
    for (const entry of this.entries.slice(this.#committed)) {
      this.#committed = entry.index
      this.#proposed = this.#proposed.filter(({ index }) => index !== entry.index)
      for (const replica of this.replicas) replica.apply(entry)
    }
    this.#moved()
  }

  #moved(): void {
    for (const replica of this.replicas) replica.moved()
  }
}

/** What a backend sees of consensus, over the shared order. */
export class SequencedReplica implements Consensus {
  readonly id: string
  /** What the watch over the disk would have told it. */
  diskLow = false
  /** What the leader would have told it. */
  clusterFull = false
  /** The store was lost and is being filled by a peer. */
  rebuilding = false
  standing: Glance['standing'] = 'member'
  /** Its disk is slower than those of the others. */
  isOutpaced = false
  contestedBy: string | null = null
  awaitsFounding = false
  leaderCommit = 0
  /** After each change, as a replica calls it after each turn. */
  onTurn: () => void = () => {}
  beforeTurn: () => void = () => {}
  readonly #sequencer: Sequencer
  readonly #machine: DedupStateMachine
  readonly #answers = new Map<ProposalId, (result: EntryResult | null) => void>()
  readonly #waiting = new Set<() => void>()
  #queue: Promise<void> = Promise.resolve()
  #applied: number
  #paused: { readonly promise: Promise<void>; readonly resolve: () => void } | null = null

  constructor(id: string, sequencer: Sequencer, machine: DedupStateMachine) {
    this.id = id
    this.#machine = machine
    this.#sequencer = sequencer
    this.#applied = machine.stats().appliedIndex
    sequencer.replicas.push(this)
  }

  transferLeadership(to = this.#sequencer.replicas.find(({ id }) => id !== this.id)?.id): boolean {
    if (this.#sequencer.leader !== this.id || to === undefined) return false
    this.#sequencer.heal(to)
    return true
  }

  wake(): void {
    queueMicrotask(() => this.beforeTurn())
  }

  propose(data: Uint8Array): Proposal<EntryResult> {
    const id: ProposalId = { node: this.id, life: 1, count: 0 }
    const done = new Promise<EntryResult | null>((resolve) => this.#answers.set(id, resolve))
    this.#sequencer.propose(id, data)
    return {
      id,
      done: done.then((result) => ({
        at: { index: this.#applied, term: 1 },
        result: result as EntryResult,
      })),
    }
  }

  abandon(id: ProposalId): boolean {
    this.#answers.delete(id)
    return this.#sequencer.abandon(id)
  }

  /** In order, one at a time. */
  apply(entry: Entry): void {
    this.#queue = this.#queue.then(async () => {
      await this.#paused?.promise
      const [outcome = null] = await this.#machine.apply([entry])
      this.#applied = entry.index
      if (entry.proposal !== null) this.#answers.get(entry.proposal)?.(outcome)
      this.moved()
    })
  }

  moved(): void {
    this.onTurn()
    for (const look of this.#waiting) look()
  }

  /** Committed entries wait from here on, as on a node that lags. */
  pauseApply(): void {
    this.#paused = Promise.withResolvers<void>()
  }

  resumeApply(): void {
    this.#paused?.resolve()
    this.#paused = null
  }

  async settle(): Promise<void> {
    await this.#queue
  }

  async offer(): Promise<Checkpoint> {
    await this.#queue
    return this.#machine.offer()
  }

  readChunk(offer: Checkpoint, after: number) {
    return this.#machine.readChunk(offer, after, CHUNK_BYTES_MAX)
  }

  async readIndex(signal: AbortSignal): Promise<number> {
    await this.#until(() => this.#sequencer.leader !== null, signal)
    return this.#sequencer.committed
  }

  whenApplied(index: number, signal: AbortSignal): Promise<void> {
    return this.#until(() => this.#applied >= index, signal)
  }

  /** Fixed, unless a test sets them. Changes of voters need the real core. */
  voters: readonly string[] = []

  setLearners(): void {}

  checkpointSoon(): void {}

  discardedDownloads = 0

  discardDownload(): void {
    this.discardedDownloads += 1
  }

  glance(): Glance {
    const { leader, term, committed, entries } = this.#sequencer
    return {
      id: this.id,
      role: leader === this.id ? 'leader' : 'follower',
      term,
      leader,
      vote: leader,
      standing: this.standing,
      store: this.id,
      last: { index: entries.length, term },
      firstIndex: 1,
      commit: committed,
      leaderCommit: this.leaderCommit,
      applied: this.#applied,
      pendingProposals: this.#answers.size,
      transferringTo: null,
      founders: this.voters,
      pins: [],
      configIndex: 0,
      voters: this.voters,
      mayChangeVoters: false,
      diskLow: this.diskLow,
      isOutpaced: this.isOutpaced,
      contestedBy: this.contestedBy,
      awaitsFounding: this.awaitsFounding,
      clusterFull: this.clusterFull,
    }
  }

  status(): Status {
    const { replicas, entries } = this.#sequencer
    const peers = replicas.filter((replica) => replica !== this)
    return {
      ...this.glance(),
      peers: peers.map(({ id, isOutpaced, standing }) => ({
        node: id,
        state: 'replicate',
        match: entries.length,
        counts: standing === 'member',
        recentlyActive: true,
        stores: !isOutpaced,
        seen: null,
      })),
    }
  }

  #until(holds: () => boolean, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const look = (): void => {
        if (!holds() && !signal.aborted) return
        this.#waiting.delete(look)
        signal.removeEventListener('abort', look)
        if (signal.aborted) reject(signal.reason)
        else resolve()
      }
      signal.addEventListener('abort', look)
      this.#waiting.add(look)
      look()
    })
  }
}

/** Brings a machine that was just opened to the end of the log, as every start does. */
export async function redo(
  machine: DedupStateMachine,
  checkpoint: Checkpoint | null,
  entries: readonly Entry[],
): Promise<void> {
  await machine.redoFrom(checkpoint)
  await machine.apply(entries.filter((entry) => entry.index > (checkpoint?.index ?? 0)))
}
