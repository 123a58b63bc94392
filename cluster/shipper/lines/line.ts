// A line of a log file, and its id. If the same line is published again, it has the same id.
//
// The id is `OFFSET-HASH`. OFFSET is the position in the file where the line begins. HASH has 128 bits,
// and it is computed from the id of the file and the bytes of all lines up to this one. So:
//
// - If a file is published again, also after it has grown, each line is still stored once.
// - Two files with one id share only the lines before their first difference.
// - Equal lines in different places are different events.
//
// `ship` writes the same hash as `STEM-NUMBER-CHECK`, which nodes keep in runs. STEM is the HASH of the first line in
// a block of 256, NUMBER counts within the block, and CHECK has the first 32 bits of the line's own HASH.

import { hash } from 'node:crypto'
import type { RawLine } from '../../commands/input/lines.ts'
import type { Parsed } from './line-parser.ts'

export interface BothIds {
  /** Of `publish --lines`. The state directory knows a line by this one. */
  readonly id: string
  readonly shipId: string
  /** Of its event, once a lookup has found that. */
  position?: number | undefined
  /** Only the id of that event is left. Nodes tell that only to an import. */
  isForgotten?: true
}

export interface Line extends BothIds {
  /** That of the line before it. */
  readonly stem: string
  readonly number: number
  readonly offset: number
  /** The hash of all lines before it. */
  readonly chain: string
  /** Such as stderr, in a file that mixes the lines of several. */
  readonly stream: string
  readonly bytes: Buffer
  /** So many stand before `bytes` in the file. */
  readonly zeros: number
  /** Without the newline. Bytes that are not UTF-8 are U+FFFD. */
  readonly text: string
  readonly isUtf8: boolean
  /** The file has grown by it since this machine last read the file. */
  readonly isNew: boolean
  /** Only with `--parse`. */
  readonly parsed: Parsed | undefined
  /** Why it is not published, unless the cluster has it. */
  readonly fault: string | undefined
}

/** The ids of a longer line and of all after it depend on this number, so it must never change. */
export const LINE_BYTES_MAX = 1024 * 1024
const HASH_HEX_DIGITS = 32
const CHECK_HEX_DIGITS = 8
const BLOCK_LINES = 256
const scratch = Buffer.allocUnsafeSlow(4_096)

/** For the lines of one file, in their order. */
export class LineIds {
  chain: string
  stem: string

  constructor(fileId: string, chain = hash('sha256', fileId), stem = '') {
    this.stem = stem
    this.chain = chain
  }

  both(line: RawLine): BothIds {
    const id = this.next(line)
    // Up to the next block, `ship` then sends the id that both commands look up anyway.
    if (this.stem === '') return { id, shipId: id }
    const check = this.chain.slice(0, CHECK_HEX_DIGITS)
    return { id, shipId: `${this.stem}-${(line.number - 1) % BLOCK_LINES}-${check}` }
  }

  next({ number, offset, length, zeros, bytes }: RawLine): string {
    // Of a line that is too long, only the beginning is kept. So its length is part of the hash, too.
    const kept = zeros
      ? Buffer.concat([Buffer.alloc(Math.min(zeros, LINE_BYTES_MAX)), bytes]).subarray(
          0,
          LINE_BYTES_MAX,
        )
      : bytes
    const head = `${this.chain}:${length}:`
    const size = head.length + kept.length
    const input = size > scratch.length ? Buffer.allocUnsafe(size) : scratch
    input.set(kept, input.write(head, 'latin1'))
    this.chain = hash('sha256', new Uint8Array(input.buffer, input.byteOffset, size))
    if (number % BLOCK_LINES === 1) this.stem = this.chain.slice(0, HASH_HEX_DIGITS)
    return `${offset}-${this.chain.slice(0, HASH_HEX_DIGITS)}`
  }
}
