// An op that names events by position means the events that its proposer has there. If damage has shifted
// that node's positions, it would hit other events on the intact nodes. So from log format 6 on, such an op
// carries its *basis*: the proposer's last position, and the digest of its events. A node refuses the op
// unless its own events up to that position have that digest.
//
// Keeps: the result depends on the log alone. The ring of recent digests only saves the reading.

import type { Index } from '../../raft/core/types.ts'
import { differenceOf, digestText } from './digest-sum.ts'
import type { EventJournal } from './event-journal.ts'
import { rethrowFromStore } from './formats/damage.ts'
import type { Content } from './formats/entry.ts'
import { EventGroups } from './formats/event-groups.ts'
import { shareOf } from './formats/gaps.ts'
import type { Totals } from './formats/totals.ts'
import { type AddressedOp, type Basis, Refusal } from './records/contract.ts'

/** Part of the log format. It bounds what a node reads to find an earlier digest. */
const BASIS_LAG_EVENTS_MAX = 1_000_000

const OTHER_EVENTS = new Refusal(
  'rebuilding',
  'this node was far behind or had other events than the cluster, so the request had no effect; try again',
)

export function basesIn(content: Content | null): Basis[] {
  if (content?.type !== 'requests') return []
  return content.requests.flatMap(({ ops }) => ops.flatMap(([, , basis]) => (basis ? [basis] : [])))
}

/** For the entries of one apply. */
export class BasisCheck {
  readonly #journal: EventJournal
  /** Of this node's events, by their last position. */
  readonly #digests = new Map<number, string>()

  static async prepare(
    bases: readonly Basis[],
    journal: EventJournal,
    recentDigest: (index: Index) => string | undefined,
  ): Promise<BasisCheck> {
    const check = new BasisCheck(journal)
    const unknown = new Set<number>()
    for (const [index, position, digest] of bases) {
      if (recentDigest(index) === digest) check.#digests.set(position, digest)
      else if (position < journal.position && !check.#isTooOld(position, journal.position))
        unknown.add(position)
    }
    if (unknown.size > 0) await check.#readBack(unknown).catch(rethrowFromStore)
    return check
  }

  private constructor(journal: EventJournal) {
    this.#journal = journal
  }

  /** Call this before each entry. */
  note({ position, digest }: Totals): void {
    if (!this.#digests.has(position)) this.#digests.set(position, digestText(digest))
  }

  refusal(ops: readonly AddressedOp[], totals: Totals): Refusal | null {
    this.note(totals)
    const holds = ([, position, digest]: Basis): boolean =>
      this.#digests.get(position) === digest && !this.#isTooOld(position, totals.position)
    return ops.every(([, , basis]) => basis === undefined || holds(basis)) ? null : OTHER_EVENTS
  }

  /** Where ids have expired, some nodes have merged the groups, and no longer know the digests between. */
  #isTooOld(position: number, last: number): boolean {
    const expiredTo = Math.min(last, this.#journal.cuts.ids.highest)
    return position < Math.max(expiredTo, last - BASIS_LAG_EVENTS_MAX)
  }

  /** The digest is a sum, so an earlier one is the present one less the shares of the later groups. */
  async #readBack(positions: ReadonlySet<number>): Promise<void> {
    const journal = this.#journal
    await journal.stored()
    let { digest } = journal
    const from = [...positions].reduce((one, other) => Math.min(one, other)) + 1
    const span = { from, to: journal.position, descending: true }
    for await (const group of new EventGroups(journal.packs.store).all(span)) {
      digest = differenceOf(digest, shareOf(group))
      const before = group.firstPosition - 1
      if (positions.has(before)) this.#digests.set(before, digestText(digest))
    }
  }
}
