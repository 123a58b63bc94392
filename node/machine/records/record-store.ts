// Keeps all records of a node in memory: locks, queue and cache. It also finds the records whose
// time is over, such as a lock that nobody has renewed.

import { FIRST_LOG_FORMAT } from '../../legacy/log-formats.ts'
import { ChurnMap } from '../../util/churn-map.ts'
import { Heap } from '../../util/heap.ts'
import { type DigestSum, differenceOf, EMPTY_SUM, hashOf, sumOf } from '../digest-sum.ts'
import type { Due, LogTime, Records } from './contract.ts'

/** A line of JSON. The text of a record is large, so `toString()` makes it when it is needed. */
export interface RecordLine {
  readonly length: number
  toString(): string
}

class StoredRecord implements RecordLine {
  readonly name: string
  readonly key: string
  readonly value: unknown
  readonly due: Due | undefined
  #measures: { readonly length: number; readonly hash: DigestSum } | null = null

  constructor(name: string, key: string, value: unknown, due: Due | undefined) {
    this.name = name
    this.key = key
    this.value = value
    this.due = due
  }

  toString(): string {
    return JSON.stringify([this.name, this.key, this.due ?? null, this.value])
  }

  get length(): number {
    return this.#measure().length
  }

  get hash(): DigestSum {
    return this.#measure().hash
  }

  #measure() {
    if (this.#measures !== null) return this.#measures
    const text = this.toString()
    this.#measures = { length: text.length, hash: hashOf(text) }
    return this.#measures
  }
}

export class RecordStore {
  readonly #byCapability = new Map<string, CapabilityRecords>()
  readonly #due = { run: new Heap(isDueBefore), wall: new Heap(isDueBefore) }
  lastNumber = 0
  now: LogTime = { run: 0, wall: 0 }
  format = FIRST_LOG_FORMAT
  #digest: DigestSum = EMPTY_SUM
  /**
   * Not yet in the digest and the sizes. A record that a later request of the same entry replaces
   * needs no text, and each take from the queue replaces one with a hundred messages.
   */
  #unhashed = new Set<StoredRecord>()
  readonly #unsaved = new ChurnMap<StoredRecord, true>()
  readonly #deleted = new Set<string>()
  /** By capability. */
  readonly #bytes = new Map<string, number>()
  count = 0
  /** Calls of expunge() in this process. Not replicated. */
  expunges = 0
  /** `lastNumber` at the last of them, or at a load, which does not know. */
  numberAtExpunge = 0
  #undo: (() => void)[] = []
  #numberBefore = 0

  constructor(capabilities: Readonly<Record<string, { readonly bytesMax: number }>>) {
    for (const [name, { bytesMax }] of Object.entries(capabilities)) {
      this.#byCapability.set(name, new CapabilityRecords(this, name, bytesMax))
    }
  }

  of(capability: string): CapabilityRecords {
    const records = this.#byCapability.get(capability)
    if (records === undefined) throw new Error(`there is no capability ${capability}`)
    return records
  }

  get digest(): DigestSum {
    this.#settle()
    return this.#digest
  }

  get bytes(): number {
    this.#settle()
    return [...this.#bytes.values()].reduce((sum, bytes) => sum + bytes, 0)
  }

  bytesOf(capability: string): number {
    this.#settle()
    return this.#bytes.get(capability) ?? 0
  }

  #settle(): void {
    if (this.#unhashed.size === 0) return
    for (const record of this.#unhashed) this.#account(1, record)
    // clear() would keep the table in the old generation (churn-map.ts).
    this.#unhashed = new Set()
  }

  #account(sign: 1 | -1, { name, length, hash }: StoredRecord): void {
    this.#digest = sign === 1 ? sumOf(this.#digest, hash) : differenceOf(this.#digest, hash)
    this.#bytes.set(name, (this.#bytes.get(name) ?? 0) + sign * length)
  }

  noteAdded(record: StoredRecord): void {
    this.count += 1
    this.#unhashed.add(record)
    this.#unsaved.set(record, true)
  }

  noteRemoved(record: StoredRecord): void {
    this.count -= 1
    if (!this.#unhashed.delete(record)) this.#account(-1, record)
    if (!this.#unsaved.delete(record)) this.#deleted.add(JSON.stringify([record.name, record.key]))
  }

  takeChanges(): RecordLine[] {
    // A replaced record was deleted and added again, so the deletion must come first.
    const changes = [...this.#deleted, ...this.#unsaved.keys()]
    this.#deleted.clear()
    this.#unsaved.clear()
    return changes
  }

  get hasChanged(): boolean {
    return this.#undo.length > 0
  }

  begin(): void {
    this.#undo = []
    this.#numberBefore = this.lastNumber
  }

  undoChanges(): void {
    for (const undo of this.#undo.splice(0).reverse()) undo()
    this.#undo = []
    this.lastNumber = this.#numberBefore
  }

  noteChange(undo: () => void): void {
    this.#undo.push(undo)
  }

  lines(): RecordLine[] {
    return [...this.#byCapability.values()].flatMap((records) => records.lines())
  }

  load(lines: Iterable<string>, lastNumber: number): void {
    for (const records of this.#byCapability.values()) records.clear()
    for (const clock of ['run', 'wall'] as const) this.#due[clock] = new Heap(isDueBefore)
    this.#digest = EMPTY_SUM
    this.#unhashed = new Set()
    this.#bytes.clear()
    this.count = 0
    this.lastNumber = this.numberAtExpunge = lastNumber
    for (const line of lines) {
      const [name, key, due, value] = JSON.parse(line)
      this.of(name).put(key, value, due ?? undefined)
    }
    this.takeChanges()
  }

  tellWatchers(): void {
    for (const records of this.#byCapability.values()) records.tellWatchers()
  }

  firstOver(now: LogTime): DueRecord | undefined {
    const run = this.firstDue('run')
    if (run !== undefined && run.at <= now.run) return run
    const wall = this.firstDue('wall')
    return wall !== undefined && wall.at <= now.wall ? wall : undefined
  }

  noteDue(capability: string, key: string, { clock, at }: Due): void {
    const heap = this.#due[clock]
    heap.add({ at, capability, key })
    if (heap.size > 2 * this.count + OUTDATED_ITEMS_MAX) {
      heap.keepOnly((item) => this.#isCurrent(clock, item))
    }
  }

  firstDue(clock: keyof LogTime): DueRecord | undefined {
    const heap = this.#due[clock]
    while (heap.first !== undefined && !this.#isCurrent(clock, heap.first)) heap.removeFirst()
    return heap.first
  }

  #isCurrent(clock: keyof LogTime, { at, capability, key }: DueRecord): boolean {
    const due = this.of(capability).dueOf(key)
    return due?.clock === clock && due.at === at
  }
}

interface DueRecord {
  readonly at: number
  readonly capability: string
  readonly key: string
}

/** Two locks may end at the same time. All nodes must end them in the same order. */
function isDueBefore(a: DueRecord, b: DueRecord): boolean {
  if (a.at !== b.at) return a.at < b.at
  return a.capability === b.capability ? a.key < b.key : a.capability < b.capability
}

const OUTDATED_ITEMS_MAX = 1_000

/**
 * The clock for locks moves in steps, so it can be behind when a lock begins. This extra time keeps
 * the lock from ending too early.
 */
const HOLD_MARGIN_MS = 1_000

export class CapabilityRecords implements Records<unknown> {
  readonly #all: RecordStore
  readonly #name: string
  readonly bytesMax: number
  readonly #records = new ChurnMap<string, StoredRecord>()
  readonly #watchers = new Map<string, Set<() => void>>()
  #touched = new Set<string>()

  constructor(all: RecordStore, name: string, bytesMax: number) {
    this.#all = all
    this.#name = name
    this.bytesMax = bytesMax
  }

  get now(): LogTime {
    return this.#all.now
  }

  get format(): number {
    return this.#all.format
  }

  heldFor(ttlMs: number): Due {
    return { clock: 'run', at: this.now.run + HOLD_MARGIN_MS + ttlMs }
  }

  get count(): number {
    return this.#records.size
  }

  get(key: string): unknown {
    return this.#records.get(key)?.value
  }

  put(key: string, value: unknown, due?: Due): void {
    this.#replace(key, new StoredRecord(this.#name, key, value, due))
  }

  delete(key: string): void {
    this.#replace(key, undefined)
  }

  /** A Map keeps a deleted entry in its bucket until it is rehashed, so a busy key is overwritten in place. */
  #replace(key: string, record: StoredRecord | undefined): void {
    this.touch(key)
    const before = this.#records.get(key)
    if (before === record) return
    this.#all.noteChange(() => this.#replace(key, before))
    if (before !== undefined) this.#all.noteRemoved(before)
    if (record === undefined) return void this.#records.delete(key)
    this.#records.set(key, record)
    this.#all.noteAdded(record)
    if (record.due !== undefined) this.#all.noteDue(this.#name, key, record.due)
  }

  expunge(): void {
    this.#all.expunges += 1
    this.#all.numberAtExpunge = this.#all.lastNumber
  }

  expungeIfOlder(number: number): void {
    if (number <= this.#all.numberAtExpunge) this.#all.expunges += 1
  }

  touch(key: string): void {
    if (this.#watchers.has(key)) this.#touched.add(key)
  }

  entries(): [string, unknown, Due | undefined][] {
    const byKey = [...this.#records].sort(([a], [b]) => (a < b ? -1 : 1))
    return byKey.map(([key, record]) => [key, record.value, record.due])
  }

  get bytes(): number {
    return this.#all.bytesOf(this.#name)
  }

  hasRoom(bytes: number): boolean {
    return this.bytes + bytes <= this.bytesMax
  }

  nextNumber(): number {
    this.#all.lastNumber += 1
    return this.#all.lastNumber
  }

  dueOf(key: string): Due | undefined {
    return this.#records.get(key)?.due
  }

  lines(): RecordLine[] {
    return [...this.#records.values()]
  }

  watch(key: string, changed: () => void): () => void {
    const watchers = this.#watchers.get(key) ?? new Set()
    this.#watchers.set(key, watchers.add(changed))
    return () => {
      watchers.delete(changed)
      if (watchers.size === 0 && this.#watchers.get(key) === watchers) this.#watchers.delete(key)
    }
  }

  tellWatchers(): void {
    if (this.#touched.size === 0) return
    const touched = this.#touched
    this.#touched = new Set()
    for (const key of touched) for (const changed of this.#watchers.get(key) ?? []) changed()
  }

  clear(): void {
    for (const key of this.#watchers.keys()) this.#touched.add(key)
    this.#records.clear()
  }
}
