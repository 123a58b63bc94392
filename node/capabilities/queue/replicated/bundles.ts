// Stores the messages of the queue. One record has several messages with the same state, and is
// called a bundle.

import type { Due, Records } from '../../../machine/records/contract.ts'
import { ChurnMap } from '../../../util/churn-map.ts'
import { type BundleRecord, type QueueRecord, type Row, rowOf } from './bundle.ts'
import type { Group } from './group.ts'
import { type Message, PARKED } from './message.ts'

const NEVER_TAKEN: Omit<BundleRecord, 'group'> = { state: 'waiting', token: 0, messages: [] }

export class Bundles {
  readonly #records: Records<QueueRecord>
  readonly #tokenByAttempt = new ChurnMap<string, number>()

  constructor(records: Records<QueueRecord>) {
    this.#records = records
  }

  get(number: number): BundleRecord | undefined {
    return this.#records.get(String(number)) as BundleRecord | undefined
  }

  of({ bundle }: Pick<Message, 'bundle'>): Omit<BundleRecord, 'group'> {
    return bundle === PARKED ? NEVER_TAKEN : this.get(bundle)!
  }

  /** Of a lease or a backoff. That time passes only while the cluster has a leader. */
  remainingMsOf(number: number): number | undefined {
    const due = this.#records.dueOf(String(number))
    return due && due.at - this.#records.now.run
  }

  tokenOfAttempt(group: Group, attempt: string): number | undefined {
    return this.#tokenByAttempt.get(nameOf(group.number, attempt))
  }

  add(group: Group, number: number, bundle: Omit<BundleRecord, 'group'>, due?: Due): void {
    const record = { group: group.number, ...bundle }
    this.#records.put(String(number), record, due)
    this.load(group, number, record)
  }

  load(group: Group, number: number, bundle: BundleRecord): void {
    for (const row of bundle.messages) group.add(row, bundle.state, number, bundle.backAtMs)
    if (bundle.attempt !== undefined) {
      this.#tokenByAttempt.set(nameOf(group.number, bundle.attempt), bundle.token)
    }
  }

  prolong(number: number, due: Due): void {
    const before = this.#records.dueOf(String(number))
    const latest = before !== undefined && before.at > due.at ? before : due
    this.#records.put(String(number), this.get(number)!, latest)
  }

  noteRequests(number: number, requests: readonly string[] | null): void {
    this.#change(number, { requests })
  }

  remove(group: Group, messages: readonly Message[]): Row[] {
    for (const { position, key, bundle } of messages) {
      group.remove(position)
      // A held message outlives the erasure of its event, and its key can be the event's source.
      if (key !== undefined && bundle !== PARKED) this.#records.expungeIfOlder(bundle)
    }
    return this.removeFromRecords(messages)
  }

  removeFromRecords(messages: readonly Message[]): Row[] {
    const rows = messages.map(({ position, failures, key, isSuspect, tag }) =>
      rowOf(position, failures, key, isSuspect, tag),
    )
    if (messages.length === 1) {
      const { bundle, position } = messages[0]!
      this.#shrink(bundle, (row) => row[0] !== position)
      return rows
    }
    for (const [number, ofBundle] of Map.groupBy(messages, ({ bundle }) => bundle)) {
      const gone = new Set(ofBundle.map(({ position }) => position))
      this.#shrink(number, (row) => !gone.has(row[0]))
    }
    return rows
  }

  clear(): void {
    this.#tokenByAttempt.clear()
  }

  #shrink(number: number, stays: (row: Row) => boolean): void {
    if (number === PARKED) return
    const bundle = this.get(number)!
    const messages = bundle.messages.filter(stays)
    if (messages.length > 0) return this.#change(number, { messages })
    this.#records.delete(String(number))
    if (bundle.attempt !== undefined) {
      this.#tokenByAttempt.delete(nameOf(bundle.group, bundle.attempt))
    }
  }

  #change(number: number, changes: Partial<BundleRecord>): void {
    const key = String(number)
    this.#records.put(key, { ...this.get(number)!, ...changes }, this.#records.dueOf(key))
  }
}

function nameOf(group: number, attempt: string): string {
  return `${group} ${attempt}`
}
