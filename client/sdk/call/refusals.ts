// Decides when a refusal of the client is final. One node may have an old clients file, so the others
// must agree, and a new token must not have helped.

import type { SekaliError } from '../../errors.ts'
import type { Clock } from './ports.ts'
import type { Roster } from './roster.ts'
import type { Token } from './token.ts'
import type { Tally, Tries } from './tries.ts'

/** Behind one address, so many connections must be refused. With one stale node of three, 2 in a million are. */
const BALANCED_REFUSALS = 12
/** For so long, the same refusal needs no second opinion. */
const AGREED_MS = 1_000

export class Refusals {
  readonly #roster: Roster
  readonly #token: Token
  readonly #clock: Clock
  #agreed = { refusal: '', untilMs: 0 }

  constructor(roster: Roster, token: Token, clock: Clock) {
    this.#roster = roster
    this.#token = token
    this.#clock = clock
  }

  /** Notes a refusal of `token` by the node that was asked last. `isOnlyNode`: no other can serve the call. */
  isFinal(
    tries: Tries,
    error: SekaliError,
    token: string | undefined,
    isOnlyNode: boolean,
  ): boolean {
    const before = tries.refusals
    // Only once: a function may return another token each time.
    if (before === null || (before.token !== token && !before.isSecond)) {
      tries.refusals = { token, isSecond: before !== null, nodes: new Set(), count: 0, error }
    }
    const tally = tries.refusals!
    tally.nodes.add(tries.node!)
    tally.count += 1
    tally.error = error
    if (this.#token.noteRefusal(token, before === null) && before === null) return false
    const isNewTokenUntried =
      this.#token.isStandIn || (token !== this.#token.value && !tally.isSecond)
    if (isNewTokenUntried && error.code === 'unauthenticated') return false
    if (isOnlyNode) return true

    const refusal = JSON.stringify([token, error.message])
    const nowMs = this.#clock.monotonicMs()
    if (refusal === this.#agreed.refusal && nowMs < this.#agreed.untilMs) return true
    if (!this.#haveAgreed(tries, tally)) return false
    this.#agreed = { refusal, untilMs: nowMs + AGREED_MS }
    return true
  }

  #haveAgreed({ failed, wasAdmitted }: Tries, { nodes, count }: Tally): boolean {
    const roster = this.#roster
    if (wasAdmitted || roster.nodes.some((node) => !failed.has(node))) return false
    if (roster.mayBeBalanced) return count >= BALANCED_REFUSALS
    return 2 * roster.named.filter((named) => nodes.has(named)).length > roster.named.length
  }
}
