// Takes the content out of forgotten events, and deletes them whole if their ids are forgotten, too.
//
// A stripped value is a command (command.ts) with these differences:
//
//   version  5
//   salt     16 bytes: what the whole value has added to the digest of all events
//   events   a forgotten one has kind 2 (3 for a CloudEvent) and no timestamp. Its payload is the size
//            that the event had, u32. A CloudEvent keeps its source, because that is part of its id
//
// One item of kind 4 stands for events in a row that are deleted: size u32 · kind · how many u32.
// The last event of a topic stays, and its payload goes on with what the topic has had up to there:
// events u48 · bytes u48 · deferred events u48, if there are any.

import { readUint48, writeUint32, writeUint48 } from '../../util/numbers.ts'
import { EMPTY_SUM } from '../digest-sum.ts'
import {
  COMMAND_HEAD_BYTES,
  DELETED,
  DELETED_BYTES,
  DELETED_COUNT_AT,
  EVENT_HEAD_BYTES,
  type EventCursor,
  FINGERPRINT_AT,
  FINGERPRINT_BYTES,
  HAS_RUN_AT,
  IS_BORROWED,
  IS_SHORT,
  IS_STRIPPED,
  joined,
  KEY_RULE,
  KEY_SPACE_AT,
  openCommand,
  SALT_AT,
  SHORT_FINGERPRINT_BYTES,
  writeEventHead,
} from './command.ts'
import { FORM_OF_STRIPPED } from './entry.ts'
import { hasIdOfLine } from './id-shapes.ts'
import type { TopicCount } from './keys.ts'
import { addToDigest, writeDigest } from './totals.ts'

const SIZE_BYTES = 4
const TOTALS_BYTES = 12
const DEFERRED_BYTES = 6
const NOTHING = new Uint8Array(0)

/** What becomes of an event. With the totals of its topic, it is stripped, and keeps them. */
export type Fate = 'stays' | 'stripped' | 'borrowed' | 'deleted' | TopicCount

/**
 * `first` is the position of the first event. While `fateOf` runs, the cursor is at its event.
 * Returns null if nothing changes. `shortens`: the log format lets the tombstones of log lines be short.
 */
export function stripped(
  cursor: EventCursor,
  first: number,
  fateOf: (position: number) => Fate,
  shortens = false,
): Uint8Array | null {
  const value = cursor.bytes
  const head = new Uint8Array(value.subarray(0, COMMAND_HEAD_BYTES))
  const parts: Uint8Array[] = [head]
  let hasChanged = false
  let written = 0
  const writeDeletedUpTo = (place: number): void => {
    if (place > written) parts.push(deletedEvents(place - written))
    written = place
  }
  while (cursor.next()) {
    const fate = fateOf(first + cursor.seen - 1)
    if (fate === 'deleted') {
      hasChanged = true
      continue
    }
    writeDeletedUpTo(cursor.seen - 1)
    const totals = typeof fate === 'object' ? fate : null
    const isDone = cursor.isStripped && (totals === null || topicTotalsIn(cursor) !== null)
    const strips = fate !== 'stays' && !isDone
    parts.push(
      strips
        ? withoutContent(cursor, totals, fate === 'borrowed', shortens && hasIdOfLine(cursor))
        : value.subarray(cursor.start, cursor.end),
    )
    hasChanged ||= strips
    written = cursor.seen
  }
  if (!hasChanged) return null
  writeDeletedUpTo(cursor.count)
  head[0] = FORM_OF_STRIPPED
  writeDigest(head, SALT_AT, addToDigest(EMPTY_SUM, first, value))
  return joined(parts)
}

/** For a store that has lost the records which say why these events have no content. */
export function withBorrowedTombstones(group: EventCursor): EventCursor {
  if (group.bytes[0] !== FORM_OF_STRIPPED) return group
  const bytes = new Uint8Array(group.bytes)
  for (const cursor = openCommand(bytes); cursor.next();)
    if (cursor.isStripped) bytes[cursor.start + KEY_SPACE_AT]! |= IS_BORROWED
  return openCommand(bytes)
}

export function deletedEvents(count: number): Uint8Array {
  const item = new Uint8Array(DELETED_BYTES)
  writeUint32(item, 0, DELETED_BYTES)
  item[KEY_SPACE_AT] = DELETED
  writeUint32(item, DELETED_COUNT_AT, count)
  return item
}

/** What the topic of this event has had up to here. Null if no earlier event of it is deleted. */
function topicTotalsIn({ isStripped, bytes, payloadAt, end }: EventCursor): TopicCount | null {
  const at = payloadAt + SIZE_BYTES
  if (!isStripped || end < at + TOTALS_BYTES) return null
  return {
    events: readUint48(bytes, at),
    bytes: readUint48(bytes, at + TOTALS_BYTES / 2),
    deferred: end > at + TOTALS_BYTES ? readUint48(bytes, at + TOTALS_BYTES) : 0,
  }
}

/** What the topic of this event has had up to here, if it had `before` up to its previous one. */
export function countedWith(before: TopicCount, event: EventCursor): TopicCount {
  return (
    topicTotalsIn(event) ?? {
      events: before.events + 1,
      bytes: before.bytes + event.size,
      deferred: before.deferred + Number(event.isDeferred),
    }
  )
}

function withoutContent(
  cursor: EventCursor,
  totals: TopicCount | null,
  isBorrowed: boolean,
  isShort: boolean,
): Uint8Array {
  const { bytes, start, topicAt, eventIdAt, sourceAt, timestampAt } = cursor
  const names = bytes.subarray(topicAt, cursor.isCloudEvent ? timestampAt : sourceAt)
  const payloadAt = EVENT_HEAD_BYTES + names.length
  const size =
    payloadAt +
    SIZE_BYTES +
    (totals === null ? 0 : TOTALS_BYTES) +
    (totals?.deferred ? DEFERRED_BYTES : 0)
  const event = new Uint8Array(size)
  const kind =
    (bytes[start + KEY_SPACE_AT]! & ~(HAS_RUN_AT | KEY_RULE)) |
    IS_STRIPPED |
    (isBorrowed ? IS_BORROWED : 0)
  writeEventHead(event, 0, size, kind | (isShort ? IS_SHORT : 0), [
    bytes.subarray(topicAt, eventIdAt),
    bytes.subarray(eventIdAt, sourceAt),
    cursor.isCloudEvent ? bytes.subarray(sourceAt, timestampAt) : NOTHING,
    NOTHING,
    NOTHING,
  ])
  const fingerprintAt = start + FINGERPRINT_AT
  const kept = isShort ? SHORT_FINGERPRINT_BYTES : FINGERPRINT_BYTES
  event.set(bytes.subarray(fingerprintAt, fingerprintAt + kept), FINGERPRINT_AT)
  event.set(names, EVENT_HEAD_BYTES)
  writeUint32(event, payloadAt, cursor.size)
  if (totals !== null) {
    writeUint48(event, payloadAt + SIZE_BYTES, totals.events)
    writeUint48(event, payloadAt + SIZE_BYTES + TOTALS_BYTES / 2, totals.bytes)
    if (totals.deferred > 0) writeUint48(event, size - DEFERRED_BYTES, totals.deferred)
  }
  return event
}
