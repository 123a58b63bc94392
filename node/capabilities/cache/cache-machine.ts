// Decides how the cache answers each request. Clients keep copies of values in their memory. So
// a write waits until they have deleted their copies of the old value.

import { CACHE_DROPS_MAX, type CacheState } from '../../../client/contract/api/cache.ts'
import { oldRulesOf } from '../../legacy/replay-rules.ts'
import { type Due, type Machine, type Records, Refusal } from '../../machine/records/contract.ts'
import { Copies } from './copies.ts'
import { COPIES_MAX, COPIES_OF_KEY_MAX, LEASE_MS, RECORD_OVERHEAD_BYTES } from './limits.ts'
import type {
  CacheAnswer,
  CacheOp,
  Drop,
  Found,
  Holder,
  Read,
  WaitingWrite,
  Waits,
  Watch,
  Watched,
  Write,
  Written,
} from './ops.ts'
import { REPLACED, type ReplacedWrite, ReplacedWrites } from './replaced-writes.ts'

interface Draft {
  readonly version: number
  readonly expiresAt: number | null
  readonly attempt: string | null
  readonly writer: Holder
}

interface Value extends Draft {
  readonly text: string
  readonly nodes: readonly Holder[]
  readonly place: number
}

interface DelayedWrite extends Draft {
  readonly text: string | null
  readonly since: number
}

interface RightToLoad {
  readonly version: number
  readonly holder: Holder
  readonly request: string | null
}

interface Copy {
  readonly key: string
  readonly holder: Holder
}

type Lease = Record<string, never>

export type CacheRecord = Value | DelayedWrite | RightToLoad | Copy | Lease | ReplacedWrite

const BEFORE_ANY_EXPIRY_MS = 0
const MISS: Found = { text: null, version: 0, state: 'I', expiresAt: null }

export class CacheMachine implements Machine<CacheOp, CacheAnswer> {
  readonly #values = new Map<string, Value>()
  readonly #delayed = new Map<string, DelayedWrite>()
  readonly #rights = new Map<string, RightToLoad & { readonly due: Due }>()
  readonly copies = new Copies()
  #textLength = 0
  evicted = 0
  readonly #records: Records<CacheRecord>
  #replaced: ReplacedWrites

  constructor(records: Records<CacheRecord>) {
    this.#records = records
    this.#replaced = new ReplacedWrites(records as Records<ReplacedWrite>)
  }

  get count(): number {
    return this.#values.size
  }

  get delayed(): number {
    return this.#delayed.size
  }

  decide(op: CacheOp): CacheAnswer | Refusal {
    switch (op.type) {
      case 'read':
        return this.#read(op)
      case 'write':
        return this.#write(op)
      case 'withdraw':
        if (this.#rights.get(op.key)?.request === op.request) this.#endRight(op.key)
        return null
      case 'drop':
        return this.#drop(op)
      case 'watch':
        return this.#watch(op)
    }
  }

  expire(name: string): void {
    const [kind, rest] = partsOf(name)
    if (kind === 'value') this.#forget(rest)
    else if (kind === 'right') this.#endRight(rest)
    else this.#endLease(rest as Holder)
  }

  load(): void {
    this.#values.clear()
    this.#delayed.clear()
    this.#rights.clear()
    this.copies.clear()
    this.#textLength = 0
    this.#replaced = new ReplacedWrites(this.#records as Records<ReplacedWrite>)
    const values: [string, Value][] = []
    const delayed: [string, DelayedWrite][] = []
    const copies: [number, Copy][] = []
    for (const [name, record, due] of this.#records.entries()) {
      const [kind, rest] = partsOf(name)
      if (kind === 'value') values.push([rest, record as Value])
      else if (kind === 'delayed') delayed.push([rest, record as DelayedWrite])
      else if (kind === 'copy') copies.push([Number(rest), record as Copy])
      else if (kind === 'right') this.#rights.set(rest, { ...(record as RightToLoad), due: due! })
      else if (kind === REPLACED) this.#replaced.note(record as ReplacedWrite)
      else this.copies.putLease(rest as Holder, due!)
    }
    for (const [key, value] of values.sort(([, a], [, b]) => a.place - b.place)) {
      this.#values.set(key, value)
      this.#textLength += value.text.length
    }
    for (const [key, write] of delayed.sort(([, a], [, b]) => a.version - b.version)) {
      this.#delayed.set(key, write)
    }
    for (const [number, { key, holder }] of copies.sort(([a], [b]) => a - b)) {
      this.copies.add(key, holder, number)
    }
  }

  find(key: string, holder: Holder, nowMs: number): Found {
    const value = this.#at(key, nowMs)
    if (value === undefined) return MISS
    const { text, version, expiresAt } = value
    return { text, version, expiresAt, state: this.#stateOf(key, value, holder) }
  }

  givesCopy(key: string, holder: Holder, nowMs: number): boolean {
    const value = this.#at(key, nowMs)
    if (value === undefined || this.#delayed.has(key)) return false
    if (isNode(holder)) return !value.nodes.includes(holder)
    const { copies } = this
    const holders = copies.of(key)
    return (
      copies.leaseOf(holder) !== undefined &&
      !holders.has(holder) &&
      holders.size < COPIES_OF_KEY_MAX &&
      copies.count < COPIES_MAX
    )
  }

  mustWait(key: string, ownVersion?: number): boolean {
    const write = this.#delayed.get(key)
    if (ownVersion !== undefined) return write?.version === ownVersion
    return write !== undefined || this.#rights.has(key)
  }

  writesWaitingFor(client: Holder): WaitingWrite[] {
    const writes: WaitingWrite[] = []
    for (const [key, { version }] of this.#delayed) {
      if (writes.length === CACHE_DROPS_MAX) break
      if (this.copies.of(key).has(client)) writes.push({ key, version })
    }
    return writes
  }

  #read(op: Read): Found | Waits | Refusal {
    const { key, holder, fill, nowMs } = op
    if (this.#at(key, nowMs) !== undefined) {
      if (this.givesCopy(key, holder, nowMs)) this.#giveCopy(key, holder)
      return this.find(key, holder, nowMs)
    }
    if (fill === null) return MISS

    if (this.#delayed.has(key)) return { waits: delayedName(key) }
    const right = this.#rights.get(key)
    if (right !== undefined && right.holder !== holder) return { waits: rightName(key) }
    const length = 2 * (key.length + holder.length + fill.request.length)
    if (this.#neverFits(length)) return this.#fullRefusal()
    this.#forget(key) // deletes the old value if it has expired
    this.#makeRoom(length)
    const due = this.#records.heldFor(fill.ms)
    const given = {
      version: right?.version ?? this.#records.nextNumber(),
      holder,
      request: right === undefined ? fill.request : null,
      due: right !== undefined && right.due.at > due.at ? right.due : due,
    }
    this.#putRight(key, given)
    return { ...MISS, version: given.version, state: 'E' }
  }

  #write(op: Write): Written | Waits | Refusal {
    const { key, text, holder, expiresAt, attempt, ifVersion } = op
    const before = this.#at(key, op.nowMs)
    if (attempt !== null && before?.attempt === attempt) {
      return { version: before.version, state: this.#stateOf(key, before, holder) }
    }
    const replaced = attempt === null ? undefined : this.#replacedVersionOf(key, attempt)
    if (replaced !== undefined) return { version: replaced, state: 'I' }
    const other = this.#delayed.get(key)
    if (other !== undefined) {
      const isRepeated = attempt !== null && other.attempt === attempt
      return { waits: delayedName(key), ...(isRepeated && { version: other.version }) }
    }
    const present = before?.version ?? 0
    const isExpected = ifVersion === present || ifVersion === this.#rights.get(key)?.version
    if (ifVersion !== null && !isExpected) return conflict(key, present)
    const length = 2 * (key.length + holder.length) + JSON.stringify(text).length
    if (text !== null && this.#neverFits(length)) return this.#fullRefusal()

    this.#endRight(key)
    this.#endCopy(key, holder)
    const version = this.#records.nextNumber()
    const draft = { version, text, expiresAt, attempt, writer: holder }
    const holders = this.copies.of(key)
    if (holders.size === 0) {
      this.#forget(key)
      this.#makeRoom(length)
      return this.#makeVisible(key, draft, version)
    }
    this.#makeRoom(length)
    const delayed = { ...draft, since: this.#records.now.run }
    this.#records.put(delayedName(key), delayed)
    this.#delayed.set(key, delayed)
    for (const client of holders.keys()) this.#records.touch(watchName(client))
    return { waits: delayedName(key), version }
  }

  #replacedVersionOf(key: string, attempt: string): number | undefined {
    if (oldRulesOf(this.#records).noReplacedWrites) return undefined
    const expired = this.#values.get(key)
    return expired?.attempt === attempt ? expired.version : this.#replaced.versionOf(key, attempt)
  }

  #makeVisible(key: string, draft: Omit<DelayedWrite, 'since'>, place: number): Written {
    const { text, version, expiresAt, attempt, writer } = draft
    this.#forget(key)
    if (text === null) return { version, state: 'I' }
    const value = { version, text, expiresAt, attempt, writer, nodes: [], place }
    this.#put(key, value)
    if (this.givesCopy(key, writer, BEFORE_ANY_EXPIRY_MS)) this.#giveCopy(key, writer)
    return { version, state: this.#stateOf(key, this.#values.get(key)!, writer) }
  }

  #drop({ key, holder }: Drop): null {
    if (this.#rights.get(key)?.holder === holder) this.#endRight(key)
    const value = this.#values.get(key)
    if (value?.nodes.includes(holder)) {
      this.#put(key, { ...value, nodes: value.nodes.filter((node) => node !== holder) })
    }
    this.#endCopy(key, holder)
    return null
  }

  #watch({ holder, dropped, leaves }: Watch): Watched {
    for (const { key, version } of dropped) {
      // Remove only the copy of the old value. The client may already have a copy of the new one.
      const number = this.copies.of(key).get(holder)
      if (number !== undefined && number < version) this.#endCopy(key, holder)
    }
    const lease = this.copies.leaseOf(holder)
    if (leaves) {
      if (lease !== undefined) this.#putLease(holder, { clock: 'run', at: this.#records.now.run })
      return { leaseMs: 0 }
    }
    const [oldest] = this.writesWaitingFor(holder)
    const waitedMs =
      oldest === undefined ? 0 : this.#records.now.run - this.#delayed.get(oldest.key)!.since
    const leaseMs = LEASE_MS - waitedMs
    const due = this.#records.heldFor(leaseMs)
    this.#putLease(holder, lease !== undefined && lease.due.at > due.at ? lease.due : due)
    return { leaseMs: Math.max(0, leaseMs) }
  }

  #putLease(client: Holder, due: Due): void {
    this.#records.put(leaseName(client), {}, due)
    this.copies.putLease(client, due)
  }

  /** Deletes only one copy per call. Deleting 100,000 copies in one call would block the node. */
  #endLease(client: Holder): void {
    const { due, keys } = this.copies.leaseOf(client)!
    const [key] = keys
    if (key !== undefined) this.#endCopy(key, client)
    const callAgainSoon = { ...due, at: due.at - 1 }
    if (keys.size > 0) return this.#putLease(client, callAgainSoon)
    this.#records.delete(leaseName(client))
    this.copies.deleteEmptyLease(client)
  }

  #giveCopy(key: string, holder: Holder): void {
    if (isNode(holder)) {
      const value = this.#values.get(key)!
      return this.#put(key, { ...value, nodes: [...value.nodes, holder] })
    }
    const length = 2 * (key.length + holder.length)
    if (this.#neverFits(length)) return
    this.#makeRoom(length)
    const number = this.#records.nextNumber()
    this.#records.put(copyName(number), { key, holder })
    this.copies.add(key, holder, number)
  }

  #endCopy(key: string, client: Holder): void {
    const number = this.copies.of(key).get(client)
    if (number === undefined) return
    this.#records.delete(copyName(number))
    this.copies.delete(key, client)
    const write = this.#delayed.get(key)
    if (write === undefined || this.copies.of(key).size > 0) return
    this.#records.delete(delayedName(key))
    this.#delayed.delete(key)
    this.#makeVisible(key, write, this.#records.nextNumber())
  }

  #stateOf(key: string, { nodes, writer }: Value, holder: Holder): CacheState {
    // While a new value waits, the state `I` tells clients not to keep a copy of the old value.
    if (!isNode(holder) && this.#delayed.has(key)) return 'I'
    const clients = this.copies.of(key)
    if (!nodes.includes(holder) && !clients.has(holder)) return 'I'
    if (nodes.length + clients.size > 1) return 'S'
    return writer === holder ? 'M' : 'E'
  }

  #neverFits(length: number): boolean {
    return !this.#records.hasRoom(length + RECORD_OVERHEAD_BYTES - this.#textLength)
  }

  #makeRoom(length: number): void {
    for (const key of this.#values.keys()) {
      if (this.#records.hasRoom(length + RECORD_OVERHEAD_BYTES)) return
      this.#forget(key)
      this.evicted += 1
    }
  }

  #fullRefusal(): Refusal {
    const limit = { name: 'cacheBytesMax', value: this.#records.bytesMax }
    return new Refusal('limit_reached', 'the cache has no room for this', { limit })
  }

  #at(key: string, nowMs: number): Value | undefined {
    const value = this.#values.get(key)
    const isExpired = value !== undefined && value.expiresAt !== null && value.expiresAt <= nowMs
    return isExpired ? undefined : value
  }

  #put(key: string, value: Value): void {
    const { expiresAt, text } = value
    const due = expiresAt === null ? undefined : ({ clock: 'wall', at: expiresAt } as const)
    this.#records.put(valueName(key), value, due)
    this.#textLength += text.length - (this.#values.get(key)?.text.length ?? 0)
    this.#values.set(key, value)
  }

  #forget(key: string): void {
    const value = this.#values.get(key)
    if (value === undefined) return
    this.#records.delete(valueName(key))
    this.#values.delete(key)
    this.#textLength -= value.text.length
    if (value.attempt !== null && !oldRulesOf(this.#records).noReplacedWrites) {
      this.#replaced.add(key, value.attempt, value.version)
    }
  }

  #putRight(key: string, right: RightToLoad & { readonly due: Due }): void {
    const { due, ...record } = right
    this.#records.put(rightName(key), record, due)
    this.#rights.set(key, right)
  }

  #endRight(key: string): void {
    if (this.#rights.delete(key)) this.#records.delete(rightName(key))
  }
}

const valueName = (key: string) => `value ${key}`
const delayedName = (key: string) => `delayed ${key}`
const rightName = (key: string) => `right ${key}`
const copyName = (number: number) => `copy ${number}`
const leaseName = (client: Holder) => `lease ${client}`
export const watchName = (client: Holder) => `watch ${client}`

function partsOf(name: string): [kind: string, key: string] {
  const end = name.indexOf(' ')
  return [name.slice(0, end), name.slice(end + 1)]
}

const isNode = (holder: Holder) => holder.startsWith('node ')

function conflict(key: string, version: number): Refusal {
  const detail = version === 0 ? `${key} has no value` : `${key} has version ${version} now`
  return new Refusal('version_conflict', detail, { version })
}
