// Builds a damaged state machine again while the node runs (raft/README.md, "Snapshots"): from the
// log if that still has its first entry, else from a snapshot of the leader.
//
//   whole ──damage──▶ damaged ──▶ handingOver ──▶ replaying ─────────▶ whole
//                        ▲             ├────────▶ awaitingSnapshot ──▶ whole
//                        └─ unmended ◀─┘ it still leads, and only a leader sends snapshots
//
// A rescue has no leader. If its log is compacted, it is `halted` by damage that an apply meets.

import type { Checkpoint, Entry, Glance, Index } from './core/types.ts'
import { namesOf } from './core/voters.ts'
import { LastCopyError, StateDamagedError } from './ports.ts'
import type { ReplicaOptions } from './replica-options.ts'

/** One apply may take a single turn of the event loop. */
const REDO_BYTES = 1024 * 1024

/** If no other node can help now, the replica tries again after this many election timeouts. */
const MEND_AGAIN_TIMEOUTS = 60

type State =
  | { readonly name: 'whole' | 'damaged' | 'replaying' }
  | { readonly name: 'handingOver'; readonly done: () => void }
  /** The state machine is empty. */
  | { readonly name: 'awaitingSnapshot' }
  /** The state stays readable as it was before the entry that could not be applied. */
  | { readonly name: 'halted' }
  /** Nobody has a better copy. Everything that is intact can still be read here. */
  | { readonly name: 'unmended'; readonly error: StateDamagedError; ticks: number }

/** What a rebuild needs of its replica. */
export interface Rebuilt {
  readonly glance: () => Glance
  readonly isStopped: () => boolean
  readonly inApplyOrder: (work: () => Promise<void>) => void
  /** Resolves when the log is no longer being compacted. */
  readonly logIsSteady: () => Promise<unknown>
  readonly giveUpDownload: () => void
  readonly transferLeadership: () => boolean
  readonly stateLost: () => void
  readonly stateReplayed: () => void
}

export class Rebuild {
  readonly #options: ReplicaOptions<unknown>
  readonly #replica: Rebuilt
  readonly #halted = Promise.withResolvers<void>()
  #state: State
  /** Checkpoints up to here describe files that were given up, so they free no log. */
  #replayedTo = -1
  /** The checkpoints since the state was replayed, until the log has one of them. */
  #sinceReplay: WeakSet<Checkpoint> | null = null

  constructor(options: ReplicaOptions<unknown>, replica: Rebuilt, lacksState: boolean) {
    this.#options = options
    this.#replica = replica
    this.#state = { name: lacksState ? 'awaitingSnapshot' : 'whole' }
  }

  get isUnderWay(): boolean {
    const { name } = this.#state
    return name !== 'whole' && name !== 'unmended' && name !== 'halted'
  }

  get awaitsSnapshot(): boolean {
    return this.#state.name === 'awaitingSnapshot'
  }

  /** While the state may be built from the log, the next checkpoint will do. */
  allowsRemovingBefore(index: Index): boolean {
    return !this.isUnderWay && index > this.#replayedTo + 1
  }

  /** Whether the log's checkpoint is of an intact state, so that a start needs no earlier entry. */
  get backing(): 'backed' | 'needsCheckpoint' | 'damaged' {
    if (this.#state.name !== 'whole') return 'damaged'
    return this.#sinceReplay === null ? 'backed' : 'needsCheckpoint'
  }

  /** The state comes from the first entry on, so the log's checkpoint is of other files. */
  replays(): void {
    this.#sinceReplay = new WeakSet()
  }

  checkpointTaken(checkpoint: Checkpoint): void {
    this.#sinceReplay?.add(checkpoint)
  }

  checkpointRecorded(checkpoint: Checkpoint): void {
    if (this.#sinceReplay?.has(checkpoint)) this.#sinceReplay = null
  }

  /** A read has met damage. In a rescue, only that read fails. */
  begin(error: StateDamagedError): void {
    if (this.isUnderWay || this.#replica.isStopped() || this.#options.isRescue) return
    this.#state = { name: 'damaged' }
    this.#replica.inApplyOrder(async () => {
      if (await this.run(error)) return
      this.#state = { name: 'unmended', error, ticks: 0 }
      this.#options.onRebuildPutOff?.()
    })
  }

  /** Call this in apply order. False if no other node can lead; the store then stays as it is. */
  async run(error: StateDamagedError): Promise<boolean> {
    const { stateMachine, onStateDamaged } = this.#options
    const replica = this.#replica
    this.#state = { name: 'damaged' }
    await replica.logIsSteady()
    const { id, voters, firstIndex, pins } = replica.glance()
    const isAlone = voters.length === 1 && voters[0] === id
    if (isAlone && firstIndex > 1) throw new LastCopyError(error, namesOf(pins))
    onStateDamaged?.(error)
    replica.giveUpDownload()
    await this.#handOver()
    if (replica.glance().firstIndex === 1) await this.#replay()
    else if (replica.glance().role === 'leader') return false
    else {
      this.#state = { name: 'awaitingSnapshot' }
      replica.stateLost()
      await stateMachine.empty()
    }
    return true
  }

  /** A rescue with a compacted log has no source for a new state. */
  get isImpossible(): boolean {
    return this.#options.isRescue === true && this.#replica.glance().firstIndex > 1
  }

  /** One by one, so that damage costs no entry before the one that meets it. */
  async applyUntilDamage(entries: readonly Entry[], apply: (entry: Entry) => Promise<void>) {
    for (const entry of entries) {
      if (this.#state.name === 'halted') return
      try {
        await apply(entry)
      } catch (error) {
        if (!(error instanceof StateDamagedError)) throw error
        if (error.leavesPartialState) throw new LastCopyError(error)
        this.#state = { name: 'halted' }
        this.#options.onRescueHalted?.(entry.index, error)
        this.#halted.resolve()
      }
    }
  }

  whenHalted(): Promise<void> {
    return this.#halted.promise
  }

  snapshotRestored(): void {
    this.#sinceReplay = null
    if (this.isUnderWay) this.#state = { name: 'whole' }
  }

  tick(): void {
    const state = this.#state
    if (state.name === 'handingOver' && this.#replica.glance().transferringTo === null) state.done()
    const ticksMax = MEND_AGAIN_TIMEOUTS * this.#options.config.electionTicks
    if (state.name === 'unmended' && ++state.ticks >= ticksMax) this.begin(state.error)
  }

  stop(): void {
    if (this.#state.name === 'handingOver') this.#state.done()
  }

  /** Resolves when another node leads, or when no other node can lead now. */
  #handOver(): Promise<void> {
    return new Promise((done) => {
      if (this.#replica.transferLeadership()) this.#state = { name: 'handingOver', done }
      else done()
    })
  }

  async #replay(): Promise<void> {
    const { stateMachine, log } = this.#options
    const { applied } = this.#replica.glance()
    this.#state = { name: 'replaying' }
    await stateMachine.empty()
    await stateMachine.redoFrom(null)
    for (let next = 1; next <= applied && !this.#replica.isStopped();) {
      const entries = await log.read(next, applied, REDO_BYTES)
      if (entries === 'compacted') throw new Error('the log lost entries while it was read')
      await stateMachine.apply(entries)
      await stateMachine.stored()
      next = entries.at(-1)!.index + 1
    }
    this.#replayedTo = applied
    this.replays()
    this.#replica.stateReplayed()
    this.#state = { name: 'whole' }
  }
}
