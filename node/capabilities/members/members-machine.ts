// Which nodes the operator wants: one record for each, under its id. The leader makes the voters
// follow (node/group/membership/reconciler.ts). A wish only moves on, member → leaving → removed, and the last
// stays as a tombstone: the old process may still run, with votes that it gave under that id.

import { MEMBERS_MAX } from '../../../client/contract/api/members.ts'
import {
  limitReached,
  type Machine,
  type Records,
  Refusal,
} from '../../machine/records/contract.ts'
import type { Add, Known, MembersOp, Remove } from './ops.ts'

export type Wish = 'member' | 'leaving' | 'removed'

export interface MemberRecord {
  readonly wish: Wish
  readonly peerUrl: string | null
}

/** Members and tombstones together. */
export const NODE_IDS_MAX = 1_000

export class MembersMachine implements Machine<MembersOp, Wish> {
  /** Replaced at each change. Empty until the first wish. */
  all: ReadonlyMap<string, MemberRecord> = new Map()
  readonly #records: Records<MemberRecord>

  constructor(records: Records<MemberRecord>) {
    this.#records = records
  }

  decide(op: MembersOp): Wish | Refusal {
    if (op.type === 'add') return this.#add(op)
    if (op.type === 'remove') return this.#remove(op)
    const record = this.all.get(op.node)
    if (record === undefined) return unknown(op.node)
    if (record.wish !== 'leaving') return record.wish
    return this.#store(new Map(this.all), op.node, { wish: 'removed', peerUrl: null })
  }

  expire(): void {}

  load(): void {
    const entries = Array.from(this.#records.entries(), ([node, record]) => [node, record] as const)
    this.all = new Map(entries.sort(([one], [other]) => (one < other ? -1 : 1)))
  }

  #add({ node, peerUrl, known }: Add): Wish | Refusal {
    const all = this.#with(known)
    const record = all.get(node)
    if (record !== undefined && record.wish !== 'member')
      return new Refusal('id_was_removed', `${node} was removed; give the new node another NODE_ID`)
    if (record === undefined) {
      const members = [...all.values()].filter(({ wish }) => wish !== 'removed')
      if (members.length >= MEMBERS_MAX) return limitReached('MEMBERS_MAX', MEMBERS_MAX)
      if (all.size >= NODE_IDS_MAX) return limitReached('NODE_IDS_MAX', NODE_IDS_MAX)
    }
    return this.#store(all, node, { wish: 'member', peerUrl: peerUrl ?? record?.peerUrl ?? null })
  }

  #remove({ node, known, voters, away }: Remove): Wish | Refusal {
    const all = this.#with(known)
    const record = all.get(node)
    if (record === undefined) return unknown(node)
    if (record.wish !== 'member') return record.wish
    const staying = [...all.keys()].filter((id) => id !== node && all.get(id)!.wish === 'member')
    const living = staying.filter((id) => !away.includes(id))
    // A learner that is away is not promoted, so it is no part of any majority.
    const missed = staying.filter((id) => away.includes(id) && voters.includes(id))
    if (living.length <= missed.length) {
      const absent = staying.filter((id) => away.includes(id))
      const detail =
        staying.length === 0
          ? `without ${node}, no node would be left`
          : `without ${node}, no living majority would be left; away: ${absent.join(', ')}`
      return new Refusal('would_lose_majority', detail, { away: absent })
    }
    return this.#store(all, node, { ...record, wish: 'leaving' })
  }

  #with(known: Known): Map<string, MemberRecord> {
    const all = new Map(this.all)
    for (const [node, peerUrl] of Object.entries(known))
      if (!all.has(node)) all.set(node, { wish: 'member', peerUrl })
    return all
  }

  #store(all: Map<string, MemberRecord>, node: string, changed: MemberRecord): Wish {
    for (const [id, record] of all.set(node, changed)) {
      const stored = this.all.get(id)
      if (stored?.wish !== record.wish || stored.peerUrl !== record.peerUrl)
        this.#records.put(id, record)
    }
    this.load()
    return changed.wish
  }
}

const unknown = (node: string): Refusal =>
  new Refusal('not_found', `this cluster has no member ${node}`)
