// Runs at the leader, and makes the voters follow the wishes of node/members/, one step at a time
// (raft/README.md, "Members"). It stores nothing, so the next leader goes on where this one ends.

import type { Index, Status } from '../../../raft/core/types.ts'
import type { Replica } from '../../../raft/replica.ts'
import type { MembersOp } from '../../members/index.ts'
import { nextStep, type Seat } from './next-step.ts'
import type { Roll } from './roll.ts'

/** A node is caught up if it has what was committed a round ago (thesis §4.2.1). */
const ROUND_MS = 200
/** A silent learner is waited for so long, which is enough for a restart. */
const PATIENCE_MS = 10_000
/** A retired node gets the log so much longer, to respond to the requests that it has taken. */
const RETIRED_MS = 1_000
/** Nobody can publish during a handover, so one that has failed is not repeated at once. */
const HAND_OVER_AGAIN_MS = 3_000

export interface ReconcilerOptions {
  readonly monotonicMs: () => number
  readonly isReady?: (peer: string) => boolean
  readonly patienceMs?: number
}

type Leading = Pick<Replica<unknown>, 'status' | 'changeVoters' | 'transferLeadership'>

interface Parts {
  readonly replica: Leading
  readonly roll: Roll
  readonly propose: (op: MembersOp) => Promise<unknown>
}

export class Reconciler {
  readonly #options: ReconcilerOptions
  readonly #parts: Parts
  readonly #heardMs = new Map<string, number>()
  readonly #retiredMs = new Map<string, number>()
  #round = { term: 0, commit: 0, wishes: {}, endsMs: 0 }
  #isProposing = false

  constructor(options: ReconcilerOptions, parts: Parts) {
    this.#options = options
    this.#parts = parts
  }

  /** Call this regularly while this node leads. */
  tick(): void {
    const { replica, roll } = this.#parts
    const nowMs = this.#options.monotonicMs()
    if (!roll.hasWishes || nowMs < this.#round.endsMs) return
    const status = replica.status()
    const last = this.#round
    // A new leader's commit index may be old, so a round begins only after its first commit.
    const term = status.mayChangeVoters ? status.term : 0
    this.#round = { term, commit: status.commit, wishes: roll.wishes, endsMs: nowMs + ROUND_MS }
    if (last.term !== status.term) this.#heardMs.clear()
    // From here on, the records have every wish that an earlier leader has acted on.
    if (!status.mayChangeVoters || last.term !== status.term) return

    this.#dismissRetired(nowMs)
    // A node is sound only if it has the newest wish: one that died before still seems active.
    if (last.wishes !== roll.wishes) return
    const seats = roll.members.map((id) => this.#seatOf(id, status, last.commit, nowMs))
    const step = nextStep(seats, status.id)
    if (step === null) return
    if (step.type !== 'handOver') replica.changeVoters(step.type, step.node)
    else if (replica.transferLeadership(step.node)) this.#round.endsMs += HAND_OVER_AGAIN_MS
  }

  #seatOf(id: string, status: Status, commit: Index, nowMs: number): Seat {
    const { isReady, patienceMs = PATIENCE_MS } = this.#options
    const isVoter = status.voters.includes(id)
    const isLeaving = this.#parts.roll.membershipOf(id) === 'leaving'
    if (id === status.id) return { id, isVoter, isLeaving, isSound: true, isAwaited: true }
    const peer = status.peers.find(({ node }) => node === id)
    if (peer?.recentlyActive || !this.#heardMs.has(id)) this.#heardMs.set(id, nowMs)
    const isCaughtUp = peer?.recentlyActive && peer.state === 'replicate' && peer.match >= commit
    return {
      id,
      isVoter,
      isLeaving,
      isSound: isCaughtUp === true && (isVoter ? peer.counts : isReady?.(id) === true),
      isAwaited: nowMs - this.#heardMs.get(id)! < patienceMs,
    }
  }

  #dismissRetired(nowMs: number): void {
    const { roll, propose } = this.#parts
    for (const node of roll.members.filter((id) => roll.isRetired(id))) {
      if (!this.#retiredMs.has(node)) this.#retiredMs.set(node, nowMs)
      if (this.#isProposing || nowMs - this.#retiredMs.get(node)! < RETIRED_MS) continue
      this.#isProposing = true
      // After a failure the node is still retired, and the next round proposes again.
      void propose({ type: 'removed', node })
        .catch(() => {})
        .finally(() => {
          this.#isProposing = false
        })
    }
  }
}
