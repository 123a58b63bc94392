// Reads a file in LevelDB's log format, also while it grows: a MANIFEST, or a write-ahead log.
//
// It is a sequence of 32 KiB blocks of fragments (CRC u32, length u16, type u8), which add up to records.

import { closeSync, openSync, readSync } from 'node:fs'
import { maskedCrc32c } from './crc32c.ts'

const BLOCK_BYTES = 32 * 1024
const FRAGMENT_HEAD_BYTES = 7
const FRAGMENT = { full: 1, first: 2, middle: 3, last: 4 } as const

export class LogFile {
  readonly #file: number
  readonly #block = Buffer.allocUnsafeSlow(BLOCK_BYTES)
  #offset = 0
  #fragments: Buffer[] = []

  constructor(path: string) {
    this.#file = openSync(path, 'r')
  }

  /** The records since the last call, up to a torn or damaged one. */
  *newRecords(): Generator<Buffer> {
    for (const block = this.#block; ;) {
      const room = BLOCK_BYTES - (this.#offset % BLOCK_BYTES)
      const bytes = readSync(this.#file, block, 0, room, this.#offset)
      let at = 0
      while (at + FRAGMENT_HEAD_BYTES <= bytes) {
        const type = block[at + FRAGMENT_HEAD_BYTES - 1]
        const end = at + FRAGMENT_HEAD_BYTES + block.readUInt16LE(at + 4)
        if (end > bytes) return
        if (block.readUInt32LE(at) !== maskedCrc32c(block, at + FRAGMENT_HEAD_BYTES - 1, end))
          return
        if (type === FRAGMENT.full || type === FRAGMENT.first) this.#fragments = []
        this.#fragments.push(Buffer.from(block.subarray(at + FRAGMENT_HEAD_BYTES, end)))
        this.#offset += end - at
        at = end
        const isLast = type === FRAGMENT.full || type === FRAGMENT.last
        if (isLast) yield Buffer.concat(this.#fragments)
      }
      if (bytes < room) return
      this.#offset += room - at
    }
  }

  close(): void {
    closeSync(this.#file)
  }
}
