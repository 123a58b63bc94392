// Mends what LevelDB has done to a store without the gate of snapshot-gate.ts, as under releases up to 0.7.
//
// A key is misplaced if a table has an older version of it than another table of the same or a deeper level.
// A lookup may then find the older one, and a compaction may drop a deletion and keep the value. Written once
// more, the newest version lies above all others, and replaces them on its way down.

import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { CopyMeter, PROGRESS_LINE_MS } from '../../client/contract/api/copy-progress.ts'
import { IN_STORE } from '../data-dir/entries.ts'
import { LiveTables } from '../leveldb/live-tables.ts'
import { compareKeys, type SortedStore } from '../leveldb/sorted-store.ts'
import { DamagedTableError } from '../leveldb/store-errors.ts'
import { inBlock, inLog, type Version } from '../leveldb/store-files.ts'
import type { TableFile } from '../leveldb/table-file.ts'
import { firstWhere } from '../leveldb/table-index.ts'
import type { Log } from '../util/log.ts'

/**
 * A copy of CURRENT, made when no key was misplaced. Each open changes CURRENT, so the two differ once an
 * older release has had the store.
 */
const IN_ORDER_FILE = IN_STORE.keysInOrder

const TASK = 'searching the store for old values'

export interface MisplacedKeys {
  readonly newest: readonly Version[]
  /** False if damage has hidden some keys from the search. The verifier deals with that damage. */
  readonly isComplete: boolean
}

/** Call this before LevelDB opens, which may compact at once, and drop a deletion. */
export async function findMisplacedKeys(
  directory: string,
  log?: Pick<Log, 'info'>,
): Promise<MisplacedKeys> {
  const [current, inOrder] = await Promise.all(
    ['CURRENT', IN_ORDER_FILE].map((name) =>
      readFile(join(directory, name), 'utf8').catch(() => null),
    ),
  )
  if (current === null || current === inOrder) return { newest: [], isComplete: true }
  const tables = new LiveTables(directory, { written() {}, replaced() {} })
  try {
    return await new Search(tables).run(directory, log)
  } finally {
    await tables.close()
  }
}

/** Call this before any other read or write. `store` takes values as they are in the files. */
export async function mendMisplacedKeys(
  directory: string,
  store: SortedStore,
  { newest, isComplete }: MisplacedKeys,
): Promise<void> {
  if (newest.length > 0) {
    const batch = store.batch()
    for (const { key, stored } of newest) {
      if (stored === null) batch.del(key)
      else batch.put(key, stored)
    }
    await batch.write({ sync: true })
  }
  if (!isComplete) return
  try {
    await writeFile(join(directory, IN_ORDER_FILE), await readFile(join(directory, 'CURRENT')))
  } catch {
    // Without the file, the next start only searches again.
  }
}

class Search {
  readonly #tables: LiveTables
  /** By level, the block that was read last. Keys are looked up in ascending order. */
  readonly #lastRead: { table: TableFile; block: number; versions: Version[] }[] = []
  /** By key, with one character for each byte. */
  readonly #newest = new Map<string, Version>()
  #isComplete = true

  constructor(tables: LiveTables) {
    this.#tables = tables
  }

  async run(directory: string, log?: Pick<Log, 'info'>): Promise<MisplacedKeys> {
    const tables = this.#tables.all().filter((table) => this.#hasRival(table))
    for (const table of log === undefined ? tables : withProgress(tables, log)) {
      await table.prefetch()
      await this.#search(table).catch((error) => {
        if (!(error instanceof DamagedTableError)) throw error
        this.#isComplete = false
      })
    }
    if (this.#newest.size > 0) await this.#leaveOutLogged(directory)
    return { newest: [...this.#newest.values()], isComplete: this.#isComplete }
  }

  #hasRival(table: TableFile): boolean {
    const { level, smallest: gte, largest: lte } = table.facts
    // The tables of level 0 are newer than all below, and leave it together if they overlap.
    if (level === 0) return false
    const near = this.#tables.around({ gte, lte })
    return near.some((other) => isRival(other, table) && other.overlaps({ gte, lte }))
  }

  async #search(table: TableFile): Promise<void> {
    for (let block = 0, count = table.blockCount(); block < count; block++) {
      for (const { key, sequence } of inBlock(table.readBlock(block))) {
        const tables = this.#tables.withKey(key)
        const hasNewer = (other: TableFile): boolean =>
          isRival(other, table) && (this.#newestIn(other, key)?.sequence ?? 0) > sequence
        if (!tables.some(hasNewer)) continue
        const versions = tables.flatMap((other) => this.#newestIn(other, key) ?? [])
        const newest = versions.reduce((one, other) =>
          one.sequence > other.sequence ? one : other,
        )
        this.#newest.set(key.toString('latin1'), newest)
      }
      await nextTurn()
    }
  }

  #newestIn(table: TableFile, key: Uint8Array): Version | undefined {
    const block = table.blockWith(key)
    if (block === null) return undefined
    let read = this.#lastRead[table.facts.level]
    if (read?.table !== table || read.block !== block) {
      read = { table, block, versions: [...inBlock(table.readBlock(block))] }
      this.#lastRead[table.facts.level] = read
    }
    const { versions } = read
    const first =
      versions[firstWhere(versions.length, (at) => compareKeys(versions[at]!.key, key) >= 0)]
    return first?.key.equals(key) ? first : undefined
  }

  /** A version in a write-ahead log will lie above all tables. */
  async #leaveOutLogged(directory: string): Promise<void> {
    for (const name of (await readdir(directory)).filter((name) => /^\d+\.log$/.test(name))) {
      for (const { key, sequence } of inLog(join(directory, name))) {
        const text = key.toString('latin1')
        if (sequence > (this.#newest.get(text)?.sequence ?? sequence)) this.#newest.delete(text)
      }
    }
  }
}

/** The node serves nothing during the search, so without these lines it would seem to hang. */
function* withProgress(tables: readonly TableFile[], log: Pick<Log, 'info'>): Generator<TableFile> {
  if (tables.length === 0) return
  const meter = new CopyMeter()
  let loggedMs = Number.NEGATIVE_INFINITY
  for (const [done, table] of tables.entries()) {
    const nowMs = performance.now()
    const { seconds_left } = meter.note(done, tables.length, nowMs)
    if (nowMs - loggedMs >= PROGRESS_LINE_MS) {
      loggedMs = nowMs
      const percent = Math.floor((100 * done) / tables.length)
      log.info(TASK, { tables: tables.length, percent, seconds_left })
    }
    yield table
  }
  log.info(TASK, { tables: tables.length, percent: 100, seconds_left: 0 })
}

/** Whether `other` must have no newer version of any key than `table`. */
const isRival = (other: TableFile, table: TableFile): boolean =>
  other !== table && other.facts.level >= table.facts.level
