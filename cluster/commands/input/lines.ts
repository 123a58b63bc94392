// Cuts a stream of bytes into lines, and counts where each one begins.
//
// Here '\r' is a byte like any other; textOf() removes what programs add to a line. Memory is
// limited: of a long line only the beginning is kept, and its length says that there was more.

import { isUtf8 } from 'node:buffer'

export interface RawLine {
  /** The first line has the number 1. */
  readonly number: number
  /** The position of its first byte in the stream. */
  readonly offset: number
  /** The line without its newline. A long line is cut after lineBytesMax bytes. */
  readonly bytes: Buffer
  /** The length of the whole line, without its newline. */
  readonly length: number
  /** So many zeros stand before `bytes`, and count in `length`. */
  readonly zeros?: number
}

interface SplitOptions {
  /** Zeros at the start of a line are no text: a file system has filled them in, after a truncation or a power cut. */
  readonly skipsZeros?: boolean
  /** The first line, if the stream begins within a file. */
  readonly from?: Pick<RawLine, 'number' | 'offset'>
}

const NEWLINE = 0x0a
const EMPTY = Buffer.alloc(0)

export class LineSplitter {
  readonly #lineBytesMax: number
  readonly #skipsZeros: boolean
  #zeros = 0
  #number: number
  /** Where the present line begins, which is not complete yet. */
  #offset: number
  #parts: Buffer[] = []
  #kept = 0
  #length = 0

  constructor(lineBytesMax: number, { skipsZeros = false, from }: SplitOptions = {}) {
    this.#skipsZeros = skipsZeros
    this.#number = from?.number ?? 1
    this.#offset = from?.offset ?? 0
    this.#lineBytesMax = lineBytesMax
  }

  get hasHalfLine(): boolean {
    return this.#length > this.#zeros
  }

  /** Returns the lines that end in this chunk. */
  push(chunk: Buffer): RawLine[] {
    const lines: RawLine[] = []
    let start = 0
    for (;;) {
      const end = chunk.indexOf(NEWLINE, start)
      if (end === -1) break
      this.#take(chunk, start, end)
      lines.push(this.#finish(1))
      start = end + 1
    }
    this.#take(chunk, start, chunk.length)
    return lines
  }

  /** The last line, if it has no newline. After that, a new stream can begin. */
  end(): RawLine | null {
    const line = this.#finish(0)
    this.#number = 1
    this.#offset = 0
    return line.length === line.zeros ? null : line
  }

  #take(chunk: Buffer, start: number, end: number): void {
    this.#length += end - start
    let from = start
    if (this.#skipsZeros && this.#kept === 0) while (from < end && chunk[from] === 0) from++
    this.#zeros += from - start
    const wanted = Math.min(end - from, this.#lineBytesMax - this.#kept)
    if (wanted === 0) return
    // The bytes are copied, because the memory of the chunk may be used again.
    const part = Buffer.allocUnsafe(wanted)
    chunk.copy(part, 0, from, from + wanted)
    this.#parts.push(part)
    this.#kept += wanted
  }

  #finish(newlineBytes: number): RawLine {
    const line: RawLine = {
      number: this.#number,
      offset: this.#offset,
      bytes: this.#parts.length > 1 ? Buffer.concat(this.#parts) : (this.#parts[0] ?? EMPTY),
      length: this.#length,
      zeros: this.#zeros,
    }
    this.#number += 1
    this.#offset += this.#length + newlineBytes
    this.#parts = []
    this.#kept = 0
    this.#zeros = 0
    this.#length = 0
    return line
  }
}

/**
 * A line takes about 1 KB while it is read, and a chunk of 64 KiB can have 65,536 empty ones.
 * `--parse` judges the times of a file by its first part, so only almost empty lines may shorten that.
 */
export const PART_LINES_MAX = 16_384

/** The beginning of the chunk, with at most PART_LINES_MAX newlines. */
export function firstPartOf(chunk: Buffer): Buffer {
  let end = 0
  for (let lines = 0; lines < PART_LINES_MAX; lines++) {
    end = chunk.indexOf(NEWLINE, end) + 1
    if (end === 0) return chunk
  }
  return chunk.subarray(0, end)
}

export async function* inParts(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  for await (let rest of chunks) {
    do {
      const part = firstPartOf(rest)
      yield part
      rest = rest.subarray(part.length)
    } while (rest.length > 0)
  }
}

const BYTE_ORDER_MARK = '\ufeff'

/**
 * The text of a line, without what Windows programs add: a byte order mark at the beginning of the
 * file, and '\r' before the newline. Null if it is not UTF-8.
 */
export function textOf({ number, bytes }: Pick<RawLine, 'number' | 'bytes'>): string | null {
  return isUtf8(bytes) ? lossyTextOf({ number, bytes }) : null
}

/** The same, with U+FFFD for bytes that are not UTF-8. */
export function lossyTextOf({ number, bytes }: Pick<RawLine, 'number' | 'bytes'>): string {
  const text = bytes.toString()
  const start = number === 1 && text.startsWith(BYTE_ORDER_MARK) ? 1 : 0
  return text.slice(start, text.endsWith('\r') ? -1 : undefined)
}
