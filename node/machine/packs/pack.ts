// The stored form of packed groups of events. Each group keeps its key `e` (formats/keys.ts). The first
// group of a pack has the pack as its value, and each other one a pointer to it:
//
//   pack:     6 · id u32 · size of the content u32 · size of the fingerprints / 16 u32 · these · the content as a zstd frame
//   pointer:  7 · id u32 · distance u16
//   content:  for each group: distance u16 · size u32 · its value (formats/command.ts)
//
// A distance is the group's first position less that of the pack. The id is the CRC-32 of all that follows it,
// so a pointer never leads into another version of its pack.
//
// In the frame, fingerprints are zeros. They are random, and would spoil the Huffman code of the text.
// That of a short tombstone takes only its four bytes.

import { crc32 } from 'node:zlib'
import { StoreDamagedError } from '../../leveldb/store-errors.ts'
import { readUint16, readUint32, writeUint16, writeUint32 } from '../../util/numbers.ts'
import {
  FINGERPRINT_AT,
  FINGERPRINT_BYTES,
  IS_SHORT,
  joined,
  KEY_SPACE_AT,
  openCommand,
  SHORT_FINGERPRINT_BYTES,
} from '../formats/command.ts'
import { FORM_OF_PACK, FORM_OF_POINTER } from '../formats/entry.ts'
import { isGap } from '../formats/gaps.ts'
import type { Zstd } from './zstd.ts'
import { release } from './zstd-buffers.ts'

/** A read of one event unpacks its whole pack. Only a single group makes a larger one. */
const PACK_BYTES = 128 * 1024
/** Part of the stored format: the purge compacts so far before a group, to reach each old copy of it. */
export const DISTANCE_MAX = 1_023
/** On a busy node, each call of zstd waits for a turn of the event loop. These share one. */
export const PACKS_AT_ONCE = 8

const ID_AT = 1
const SIZE_AT = 5
const UNITS_AT = 9
const FINGERPRINTS_AT = 13
const DISTANCE_AT = 5
const POINTER_BYTES = 7
const GROUP_HEAD_BYTES = 6

/** Values by the first position of their group, in ascending order. */
export type Values = ReadonlyMap<number, Uint8Array>

export const isPack = (stored: Uint8Array): boolean => stored[0] === FORM_OF_PACK

export const isPacked = (stored: Uint8Array): boolean =>
  stored[0] === FORM_OF_PACK || stored[0] === FORM_OF_POINTER

export const packIdOf = (packed: Uint8Array): number => readUint32(packed, ID_AT)

export const contentBytesOf = (pack: Uint8Array): number => readUint32(pack, SIZE_AT)

/** Where the pack of the packed group at `position` is. */
export const packPositionOf = (position: number, packed: Uint8Array): number =>
  isPack(packed) ? position : position - readUint16(packed, DISTANCE_AT)

/**
 * What to store in the place of these groups, in one atomic write. It lacks those that stay as they
 * are: gaps, which the purge joins later, and what does not shrink.
 */
export async function packed(groups: Values, zstd: Zstd): Promise<Values> {
  const stored = new Map<number, Uint8Array>()
  for (const waiting = [...packsOf(groups)]; waiting.length > 0;) {
    const some = waiting.splice(0, PACKS_AT_ONCE).map((members) => storedFormOf(members, zstd))
    for (const [position, value] of (await Promise.all(some)).flat()) stored.set(position, value)
  }
  return stored
}

async function storedFormOf(members: Values, zstd: Zstd): Promise<[number, Uint8Array][]> {
  const positions = [...members.keys()]
  const first = positions[0]!
  const pack = await packOf(first, members, zstd)
  const plainBytes = contentBytesOf(pack) - members.size * GROUP_HEAD_BYTES
  if (pack.length + (members.size - 1) * POINTER_BYTES >= plainBytes) return []
  // It replaces what may be the only copy. A failure here says nothing about the store.
  const again = await unpacked(first, pack, zstd).catch(() => null)
  if (again === null || !areEqual(members, again))
    throw new Error(`the new pack at position ${first} does not unpack to its events`)
  release(again.get(first)!)
  return positions.map((at) => [at, at === first ? pack : pointerTo(pack, at - first)])
}

/** The values share one buffer. */
export async function unpacked(first: number, pack: Uint8Array, zstd: Zstd): Promise<Values> {
  const bytes = contentBytesOf(pack)
  const frameAt = FINGERPRINTS_AT + readUint32(pack, UNITS_AT) * FINGERPRINT_BYTES
  const content = await zstd.decompress(pack.subarray(frameAt), bytes)
  if (content?.length !== bytes)
    throw new StoreDamagedError(`the pack at position ${first} cannot be unpacked`)
  const groups = groupsIn(first, content)
  const [source, target] = [wordsOf(pack), wordsOf(content)]
  let from = FINGERPRINTS_AT
  for (const at of fingerprintsIn(content, groups))
    from += copyFingerprint(source, from, target, at, sizeAt(content, at))
  return groups
}

function groupsIn(first: number, content: Uint8Array): Values {
  const groups = new Map<number, Uint8Array>()
  for (let at = 0; at < content.length;) {
    const end = at + GROUP_HEAD_BYTES + readUint32(content, at + 2)
    groups.set(first + readUint16(content, at), content.subarray(at + GROUP_HEAD_BYTES, end))
    at = end
  }
  return groups
}

/** Their places in the content. */
function fingerprintsIn(content: Uint8Array, groups: Values): number[] {
  const places: number[] = []
  for (const value of groups.values()) {
    const offset = value.byteOffset - content.byteOffset + FINGERPRINT_AT
    for (const cursor = openCommand(value); cursor.next();) places.push(offset + cursor.start)
  }
  return places
}

const sizeAt = (content: Uint8Array, place: number): number =>
  content[place - FINGERPRINT_AT + KEY_SPACE_AT]! & IS_SHORT
    ? SHORT_FINGERPRINT_BYTES
    : FINGERPRINT_BYTES

const wordsOf = ({ buffer, byteOffset, length }: Uint8Array): DataView =>
  new DataView(buffer, byteOffset, length)

const ZEROS = wordsOf(new Uint8Array(FINGERPRINT_BYTES))

/** For so few bytes, a native call takes longer. Returns `size`. */
function copyFingerprint(
  source: DataView,
  from: number,
  target: DataView,
  to: number,
  size: number,
): number {
  for (let at = 0; at < size; at += 4) target.setInt32(to + at, source.getInt32(from + at))
  return size
}

function* packsOf(groups: Values): Generator<Values> {
  let members = new Map<number, Uint8Array>()
  let [first, bytes] = [0, 0]
  for (const [position, value] of groups) {
    if (isGap(openCommand(value))) continue
    const fits = bytes + value.length <= PACK_BYTES && position - first <= DISTANCE_MAX
    if (members.size > 0 && !fits) {
      yield members
      members = new Map()
    }
    if (members.size === 0) [first, bytes] = [position, 0]
    members.set(position, value)
    bytes += value.length
  }
  if (members.size > 0) yield members
}

async function packOf(first: number, members: Values, zstd: Zstd): Promise<Uint8Array> {
  let bytes = 0
  for (const value of members.values()) bytes += GROUP_HEAD_BYTES + value.length
  const content = Buffer.allocUnsafe(bytes)
  let at = 0
  for (const [position, value] of members) {
    writeUint16(content, at, position - first)
    writeUint32(content, at + 2, value.length)
    content.set(value, at + GROUP_HEAD_BYTES)
    at += GROUP_HEAD_BYTES + value.length
  }
  const places = fingerprintsIn(content, groupsIn(first, content))
  const units = Math.ceil(
    places.reduce((sum, place) => sum + sizeAt(content, place), 0) / FINGERPRINT_BYTES,
  )
  const head = new Uint8Array(FINGERPRINTS_AT + units * FINGERPRINT_BYTES)
  const [source, target] = [wordsOf(content), wordsOf(head)]
  let to = FINGERPRINTS_AT
  for (const place of places) {
    const size = sizeAt(content, place)
    to += copyFingerprint(source, place, target, to, size)
    copyFingerprint(ZEROS, 0, source, place, size)
  }
  const pack = joined([head, await zstd.compress(content)])
  pack[0] = FORM_OF_PACK
  writeUint32(pack, SIZE_AT, bytes)
  writeUint32(pack, UNITS_AT, units)
  writeUint32(pack, ID_AT, crc32(pack.subarray(SIZE_AT)))
  return pack
}

function pointerTo(pack: Uint8Array, distance: number): Uint8Array {
  const pointer = new Uint8Array(POINTER_BYTES)
  pointer[0] = FORM_OF_POINTER
  writeUint32(pointer, ID_AT, packIdOf(pack))
  writeUint16(pointer, DISTANCE_AT, distance)
  return pointer
}

function areEqual(some: Values, others: Values): boolean {
  for (const [position, value] of some) {
    const other = others.get(position)
    if (other === undefined || Buffer.compare(value, other) !== 0) return false
  }
  return some.size === others.size
}
