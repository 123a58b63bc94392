// Shares the workers of a fair or ordered group among its tenants (keys.ts).
//
// The tenant with the fewest held messages goes first, and those that tie go round robin. Like a new
// flow in fq_codel, a tenant that has had no turn yet may skip the round, but only at every other
// turn, so a flood of new tenants starves nobody.

import type { WorkOrder } from '../../../../client/contract/api/queue.ts'
import type { Records } from '../../../machine/records/contract.ts'
import { Heap } from '../../../util/heap.ts'
import { shortHash } from '../../../util/short-hash.ts'
import { type QueueRecord, type Turn, type TurnRecord, turnKey } from './bundle.ts'
import { tenantOf } from './keys.ts'
import { isBefore, isRetriedBefore, type Message, PARKED, turnOf } from './message.ts'

/** The records of one group's turns. They outlast a `Turns`, and a restore can leave some without a tenant. */
export interface TurnRecords {
  readonly records: Records<QueueRecord>
  readonly group: number
  readonly keys: Set<string>
}

interface Tenant {
  readonly name: string
  readonly recordKey: string
  readonly candidates: Heap<Message>
  retries: Heap<Message> | null
  /** Its messages in memory, in any state. */
  count: number
  held: number
  /** Its only valid place in the two heaps. */
  place: Place | null
}

interface Place {
  readonly tenant: Tenant
  readonly held: number
  readonly turn: Turn
  readonly isNew: boolean
}

const OUTDATED_MAX = 64
/** The name of the record that exists while the last turn was one that skipped the round. */
const SKIPPED = '-'

export class Turns {
  readonly #order: WorkOrder
  readonly #stored: TurnRecords
  readonly #firstOf: (heap: Heap<Message>) => Message | undefined
  readonly #tenants = new Map<string, Tenant>()
  readonly #served = new Heap(isPlacedBefore)
  readonly #new = new Heap(isPlacedBefore)
  /** Their places may be outdated. */
  #changed = new Set<Tenant>()
  /** An op removes a message before it adds it in its new state, so these may come back until `settle`. */
  #emptied: Tenant[] = []

  constructor(
    order: WorkOrder,
    stored: TurnRecords,
    firstOf: (heap: Heap<Message>) => Message | undefined,
  ) {
    this.#order = order
    this.#stored = stored
    this.#firstOf = firstOf
  }

  count(sign: 1 | -1, message: Message): void {
    const tenant = this.#change(message)
    tenant.count += sign
    if (message.state === 'held') tenant.held += sign
    if (tenant.count === 0) this.#emptied.push(tenant)
  }

  countHeld(sign: 1 | -1, message: Message): void {
    this.#change(message).held += sign
  }

  /** The message can begin now. `firstOf` skips it when that is no longer so. */
  offer(message: Message): void {
    const tenant = this.#change(message)
    if (message.backAtMs === undefined) tenant.candidates.add(message)
    else {
      tenant.retries ??= new Heap(isRetriedBefore)
      tenant.retries.add(message)
    }
  }

  next(): Message | undefined {
    const { served, fresh } = this.#firstPlaces()
    const maySkip = !this.#stored.keys.has(this.#keyOf(SKIPPED))
    const isFreshFirst =
      served === undefined ||
      (fresh !== undefined &&
        (isPlacedBefore(fresh, served) || (maySkip && fresh.held === served.held)))
    const place = isFreshFirst ? fresh : served
    return place && this.#nextOf(place.tenant)
  }

  /** Call this before the message is removed. Its tenant goes behind all messages up to `frontier`. */
  noteTaken(message: Message, frontier: number): void {
    const { records, group } = this.#stored
    const { served, fresh } = this.#firstPlaces()
    const tenant = this.#change(message)
    const isRetry = message.backAtMs !== undefined
    const hadTurn = isRetry || this.#recordOf(tenant) !== undefined
    if (hadTurn) this.#delete(this.#keyOf(SKIPPED))
    else if (fresh?.tenant === tenant && served && isPlacedBefore(served, fresh))
      this.#put(this.#keyOf(SKIPPED), { group, turn: fresh.turn })
    // Most tenants of an ordered group have one message, and need no record.
    if (!hadTurn && tenant.count === 1 && message.bundle !== PARKED) return
    const isWaitingNext = isRetry && this.#firstOf(tenant.candidates) !== undefined
    const turn: Turn = [frontier, records.nextNumber()]
    this.#put(tenant.recordKey, { group, turn, ...(isWaitingNext && { isWaitingNext }) })
  }

  /** Call this at the end of each op. */
  settle(): void {
    if (this.#emptied.length === 0) return
    for (const tenant of this.#emptied) {
      if (tenant.count > 0) continue
      tenant.place = null
      this.#changed.delete(tenant)
      this.#tenants.delete(tenant.name)
      this.#delete(tenant.recordKey)
    }
    this.#emptied = []
  }

  #firstPlaces(): { served: Place | undefined; fresh: Place | undefined } {
    if (this.#changed.size > 0) {
      for (const tenant of this.#changed) this.#place(tenant)
      this.#changed = new Set()
    }
    return { served: this.#firstPlaceOf(this.#served), fresh: this.#firstPlaceOf(this.#new) }
  }

  /** A message of another tenant with the same ordering key can block this one's without a notice. */
  #firstPlaceOf(heap: Heap<Place>): Place | undefined {
    for (; heap.first !== undefined;) {
      const { first } = heap
      if (first.tenant.place === first) this.#place(first.tenant)
      if (first.tenant.place === first) return first
      if (heap.first === first) heap.removeFirst()
    }
    return undefined
  }

  #place(tenant: Tenant): void {
    const next = this.#nextOf(tenant)
    if (next === undefined) {
      tenant.place = null
      return
    }
    const record = this.#recordOf(tenant)
    const turn = record?.turn ?? turnOf(next)
    const { place, held } = tenant
    const isNew = record === undefined && next.backAtMs === undefined
    if (place?.held === held && place.isNew === isNew && compareTurns(place.turn, turn) === 0)
      return
    const heap = isNew ? this.#new : this.#served
    tenant.place = { tenant, held, turn, isNew }
    heap.add(tenant.place)
    if (heap.size > 2 * this.#tenants.size + OUTDATED_MAX)
      heap.keepOnly((place) => place.tenant.place === place)
  }

  #nextOf(tenant: Tenant): Message | undefined {
    const waiting = this.#firstOf(tenant.candidates)
    const retry = tenant.retries === null ? undefined : this.#firstOf(tenant.retries)
    if (retry === undefined || waiting === undefined) return retry ?? waiting
    return this.#recordOf(tenant)?.isWaitingNext ? waiting : retry
  }

  #change({ key }: Message): Tenant {
    const name = tenantOf(key, this.#order)
    let tenant = this.#tenants.get(name)
    if (tenant === undefined) {
      // With the name itself, the record would quote an erased source in a backup.
      const recordKey = this.#keyOf(shortHash(name))
      const candidates = new Heap(isBefore)
      tenant = { name, recordKey, candidates, retries: null, count: 0, held: 0, place: null }
      this.#tenants.set(name, tenant)
    }
    this.#changed.add(tenant)
    return tenant
  }

  #keyOf(name: string): string {
    return turnKey(this.#stored.group, name)
  }

  #recordOf({ recordKey }: Tenant): TurnRecord | undefined {
    return this.#stored.records.get(recordKey) as TurnRecord | undefined
  }

  #put(key: string, record: TurnRecord): void {
    this.#stored.keys.add(key)
    this.#stored.records.put(key, record)
  }

  #delete(key: string): void {
    if (this.#stored.keys.delete(key)) this.#stored.records.delete(key)
  }
}

const compareTurns = (one: Turn, other: Turn): number => one[0] - other[0] || one[1] - other[1]

function isPlacedBefore(one: Place, other: Place): boolean {
  return (one.held - other.held || compareTurns(one.turn, other.turn)) < 0
}
