// Verifies parts of one LevelDB table against the checksums that LevelDB writes, but never reads.
//
// The reads are synchronous: LevelDB has just read the same pages, so they are in the page cache.

import { closeSync, openSync, readSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { edgesOf, hasIntactKeys } from './data-block.ts'
import { isDerived } from './key-kinds.ts'
import type { TableFacts } from './manifest.ts'
import { compareKeys, type KeySpan } from './sorted-store.ts'
import { DamagedTableError, isRefusalOfTheSystem } from './store-errors.ts'
import { type Extent, isIntact, TableIndex } from './table-index.ts'

/** For about a hundred tables of ids. */
const CACHED_INDEX_BYTES_MAX = 6 * 1024 * 1024
const READ_BYTES = 512 * 1024
const SCRATCH = Buffer.allocUnsafeSlow(READ_BYTES)
const DISCARDED = Buffer.allocUnsafeSlow(READ_BYTES)

/** Tables whose index is in memory, the oldest first. */
const cached = { tables: new Set<TableFile>(), bytes: 0 }

export class TableFile {
  facts: TableFacts
  readonly path: string
  /** While this is open, the table can be read although LevelDB has deleted it. */
  descriptor: number | null = null
  #index: TableIndex | null = null
  /** By block, the checksum of the edges of a large one when all of it was verified. */
  #edges: Map<number, number> | null = null

  constructor(directory: string, facts: TableFacts) {
    this.facts = facts
    this.path = join(directory, facts.name)
  }

  /** Throws a DamagedTableError if a lookup may have missed one of these keys here. */
  verifyKeys(keys: readonly Uint8Array[]): void {
    const index = this.#loadIndex()
    const blocks = new Set<number>()
    for (const key of keys) {
      const block = index.blockOf(key)
      if (index.mayHold(block, key)) blocks.add(block)
    }
    if (blocks.size > 0) this.#verifyTail(index)
    for (const block of blocks) this.#verifyBlocks(index, block, block)
  }

  /** With the blocks before and after: an iterator looks at their nearest keys, and a wrong one ends it. */
  verifySpan({ gte, lte }: KeySpan): void {
    const index = this.#loadIndex()
    this.#verifyTail(index)
    const last = Math.min(index.blocks - 1, index.blockOf(Buffer.concat([lte, Buffer.of(0)])) + 1)
    this.#verifyBlocks(index, Math.max(0, index.blockOf(gte) - 1), last)
  }

  /** Unless `isStrict`, damage among derived values does not count: those are built again one by one. */
  verifyAll({ isStrict } = { isStrict: false }): void {
    const index = this.#readIndex()
    const found = this.#damagedAmong(
      index,
      0,
      index.blocks - 1,
      isStrict ? isIntact : hasIntactKeys,
    )
    const damaged = found.filter((keys) => isStrict || !isDerived(keys))
    if (damaged.length > 0) throw this.#damage(damaged)
  }

  blockCount(): number {
    return this.#loadIndex().blocks
  }

  /** The block that would have the newest version of this key. Null if its Bloom filter lacks the key. */
  blockWith(key: Uint8Array): number | null {
    const index = this.#loadIndex()
    const block = index.blockOf(key)
    return index.mayHold(block, key) ? block : null
  }

  /** Throws a DamagedTableError unless its keys are intact. */
  readBlock(block: number): Buffer {
    const bytes = Buffer.from(this.#read(this.#loadIndex().extentOf(block)))
    if (!hasIntactKeys(bytes)) throw this.#damage()
    return bytes
  }

  /** Reads the table into the page cache, so that verifyAll() does not block on the disk. */
  async prefetch(): Promise<void> {
    const file = await open(this.path).catch(() => null)
    try {
      while (file !== null && (await file.read(DISCARDED)).bytesRead === READ_BYTES);
    } catch {
      // verifyAll() meets the same error.
    } finally {
      await file?.close()
    }
  }

  overlaps({ gte, lte }: KeySpan): boolean {
    return compareKeys(gte, this.facts.largest) <= 0 && compareKeys(lte, this.facts.smallest) >= 0
  }

  dropIndex(): void {
    if (cached.tables.delete(this)) cached.bytes -= this.#index!.tail.length
    this.#index = this.#edges = null
  }

  #loadIndex(): TableIndex {
    if (this.#index !== null) return this.#index
    const index = this.#readIndex()
    cached.bytes += index.tail.length
    for (const table of cached.tables) {
      if (cached.bytes <= CACHED_INDEX_BYTES_MAX) break
      table.dropIndex()
    }
    cached.tables.add(this)
    this.#index = index
    return index
  }

  #readIndex(): TableIndex {
    const index = TableIndex.read((extent) => this.#read(extent), this.facts.bytes)
    if (index === null) throw this.#damage()
    return index
  }

  /** LevelDB maps the file, so its index and filter may have changed since ours were copied. */
  #verifyTail({ tail }: TableIndex): void {
    const start = this.facts.bytes - tail.length
    // Long keys make a tail larger than the scratch buffer, and every read of the table comes here.
    for (let at = 0; at < tail.length; at += READ_BYTES) {
      const part = tail.subarray(at, at + READ_BYTES)
      if (!part.equals(this.#read({ offset: start + at, bytes: part.length }))) throw this.#damage()
    }
  }

  /** A small key can stand beside megabytes of events, which only its first read must verify. */
  #verifyBlocks(index: TableIndex, first: number, last: number): void {
    for (let block = first; block <= last; block++) {
      const edges = edgesOf(index.extentOf(block))
      const checksum = edges?.reduce((sum, edge) => crc32(this.#read(edge), sum), 0)
      if (checksum !== undefined && checksum === this.#edges?.get(block)) continue
      const damaged = this.#damagedAmong(index, block, block)
      if (damaged.length > 0) throw this.#damage(damaged)
      if (checksum !== undefined) this.#edges = (this.#edges ?? new Map()).set(block, checksum)
    }
  }

  /** The keys that each damaged block may have had. */
  #damagedAmong(
    index: TableIndex,
    first: number,
    last: number,
    isSound = hasIntactKeys,
  ): KeySpan[] {
    const damaged: KeySpan[] = []
    const end = index.extentOf(last)
    let unchecked: Buffer = SCRATCH.subarray(0, 0)
    for (let block = first; block <= last; block++) {
      const { offset, bytes } = index.extentOf(block)
      if (unchecked.length < bytes) {
        const ahead = Math.min(READ_BYTES, end.offset + end.bytes - offset)
        unchecked = this.#read({ offset, bytes: Math.max(bytes, ahead) })
      }
      if (!isSound(unchecked.subarray(0, bytes))) {
        damaged.push({
          gte: block === 0 ? this.facts.smallest : index.separatorAfter(block - 1),
          lte: block === index.blocks - 1 ? this.facts.largest : index.separatorAfter(block),
        })
      }
      unchecked = unchecked.subarray(bytes)
    }
    return damaged
  }

  #read({ offset, bytes }: Extent): Buffer {
    if (!(offset >= 0 && offset + bytes <= this.facts.bytes)) throw this.#damage()
    const buffer = bytes <= READ_BYTES ? SCRATCH.subarray(0, bytes) : Buffer.allocUnsafe(bytes)
    let file = this.descriptor
    try {
      file ??= openSync(this.path, 'r')
      if (readSync(file, buffer, 0, bytes, offset) === bytes) return buffer
    } catch (cause) {
      // LevelDB maps its tables into memory, so it meets an unreadable sector (EIO) as SIGBUS.
      throw isRefusalOfTheSystem(cause) ? cause : this.#damage([], { cause })
    } finally {
      if (file !== null && file !== this.descriptor) closeSync(file)
    }
    throw this.#damage()
  }

  /** Without `blocks`, any key of the table may be concerned. */
  #damage(blocks: readonly KeySpan[] = [], options?: ErrorOptions): DamagedTableError {
    const { smallest, largest } = this.facts
    const keys = { gte: blocks[0]?.gte ?? smallest, lte: blocks.at(-1)?.lte ?? largest }
    return new DamagedTableError(this.path, keys, options)
  }
}
