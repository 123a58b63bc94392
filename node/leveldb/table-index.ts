// A verified copy of the end of a LevelDB table, which says where each key would be.
//
//   table:  data blocks · filter block · metaindex block · index block · footer (48 bytes)
//
// Each block is followed by its type (1 byte) and a CRC-32C over both. The footer locates the metaindex
// and the index, and the metaindex locates the filter. The index has an entry for each data block: its
// place, and a separator that lies between its last key and the first key of the next block.

import { maskedCrc32c } from './crc32c.ts'
import { KEY_SUFFIX_BYTES } from './manifest.ts'
import { compareKeys } from './sorted-store.ts'
import { Varints } from './varints.ts'

export const FOOTER_BYTES = 48
const MAGIC = 0xdb4775248b80fb57n
export const TRAILER_BYTES = 5

/** Bytes of a file. For a block, they include its trailer. */
export interface Extent {
  readonly offset: number
  readonly bytes: number
}

/** The next call may overwrite the result. */
type ReadExtent = (extent: Extent) => Buffer

export class TableIndex {
  /** From the filter to the end of the file. */
  readonly tail: Buffer
  readonly blocks: number
  readonly #index: Buffer
  readonly #filter: Buffer

  /** Null if the end of the table is damaged. */
  static read(read: ReadExtent, fileBytes: number): TableIndex | null {
    try {
      const footer = read({ offset: fileBytes - FOOTER_BYTES, bytes: FOOTER_BYTES })
      if (footer.readBigUInt64LE(FOOTER_BYTES - 8) !== MAGIC) return null
      const handles = new Varints(footer, 0)
      const [metaIndex, index] = [extentAt(handles), extentAt(handles)]
      const meta = read(metaIndex)
      if (!isIntact(meta)) return null
      const filter = extentAt(entryOf(meta, 0).value)
      const tail = Buffer.from(read({ offset: filter.offset, bytes: fileBytes - filter.offset }))
      const at = index.offset - filter.offset
      const blocks = [tail.subarray(at, at + index.bytes), tail.subarray(0, filter.bytes)] as const
      return blocks.every(isIntact) ? new TableIndex(tail, ...blocks) : null
    } catch (error) {
      if (error instanceof RangeError) return null
      throw error
    }
  }

  private constructor(tail: Buffer, index: Buffer, filter: Buffer) {
    this.tail = tail
    this.#index = index.subarray(0, -TRAILER_BYTES)
    this.#filter = filter.subarray(0, -TRAILER_BYTES)
    this.blocks = this.#index.readUInt32LE(this.#index.length - 4)
  }

  /** The block in which a seek for this key begins. The last one if the key is beyond all. */
  blockOf(key: Uint8Array): number {
    return firstWhere(this.blocks - 1, (block) => {
      const { keyAt, value } = this.#entry(block)
      return compareKeys(key, this.#index, keyAt, value.at - KEY_SUFFIX_BYTES) <= 0
    })
  }

  separatorAfter(block: number): Uint8Array {
    const { keyAt, value } = this.#entry(block)
    return this.#index.subarray(keyAt, value.at - KEY_SUFFIX_BYTES)
  }

  extentOf(block: number): Extent {
    return extentAt(this.#entry(block).value)
  }

  /**
   * Asks the block's Bloom filter. The filter block ends with the offsets of its filters, the offset of
   * these offsets, and the binary logarithm of the table bytes that each filter stands for.
   */
  mayHold(block: number, key: Uint8Array): boolean {
    const filters = this.#filter
    const number = this.extentOf(block).offset >>> filters[filters.length - 1]!
    const offsetAt = filters.readUInt32LE(filters.length - 5) + 4 * number
    const from = filters.readUInt32LE(offsetAt)
    const probesAt = filters.readUInt32LE(offsetAt + 4) - 1
    let hash = bloomHashOf(key)
    const stride = (hash >>> 17) | (hash << 15)
    for (let probe = 0; probe < filters[probesAt]!; probe++, hash = (hash + stride) | 0) {
      const bit = (hash >>> 0) % (8 * (probesAt - from))
      if ((filters[from + (bit >>> 3)]! & (1 << (bit & 7))) === 0) return false
    }
    return true
  }

  /** Each entry of an index is a restart point: its key is whole, and the block ends with its offset. */
  #entry(block: number): Entry {
    const index = this.#index
    return entryOf(index, index.readUInt32LE(index.length - 4 * (this.blocks + 1 - block)))
  }
}

export function isIntact(block: Buffer): boolean {
  return block.readUInt32LE(block.length - 4) === maskedCrc32c(block, 0, block.length - 4)
}

/** A binary search. Returns `count` if the condition holds for no place below it. */
export function firstWhere(count: number, holds: (place: number) => boolean): number {
  let low = 0
  for (let high = count; low < high;) {
    const middle = (low + high) >>> 1
    if (holds(middle)) high = middle
    else low = middle + 1
  }
  return low
}

interface Entry {
  readonly keyAt: number
  readonly value: Varints
}

/** An entry begins with three lengths: of the prefix that its key shares, of the rest, and of its value. */
function entryOf(block: Buffer, at: number): Entry {
  const value = new Varints(block, at)
  value.next()
  const keyBytes = value.next()
  value.next()
  value.at += keyBytes
  return { keyAt: value.at - keyBytes, value }
}

export const extentAt = (handle: Varints): Extent => ({
  offset: handle.next(),
  bytes: handle.next() + TRAILER_BYTES,
})

/** Part of the file format, under the name `leveldb.BuiltinBloomFilter2`. */
function bloomHashOf(key: Uint8Array): number {
  const factor = 0xc6a4a793
  let hash = 0xbc9f1d34 ^ Math.imul(key.length, factor)
  for (let at = 0; at < key.length; at += 4) {
    const bytes = Math.min(4, key.length - at)
    for (let i = 0; i < bytes; i++) hash = (hash + (key[at + i]! << (8 * i))) | 0
    hash = Math.imul(hash, factor)
    hash ^= hash >>> (bytes === 4 ? 16 : 24)
  }
  return hash
}
