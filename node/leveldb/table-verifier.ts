// Does from outside what LevelDB's `verify_checksums` and `paranoid_checks` would do, which its binding
// does not offer: it verifies the blocks that a read has relied on, and the inputs of each compaction.
//
// Keeps: a table is consulted until all of it is verified after its replacement, or its damage is noted.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { LiveTables } from './live-tables.ts'
import { LostKeys } from './lost-keys.ts'
import { versionIn } from './manifest.ts'
import { ALL_KEYS, type KeySpan, type Verifier } from './sorted-store.ts'
import { DamagedTableError } from './store-errors.ts'
import { TableFile } from './table-file.ts'

const MIB = 1024 * 1024
/** A replaced table takes disk space until it is noticed. Reads and checkpoints look sooner. */
const UPDATE_EVERY_MS = 1_000
const TURN_MS = 5
/**
 * Under load, most inputs of compactions were written moments ago, and come from the page cache instead
 * of the disk. So tables that young are verified only at this rate, which takes under 1% of a core.
 */
const YOUNG = { ms: 30_000, bytesPerMs: MIB / 2_000, burstBytes: 16 * MIB }

export class TableVerifier implements Verifier {
  /** Of all tables that LevelDB has written since it opened. */
  writtenBytes = 0
  readonly #live: LiveTables
  readonly #lost: LostKeys
  readonly #onDamage: (error: DamagedTableError) => void
  readonly #replaced = new Set<TableFile>()
  /** When a table was written, or last verified. */
  readonly #intactMs = new WeakMap<TableFile, number>()
  /** The time up to which the rate for young tables is used up. */
  #spentMs = Number.NEGATIVE_INFINITY
  #settled: Promise<unknown> = Promise.resolve()
  #timer: NodeJS.Timeout | undefined

  /** Call this before LevelDB opens, and start() after. `onDamage` is for what no read has met. */
  constructor(directory: string, onDamage: (error: DamagedTableError) => void) {
    this.#onDamage = onDamage
    this.#lost = new LostKeys(directory)
    this.#live = new LiveTables(directory, {
      written: (table) => {
        this.writtenBytes += table.facts.bytes
        this.#intactMs.set(table, performance.now())
      },
      replaced: (table) => this.#retire(table),
    })
  }

  start(): void {
    this.#live.follow()
    this.#timer = setInterval(() => this.update(), UPDATE_EVERY_MS).unref()
  }

  update(): void {
    this.#live.update()
  }

  /** The deepest level that has a table in this span. */
  depthOf(span: KeySpan): number {
    this.update()
    const inSpan = this.#live.all().filter((table) => table.overlaps(span))
    return inSpan.reduce((deepest, { facts }) => Math.max(deepest, facts.level), 0)
  }

  /** The write-ahead log that the MANIFEST names. Each flush of the memtable changes it. */
  oldestLog(): string | null {
    this.update()
    return this.#live.oldestLog
  }

  async verifyKeys(keys: readonly Uint8Array[]): Promise<void> {
    this.update()
    const byTable = new Map<TableFile, Uint8Array[]>()
    for (const key of keys) {
      const tables = this.#live.withKey(key)
      for (const table of this.#replaced)
        if (table.overlaps({ gte: key, lte: key })) tables.push(table)
      for (const table of tables) {
        if (!byTable.has(table)) byTable.set(table, [])
        byTable.get(table)!.push(key)
      }
    }
    await this.#each(byTable.keys(), (table) => table.verifyKeys(byTable.get(table)!))
    for (const key of keys) this.#lost.refuse({ gte: key, lte: key })
  }

  async verifySpan(span: KeySpan): Promise<void> {
    this.update()
    const replaced = [...this.#replaced].filter((table) => table.overlaps(span))
    await this.#each([...this.#live.around(span), ...replaced], (table) => table.verifySpan(span))
    this.#lost.refuse(span)
  }

  async *verifyTables(): AsyncGenerator<void> {
    this.update()
    this.#lost.refuse(ALL_KEYS)
    for (const table of this.#live.all()) {
      await table.prefetch()
      await this.#each([table], () => table.verifyAll())
      yield
    }
    await this.#settle()
    this.#lost.refuse(ALL_KEYS)
  }

  /**
   * A key that is out of order makes a compaction abort the process, and a hidden one lets an older
   * version survive it. Afterwards, no descriptor keeps what the compaction has deleted.
   */
  async aroundCompaction(span: KeySpan, compact: () => Promise<void>): Promise<void> {
    this.update()
    for (const table of this.#live.all()) {
      if (!table.overlaps(span) || !this.#isWorthVerifying(table)) continue
      await table.prefetch()
      await this.#each([table], () => table.verifyAll())
      this.#intactMs.set(table, performance.now())
    }
    await compact()
    await this.#settle()
    this.#lost.refuse(span)
  }

  /** All tables that have been replaced so far are verified and released. */
  async #settle(): Promise<void> {
    this.update()
    await this.#settled
  }

  /** Call this when LevelDB has closed. */
  async close(): Promise<void> {
    clearInterval(this.#timer)
    await this.#settle()
    await this.#live.close()
  }

  async #each(tables: Iterable<TableFile>, verify: (table: TableFile) => void): Promise<void> {
    const isNeeded = (table: TableFile) => this.#live.has(table) || this.#replaced.has(table)
    let turnMs = performance.now()
    for (const table of tables) {
      if (performance.now() - turnMs > TURN_MS)
        turnMs = await nextTurn().then(() => performance.now())
      try {
        if (isNeeded(table)) verify(table)
      } catch (error) {
        // A table without a descriptor may just have been deleted.
        const isMissing = ((error as Error).cause as NodeJS.ErrnoException)?.code === 'ENOENT'
        this.update()
        if (!isMissing || isNeeded(table)) throw error
      }
    }
  }

  #retire(table: TableFile): void {
    const isDue = table.descriptor !== null && this.#isWorthVerifying(table)
    if (isDue && this.#replaced.add(table).size > 1) return
    const done = isDue ? this.#verifyReplaced() : this.#live.release(table)
    this.#settled = this.#settled.then(() => done)
  }

  /** Takes an eighth of the backlog in each turn, so that it keeps up on a node with long turns. */
  async #verifyReplaced(): Promise<void> {
    const released: Promise<void>[] = []
    while (this.#replaced.size > 0) {
      await nextTurn()
      for (const table of [...this.#replaced].slice(0, Math.ceil(this.#replaced.size / 8))) {
        try {
          table.verifyAll()
        } catch (error) {
          // Any other error is a lack of memory, and says nothing about the table.
          if (error instanceof DamagedTableError) this.#noteLoss(error)
        }
        this.#replaced.delete(table)
        released.push(this.#live.release(table))
      }
    }
    await Promise.all(released)
  }

  #noteLoss(error: DamagedTableError): void {
    this.#lost.add(error)
    this.#onDamage(error)
  }

  #isWorthVerifying(table: TableFile): boolean {
    const nowMs = performance.now()
    if (nowMs - (this.#intactMs.get(table) ?? Number.NEGATIVE_INFINITY) > YOUNG.ms) return true
    const fromMs = Math.max(this.#spentMs, nowMs - YOUNG.burstBytes / YOUNG.bytesPerMs)
    const untilMs = fromMs + table.facts.bytes / YOUNG.bytesPerMs
    if (untilMs <= nowMs) this.#spentMs = untilMs
    return untilMs <= nowMs
  }
}

/** For a database that is closed. Throws a DamagedTableError for the first damaged table. */
export async function checkTables(directory: string): Promise<void> {
  for (const facts of versionIn(directory).tables.values()) {
    const table = new TableFile(directory, facts)
    await table.prefetch()
    table.verifyAll({ isStrict: true })
  }
}
