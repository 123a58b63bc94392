// LevelDB's place in the simulation: a sorted store in memory that loses at a power cut what LevelDB can lose.
//
// Batches are atomic and, until something makes them durable, only as safe as the LevelDB log file they stand in.
// A file that fills up is closed without a sync, so at a power cut each file loses a suffix of its own: a later
// batch may survive an earlier one. Reading a damaged file may also drop batches in its middle. A mere kill
// loses nothing. makeDurable flushes all of it.
//
// The disk outlives the process; a SimStore is one life's handle on it, and its promises end with that life.

import {
  CONVERTED_MARK,
  FORMAT_MARK,
  FORMAT_VALUE,
  FORMAT_WITH_PACKS,
} from '../../../node/leveldb/marks.ts'
import type {
  KeyRange,
  KeySpan,
  MakeDurable,
  SortedStore,
  StoreBatch,
  StoreIterator,
  Verifier,
} from '../../../node/leveldb/sorted-store.ts'
import { StoreDamagedError } from '../../../node/leveldb/store-errors.ts'
import { PACKED_KEY } from '../../../node/machine/formats/keys.ts'
import type { Stream } from './stream.ts'

interface Change {
  readonly key: string
  /** null: deleted. */
  readonly value: Uint8Array | null
}

export type Batch = readonly Change[]

/** `synced`: so many of the first batches are durable. */
type LogFile = Batch[] & { synced?: number }

export interface StoreFaults {
  /** Batches in a log file before the next one is begun. */
  readonly batchesPerFile: number
  /** How likely the table of a full file is written, and its batches durable, when the next file is full too. */
  readonly flush: number
  /** How likely a power cut also costs a batch in the middle of a file, beside its suffix. */
  readonly middle: number
}

export const STORE_FAULTS: StoreFaults = { batchesPerFile: 8, flush: 0.5, middle: 0.1 }

/**
 * Notes of damaged keys stand behind all keys that a node reads, and so go wherever the files go.
 * `broken`: the checksum of the key's block shows the damage. `traceless`: nothing does.
 */
const NOTE = { broken: '\xffb', traceless: '\xfft' }
export type KeyDamage = keyof typeof NOTE

/** What stays when the process dies. */
export class SimStoreDisk {
  faults: StoreFaults
  readonly #random: Stream
  /** What a power cut cannot take. */
  #durable = new Map<string, Uint8Array>()
  /** LevelDB's log files, each with the batches that only it holds; the last one is being written. */
  #files: LogFile[] = [[]]
  #now = new SortedMap()
  batches = 0
  /** Batches that power cuts took, and those after which an earlier one was missing. */
  lost = 0
  holes = 0
  beforeWrite = (_batch: Batch): void => {}

  constructor(random: Stream, faults: StoreFaults = STORE_FAULTS) {
    this.#random = random
    this.faults = faults
  }

  get content(): SortedMap {
    return this.#now
  }

  get hasPacks(): boolean {
    return this.#now.get(FORMAT_MARK.toString())?.[0] >= FORMAT_WITH_PACKS
  }

  /** What a power cut can take. */
  get unsynced(): Batch[] {
    return this.#files.flatMap((file) => file.slice(file.synced))
  }

  write(batch: Batch, sync = false): void {
    if (batch.length === 0) return
    this.beforeWrite(batch)
    this.batches++
    for (const change of batch) this.#now.change(change)
    let file = this.#files.at(-1)!
    if (file.length >= this.faults.batchesPerFile) {
      file = []
      this.#files.push(file)
      if (this.#files.length > 2 && this.#random.chance(this.faults.flush)) this.#flushOldest()
    }
    file.push(batch)
    if (sync) file.synced = file.length
  }

  makeDurable(): void {
    while (this.#files.length > 1) this.#flushOldest()
    this.#flushOldest()
    this.#files = [[]]
  }

  powerCut(): void {
    let missing = false
    for (const file of this.#files) {
      const synced = file.synced ?? 0
      const kept = this.#random.between(synced, file.length)
      const middle =
        kept > 1 && this.#random.chance(this.faults.middle) ? this.#random.below(kept) : -1
      for (const [i, batch] of file.entries()) {
        if (i >= kept || (i === middle && i >= synced)) {
          this.lost++
          missing = true
          continue
        }
        if (missing) this.holes++
        this.#settle(batch)
      }
    }
    // Opening the store writes what it read into a table.
    this.#files = [[]]
    this.#now = new SortedMap(this.#durable)
  }

  /**
   * What a bad disk does to values that were written long ago: a bit changes, or two of them change
   * places. Returns false if there is none.
   */
  damage(random: Stream): boolean {
    // Nobody can notice a change in old data that have no checksum yet.
    if (this.#durable.get(FORMAT_MARK.toString())?.length === 1) return false
    const mark = this.#durable.get(CONVERTED_MARK.toString())
    const last = mark && Buffer.from(mark).toString('latin1', 0, mark.length - 4)
    const keys = [...this.#durable.keys()].filter(
      (key) => key[0] !== 'm' && (last === undefined || key <= last),
    )
    if (keys.length < 2) return false
    const [key, other] = random.shuffle(keys) as [string, string]
    const value = this.#durable.get(key)!
    const changed = random.chance(0.2) ? this.#durable.get(other)! : flipped(value, random)
    this.#durable.set(key, changed)
    if (this.#now.get(key) === value) this.#now.change({ key, value: changed })
    this.#damaged.set(key, changed)
    return true
  }
  readonly #damaged = new Map<string, Uint8Array>()

  /** Only a search would meet these, and drop them. No simulated client makes one. */
  dropDamagedColumns(): void {
    for (const [key, value] of this.#damaged)
      if ('sw'.includes(key[0]!) && this.#now.get(key) === value) this.#rot({ key, value: null })
  }

  /** Some keys of one kind vanish, or one of their bits flips. Returns false if there is none. */
  damageKeys(random: Stream, damage: KeyDamage, kind?: string): boolean {
    const keys = [...this.#durable.keys()].filter((key) => key < '\xff' && this.#now.get(key))
    const chosen = kind ?? random.pick([...new Set(keys.map((key) => key[0]))])
    const struck = random.shuffle(keys.filter((key) => key[0] === chosen))
    // A block shares the prefixes of its keys, so one bit changes up to 32 of them.
    for (const key of struck.slice(0, random.between(1, 32))) {
      const value = this.#now.get(key)!
      const other = textOf(flipped(bytesOf(key), random))
      const flips = damage === 'broken' && random.chance(0.5) && other < '\xff'
      this.#rot({ key, value: null })
      if (flips) this.#rot({ key: other, value })
      for (const one of flips ? [key, other] : [key]) this.#rot({ key: NOTE[damage] + one, value })
    }
    return struck.length > 0
  }

  /** This key vanishes without a trace. Returns false if it is not there. */
  loseKey(bytes: Uint8Array): boolean {
    const key = textOf(bytes)
    const value = this.#now.get(key)
    if (value === undefined) return false
    this.makeDurable()
    this.#rot({ key, value: null })
    this.#rot({ key: NOTE.traceless + key, value })
    return true
  }

  /** Many lost keys harm nothing that a node checks, and yet each run must end with equal stores. */
  revealLoss(): void {
    if (this.hasTracelessLoss) this.#rot({ key: NOTE.broken, value: new Uint8Array(0) })
  }

  get hasTracelessLoss(): boolean {
    return this.#now.lastKey >= NOTE.traceless
  }

  get hasDamagedKeys(): boolean {
    return this.#now.lastKey >= NOTE.broken
  }

  /** What the checksums of the blocks with these keys would show. */
  verify(gte: string, lte: string): void {
    if (!this.hasDamagedKeys) return
    const notes = { gte: bytesOf(NOTE.broken + gte), lte: bytesOf(NOTE.broken + lte), limit: 1 }
    if (this.#now.range(notes).length > 0) throw new StoreDamagedError('a block is damaged')
  }

  #rot(change: Change): void {
    this.#settle([change])
    this.#now.change(change)
  }

  /** A value that was overwritten or deleted since then does no harm. */
  get isDamaged(): boolean {
    if (this.hasDamagedKeys) return true
    for (const [key, value] of this.#damaged) if (this.#now.get(key) === value) return true
    return false
  }

  /** As a release without checksums would have left it. The process must be down. */
  becomeOld(): void {
    const format = FORMAT_MARK.toString()
    if (this.#now.get(CONVERTED_MARK.toString()) !== undefined || this.isDamaged) return
    const isEmptyOrOld = (this.#now.get(format)?.length ?? 0) <= 1
    // No release without checksums has packed. A start raises the format of the store again.
    if (isEmptyOrOld || this.#now.get(Buffer.from(PACKED_KEY).toString('latin1')) !== undefined)
      return
    const old = [...this.#now.entries()].map(
      ([key, value]) => [key, value.subarray(0, value.length - 4)] as const,
    )
    this.restore(new Map(old))
  }

  wipe(): void {
    this.#durable = new Map()
    this.#files = [[]]
    this.#now = new SortedMap()
  }

  /** A copy of all that is durable, as a backup of the stopped node would hold it. */
  copy(): ReadonlyMap<string, Uint8Array> {
    return new Map(this.#now.entries())
  }

  restore(copy: ReadonlyMap<string, Uint8Array>): void {
    this.#durable = new Map(copy)
    this.#files = [[]]
    this.#now = new SortedMap(this.#durable)
  }

  #flushOldest(): void {
    for (const batch of this.#files.shift()!) this.#settle(batch)
  }

  #settle(batch: Batch): void {
    for (const { key, value } of batch)
      if (value === null) this.#durable.delete(key)
      else this.#durable.set(key, value)
  }
}

/** Runs work of the disk: at once or later, and never once its life is over. */
export type Carry = <T>(work: () => T) => Promise<T>

export class SimStore implements SortedStore, Verifier {
  readonly #disk: SimStoreDisk
  readonly #carry: Carry

  constructor(disk: SimStoreDisk, carry: Carry) {
    this.#disk = disk
    this.#carry = carry
  }

  getMany(keys: Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return this.#carry(() => keys.map((key) => this.#disk.content.get(textOf(key))))
  }

  batch(): StoreBatch {
    const changes: Change[] = []
    return {
      put: (key, value) => changes.push({ key: textOf(key), value: Uint8Array.from(value) }),
      del: (key) => changes.push({ key: textOf(key), value: null }),
      write: (options) => this.#carry(() => this.#disk.write(changes, options?.sync)),
    }
  }

  /** Sees the store as it was when it was made. */
  iterator(range: KeyRange): StoreIterator {
    const { content } = this.#disk
    const keys = content.range(range)
    const pairs = keys.map((key): [Uint8Array, Uint8Array] => [bytesOf(key), content.get(key)!])
    let at = 0
    return {
      next: () => this.#carry(() => pairs[at++]),
      nextv: (size) =>
        this.#carry(() => {
          at += size
          return pairs.slice(at - size, at)
        }),
      close: async () => {},
    }
  }

  /** In steps, as LevelDB does it: a crash between them leaves a part. */
  async clear(range: KeyRange): Promise<void> {
    const keys = this.#disk.content.range(range)
    for (let at = 0; at < keys.length; at += 64)
      await this.#carry(() =>
        this.#disk.write(keys.slice(at, at + 64).map((key) => ({ key, value: null }))),
      )
  }

  async close(): Promise<void> {}

  async verifyKeys(keys: readonly Uint8Array[]): Promise<void> {
    for (const key of keys.map(textOf)) this.#disk.verify(key, key)
  }

  async verifySpan({ gte, lte }: KeySpan): Promise<void> {
    this.#disk.verify(textOf(gte), textOf(lte))
  }

  async *verifyTables(): AsyncGenerator<void> {
    yield this.#disk.verify('', '\xff')
  }

  readonly replaceFiles = (): Promise<void> => this.#carry(() => this.#disk.wipe())

  readonly makeDurable: MakeDurable = () =>
    this.#carry(() => {
      const key = textOf(FORMAT_MARK)
      const value = this.#disk.hasPacks ? this.#disk.content.get(key)! : FORMAT_VALUE
      this.#disk.write([{ key, value }])
      this.#disk.makeDurable()
    })
}

function flipped(value: Uint8Array, random: Stream): Uint8Array {
  const copy = Uint8Array.from(value)
  copy[random.below(copy.length)]! ^= 1 << random.below(8)
  return copy
}

/** Keys byte for byte as strings, in order. */
class SortedMap {
  readonly #values: Map<string, Uint8Array>
  readonly #keys: string[]

  constructor(values: ReadonlyMap<string, Uint8Array> = new Map()) {
    this.#values = new Map(values)
    this.#keys = [...values.keys()].sort(byCode)
  }

  get(key: string): Uint8Array | undefined {
    return this.#values.get(key)
  }

  get lastKey(): string {
    return this.#keys.at(-1) ?? ''
  }

  entries(): Iterable<[string, Uint8Array]> {
    return this.#values.entries()
  }

  change({ key, value }: Change): void {
    const known = this.#values.has(key)
    if (value === null) {
      if (!known) return
      this.#values.delete(key)
      this.#keys.splice(this.#firstAtOrAbove(key), 1)
      return
    }
    this.#values.set(key, value)
    if (known) return
    if (this.#keys.length === 0 || this.#keys.at(-1)! < key) this.#keys.push(key)
    else this.#keys.splice(this.#firstAtOrAbove(key), 0, key)
  }

  range({ gte, lte, reverse = false, limit = -1 }: KeyRange): string[] {
    let from = gte === undefined ? 0 : this.#firstAtOrAbove(textOf(gte))
    let to = lte === undefined ? this.#keys.length : this.#firstAtOrAbove(`${textOf(lte)}\0`)
    if (limit >= 0 && reverse) from = Math.max(from, to - limit)
    if (limit >= 0 && !reverse) to = Math.min(to, from + limit)
    const keys = this.#keys.slice(from, Math.max(from, to))
    return reverse ? keys.reverse() : keys
  }

  #firstAtOrAbove(key: string): number {
    let low = 0
    let high = this.#keys.length
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.#keys[middle]! < key) low = middle + 1
      else high = middle
    }
    return low
  }
}

const byCode = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0)

/** One character a byte: such strings sort as the bytes do. */
function textOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1')
}

function bytesOf(key: string): Uint8Array {
  return Buffer.from(key, 'latin1')
}
