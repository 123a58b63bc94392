// The keys and values of the events in the database (LevelDB). The first letter of a key shows what
// the value is:
//
//   e · position               → a list of new events (command.ts); the first one has this position.
//                                Old lists are packed (packs/pack.ts)
//   t · topic · position       → how many events, bytes and deferred events the topic had after this list was added
//   d · 0 · topic · event_id   → position of this event · a hash of its content (16 bytes). If the id was
//                                forgotten and has come again, the same for its earlier events follows
//   d · 1 · source · id        → the same for a CloudEvent
//   d · 2 · …                  → a run of ids, which then have no keys of their own (ids/runs.ts)
//   n · topic                  → position of the first event of this topic
//   r · position               → nothing: an earlier or later event has the same id, because the id was forgotten
//                                between them. So the value `d` of this id may be about both
//   packed                     → how far the lists are packed, in JSON (packs/packs.ts)
//   purged                     → how far forgotten events have lost their content, in JSON (purge-progress.ts)
//   purged ranges              → where old content may still be in a table
//   g · position               → nothing: the value `e` of this position is a gap that may have neighbours
//   purged ids                 → the log entry that says which ids are forgotten
//
// Positions and counts have 6 bytes, and the 0 or 1 after `d` has one byte. In `t` and `d`, the
// length of the topic or source (2 bytes) comes before its text. The database also has keys that
// begin with `m` (leveldb/marks.ts), `a` (machine/images.ts), `s` or `w` (machine/columns/), `x`
// (machine/erasures/), `q` or `u` (schedule-keys.ts), or `F`, `G` or `H` (ids/saved-filter.ts).

import { readUint16, readUint48, writeUint16, writeUint48 } from '../../util/numbers.ts'
import { ERASURE_KEYS } from '../erasures/erasure-log.ts'
import { type EventCursor, FINGERPRINT_AT, FINGERPRINT_BYTES, joined } from './command.ts'
import { DEFERRING_TOPIC_KEYS, SCHEDULE_KEYS } from './schedule-keys.ts'

const DEDUP = 0x64
const ENTRY = 0x65
const GAP = 0x67
const NAME = 0x6e
const PURGED = 0x70
const RETURNED = 0x72
const TOPIC = 0x74
const POSITION_BYTES = 6

export const CONTENT_RANGES = {
  filter: { gte: Buffer.from('F'), lte: Buffer.from('I') },
  dedup: prefixRange(DEDUP),
  entry: prefixRange(ENTRY),
  gap: prefixRange(GAP),
  name: prefixRange(NAME),
  purged: prefixRange(PURGED),
  returned: prefixRange(RETURNED),
  topic: prefixRange(TOPIC),
  erasures: ERASURE_KEYS,
  schedule: SCHEDULE_KEYS,
  deferringTopic: DEFERRING_TOPIC_KEYS,
}

export const PACKED_KEY: Uint8Array = Buffer.from('packed')
export const PURGED_KEY: Uint8Array = Buffer.from('purged')
export const UNCOMPACTED_KEY: Uint8Array = Buffer.from('purged ranges')
export const PURGED_IDS_KEY: Uint8Array = Buffer.from('purged ids')

export function entryKey(position: number): Uint8Array {
  return positionKey(ENTRY, position)
}

export const isEntryKey = (key: Uint8Array): boolean => key[0] === ENTRY

export function gapKey(position: number): Uint8Array {
  return positionKey(GAP, position)
}

export function returnedKey(position: number): Uint8Array {
  return positionKey(RETURNED, position)
}

function positionKey(kind: number, position: number): Uint8Array {
  const key = Buffer.allocUnsafe(1 + POSITION_BYTES)
  key[0] = kind
  writeUint48(key, 1, position)
  return key
}

/** Also of a key of kind `g` or `r`. */
export function entryPosition(key: Uint8Array): number {
  return readUint48(key, 1)
}

export const DEDUP_HEAD_BYTES = 4

export function writeDedupHead(
  bytes: Uint8Array,
  at: number,
  keySpace: number,
  scopeBytes: number,
): void {
  bytes[at] = DEDUP
  bytes[at + 1] = keySpace
  writeUint16(bytes, at + 2, scopeBytes)
}

export function idKey(keySpace: number, scope: string, eventId: string): Uint8Array {
  const idAt = DEDUP_HEAD_BYTES + Buffer.byteLength(scope)
  const key = Buffer.allocUnsafe(idAt + Buffer.byteLength(eventId))
  writeDedupHead(key, 0, keySpace, key.write(scope, DEDUP_HEAD_BYTES))
  key.write(eventId, idAt)
  return key
}

/** For the id of a CloudEvent, this is its source. */
export function topicOfId(key: Uint8Array): string {
  return Buffer.from(key).toString('utf8', DEDUP_HEAD_BYTES, DEDUP_HEAD_BYTES + readUint16(key, 2))
}

export function keySpaceOf(idKey: Uint8Array): number {
  return idKey[1]!
}

export const DEDUP_VALUE_BYTES = POSITION_BYTES + FINGERPRINT_BYTES
export const DEDUP_FINGERPRINT_AT = POSITION_BYTES

/** For the event at the cursor. */
export function dedupValueOf(position: number, { bytes, start }: EventCursor): Uint8Array {
  const value = new Uint8Array(DEDUP_VALUE_BYTES)
  writeUint48(value, 0, position)
  for (let i = 0; i < FINGERPRINT_BYTES; i++)
    value[DEDUP_FINGERPRINT_AT + i] = bytes[start + FINGERPRINT_AT + i]!
  return value
}

export function positionIn(dedupOrNameValue: Uint8Array, at = 0): number {
  return readUint48(dedupOrNameValue, at)
}

export function* positionsIn(dedupValue: Uint8Array): Generator<number> {
  for (let at = 0; at < dedupValue.length; at += DEDUP_VALUE_BYTES) yield positionIn(dedupValue, at)
}

/** Where the newest event begins that is not after `position`. The length of the value if there is none. */
export function newestUpTo(dedupValue: Uint8Array, position: number): number {
  let at = 0
  while (at < dedupValue.length && positionIn(dedupValue, at) > position) at += DEDUP_VALUE_BYTES
  return at
}

/** Null if nothing is left. */
export function withoutEvents(
  dedupValue: Uint8Array,
  isGone: (position: number) => boolean,
): Uint8Array | null {
  const left: Uint8Array[] = []
  for (let at = 0; at < dedupValue.length; at += DEDUP_VALUE_BYTES) {
    if (!isGone(positionIn(dedupValue, at)))
      left.push(dedupValue.subarray(at, at + DEDUP_VALUE_BYTES))
  }
  return left.length === 0 ? null : joined(left)
}

export function topicKey(topic: Uint8Array, position: number): Uint8Array {
  const key = Buffer.allocUnsafe(3 + topic.length + POSITION_BYTES)
  key[0] = TOPIC
  writeUint16(key, 1, topic.length)
  key.set(topic, 3)
  writeUint48(key, 3 + topic.length, position)
  return key
}

export function topicIn(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString(
    'utf8',
    3,
    key.length - POSITION_BYTES,
  )
}

export function topicPosition(key: Uint8Array): number {
  return readUint48(key, key.length - POSITION_BYTES)
}

export interface TopicCount {
  readonly events: number
  readonly bytes: number
  readonly deferred: number
}

export const EMPTY_TOPIC: TopicCount = { events: 0, bytes: 0, deferred: 0 }

export interface TopicState extends TopicCount {
  readonly lastPosition: number
}

export function topicValue(state: TopicState): Uint8Array {
  const value = new Uint8Array((state.deferred > 0 ? 4 : 3) * POSITION_BYTES)
  writeUint48(value, 0, state.events)
  writeUint48(value, POSITION_BYTES, state.bytes)
  writeUint48(value, 2 * POSITION_BYTES, state.lastPosition)
  if (state.deferred > 0) writeUint48(value, 3 * POSITION_BYTES, state.deferred)
  return value
}

export function topicState(value: Uint8Array): TopicState {
  return {
    events: readUint48(value, 0),
    bytes: readUint48(value, POSITION_BYTES),
    lastPosition: readUint48(value, 2 * POSITION_BYTES),
    deferred: value.length > 3 * POSITION_BYTES ? readUint48(value, 3 * POSITION_BYTES) : 0,
  }
}

export function nameKey(topic: Uint8Array): Uint8Array {
  const key = Buffer.allocUnsafe(1 + topic.length)
  key[0] = NAME
  key.set(topic, 1)
  return key
}

export function nameIn(key: Uint8Array): Uint8Array {
  return key.subarray(1)
}

export function positionValue(position: number): Uint8Array {
  const value = new Uint8Array(POSITION_BYTES)
  writeUint48(value, 0, position)
  return value
}

function prefixRange(prefix: number): { gte: Uint8Array; lte: Uint8Array } {
  return { gte: Buffer.from([prefix]), lte: Buffer.from([prefix + 1]) }
}
