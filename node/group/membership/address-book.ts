// Runs at the leader, and keeps the peer URLs in the records of node/capabilities/members/ current. After a restart,
// a node has only those to find the members that its PEERS does not name.

import type { MembersMachine, MembersOp } from '../../capabilities/members/index.ts'
import type { Roll, RollOptions } from './roll.ts'

const LOOK_EVERY_MS = 500
/** For each node: two processes that share an id must not fill the log. */
const PROPOSE_AGAIN_MS = 10_000

export interface AddressBookOptions extends RollOptions {
  readonly monotonicMs: () => number
  readonly isReady?: (peer: string) => boolean
}

interface Parts {
  readonly wishes: Pick<MembersMachine, 'all'>
  readonly roll: Pick<Roll, 'hasMoved' | 'members' | 'peerUrlOf'>
  readonly propose: (op: MembersOp) => Promise<unknown>
}

export class AddressBook {
  readonly #options: AddressBookOptions
  readonly #parts: Parts
  readonly #proposedMs = new Map<string, number>()
  #lookedMs = Number.NEGATIVE_INFINITY

  constructor(options: AddressBookOptions, parts: Parts) {
    this.#options = options
    this.#parts = parts
  }

  /** Call this regularly while this node leads. */
  tick(): void {
    const { wishes, roll, propose } = this.#parts
    const nowMs = this.#options.monotonicMs()
    if (nowMs - this.#lookedMs < LOOK_EVERY_MS) return
    this.#lookedMs = nowMs
    // The copy of a cluster must go on knowing that it is one, while a record names an original.
    if (roll.hasMoved && roll.members.some((id) => roll.peerUrlOf(id) === null)) return
    for (const [node, record] of wishes.all) {
      const peerUrl = record.wish === 'member' ? this.#ownWordOf(node) : null
      if (peerUrl === null || peerUrl === record.peerUrl) continue
      if (nowMs - (this.#proposedMs.get(node) ?? -Infinity) < PROPOSE_AGAIN_MS) continue
      this.#proposedMs.set(node, nowMs)
      // After a failure the record still differs, and a later look proposes again.
      propose({ type: 'add', node, peerUrl, known: {} }).catch(() => {})
    }
  }

  /** A ready peer has a link, so its URL is not that of a newcomer with the same id. */
  #ownWordOf(node: string): string | null {
    const { nodeId, peerUrls, isReady, toldPeerUrlOf } = this.#options
    if (node === nodeId) return peerUrls.get(node) ?? null
    return isReady?.(node) ? (toldPeerUrlOf?.(node) ?? null) : null
  }
}
