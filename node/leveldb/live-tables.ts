// The tables of an open database, by level, as its MANIFEST names them.
//
// A compaction copies damaged keys into new tables with good checksums, and deletes its inputs. So each
// table is held open from its first sight, and stays readable until it is released.

import { close, openSync } from 'node:fs'
import { PROCESS_DESCRIPTORS, TABLES_SHARE } from '../util/descriptors.ts'
import { areEvents } from './key-kinds.ts'
import { Manifest, type VersionEdit, versionIn } from './manifest.ts'
import { compareKeys, type KeySpan } from './sorted-store.ts'
import { TableFile } from './table-file.ts'
import { firstWhere } from './table-index.ts'

/** Where the system does not tell its limit. */
const DESCRIPTORS_ASSUMED = 8_192

export interface TableListener {
  /** Not for the tables that were there before the database was opened. */
  written(table: TableFile): void
  /** A compaction has read the table. The listener must release it. */
  replaced(table: TableFile): void
}

export class LiveTables {
  oldestLog: string | null = null
  readonly #directory: string
  readonly #listener: TableListener
  readonly #byName = new Map<string, TableFile>()
  /** Each in the order of the keys. Only in level 0 do tables overlap. */
  readonly #levels: TableFile[][] = []
  readonly #heldMax = TABLES_SHARE * descriptorsMax()
  #held = 0
  #manifest: Manifest | null = null

  /** Call this before LevelDB opens, which may compact at once. */
  constructor(directory: string, listener: TableListener) {
    this.#directory = directory
    this.#listener = listener
    this.#apply({ deleted: [], added: [...versionIn(directory).tables.values()], log: null })
  }

  /** Call this when LevelDB has opened. */
  follow(): void {
    this.#manifest = new Manifest(this.#directory)
    this.update()
  }

  update(): void {
    for (const edit of this.#manifest?.newEdits() ?? []) {
      this.#apply(edit)
      this.oldestLog = edit.log ?? this.oldestLog
    }
  }

  all(): TableFile[] {
    return [...this.#byName.values()]
  }

  has(table: TableFile): boolean {
    return this.#byName.has(table.facts.name)
  }

  /** The tables that a lookup of this key may read. */
  withKey(key: Uint8Array): TableFile[] {
    const span = { gte: key, lte: key }
    const found = this.#levels[0]?.filter((table) => table.overlaps(span)) ?? []
    for (let level = 1; level < this.#levels.length; level++) {
      const tables = this.#levels[level]!
      for (let at = placeOf(key, tables); tables[at]?.overlaps(span); at++) found.push(tables[at]!)
    }
    return found
  }

  /** The tables that an iterator may read: in each level, it goes one key beyond its span. */
  around({ gte, lte }: KeySpan): TableFile[] {
    return this.#levels.flatMap((tables, level) => {
      if (level === 0) return tables
      const first = firstWhere(
        tables.length,
        (at) => compareKeys(tables[at]!.facts.smallest, gte) >= 0,
      )
      const last = firstWhere(
        tables.length,
        (at) => compareKeys(tables[at]!.facts.largest, lte) > 0,
      )
      return tables.slice(Math.max(0, first - 1), last + 1)
    })
  }

  /** The last close of a deleted file frees its blocks, which is too slow for the main thread. */
  async release(table: TableFile): Promise<void> {
    const { descriptor } = table
    table.dropIndex()
    if (descriptor === null) return
    table.descriptor = null
    this.#held -= 1
    await new Promise((resolve) => close(descriptor, resolve))
    PROCESS_DESCRIPTORS.tables -= 1
  }

  async close(): Promise<void> {
    this.#manifest?.close()
    this.#manifest = null
    const tables = this.all()
    this.#byName.clear()
    this.#levels.length = 0
    await Promise.all(tables.map((table) => this.release(table)))
  }

  #apply({ deleted, added }: VersionEdit): void {
    const removed = new Map<string, TableFile>()
    for (const name of deleted) {
      const table = this.#byName.get(name)!
      const tables = this.#levels[table.facts.level]!
      tables.splice(tables.indexOf(table), 1)
      this.#byName.delete(name)
      removed.set(name, table)
    }
    for (const facts of added) {
      if (this.#byName.has(facts.name)) continue
      const table = removed.get(facts.name) ?? new TableFile(this.#directory, facts)
      table.facts = facts
      if (!removed.delete(facts.name)) this.#hold(table)
      while (this.#levels.length <= facts.level) this.#levels.push([])
      const tables = this.#levels[facts.level]!
      const isLater = (at: number): boolean => {
        const { smallest, largest } = tables[at]!.facts
        return (compareKeys(largest, facts.largest) || compareKeys(smallest, facts.smallest)) > 0
      }
      tables.splice(firstWhere(tables.length, isLater), 0, table)
      this.#byName.set(facts.name, table)
    }
    for (const table of removed.values()) this.#listener.replaced(table)
  }

  /** Events show their own damage also after a compaction, so they leave descriptors to the other keys. */
  #hold(table: TableFile): void {
    if (this.#manifest !== null) this.#listener.written(table)
    const { smallest: gte, largest: lte } = table.facts
    if (this.#held >= this.#heldMax / (areEvents({ gte, lte }) ? 2 : 1)) return
    if (PROCESS_DESCRIPTORS.free() <= 0) return
    try {
      table.descriptor = openSync(table.path, 'r')
      this.#held += 1
      PROCESS_DESCRIPTORS.tables += 1
    } catch {
      // A later edit has deleted it already. Any other error comes again when the table is read.
    }
  }
}

const placeOf = (key: Uint8Array, tables: readonly TableFile[]): number =>
  firstWhere(tables.length, (at) => compareKeys(tables[at]!.facts.largest, key) >= 0)

function descriptorsMax(): number {
  const { limit } = PROCESS_DESCRIPTORS
  return Number.isFinite(limit) ? limit : DESCRIPTORS_ASSUMED
}
