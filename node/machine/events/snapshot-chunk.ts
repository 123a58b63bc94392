// The format in which a node sends its stored events to another node, one part (chunk) after the
// other. The database has the events in groups, and each group is one value:
//
//   chunk:  position u48 · for each value: size u32 · value
//
// A stripped value ends with its CRC-32: the digest of all events does not show if it has changed.
//
// The first event of the chunk is at `position` + 1. All nodes have the same values. So if the
// sender fails, any other node can send the next chunk. Only gaps (gaps.ts) may differ: if the reader is
// in the middle of one, the chunk begins before it.

import { crc32 } from 'node:zlib'
import { lastOf, pairsOf, type SortedStore } from '../../leveldb/sorted-store.ts'
import { StoreDamagedError } from '../../leveldb/store-errors.ts'
import { readUint32, readUint48, writeUint32, writeUint48 } from '../../util/numbers.ts'
import { type EventCursor, MalformedCommandError, openCommand } from '../formats/command.ts'
import { FORM_OF_STRIPPED } from '../formats/entry.ts'
import type { EventGroup } from '../formats/event-groups.ts'
import { gapOver } from '../formats/gaps.ts'
import { entryKey, entryPosition } from '../formats/keys.ts'
import { stripped } from '../formats/stripped.ts'

const HEAD_BYTES = 6
const NO_CHECKSUM = new Uint8Array(0)

export interface Chunk {
  readonly next: number
  readonly data: Uint8Array
}

export async function readChunk(
  store: SortedStore,
  after: number,
  last: number,
  bytesMax: number,
): Promise<Chunk> {
  const parts: Uint8Array[] = [chunkHead(after)]
  let size = HEAD_BYTES
  let next = after
  const range = { gte: entryKey(after + 1), lte: entryKey(last) }
  for await (const [key, value] of pairsOf(store, range)) {
    if (entryPosition(key) !== next + 1) break
    if (next > after && size + 4 + value.length > bytesMax) break
    const checksum = checksumOf(value)
    parts.push(uint32(value.length + checksum.length), value, checksum)
    size += 4 + value.length + checksum.length
    const cursor = openCommand(value)
    // A malformed value must fail here, at the node that needs the rebuild.
    while (cursor.next());
    next += cursor.count
    if (size >= bytesMax) break
  }
  if (next === after && after < last) {
    // The reader has only the first events of those for which one gap stands now.
    const gap = await gapOver(store, after + 1)
    if (gap !== null) return readChunk(store, gap.firstPosition - 1, last, bytesMax)
    // An empty chunk costs the reader its store. So its position must be seen to lie inside a value here.
    const found = await lastOf(store, { gte: entryKey(0), lte: entryKey(after) })
    const isInside = found && entryPosition(found[0]) + openCommand(found[1]).count > after + 1
    if (!isInside) throw new StoreDamagedError(`no value begins at position ${after + 1}`)
  }
  return { next, data: Buffer.concat(parts) }
}

/** Strips what the purge has not reached yet. Null if nothing changes. */
export function strippedChunk(
  data: Uint8Array,
  isForgotten: (topic: string, position: number) => boolean,
): Uint8Array | null {
  let hasChanged = false
  const values = chunkGroups(data).map(({ firstPosition, cursor }) => {
    const changed = stripped(cursor, firstPosition, (position) =>
      isForgotten(cursor.text(cursor.topicAt, cursor.eventIdAt), position) ? 'stripped' : 'stays',
    )
    hasChanged ||= changed !== null
    return changed ?? cursor.bytes
  })
  return hasChanged ? chunkOf(chunkAfter(data), values) : null
}

export function chunkOf(after: number, values: readonly Uint8Array[]): Uint8Array {
  const parts = values.flatMap((value) => {
    const checksum = checksumOf(value)
    return [uint32(value.length + checksum.length), value, checksum]
  })
  return Buffer.concat([chunkHead(after), ...parts])
}

export function chunkGroups(data: Uint8Array): EventGroup[] {
  let next = chunkAfter(data) + 1
  return chunkValues(data).map((cursor) => {
    next += cursor.count
    return { firstPosition: next - cursor.count, cursor }
  })
}

export function lacksContent(data: Uint8Array): boolean {
  return chunkValues(data).some(({ bytes }) => bytes[0] === FORM_OF_STRIPPED)
}

function checksumOf(value: Uint8Array): Uint8Array {
  return value[0] === FORM_OF_STRIPPED ? uint32(crc32(value)) : NO_CHECKSUM
}

export function chunkAfter(data: Uint8Array): number {
  return readUint48(data, 0)
}

export function chunkValues(data: Uint8Array): EventCursor[] {
  const values: EventCursor[] = []
  let at = HEAD_BYTES
  while (at < data.length) {
    if (at + 4 > data.length) throw new MalformedCommandError('a chunk is cut')
    const end = at + 4 + readUint32(data, at)
    if (end > data.length) throw new MalformedCommandError('a chunk is cut')
    const value = data.subarray(at + 4, end)
    values.push(openCommand(value[0] === FORM_OF_STRIPPED ? checked(value) : value))
    at = end
  }
  return values
}

function checked(valueAndChecksum: Uint8Array): Uint8Array {
  const end = Math.max(0, valueAndChecksum.length - 4)
  const value = valueAndChecksum.subarray(0, end)
  if (readUint32(valueAndChecksum, end) === crc32(value)) return value
  throw new MalformedCommandError('a stripped value has changed on its way')
}

function uint32(value: number): Uint8Array {
  const bytes = new Uint8Array(4)
  writeUint32(bytes, 0, value)
  return bytes
}

function chunkHead(after: number): Uint8Array {
  const head = new Uint8Array(HEAD_BYTES)
  writeUint48(head, 0, after)
  return head
}
