// Holds the term and the vote of this node, and decides what the next write to the disk contains.
// Only one write runs at a time. Changes during a write wait for the next write.
//
// Each write also saves the commit index. Raft does not need that, but it lets a restarted node
// refuse a leader whose disk was rolled back (raft/README.md, rule 16).

import type { RaftConfig, RaftStart } from './config.ts'
import { invariant } from './invariant.ts'
import type { RaftLog } from './log.ts'
import type { Outgoing } from './outgoing.ts'
import type {
  AppendTask,
  Checkpoint,
  HardState,
  Identity,
  Index,
  NodeId,
  PeerMessage,
  Term,
} from './types.ts'

export class Persistence {
  diskLow = false
  #hardState: HardState
  #savedHardState: HardState
  #savedIdentity: Identity
  #savedCommit: Index
  readonly #commitSaveTicks: number
  #unfinished: { task: AppendTask; thenSend: PeerMessage[]; stableAfter: Index } | null = null
  #ticksSinceWriteBegan = 0
  #newestSeq = 0
  #checkpointToWrite: { checkpoint: Checkpoint; base: boolean } | null = null

  constructor({ commitSaveTicks }: RaftConfig, { hardState, identity, savedCommit }: RaftStart) {
    this.#commitSaveTicks = commitSaveTicks
    this.#savedCommit = savedCommit
    this.#hardState = hardState
    this.#savedHardState = hardState
    this.#savedIdentity = identity
  }

  get term(): Term {
    return this.#hardState.term
  }

  get vote(): NodeId | null {
    return this.#hardState.vote
  }

  get isDurable(): boolean {
    return this.#hardState === this.#savedHardState && !this.#unfinished?.task.hardState
  }

  get unfinishedTicks(): number {
    return this.#unfinished === null ? 0 : this.#ticksSinceWriteBegan
  }

  tick(): void {
    this.#ticksSinceWriteBegan++
  }

  enterTerm(term: Term, vote: NodeId | null): void {
    invariant(term > this.#hardState.term, 'term never falls')
    this.#hardState = { term, vote }
  }

  voteFor(node: NodeId): void {
    if (this.vote === node) return
    invariant(this.vote === null, 'one vote in a term')
    this.#hardState = { term: this.term, vote: node }
  }

  save(checkpoint: Checkpoint, base: boolean): void {
    this.#checkpointToWrite = { checkpoint, base }
  }

  take(log: RaftLog, identity: Identity, outgoing: Outgoing): AppendTask | null {
    if (this.#unfinished !== null) return null
    const entries = log.unstable()
    const hardState = this.#hardState === this.#savedHardState ? null : this.#hardState
    const newIdentity = identity === this.#savedIdentity ? null : identity
    const thenSend = outgoing.takeWaiting()
    const allIsDurable =
      !hardState && !newIdentity && !this.#checkpointToWrite && entries.length === 0
    if (allIsDurable) {
      // No message relies on the commit index, so none waits for its write.
      outgoing.sendAll(thenSend.splice(0))
      if (!this.#isSaveDue(log.commit)) return null
    }
    const seq = ++this.#newestSeq
    const { checkpoint = null, base = false } = this.#checkpointToWrite ?? {}
    const task = {
      seq,
      hardState,
      identity: newIdentity,
      checkpoint,
      base,
      entries,
      commit: log.commit,
      thenSend,
    }
    this.#savedCommit = log.commit
    this.#savedHardState = this.#hardState
    this.#savedIdentity = identity
    this.#checkpointToWrite = null
    this.#unfinished = { task, thenSend, stableAfter: log.last.index }
    this.#ticksSinceWriteBegan = 0
    return task
  }

  /** A low disk keeps its reserve for votes, and for the entries that free space. */
  #isSaveDue(commit: Index): boolean {
    const isQuiet = this.#ticksSinceWriteBegan >= this.#commitSaveTicks
    return commit > this.#savedCommit && isQuiet && !this.diskLow
  }

  dropUnsent(): void {
    this.#unfinished?.thenSend.splice(0)
  }

  done(seq: number, log: RaftLog): AppendTask {
    const unfinished = this.#unfinished
    invariant(unfinished?.task.seq === seq, 'appends complete one at a time')
    this.#unfinished = null
    if (unfinished.stableAfter > log.stable) log.setStable(unfinished.stableAfter)
    return unfinished.task
  }

  /**
   * The log has replaced all entries after `index`, but the unfinished write contains the old ones.
   * So after this write, only the entries up to `index` are correct on the disk.
   */
  cutOff(index: Index): void {
    if (this.#unfinished !== null)
      this.#unfinished.stableAfter = Math.min(this.#unfinished.stableAfter, index)
  }
}
