// Reads what is intact in the files of a closed store, without LevelDB, and changes nothing. LevelDB
// would write as it opens them, needs the MANIFEST, and aborts the process at some damaged keys.
//
// Each entry of a table or a write-ahead log has a sequence number, and the highest one of a key counts.
// Damage can uncover an older value, so the caller must verify what it reads against a digest.

import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Heap } from '../util/heap.ts'
import { isChecked, withoutChecksum } from './checksums.ts'
import { checkedPrefixOf } from './crc32c.ts'
import { entriesIn, withBitRestored } from './data-block.ts'
import { LogFile } from './log-file.ts'
import { KEY_SUFFIX_BYTES } from './manifest.ts'
import { compareKeys, type KeySpan } from './sorted-store.ts'
import { isRefusalOfTheSystem } from './store-errors.ts'
import { extentAt, FOOTER_BYTES, isIntact } from './table-index.ts'
import { Varints } from './varints.ts'

/** A write batch begins with its first sequence number (u64) and its count (u32). */
const BATCH_HEAD_BYTES = 12
const DELETION = 0

export interface Version {
  readonly key: Buffer
  readonly sequence: number
  /** Null for a deletion. */
  readonly stored: Buffer | null
}

interface Block {
  readonly block: Buffer
  readonly isSound: boolean
}

/** A file in a merge. It is read when the merge reaches its first key. */
interface Cursor {
  readonly path: string
  readonly key: Buffer
  readonly sequence: number
  /** In descending order. */
  readonly versions: Version[] | null
}

export const isDataFile = (name: string): boolean => /^\d+\.(ldb|sst|log)$/.test(name)

export class StoreFiles {
  /** False also for a store from before values had checksums. */
  hasValues = false
  /** By the first byte of a key, the files that have such keys. */
  readonly #starts = new Map<number, Cursor[]>()

  /** Reads each file once. */
  static async open(directory: string): Promise<StoreFiles> {
    const files = new StoreFiles()
    for (const name of (await readdir(directory)).filter(isDataFile))
      await files.#add(join(directory, name))
    return files
  }

  async #add(path: string): Promise<void> {
    for (const [kind, versions] of Map.groupBy(await versionsIn(path), ({ key }) => key[0]!)) {
      this.hasValues ||= versions.some(({ stored }) => stored !== null)
      // A view would keep the whole file, or a slab of the buffer pool, in memory.
      const key = Buffer.from(new Uint8Array(versions.at(-1)!.key).buffer)
      const cursors = this.#starts.get(kind) ?? []
      cursors.push({ path, key, sequence: Number.POSITIVE_INFINITY, versions: null })
      this.#starts.set(kind, cursors)
    }
  }

  /** In ascending order, and only keys that begin with the same byte as `gte`. */
  async *pairs({ gte, lte }: KeySpan): AsyncGenerator<[key: Uint8Array, value: Uint8Array]> {
    const isWanted = ({ key }: Version): boolean =>
      key[0] === gte[0] && compareKeys(key, gte) >= 0 && compareKeys(key, lte) <= 0
    const heap = new Heap<Cursor>((one, other) => order(one, other) < 0)
    for (const cursor of this.#starts.get(gte[0]!) ?? []) heap.add(cursor)
    let lastKey: Buffer = Buffer.alloc(0)
    for (let cursor = heap.first; cursor !== undefined; cursor = heap.first) {
      heap.removeFirst()
      const { path } = cursor
      const version = cursor.versions?.pop()
      const versions = cursor.versions ?? (await versionsIn(path)).filter(isWanted)
      const next = versions.at(-1)
      if (next !== undefined) heap.add({ path, key: next.key, sequence: next.sequence, versions })
      if (version === undefined || version.key.equals(lastKey)) continue
      lastKey = version.key
      if (version.stored !== null) yield [version.key, withoutChecksum(version.stored)]
    }
  }
}

/** By key, and the newest version first. */
const order = (one: Cursor | Version, other: Cursor | Version): number =>
  compareKeys(one.key, other.key) || other.sequence - one.sequence

/** In descending order. */
async function versionsIn(path: string): Promise<Version[]> {
  const versions: Version[] = []
  try {
    for (const version of path.endsWith('.log') ? inLog(path) : inTable(await readFile(path)))
      if (version.stored === null || isChecked(version.key, version.stored)) versions.push(version)
  } catch (error) {
    // Otherwise the file is unfinished, damaged, or on an unreadable sector.
    if (isRefusalOfTheSystem(error)) throw error
  }
  return versions.sort((one, other) => order(other, one))
}

export function* inLog(path: string): Generator<Version> {
  const log = new LogFile(path)
  try {
    for (const batch of log.newRecords()) {
      const fields = new Varints(batch, BATCH_HEAD_BYTES)
      for (let sequence = batch.readUIntLE(0, 6); fields.at < batch.length; sequence++) {
        const type = fields.next()
        const key = fields.nextBytes()
        yield { key, sequence, stored: type === DELETION ? null : fields.nextBytes() }
      }
    }
  } finally {
    log.close()
  }
}

/** Without a sound index, blocks are also found by their checksums, so some come twice. */
function* blocksIn(table: Buffer): Generator<Block> {
  const index = indexOf(table)
  for (let at = 0; !index?.isSound;) {
    const block = checkedPrefixOf(table.subarray(at))
    if (block === null) break
    yield { block, isSound: true }
    at += block.length
  }
  for (const [, handle] of index === null ? [] : entriesIn(index.block))
    yield blockAt(table, new Varints(handle, 0))
}

function indexOf(table: Buffer): Block | null {
  try {
    const footer = new Varints(table, table.length - FOOTER_BYTES)
    extentAt(footer) // the metaindex
    return blockAt(table, footer)
  } catch (error) {
    if (error instanceof RangeError) return null
    throw error
  }
}

function blockAt(table: Buffer, handle: Varints): Block {
  const { offset, bytes } = extentAt(handle)
  const found = table.subarray(offset, offset + bytes)
  const sound = isIntact(found) ? found : withBitRestored(found)?.block
  return { block: sound ?? found, isSound: sound !== undefined }
}

function* inTable(table: Buffer): Generator<Version> {
  for (const { block, isSound } of blocksIn(table)) {
    // In a damaged block, only values have a checksum that still proves something.
    for (const version of inBlock(block)) if (isSound || version.stored !== null) yield version
  }
}

/** By key, and the newest version first. */
export function* inBlock(block: Buffer): Generator<Version> {
  for (const [internalKey, value] of entriesIn(block)) {
    const suffixAt = internalKey.length - KEY_SUFFIX_BYTES
    if (suffixAt <= 0) continue
    const stored = internalKey[suffixAt] === DELETION ? null : value
    const sequence = internalKey.readUIntLE(suffixAt + 1, 6)
    yield { key: internalKey.subarray(0, suffixAt), sequence, stored }
  }
}
