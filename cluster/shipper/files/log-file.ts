// The lines of an open log file, which may grow, be emptied, or be compressed.
//
// It reads synchronously: a look at 200 quiet files then costs a millisecond, and no buffers.

import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import path from 'node:path'
import { TextDecoder } from 'node:util'
import { crc32 } from 'node:zlib'
import { type Encoding, encodingOf, type Packing } from '../../commands/input/encoding.ts'
import { explained, textOf, unreadableFile } from '../../commands/input/file.ts'
import { firstPartOf, inParts, LineSplitter, type RawLine } from '../../commands/input/lines.ts'
import { LINE_BYTES_MAX } from '../lines/line.ts'
import { type FileInfo, infoOf } from './listing.ts'

const CHUNK_BYTES = 64 * 1024
const PAGE_BYTES = 4_096
/** Each read repeats so many bytes of the one before. If they differ, the file was emptied in between. */
const OVERLAP_BYTES = 256
/** All zeros at the end of a file are looked through again after so many looks at only their start. */
const QUICK_LOOKS_MAX = 20
const SCRATCH = Buffer.allocUnsafeSlow(OVERLAP_BYTES + CHUNK_BYTES)
const ZEROS = Buffer.alloc(CHUNK_BYTES)

export class LogFile {
  readonly name: string
  readonly descriptor: number
  /** When it was opened. */
  readonly info: FileInfo
  readonly encoding: Encoding | Packing
  /** At the last call of `writtenBytes`. Null for a file that ends in zeros: its time may change after its bytes. */
  changedMs: number | null = null
  #padded = { size: 0, written: 0, looks: 0 }

  /** `name`: for messages. Throws a FileError if the file cannot be read, or is no text. */
  constructor(file: string, name = file) {
    this.name = name
    this.descriptor = -1
    try {
      this.descriptor = openSync(file, 'r')
      this.info = infoOf(path.basename(file), fstatSync(this.descriptor, { bigint: true }))
      const encoding = encodingOf(withoutPadding(this.read(0, PAGE_BYTES)), true)!
      if (typeof encoding === 'object') throw unreadableFile(name, encoding)
      this.encoding = encoding
    } catch (error) {
      if (this.descriptor !== -1) this.close()
      throw explained(error, name)
    }
  }

  get isPacked(): boolean {
    return this.encoding === 'gzip' || this.encoding === 'zstd'
  }

  isLinked(): boolean {
    return fstatSync(this.descriptor).nlink > 0
  }

  presentInfo(): FileInfo {
    return infoOf(this.info.name, fstatSync(this.descriptor, { bigint: true }))
  }

  /** Some programs extend their log with zeros, and write over them later. Those do not count. */
  writtenBytes(): number {
    const { size, mtimeMs } = fstatSync(this.descriptor)
    this.changedMs = mtimeMs
    if (this.isPacked || size === 0 || this.read(size - 1, 1)[0] !== 0) return size
    if (this.read(Math.max(0, size - 2), 1)[0] === 0) this.changedMs = null
    const padded = this.#padded
    const isSame =
      padded.size === size &&
      ++padded.looks < QUICK_LOOKS_MAX &&
      areZeros(this.read(padded.written, PAGE_BYTES))
    if (isSame) return padded.written
    let end = size
    while (end > CHUNK_BYTES && areZeros(this.read(end - CHUNK_BYTES, CHUNK_BYTES)))
      end -= CHUNK_BYTES
    const from = Math.max(0, end - CHUNK_BYTES)
    const last = from + this.read(from, end - from).findLastIndex((byte) => byte !== 0) + 1
    const written = this.encoding === 'utf-8' ? last : last + (last % 2)
    this.#padded = { size, written, looks: 0 }
    return written
  }

  /** The next read of any file overwrites the result. */
  read(position: number, length: number): Buffer {
    return SCRATCH.subarray(0, readSync(this.descriptor, SCRATCH, 0, length, position))
  }

  close(): void {
    closeSync(this.descriptor)
  }
}

const areZeros = (bytes: Buffer): boolean =>
  ZEROS.compare(bytes, 0, bytes.length, 0, bytes.length) === 0

/** The last character of UTF-16 keeps its zero. */
const withoutPadding = (bytes: Buffer): Buffer =>
  bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 2)

/** A place in a file that moves on. */
export class LineCursor {
  /** Of the file as it is stored. */
  bytesRead = 0
  /** The file was written since it has reached its size. For a moment, an append looks like that, too. */
  isTouched = false
  readonly #file: LogFile
  readonly #splitter: LineSplitter
  readonly #decoder: TextDecoder | null
  #unpacked: AsyncGenerator<Buffer> | undefined
  #overlap = Buffer.alloc(0)
  #written = 0
  #grownMs: number | null = null
  /** Of its first page. A job that overwrites its log may end as before, but begins with another time. */
  #checksum = 0
  /** Offsets count bytes of UTF-8, so any other file is read from its beginning. */
  #toSkip = 0

  constructor(file: LogFile, from: Pick<RawLine, 'number' | 'offset'> = { number: 1, offset: 0 }) {
    this.#file = file
    this.#splitter = new LineSplitter(LINE_BYTES_MAX, { skipsZeros: true, from })
    this.#decoder = file.encoding.startsWith('utf-16') ? new TextDecoder(file.encoding) : null
    if (file.encoding === 'utf-8') this.bytesRead = from.offset
    else this.#toSkip = from.offset
  }

  get hasHalfLine(): boolean {
    return this.#splitter.hasHalfLine
  }

  /** The lines that end in the next chunk. */
  async next(): Promise<RawLine[] | 'end' | 'emptied'> {
    try {
      const text = this.#file.isPacked ? await this.#nextUnpacked() : this.#nextPlain()
      if (typeof text === 'string') return text
      const skipped = Math.min(this.#toSkip, text.length)
      this.#toSkip -= skipped
      return this.#splitter.push(text.subarray(skipped))
    } catch (error) {
      throw explained(error, this.#file.name)
    }
  }

  /** Those of the first chunk that has any. */
  async nextLines(): Promise<RawLine[]> {
    for (;;) {
      const lines = await this.next()
      if (typeof lines === 'string') return []
      if (lines.length > 0) return lines
    }
  }

  /** Returns the last line, if it has no newline. */
  end(): RawLine | null {
    const unpacked = this.#unpacked
    this.#unpacked = undefined
    unpacked?.return(undefined).catch(() => {})
    return this.#splitter.end()
  }

  #nextPlain(): Buffer | 'end' | 'emptied' {
    if (this.bytesRead >= this.#written && !this.#look()) return 'emptied'
    const { length } = this.#overlap
    const wanted = Math.max(0, Math.min(CHUNK_BYTES, this.#written - this.bytesRead))
    const bytes = this.#file.read(this.bytesRead - length, length + wanted)
    if (bytes.length < length + wanted || !this.#overlap.equals(bytes.subarray(0, length)))
      return 'emptied'
    if (wanted === 0) return 'end'
    const chunk = firstPartOf(bytes.subarray(length))
    this.bytesRead += chunk.length
    const overlap = bytes.subarray(0, length + chunk.length).subarray(-OVERLAP_BYTES)
    // Not from the pool, of which each file would keep a slab alive.
    this.#overlap = Buffer.alloc(overlap.length, overlap)
    return this.#decoder === null
      ? chunk
      : Buffer.from(this.#decoder.decode(chunk, { stream: true }))
  }

  /** Returns false if the file no longer begins as before. */
  #look(): boolean {
    const written = this.#file.writtenBytes()
    const { changedMs } = this.#file
    if (written !== this.#written) this.#grownMs = changedMs
    this.isTouched = written > 0 && changedMs !== this.#grownMs
    if (written === this.#written && !this.isTouched) return true
    const start = this.#file.read(0, Math.min(PAGE_BYTES, written))
    if (crc32(start.subarray(0, this.#written)) !== this.#checksum) return false
    this.#checksum = crc32(start)
    this.#written = written
    return true
  }

  async #nextUnpacked(): Promise<Buffer | 'end'> {
    this.#unpacked ??= inParts(textOf(this.#chunks(), this.#file.name))
    return (await this.#unpacked.next()).value ?? 'end'
  }

  /** The decompressor reads ahead, and must not do so once the descriptor is closed. */
  async *#chunks(): AsyncGenerator<Buffer> {
    while (this.#unpacked !== undefined) {
      const chunk = Buffer.from(this.#file.read(this.bytesRead, CHUNK_BYTES))
      if (chunk.length === 0) return
      this.bytesRead += chunk.length
      yield chunk
    }
  }
}
