// Runs at the leader, and makes the voters follow the wishes of node/capabilities/members/, one step at a time
// (raft/README.md, "Members"). It stores nothing, so the next leader goes on where this one ends.

import type { Index, Status } from '../../../raft/core/types.ts'
import type { Replica } from '../../../raft/replica.ts'
import type { MembersOp } from '../../capabilities/members/index.ts'
import type { Health } from './health.ts'
import { nextStep, type Seat } from './next-step.ts'
import type { Roll } from './roll.ts'

/** A node is caught up if it has what was committed a round ago (thesis §4.2.1). */
const ROUND_MS = 200
/** A retired node gets the log so much longer, to respond to the requests that it has taken. */
const RETIRED_MS = 1_000
/** Nobody can publish during a handover, so one that has failed is not repeated at once. */
const HAND_OVER_AGAIN_MS = 3_000

export interface ReconcilerOptions {
  readonly monotonicMs: () => number
  readonly isReady?: (peer: string) => boolean
}

type Leading = Pick<Replica<unknown>, 'status' | 'changeVoters' | 'transferLeadership'>

interface Parts {
  readonly replica: Leading
  readonly roll: Roll
  readonly health: Pick<Health, 'troubles'>
  readonly propose: (op: MembersOp) => Promise<unknown>
}

export class Reconciler {
  readonly #options: ReconcilerOptions
  readonly #parts: Parts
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
    // From here on, the records have every wish that an earlier leader has acted on.
    if (!status.mayChangeVoters || last.term !== status.term) return

    this.#dismissRetired(nowMs)
    // A node is sound only if it has the newest wish: one that died before still seems active.
    if (last.wishes !== roll.wishes) return
    const step = nextStep(this.#seats(status, last.commit), status.id, roll.votersMin)
    if (step === null) return
    if (step.type !== 'handOver') replica.changeVoters(step.type, step.node)
    else if (replica.transferLeadership(step.node)) this.#round.endsMs += HAND_OVER_AGAIN_MS
  }

  #seats({ id: leader, voters, peers }: Status, commit: Index): Seat[] {
    const { roll, health } = this.#parts
    const troubles = health.troubles()
    return roll.members.map((id) => {
      const isVoter = voters.includes(id)
      const isCaughtUp =
        id === leader || peers.some(({ node, match }) => node === id && match >= commit)
      const isReady = isVoter || this.#options.isReady?.(id) === true
      const isSound = !troubles.has(id) && isCaughtUp && isReady
      return { id, isVoter, isLeaving: roll.membershipOf(id) === 'leaving', isSound }
    })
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
