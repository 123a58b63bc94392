// Runs one member of a Raft cluster. The code in core/ only decides what must be done. The replica
// does it: it writes the log, sends messages to the other nodes, and gives committed entries to the
// state machine (raft/README.md, "The loop").

import { Applying } from './applying.ts'
import { Checkpoints } from './checkpoints.ts'
import { Raft } from './core/raft.ts'
import type {
  AppendTask,
  ApplyTask,
  BulkMessage,
  Bytes,
  Checkpoint,
  Entry,
  Glance,
  Identity,
  Index,
  LocalMessage,
  NodeId,
  PeerMessage,
  ProposalId,
  ReadTask,
  Ready,
  Status,
  WireMessage,
} from './core/types.ts'
import { clusterNameOf } from './core/voters.ts'
import { type LoadedLog, StateDamagedError } from './ports.ts'
import { Rebuild, type Rebuilt } from './rebuild.ts'
import { hasLostLog, type Redone, redo } from './redo.ts'
import type { ReplicaOptions } from './replica-options.ts'
import { SnapshotDownload, SnapshotUpload } from './snapshot-transfer.ts'
import { type Committed, OutcomeUnknownError, WaitingCalls } from './waiting-calls.ts'

export interface Proposal<Result> {
  readonly id: ProposalId
  readonly done: Promise<Committed<Result>>
}

export class DiskHangError extends Error {
  override readonly name = 'DiskHangError'
}

const CLIENTS_GONE_TICKS = 5
/** A deposed leader serves its offer until nobody has asked for so many election timeouts. */
const OFFER_IDLE_TIMEOUTS_MAX = 20

export class Replica<Result> {
  readonly #options: ReplicaOptions<Result>
  readonly #raft: Raft
  readonly #upload: SnapshotUpload
  readonly #download: SnapshotDownload
  readonly #checkpoints: Checkpoints
  readonly #calls: WaitingCalls<Result>
  readonly #applying: Applying
  readonly #rebuild: Rebuild
  #ticksWithoutWaiters = 0
  #turnDue = false
  #appendTicks: number | null = null
  #stopped = false
  #joined = false
  readonly #lostEnd: boolean
  #removing: Promise<unknown> = Promise.resolve()
  /** After a restart, the data are old until the entry with this index is applied. */
  readonly redoneAt: Index
  #applied: Index
  #announced: Identity
  #isCheckpointDue = false

  static async open<Result>(options: ReplicaOptions<Result>): Promise<Replica<Result>> {
    const loaded = await options.log.load()
    for (const note of loaded.notes) options.onLogRepair?.(note)
    const { log, stateMachine } = options
    return new Replica(options, loaded, await redo(log, stateMachine, loaded, options))
  }

  private constructor(options: ReplicaOptions<Result>, loaded: LoadedLog, found: Redone) {
    this.#options = options
    const lostEnd = found.lostEnd || hasLostLog(loaded, options)
    this.#raft = new Raft(options.config, { ...loaded, ...found, lostEnd })
    this.#lostEnd = found.lostEnd
    const rebuilt: Rebuilt = {
      glance: () => this.glance(),
      isStopped: () => this.#stopped,
      inApplyOrder: (work) => this.#fatalIfRejected(this.#applying.inOrder(work)),
      logIsSteady: () => this.#removing,
      giveUpDownload: () => this.#download.giveUp(),
      transferLeadership: () => this.transferLeadership(),
      stateLost: () => this.#input({ type: 'StateLost' }),
      stateReplayed: () => this.#checkpoints.stateReplayed(),
    }
    this.#rebuild = new Rebuild(options, rebuilt, found.rebuilding)
    this.redoneAt = found.rebuilding ? 0 : found.commit
    this.#applied = found.rebuilding ? 0 : (found.checkpoint?.index ?? 0)
    this.#announced = loaded.identity
    this.#applying = new Applying({
      ...options,
      isStopped: () => this.#stopped,
      done: ({ seq }) => this.#input({ type: 'ApplyDone', seq }),
    })
    this.#upload = new SnapshotUpload(options, (lacking) => this.#offerSnapshot(lacking))
    this.#download = new SnapshotDownload({
      stateMachine: options.stateMachine,
      stream: options.stream,
      self: options.config.id,
      send: (message) => options.transport.send(message),
      askAgainTicks: options.config.electionTicks,
      inApplyOrder: (work) => this.#applying.inOrder(work),
      readable: () => !this.rebuilding,
      refused: (error) => options.onStateDamaged?.(error),
      diverged: (sender) => options.onSnapshotDiverged?.(sender),
      ended: (checkpoint) => this.#input({ type: 'SnapshotVerified', checkpoint }),
    })
    this.#calls = new WaitingCalls(options.config)
    this.#checkpoints = new Checkpoints({
      stateMachine: options.stateMachine,
      inApplyOrder: (work) => this.#applying.inOrder(work),
      applied: () => this.#applied,
      taken: (checkpoint) => {
        this.#rebuild.checkpointTaken(checkpoint)
        this.#input({ type: 'CheckpointTaken', checkpoint })
      },
      lastBeforeStart: loaded.checkpoint?.index ?? 0,
    })
    if (found.checkpoint === null) this.#checkpoints.stateReplayed()
    if (found.checkpoint === null) this.#rebuild.replays()
  }

  /** Call tick() regularly while join() runs, because tick() reports an error if the disk hangs. */
  async join(): Promise<void> {
    const ready = this.#raft.ready()
    if (ready.append !== null) await this.#append(ready.append)
    if (this.#stopped) return
    if (this.#lostEnd) await this.#applying.inOrder(() => this.#emptyStore())
    this.#options.transport.announce(this.#announced.store, clusterNameOf(this.#announced))
    this.#joined = true
    this.#carryOut({ ...ready, append: null })
    await this.#options.transport.start({
      message: (message) => this.#onMessage(message),
      met: (peer, store) => this.#input({ type: 'PeerMet', peer, store }),
      lost: (peer) => this.#input({ type: 'PeerLost', peer }),
    })
    this.wake()
  }

  async #emptyStore(): Promise<void> {
    const { stateMachine } = this.#options
    await stateMachine.empty({ isAheadOfLog: true })
    if (!this.rebuilding) await stateMachine.redoFrom(null)
  }

  tick(ticks = 1): void {
    if (this.#stopped) return
    this.#ticksWithoutWaiters = this.#options.clientsWait() ? 0 : this.#ticksWithoutWaiters + ticks
    this.#input({
      type: 'ClientsWait',
      clientsWait: this.#ticksWithoutWaiters < CLIENTS_GONE_TICKS,
    })
    for (let tick = 0; tick < ticks && !this.#stopped; tick++) {
      this.#guard(() => this.#raft.tick())
      this.#download.tick()
      if (this.#appendTicks !== null && ++this.#appendTicks > this.#options.diskHangTicks)
        this.#fatal(new DiskHangError('a write to the log has not returned; the disk hangs'))
      this.#rebuild.tick()
    }
    if (!this.#upload.isIdle) this.#mendIfRejected(this.#upload.tick(ticks, this.#isAbandoned))
    this.#mendIfRejected(this.#applying.tick(ticks))
    this.#maybeCheckpoint()
    this.#applying.goOn()
    this.wake()
  }

  propose(data: Bytes): Proposal<Result> {
    if (this.#stopped) throw new OutcomeUnknownError('the replica has stopped')
    const id = this.#raft.propose(data)
    const done = this.#calls.proposal(id)
    this.#applying.goOn()
    this.wake()
    return { id, done }
  }

  /** Stops waiting for a proposal. Returns true if the proposal can never be committed. */
  abandon(id: ProposalId): boolean {
    this.#calls.forgetProposal(id)
    return this.#raft.abandon(id)
  }

  /** For a linearizable read: wait with whenApplied() for the returned index, and then read. */
  async readIndex(signal: AbortSignal): Promise<Index> {
    signal.throwIfAborted()
    if (this.#stopped) throw new OutcomeUnknownError('the replica has stopped')
    const readId = this.#raft.readIndex()
    const index = this.#calls.read(readId, signal, () => this.#raft.cancelRead(readId))
    this.wake()
    return index
  }

  async whenApplied(index: Index, signal: AbortSignal): Promise<void> {
    if (this.#applied >= index) return
    signal.throwIfAborted()
    if (this.#stopped) throw new OutcomeUnknownError('the replica has stopped')
    const applied = this.#calls.untilApplied(index, signal)
    this.#applying.goOn()
    return applied
  }

  /** Resolves when the replay after the start is over. In a rescue, damage may end it early. */
  whenRedone(): Promise<void> {
    const redone = this.whenApplied(this.redoneAt, new AbortController().signal)
    return Promise.race([redone, this.#rebuild.whenHalted()])
  }

  status(): Status {
    return this.#raft.status(this.#applied)
  }

  glance(): Glance {
    return this.#raft.glance(this.#applied)
  }

  /** For a backup: begins to read all data, as for a follower. readChunk() returns the parts. */
  async offer(): Promise<Checkpoint> {
    let offer: Checkpoint | null = null
    await this.#applying.inOrder(async () => {
      offer = this.#options.stateMachine.offer()
    })
    if (offer === null) throw new OutcomeUnknownError('the replica has stopped')
    return offer
  }

  readChunk(offer: Checkpoint, after: number): Promise<{ next: number; data: Bytes }> {
    const reading = this.#upload.read(offer, after)
    this.#mendIfRejected(reading)
    return reading
  }

  get rebuilding(): boolean {
    return this.#rebuild.isUnderWay
  }

  get isDownloading(): boolean {
    return this.#download.busy
  }

  /** The leader whose log or snapshot contradicts what this node has applied (rule 14). */
  get divergedFrom(): NodeId | null {
    return this.#raft.forkedLeader ?? this.#download.divergedFrom
  }

  /** Frees the room of a snapshot whose transfer has stopped. */
  discardDownload(): void {
    this.#fatalIfRejected(this.#download.discard())
  }

  get idle(): boolean {
    return this.#appendTicks === null && !this.#turnDue
  }

  setDiskLow(low: boolean): void {
    this.#input({ type: 'DiskSpace', low })
    if (low) this.#fatalIfRejected(this.#download.yieldRoom())
  }

  transferLeadership(to?: NodeId): boolean {
    this.wake()
    return this.#raft.transferLeadership(to)
  }

  found(): boolean {
    this.wake()
    return this.#raft.found()
  }

  setLearners(nodes: readonly NodeId[]): void {
    this.#input({ type: 'Learners', nodes })
  }

  changeVoters(change: 'add' | 'remove', node: NodeId): boolean {
    this.wake()
    return this.#raft.changeVoters(change, node)
  }

  checkpointSoon(): void {
    this.#isCheckpointDue = true
  }

  /**
   * Call this when the state machine has met damage in a read. Until its state is whole again,
   * `rebuilding` is true.
   */
  stateDamaged(error: StateDamagedError): void {
    this.#rebuild.begin(error)
  }

  async checkpoint(): Promise<void> {
    if (!this.#stopped && !this.rebuilding) await this.#checkpoints.take()
  }

  /** For entries that are applied. */
  readLog(from: Index, to: Index, bytesMax: number): Promise<readonly Entry[] | 'compacted'> {
    return this.#options.log.read(from, to, bytesMax)
  }

  /** Takes the entries up to `index` out of all files (raft/README.md, "Erasing the log"). */
  async eraseLogThrough(index: Index): Promise<'erased' | 'needsCheckpoint' | 'refused'> {
    const { log, isRescue, isStateDisputed } = this.#options
    const { backing } = this.#rebuild
    const mayBeLastCopy = backing === 'damaged' || this.divergedFrom !== null || isStateDisputed?.()
    if (this.#stopped || isRescue || mayBeLastCopy || index > this.#applied) return 'refused'
    if (backing === 'needsCheckpoint' && index >= this.glance().firstIndex) return backing
    const erased = this.#shortenLog(log.eraseThrough(index))
    this.#fatalIfRejected(erased)
    await erased
    return this.glance().firstIndex > index ? 'erased' : 'needsCheckpoint'
  }

  async stop(): Promise<void> {
    if (this.#stopped) return
    this.#stopped = true
    this.#rebuild.stop()
    this.#calls.stop()
    await this.#options.transport.close()
    await this.#applying.whenIdle()
    await this.#checkpoints.whenIdle()
  }

  #onMessage(message: WireMessage): void {
    this.#options.beforeMessage?.()
    if (this.#stopped || this.#options.hasWithdrawn?.()) return
    const send = (answer: BulkMessage) => this.#options.transport.send(answer)
    if (message.type === 'PiecesAsk')
      this.#mendIfRejected(this.#upload.askedForPieces(message, send))
    else if (message.type === 'Piece') this.#fatalIfRejected(this.#download.piece(message))
    else this.#input(message)
    // A long poll may have begun since the last apply, and this message may commit its news.
    if (this.#options.clientsWait()) this.#applying.goOn()
  }

  #input(message: PeerMessage | LocalMessage): void {
    if (this.#stopped) return
    this.#guard(() => this.#raft.step(message))
    this.wake()
  }

  /** Plans a turn, unless one is planned already. */
  wake(): void {
    if (this.#turnDue || this.#stopped || !this.#joined) return
    this.#turnDue = true
    this.#options.schedule(() => {
      if (!this.#stopped) this.#options.beforeTurn?.()
      this.#turnDue = false
      if (!this.#stopped) this.#guard(() => this.#carryOut(this.#raft.ready()))
    })
  }

  #carryOut(ready: Ready): void {
    if (!this.#options.hasWithdrawn?.())
      for (const message of ready.messages) this.#options.transport.send(message)
    if (ready.append !== null) this.#fatalIfRejected(this.#append(ready.append))
    // The entries in `apply` come after the snapshot, so restore the snapshot first.
    if (ready.restore !== null) this.#restore(ready.restore)
    if (ready.apply !== null) this.#apply(ready.apply)
    for (const task of ready.reads) this.#fatalIfRejected(this.#readEntries(task))
    for (const offer of ready.offers) this.#fatalIfRejected(this.#offerSnapshot(offer))
    if (ready.install !== null) this.#fatalIfRejected(this.#download.begin(ready.install))
    if (ready.removeBefore !== null) this.#fatalIfRejected(this.#removeBefore(ready.removeBefore))
    for (const { readId, index } of ready.readStates) this.#calls.settleRead(readId, index)
    for (const id of ready.unknownProposals) this.#calls.loseProposal(id)
    if (this.#options.onTrace !== undefined)
      for (const event of ready.trace) this.#options.onTrace(event)
    this.#options.onTurn?.()
  }

  async #append(task: AppendTask): Promise<void> {
    this.#appendTicks = 0
    // A rescue only assumes that its whole log is committed.
    const write = this.#options.isRescue ? { ...task, commit: 0 } : task
    await this.#options.log.append(write)
    this.#appendTicks = null
    if (this.#stopped) return
    if (task.identity !== null) this.#announce(task.identity)
    for (const message of task.thenSend) this.#options.transport.send(message)
    if (task.checkpoint !== null) this.#recorded(task.checkpoint)
    this.#input({ type: 'AppendDone', seq: task.seq })
  }

  #announce(identity: Identity): void {
    const { store, members } = identity
    if (store === this.#announced.store && members === this.#announced.members) return
    this.#announced = identity
    this.#options.transport.announce(store, clusterNameOf(identity))
  }

  #recorded(checkpoint: Checkpoint): void {
    const { stateMachine } = this.#options
    this.#rebuild.checkpointRecorded(checkpoint)
    this.#mendIfRejected(this.#applying.inOrder(() => stateMachine.recorded(checkpoint.index)))
  }

  #apply(task: ApplyTask): void {
    const applied = this.#applying.inOrder(async () => {
      try {
        if (this.#rebuild.isImpossible)
          await this.#rebuild.applyUntilDamage(task.entries, (entry) => this.#applyEntries([entry]))
        else await this.#applyEntries(task.entries)
      } catch (error) {
        if (!(error instanceof StateDamagedError)) throw error
        if (!(await this.#rebuild.run(error))) throw error
        await this.#applyEntries(task.entries)
      }
      this.#applying.finished(task)
      this.wake() // runs onTurn(), which sends the new data to subscribers
    })
    this.#fatalIfRejected(applied)
  }

  async #applyEntries(entries: readonly Entry[]): Promise<void> {
    const { stateMachine } = this.#options
    if (this.#rebuild.awaitsSnapshot) {
      // The snapshot will contain these entries.
      for (const entry of entries) this.#calls.loseResult(entry)
      return
    }
    const results = await stateMachine.apply(entries)
    // Clients get their answers before the results are stored. This is safe: the entries are
    // durable in the log, a restart applies them again, and reads wait for the store.
    for (const [i, entry] of entries.entries())
      this.#calls.settleProposal(entry, results[i] as Result)
    await this.#applying.storeIfMuch(entries)
    this.#appliedTo(entries.at(-1)!.index)
  }

  #restore(checkpoint: Checkpoint): void {
    const restored = this.#applying.inOrder(async () => {
      this.#checkpoints.snapshotRestored(checkpoint.index)
      try {
        await this.#options.stateMachine.restore(checkpoint)
      } catch (error) {
        if (!(error instanceof StateDamagedError)) throw error
        this.#applied = checkpoint.index // The core goes on from there.
        if (!(await this.#rebuild.run(error))) throw error
        if (this.#rebuild.awaitsSnapshot) return
      }
      this.#rebuild.snapshotRestored()
      this.#appliedTo(checkpoint.index)
    })
    this.#fatalIfRejected(restored)
  }

  /** Waits until this node has restored its own data. Before that, the snapshot would be empty. */
  #offerSnapshot({ peer, session }: Ready['offers'][number]): Promise<void> {
    return this.#applying.inOrder(async () => {
      const checkpoint = this.#upload.offer(peer, session)
      this.#input({ type: 'OfferReady', peer, session, checkpoint })
    })
  }

  readonly #isAbandoned = (peer: NodeId, ticksSinceAsked: number): boolean =>
    ticksSinceAsked > OFFER_IDLE_TIMEOUTS_MAX * this.#options.config.electionTicks &&
    !this.status().peers.some(({ node, state }) => node === peer && state === 'snapshot')

  #appliedTo(applied: Index): void {
    this.#applied = applied
    this.#download.applied(applied)
    this.#calls.settleApplied(applied)
  }

  async #readEntries(task: ReadTask): Promise<void> {
    const { peer, session, from } = task
    const entries = await this.#options.log.read(from, task.to, task.bytesMax)
    const { beforeOldEntries } = this.#options
    if (beforeOldEntries && !this.glance().voters.includes(peer)) await beforeOldEntries(task)
    this.#input({ type: 'ReadDone', peer, session, from, entries })
  }

  async #removeBefore(index: Index): Promise<void> {
    if (!this.#rebuild.allowsRemovingBefore(index)) return
    await this.#shortenLog(this.#options.log.removeBefore(index))
  }

  #shortenLog(removal: Promise<Index>): Promise<void> {
    const told = removal.then((first) => this.#input({ type: 'LogTrimmed', first }))
    const before = this.#removing
    this.#removing = told.catch(() => undefined).then(() => before)
    return told
  }

  #maybeCheckpoint(): void {
    if (this.rebuilding) return
    const { log, checkpointBytes } = this.#options
    // A restart that had entries to apply again would drop what has arrived of a snapshot.
    const isDue = this.#isCheckpointDue || this.#download.busy
    if (!isDue && log.bytesSinceCheckpoint() < checkpointBytes) return
    if (!this.#checkpoints.mayTake) return
    this.#isCheckpointDue = false
    this.#mendIfRejected(this.#checkpoints.take())
  }

  #guard(work: () => void): void {
    try {
      work()
    } catch (error) {
      this.#fatal(error)
    }
  }

  /** For work that may still use the old state while a new one is built. */
  #mendIfRejected(work: Promise<unknown>): void {
    work.catch((error) => {
      if (error instanceof StateDamagedError) this.stateDamaged(error)
      else this.#fatal(error)
    })
  }

  #fatalIfRejected(work: Promise<void>): void {
    work.catch((error) => {
      if (error instanceof StateDamagedError && !this.rebuilding) this.stateDamaged(error)
      else this.#fatal(error)
    })
  }

  #fatal(error: unknown): void {
    if (this.#stopped) return
    this.#stopped = true
    this.#options.onFatal(error)
  }
}
