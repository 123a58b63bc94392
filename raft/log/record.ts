// The bytes of one record in the log on disk. Each write to the log consists of records.
//
//   0  u16  always F9 A5    marks the start of a record; UTF-8 text never contains F9
//   2  u8   type            1 head of the file, 2 term and vote, 3 store ids, 4 checkpoint, 5 entry
//   3  u8   flags           1 first record of its write, 2 last record of its write
//   4  u32  body length
//   8  u64  index           of the entry or checkpoint; type 1: of the entry before this file;
//                           type 2: the commit index, which releases up to 0.6 ignore
//  16  u64  term            of the same entry; type 2: the current term
//  24  u64  write           the number of the write that the record belongs to
//  32  u32  CRC32 of the body
//  36  u32  CRC32 of the file's name and the 36 bytes above
//  40  body, then one byte 9A
//
// Integers are little-endian. The header has its own checksum, because the node needs the correct
// body length to find the end of the record.
//
// Each file is first filled with zeros. So if a record ends with 0 instead of 9A, a crash
// interrupted the write.

import { crc32 } from 'node:zlib'
import type {
  Bytes,
  Checkpoint,
  Entry,
  EntryId,
  HardState,
  Identity,
  Index,
  NodeId,
} from '../core/types.ts'
import type { LogWrite } from '../ports.ts'

export const FORMAT_VERSION = 1
export const HEADER_BYTES = 40
const END_MARK = 0x9a
export const RECORD_BYTES_MIN = HEADER_BYTES + 1
export const MARK = Buffer.from([0xf9, 0xa5])
const HEADER_CRC_OFFSET = 36

export const FIRST_OF_WRITE = 1
export const LAST_OF_WRITE = 2

const TYPES = ['', 'head', 'hardState', 'identity', 'checkpoint', 'entry'] as const
export type RecordType = Exclude<(typeof TYPES)[number], ''>
const ENTRY_TYPES = ['normal', 'noop', 'config'] as const

export interface RecordHeader {
  readonly type: RecordType
  readonly flags: number
  readonly bodyBytes: number
  readonly index: number
  readonly term: number
  readonly write: number
  readonly bodyCrc: number
}

export interface LogState {
  readonly node: NodeId
  readonly identity: Identity
  readonly hardState: HardState
  readonly commit: Index
  readonly checkpoint: Checkpoint | null
}

/**
 * The first record of each log file. It contains the term, the vote and the newest checkpoint, so
 * they are not lost when the node deletes older files.
 */
export interface SegmentHead extends LogState {
  readonly predecessor: { readonly number: number; readonly end: number } | null
  readonly entryBefore: EntryId
}

export class RecordWriter {
  #bytes = Buffer.allocUnsafeSlow(BUFFER_BYTES_KEPT)
  #length = 0
  #unfinishedHeader = -1
  #flags = FIRST_OF_WRITE
  #nameCrc = 0
  #write = 0

  begin(nameCrc: number, write: number): void {
    if (this.#bytes.length > BUFFER_BYTES_KEPT) {
      this.#bytes = Buffer.allocUnsafeSlow(BUFFER_BYTES_KEPT)
    }
    this.#length = 0
    this.#unfinishedHeader = -1
    this.#flags = FIRST_OF_WRITE
    this.#nameCrc = nameCrc
    this.#write = write
  }

  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length)
    this.#bytes.set(bytes, this.#length)
    this.#length += bytes.length
  }

  head(head: SegmentHead): void {
    const { entryBefore, checkpoint, ...rest } = head
    const body = Buffer.from(
      JSON.stringify({
        ...rest,
        checkpoint: checkpoint && {
          ...checkpoint,
          state: Buffer.from(checkpoint.state).toString('base64'),
        },
      }),
    )
    this.#whole('head', entryBefore, body)
  }

  hardState({ term, vote }: HardState, commit: Index): void {
    this.#whole('hardState', { index: commit, term }, Buffer.from(JSON.stringify(vote)))
  }

  identity(identity: Identity): void {
    this.#whole('identity', { index: 0, term: 0 }, Buffer.from(JSON.stringify(identity)))
  }

  checkpoint(checkpoint: Checkpoint): void {
    this.#whole('checkpoint', checkpoint, checkpoint.state)
  }

  entry(entry: Entry): number {
    const start = this.#open('entry', entry, entryBodyBytes(entry))
    const bytes = this.#bytes
    let at = start + HEADER_BYTES
    bytes[at++] = ENTRY_TYPES.indexOf(entry.type)
    const { proposal } = entry
    if (proposal === null) {
      at = bytes.writeUInt16LE(0, at)
    } else {
      const nodeBytes = bytes.write(proposal.node, at + 2)
      bytes.writeUInt16LE(nodeBytes + 1, at)
      at += 2 + nodeBytes
      writeInteger(bytes, at, proposal.life)
      writeInteger(bytes, at + 8, proposal.count)
      at += 16
    }
    bytes.set(entry.data, at)
    this.#close(start, at + entry.data.length)
    return start
  }

  /** The next write overwrites the returned bytes. */
  finish(): Buffer {
    this.#finishHeader(LAST_OF_WRITE)
    return this.#bytes.subarray(0, this.#length)
  }

  #whole(type: RecordType, id: EntryId, body: Uint8Array): void {
    const start = this.#open(type, id, body.length)
    this.#bytes.set(body, start + HEADER_BYTES)
    this.#close(start, start + HEADER_BYTES + body.length)
  }

  #open(type: RecordType, { index, term }: EntryId, bodyBytes: number): number {
    this.#finishHeader(0)
    this.#reserve(bodyBytes + RECORD_BYTES_MIN)
    const bytes = this.#bytes
    const start = this.#length
    bytes.set(MARK, start)
    bytes[start + 2] = TYPES.indexOf(type)
    bytes[start + 3] = this.#flags
    this.#flags = 0
    bytes.writeUInt32LE(bodyBytes, start + 4)
    writeInteger(bytes, start + 8, index)
    writeInteger(bytes, start + 16, term)
    writeInteger(bytes, start + 24, this.#write)
    return start
  }

  #close(start: number, bodyEnd: number): void {
    const bytes = this.#bytes
    bytes.writeUInt32LE(crc32(bytes.subarray(start + HEADER_BYTES, bodyEnd)), start + 32)
    bytes[bodyEnd] = END_MARK
    this.#length = bodyEnd + 1
    this.#unfinishedHeader = start
  }

  /** `flag` is LAST_OF_WRITE, or 0 if the same write has more records. */
  #finishHeader(flag: number): void {
    const start = this.#unfinishedHeader
    if (start < 0) return
    const bytes = this.#bytes
    bytes[start + 3] = bytes[start + 3]! | flag
    const checksum = crc32(bytes.subarray(start, start + HEADER_CRC_OFFSET), this.#nameCrc)
    bytes.writeUInt32LE(checksum, start + HEADER_CRC_OFFSET)
    this.#unfinishedHeader = -1
  }

  #reserve(more: number): void {
    const needed = this.#length + more
    if (needed <= this.#bytes.length) return
    const grown = Buffer.allocUnsafeSlow(Math.max(needed, 2 * this.#bytes.length))
    this.#bytes.copy(grown, 0, 0, this.#length)
    this.#bytes = grown
  }
}

const BUFFER_BYTES_KEPT = 1024 * 1024

export function readHeader(bytes: Buffer, offset: number, nameCrc: number): RecordHeader | null {
  if (offset + HEADER_BYTES > bytes.length) return null
  if (bytes[offset] !== MARK[0] || bytes[offset + 1] !== MARK[1]) return null
  const sealed = crc32(bytes.subarray(offset, offset + HEADER_CRC_OFFSET), nameCrc)
  if (bytes.readUInt32LE(offset + HEADER_CRC_OFFSET) !== sealed) return null
  const type = TYPES[bytes[offset + 2]!]
  if (!type) return null
  return {
    type,
    flags: bytes[offset + 3]!,
    bodyBytes: bytes.readUInt32LE(offset + 4),
    index: readInteger(bytes, offset + 8),
    term: readInteger(bytes, offset + 16),
    write: readInteger(bytes, offset + 24),
    bodyCrc: bytes.readUInt32LE(offset + 32),
  }
}

export function recordBytes(header: RecordHeader): number {
  return header.bodyBytes + RECORD_BYTES_MIN
}

export function isUndamaged(bytes: Buffer, offset: number, header: RecordHeader): boolean {
  const end = offset + recordBytes(header)
  if (end > bytes.length || bytes[end - 1] !== END_MARK) return false
  return crc32(bytes.subarray(offset + HEADER_BYTES, end - 1)) === header.bodyCrc
}

// The functions below do not check for damage. So call isUndamaged() first.

export function decodeHead(bytes: Buffer, offset: number, header: RecordHeader): SegmentHead {
  const { checkpoint, ...rest } = JSON.parse(bodyOf(bytes, offset, header).toString())
  return {
    // A release that saves no commit index may have truncated below that of an earlier segment.
    commit: 0,
    ...rest,
    checkpoint: checkpoint && {
      ...checkpoint,
      state: new Uint8Array(Buffer.from(checkpoint.state, 'base64')),
    },
    entryBefore: { index: header.index, term: header.term },
  }
}

export function decodeState(
  bytes: Buffer,
  offset: number,
  header: RecordHeader,
): Partial<LogState> {
  const { type, index, term } = header
  if (type === 'head') return decodeHead(bytes, offset, header)
  const body = bodyOf(bytes, offset, header)
  if (type === 'checkpoint') return { checkpoint: { index, term, state: new Uint8Array(body) } }
  const value = JSON.parse(body.toString())
  return type === 'hardState'
    ? { hardState: { term, vote: value }, commit: index }
    : { identity: value }
}

/** The entry's data are not copied. So `bytes` must not change while the entry is in use. */
export function decodeEntry(bytes: Buffer, offset: number, header: RecordHeader): Entry {
  const { index, term } = header
  let at = offset + HEADER_BYTES
  const type = ENTRY_TYPES[bytes[at++]!]!
  const nodeBytes = bytes.readUInt16LE(at) - 1
  at += 2
  let proposal: Entry['proposal'] = null
  if (nodeBytes >= 0) {
    const node = bytes.toString('utf8', at, at + nodeBytes)
    at += nodeBytes
    proposal = { node, life: readInteger(bytes, at), count: readInteger(bytes, at + 8) }
    at += 16
  }
  const end = offset + HEADER_BYTES + header.bodyBytes
  const data: Bytes = new Uint8Array(bytes.buffer, bytes.byteOffset + at, end - at)
  return { index, term, type, proposal, data }
}

interface RecordAt {
  readonly bytes: Buffer
  readonly offset: number
  readonly header: RecordHeader
}

/** Changes a head in place: its segment follows `entryBefore`, and no other segment. */
export function makeOldest(record: RecordAt, nameCrc: number, entryBefore: EntryId): void {
  const body = bodyOf(record.bytes, record.offset, record.header)
  // No predecessor is shorter than null, and JSON may end with spaces.
  const text = JSON.stringify({ ...JSON.parse(body.toString()), predecessor: null })
  body.fill(' ').write(text)
  seal(record, nameCrc, entryBefore)
}

/** Changes an entry in place. As a copy of the entry before the log, every release skips it. */
export function blankEntry(record: RecordAt, nameCrc: number, entryBefore: EntryId): void {
  bodyOf(record.bytes, record.offset, record.header).fill(0)
  seal(record, nameCrc, entryBefore)
}

function seal({ bytes, offset, header }: RecordAt, nameCrc: number, id: EntryId): void {
  writeInteger(bytes, offset + 8, id.index)
  writeInteger(bytes, offset + 16, id.term)
  bytes.writeUInt32LE(crc32(bodyOf(bytes, offset, header)), offset + 32)
  const checksum = crc32(bytes.subarray(offset, offset + HEADER_CRC_OFFSET), nameCrc)
  bytes.writeUInt32LE(checksum, offset + HEADER_CRC_OFFSET)
}

export function writeBytesMax({ hardState, identity, checkpoint, entries }: LogWrite): number {
  let bytes = 0
  if (hardState) bytes += RECORD_BYTES_MIN + jsonBytes(hardState.vote)
  if (identity) bytes += RECORD_BYTES_MIN + jsonBytes(identity)
  if (checkpoint) bytes += RECORD_BYTES_MIN + checkpoint.state.length
  for (const entry of entries) bytes += entryBodyBytes(entry) + RECORD_BYTES_MIN
  return bytes
}

function jsonBytes(value: unknown): number {
  return Buffer.byteLength(JSON.stringify(value))
}

function entryBodyBytes({ proposal, data }: Entry): number {
  return 3 + (proposal === null ? 0 : Buffer.byteLength(proposal.node) + 16) + data.length
}

function bodyOf(bytes: Buffer, offset: number, header: RecordHeader): Buffer {
  return bytes.subarray(offset + HEADER_BYTES, offset + HEADER_BYTES + header.bodyBytes)
}

const HIGH = 2 ** 32

function writeInteger(bytes: Buffer, offset: number, value: number): void {
  if (!Number.isSafeInteger(value) || value < 0) {
    throw new RangeError(`the log stores safe, non-negative integers, not ${value}`)
  }
  bytes.writeUInt32LE(value % HIGH, offset)
  bytes.writeUInt32LE(Math.floor(value / HIGH), offset + 4)
}

function readInteger(bytes: Buffer, offset: number): number {
  return bytes.readUInt32LE(offset) + HIGH * bytes.readUInt32LE(offset + 4)
}
