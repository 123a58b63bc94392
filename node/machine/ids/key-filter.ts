// A Bloom filter of all event ids in the database. With it, a node finds out quickly that an event
// is new. If the filter ever missed a stored id, that event could be stored twice.

import type { Database, KeyRange, SortedStore, StoreBatch } from '../../leveldb/sorted-store.ts'
import { DamagedValueError, StoreDamagedError } from '../../leveldb/store-errors.ts'
import { CONTENT_RANGES } from '../formats/keys.ts'
import type { StateOptions } from '../state-options.ts'
import { FilterTables, hashOfKey, type KeyHash } from './filter-tables.ts'
import {
  dropFilter,
  type KeyCounts,
  putDeleted,
  putHashes,
  readFilter,
  saveFilter,
} from './saved-filter.ts'

export const ID_FILTER_BYTES_DEFAULT = 128 * 1024 * 1024
const READ_AT_ONCE = { keys: 4_000, bytes: 256 * 1024 }
/** The tables are saved when the journal has this many hashes, and so many for each of their bytes. */
const SAVE_AFTER = { hashes: 200_000, hashesPerByte: 1 / 32 }

export class KeyFilter {
  readonly #saveAfter: number | undefined
  readonly #onDamage: StateOptions['onFilterDamaged']
  #tables: FilterTables
  #successor: FilterTables | null = null
  #complete = false
  #filling = false
  #abandoned = false
  /** The tables of which the store has an earlier state. */
  #saved: { readonly tables: FilterTables; readonly counts: KeyCounts } | null = null
  #saving: {
    readonly tables: FilterTables
    readonly steps: AsyncGenerator<void, KeyCounts>
  } | null = null
  /** The work that a save would spare the next start, in hashes. */
  #unsaved = 0
  /** A save has begun and not ended, or the tables are new ones. */
  #needsSave = false

  constructor({
    idFilterBytesMax = ID_FILTER_BYTES_DEFAULT,
    filterSavedAfter,
    onFilterDamaged,
  }: StateOptions = {}) {
    this.#onDamage = onFilterDamaged
    this.#tables = new FilterTables(idFilterBytesMax)
    this.#saveAfter = filterSavedAfter
  }

  /** `keys` includes those that are deleted since. */
  get size(): Pick<FilterTables, 'keys' | 'keysMax' | 'deleted'> {
    return this.#tables
  }

  get isComplete(): boolean {
    return this.#complete
  }

  mayHold(key: Uint8Array): boolean {
    if (!this.#complete) return true
    return this.#tables.has(hashOfKey(key))
  }

  add(key: Uint8Array): void {
    this.addHashes(hashOfKey(key))
  }

  /** `hashes`: the two numbers of hashOfKey() for each key. */
  addHashes(hashes: readonly number[]): void {
    const hash: KeyHash = [0, 0]
    for (let at = 0; at < hashes.length; at += 2) {
      hash[0] = hashes[at]!
      hash[1] = hashes[at + 1]!
      this.#tables.add(hash)
      this.#successor?.add(hash)
    }
  }

  /** For the batch that has the keys with these hashes, and ends at this position. */
  journal(batch: StoreBatch, position: number, hashes: readonly number[]): void {
    if (hashes.length > 0) this.#unsaved += putHashes(batch, position, hashes)
  }

  /** With the batch that deletes them, the count survives a restart. */
  countDeleted(keys: number, batch?: StoreBatch): void {
    this.#tables.deleted += keys
    if (this.#successor !== null) this.#successor.deleted += keys
    if (batch !== undefined && this.#saved !== null) putDeleted(batch, this.#tables)
  }

  /** Call this while nobody adds keys. Without a saved filter, fill() does the work. */
  async load(store: SortedStore): Promise<void> {
    // The log may write again what the journal has, up to the position at which a save has begun.
    this.#saving = null
    if (this.#filling) return
    const found = await readFilter(store, this.#tables.bytesMax).catch(async (error) => {
      if (error instanceof DamagedValueError) await this.dropSaved(store, error)
      if (error instanceof StoreDamagedError) return null
      throw error
    })
    if (found === null || this.#filling) return
    this.#tables = found.filter
    this.#saved = { tables: found.filter, counts: found.counts }
    this.#unsaved = found.journaled
    this.#filling = true
    this.#complete = !this.#abandoned
  }

  /** For damage in the saved filter. Call it between the steps of a save. The tables in memory stay. */
  async dropSaved(store: SortedStore, damage: StoreDamagedError): Promise<void> {
    this.#onDamage?.(damage)
    this.#saved = null
    this.#saving = null
    this.#needsSave = true
    await dropFilter(store)
  }

  async fill(store: SortedStore): Promise<void> {
    if (this.#filling) return
    this.#filling = true
    try {
      for await (const keys of keysIn(store, CONTENT_RANGES.dedup)) {
        if (this.#abandoned) return
        for (const key of keys) this.add(key)
        this.#unsaved += keys.length
      }
      this.#complete = !this.#abandoned
    } catch {
      // Without the filter, the node is only slower.
    }
  }

  get isSaveDue(): boolean {
    const after = Math.max(SAVE_AFTER.hashes, this.#tables.bytes * SAVE_AFTER.hashesPerByte)
    return this.#complete && (this.#needsSave || this.#unsaved >= (this.#saveAfter ?? after))
  }

  /** Takes one step of a save. All later writes of keys must call journal(). */
  async save(database: Database, position: number): Promise<void> {
    if (!this.isSaveDue) return
    if (this.#saving?.tables !== this.#tables) {
      const tables = this.#tables
      const earlier = this.#saved?.tables === tables ? this.#saved.counts : null
      this.#saving = { tables, steps: saveFilter(database, tables, position, earlier) }
      this.#unsaved = 0
      this.#needsSave = true
    }
    const saving = this.#saving
    // A step that fails ends its generator, which must not count as saved.
    this.#saving = null
    const step = await saving.steps.next()
    if (step.done) {
      this.#saved = { tables: saving.tables, counts: step.value }
      this.#needsSave = saving.tables !== this.#tables
    } else this.#saving = saving
  }

  /** After endRenewal(), the filter has only the keys that were added or kept from now on. */
  beginRenewal(): void {
    this.#successor = new FilterTables(this.#tables.bytesMax)
  }

  keep(keys: readonly Uint8Array[]): void {
    for (const key of keys) this.#successor!.add(hashOfKey(key))
  }

  endRenewal(): void {
    this.#tables = this.#successor!
    this.#successor = null
    this.#needsSave = true
  }

  abandon(): void {
    this.#abandoned = true
    this.#complete = false
  }
}

/** Some keys at a time. The last key of one list is also the first of the next. */
export async function* keysIn(
  store: SortedStore,
  range: KeyRange,
  keysMax = READ_AT_ONCE.keys,
): AsyncGenerator<Uint8Array[]> {
  const limit = Math.min(keysMax + 1, READ_AT_ONCE.keys)
  const rest = { ...range, values: false, limit, highWaterMarkBytes: READ_AT_ONCE.bytes }
  for (;;) {
    // LevelDB compacts nothing that an open iterator could still read, so each list has its own.
    const iterator = store.iterator(rest)
    const pairs = await iterator.nextv(limit).finally(() => iterator.close())
    const keys = pairs.map(([key]) => key)
    yield keys
    if (keys.length <= 1) return
    rest.gte = keys.at(-1)!
  }
}
