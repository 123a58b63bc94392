// Linearizable reads that need no log entry (§6.4 of Ongaro's thesis about Raft). The leader
// answers a read only after a majority has confirmed that it is still the leader.

import { reachedByMajority } from './quorum.ts'
import type { Index, NodeId } from './types.ts'

interface WaitingRead {
  readonly round: number
  readonly index: Index
  readonly from: NodeId
  readonly readId: number
}

export class LeaderReads {
  readonly #beforeFirstCommit: { from: NodeId; readId: number }[] = []
  readonly #waiting: WaitingRead[] = []
  readonly #unanswered = new Set<string>()
  readonly #lastAnsweredRounds = new Map<NodeId, number>()
  round = 0
  roundDue = false

  add(from: NodeId, readId: number, commit: Index | null): void {
    const key = `${from} ${readId}`
    if (this.#unanswered.has(key)) return
    this.#unanswered.add(key)
    if (commit === null) this.#beforeFirstCommit.push({ from, readId })
    else this.#wait(from, readId, commit)
  }

  #wait(from: NodeId, readId: number, commit: Index): void {
    if (!this.roundDue) {
      this.roundDue = true
      this.round++
    }
    this.#waiting.push({ round: this.round, index: commit, from, readId })
  }

  releaseDeferred(commit: Index): void {
    const reads = this.#beforeFirstCommit.splice(0)
    for (const { from, readId } of reads) this.#wait(from, readId, commit)
  }

  acknowledged(node: NodeId, round: number): void {
    if (round > (this.#lastAnsweredRounds.get(node) ?? 0)) this.#lastAnsweredRounds.set(node, round)
  }

  forget(node: NodeId): void {
    this.#lastAnsweredRounds.delete(node)
  }

  takeConfirmed(
    counts: (node: NodeId) => boolean,
    self: NodeId,
    voters: number,
  ): readonly WaitingRead[] {
    if (this.#waiting.length === 0 || this.roundDue) return []
    const answered: number[] = counts(self) ? [this.round] : []
    for (const [node, round] of this.#lastAnsweredRounds) if (counts(node)) answered.push(round)
    const confirmed = reachedByMajority(answered, voters)
    const end = this.#waiting.findIndex((read) => read.round > confirmed)
    const released = this.#waiting.splice(0, end === -1 ? this.#waiting.length : end)
    for (const { from, readId } of released) this.#unanswered.delete(`${from} ${readId}`)
    return released
  }
}

export class OwnReads {
  readonly #resendTicks: number
  readonly #ticksUntilAsked = new Map<number, number>()
  #nextReadId: number

  constructor(life: number, resendTicks: number) {
    this.#resendTicks = resendTicks
    // After a restart, the node uses new ids. So it ignores late answers to its old reads.
    this.#nextReadId = (life % 2 ** 20) * 2 ** 32
  }

  add(): number {
    const readId = this.#nextReadId++
    this.#ticksUntilAsked.set(readId, 0)
    return readId
  }

  has(readId: number): boolean {
    return this.#ticksUntilAsked.has(readId)
  }

  remove(readId: number): boolean {
    return this.#ticksUntilAsked.delete(readId)
  }

  tick(): void {
    for (const [readId, ticks] of this.#ticksUntilAsked)
      if (ticks > 0) this.#ticksUntilAsked.set(readId, ticks - 1)
  }

  askAgain(): void {
    for (const readId of this.#ticksUntilAsked.keys()) this.#ticksUntilAsked.set(readId, 0)
  }

  *takeDue(): Generator<number> {
    for (const [readId, ticks] of this.#ticksUntilAsked) {
      if (ticks > 0) continue
      this.#ticksUntilAsked.set(readId, this.#resendTicks)
      yield readId
    }
  }
}
