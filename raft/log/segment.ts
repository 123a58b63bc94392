// The files of the log are called segments. This file defines their names, reads them, and creates
// new ones.

import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import type { StoreId } from '../core/types.ts'
import { type FileSystem, type LogFile, syncDirectory, writeAll } from './files.ts'
import {
  FIRST_OF_WRITE,
  FORMAT_VERSION,
  isUndamaged,
  LAST_OF_WRITE,
  type RecordHeader,
  readHeader,
  recordBytes,
} from './record.ts'

export interface SegmentName {
  readonly name: string
  readonly number: number
  readonly store: StoreId
  readonly nameCrc: number
}

export const PREAMBLE = preamble(FORMAT_VERSION)
export const PREAMBLE_BYTES = 16

export function preamble(version: number): Buffer {
  return Buffer.from(`sekali log ${String(version).padStart(4, '0')}\n`)
}

export function preambleVersion(bytes: Buffer): number | null {
  const line = /^sekali log (\d{4})\n$/.exec(bytes.toString('latin1', 0, PREAMBLE_BYTES))
  return line ? Number(line[1]) : null
}

export function segmentName(number: number, store: StoreId): SegmentName {
  const name = `${String(number).padStart(10, '0')}-${store}.log`
  return { name, number, store, nameCrc: crc32(name) }
}

export function parseSegmentName(name: string): SegmentName | null {
  const parts = /^(\d{10,})-([0-9a-f]{32})\.log$/.exec(name)
  return parts && segmentName(Number(parts[1]), parts[2]!)
}

export interface PlacedRecord {
  readonly offset: number
  readonly header: RecordHeader
}

export interface CompleteWrite {
  readonly number: number
  readonly offset: number
  readonly records: readonly PlacedRecord[]
}

export interface Scan {
  readonly writes: readonly CompleteWrite[]
  readonly writesEnd: number
  readonly recordsEnd: number
  readonly nextWrite: number
  readonly misplaced: boolean
}

export function scanWrites(bytes: Buffer, { nameCrc }: SegmentName): Scan {
  const writes: CompleteWrite[] = []
  let writesEnd = 0
  let recordsEnd = PREAMBLE_BYTES
  let nextWrite = 0 // 0 means any number: the earlier writes are in other files
  let records: PlacedRecord[] = []
  for (;;) {
    const header = readHeader(bytes, recordsEnd, nameCrc)
    if (header === null || !isUndamaged(bytes, recordsEnd, header)) {
      return { writes, writesEnd, recordsEnd, nextWrite, misplaced: false }
    }
    const { type, flags, write } = header
    const fits =
      ((flags & FIRST_OF_WRITE) !== 0) === (records.length === 0) &&
      (nextWrite === 0 || write === nextWrite) &&
      (type === 'head') === (recordsEnd === PREAMBLE_BYTES)
    if (!fits) return { writes, writesEnd, recordsEnd, nextWrite, misplaced: true }
    records.push({ offset: recordsEnd, header })
    recordsEnd += recordBytes(header)
    nextWrite = write
    if ((flags & LAST_OF_WRITE) === 0) continue
    writes.push({ number: write, offset: writesEnd, records })
    writesEnd = recordsEnd
    nextWrite = write + 1
    records = []
  }
}

export interface SegmentOptions {
  readonly directory: string
  readonly files: FileSystem
  readonly fsync: boolean
  readonly segmentBytes: number
}

/**
 * The next file of the log, filled with zeros to its full size. Flushing a file that still grows
 * would take twice as long.
 */
export class SpareSegment {
  readonly name: SegmentName
  #failure: unknown = null
  readonly #options: SegmentOptions
  #file: LogFile | null = null
  #filledBytes = 0
  #bytesToFill = 0
  #filling: Promise<void> | null = null
  #isAwaited = false

  constructor(name: SegmentName, options: SegmentOptions) {
    this.name = name
    this.#options = options
  }

  startFillingTo(target: number): void {
    this.#bytesToFill = Math.max(this.#bytesToFill, Math.min(target, this.#options.segmentBytes))
    if (this.#filledBytes < this.#bytesToFill && this.#failure === null)
      this.#filling ??= this.#fill()
  }

  /** With small writes, so that appends go on. take() reports a failure. */
  async fill(): Promise<void> {
    this.startFillingTo(this.#options.segmentBytes)
    await this.#filling
  }

  async take(): Promise<LogFile> {
    this.#isAwaited = true
    // It holds no data yet, and the disk may have room again.
    if (this.#failure !== null) await this.#discard()
    this.startFillingTo(this.#options.segmentBytes)
    await this.#filling
    if (this.#failure !== null) throw this.#failure
    return this.#file!
  }

  async close(): Promise<void> {
    this.#bytesToFill = 0
    await this.#filling
    await this.#file?.close()
  }

  /** After a failed write or fsync, only a new file is known to hold what is written to it. */
  async #discard(): Promise<void> {
    const { files, directory } = this.#options
    if (this.#file !== null) {
      await this.#file.close()
      await files.unlink(join(directory, this.name.name))
    }
    this.#file = null
    this.#filledBytes = 0
    this.#failure = null
  }

  async #fill(): Promise<void> {
    const { files, directory, fsync, segmentBytes } = this.#options
    try {
      this.#file ??= await files.create(join(directory, this.name.name), fsync)
      while (this.#filledBytes < this.#bytesToFill) {
        const left = segmentBytes - this.#filledBytes
        // Small writes let appends pass. Once one waits, few writes end sooner on a slow disk.
        const zeros = this.#isAwaited
          ? Buffer.alloc(Math.min(left, AWAITED_FILL_BYTES_MAX))
          : ZEROS.subarray(0, left)
        await writeAll(this.#file, zeros, this.#filledBytes)
        this.#filledBytes += zeros.length
      }
      if (this.#filledBytes === segmentBytes && fsync) {
        await this.#file.sync()
        await syncDirectory(files, directory)
      }
    } catch (failure) {
      this.#failure = failure
    } finally {
      this.#filling = null
    }
  }
}

/** Linux may cache one write as one folio, and each append then dirties all of it. */
const ZEROS = Buffer.alloc(256 * 1024)
const AWAITED_FILL_BYTES_MAX = 16 * 1024 * 1024
