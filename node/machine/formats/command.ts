// The format of events in the Raft log and in the database. A list of events in this format is
// called a command. All numbers are big-endian.
//
//   command:  version u8 · received_at u48 (ms since 1970) · salt 16 bytes · count u32 · events
//   event:    size u32 (of the whole event) · kind u8 (1 for a CloudEvent, and the bits below)
//             · fingerprint 16 bytes (a hash of the content)
//             · lengths of topic u16, event_id u16, source u16, timestamp u8
//             · run_at u48 (ms since 1970), if the kind has the bit HAS_RUN_AT
//             · topic · event_id · source · timestamp · payload (JSON text), all UTF-8
//
// In the database, the content of forgotten events is gone; stripped.ts describes what stays.
//
// The random salt changes the digest of the events. So nobody can guess a payload and then check
// the guess with the digest.
//
// If a client sends the same event again, the new fingerprint must equal the stored one. Otherwise,
// the client gets a conflict. So never change how the fingerprint is computed. This was done once:
// the first releases rounded long numbers before; see first-fingerprints.ts.

import {
  readUint16,
  readUint32,
  readUint48,
  writeUint16,
  writeUint32,
  writeUint48,
} from '../../util/numbers.ts'
import { FORM_OF_EVENTS, FORM_OF_STRIPPED, UnknownVersionError } from './entry.ts'

export const SALT_AT = 7
export const SALT_BYTES = 16
export const COUNT_AT = SALT_AT + SALT_BYTES
export const COMMAND_HEAD_BYTES = COUNT_AT + 4
export const EVENT_HEAD_BYTES = 28
export const FINGERPRINT_BYTES = 16

export const KEY_SPACE_TOPIC = 0
export const KEY_SPACE_SOURCE = 1

export const KEY_SPACE_AT = 4
/** This bit of the kind means that the event has lost its content. */
export const IS_STRIPPED = 2
/** With IS_STRIPPED: the node had only the leader's word for it, and its records may not say why. */
export const IS_BORROWED = 8
export const HAS_RUN_AT = 16
/**
 * Consumer groups get this event through the index of schedule-keys.ts. The proposer sets the bit if `run_at` is
 * in the future, and apply clears it if that time has come meanwhile. A tombstone keeps it.
 */
export const IS_DEFERRED = 32
/** Only between the encoder and the proposer: `run_at` still counts from now. It borrows the bit of IS_SHORT. */
export const IS_DELAY = 128
/** With IS_STRIPPED: the fingerprint has zeros behind its first SHORT_FINGERPRINT_BYTES. */
export const IS_SHORT = 128
export const SHORT_FINGERPRINT_BYTES = 4
/** Without IS_STRIPPED: these three bits say what the key is made of, beside the topic and the id (event-key.ts). */
export const KEY_RULE = 4 | 8 | 64
/** The fingerprint, the source and the timestamp. It is the only rule below KEYS_LOG_FORMAT. */
export const KEY_FROM_ALL = 0
export const KEY_FROM_CONTENT = 8
export const KEY_FROM_ID = 64
/** The fingerprint and `run_at`. The bit 4 never stands alone, where it would mean DELETED. */
export const KEY_FROM_RUN_AT = 4 | 8
/** The key of KEY_FROM_CONTENT, but the stored fields do not give the fingerprint, so an export must carry it. */
export const KEY_FROM_FINGERPRINT = 8 | 64
export const RUN_AT_BYTES = 6
/** Stands for events in a row that are deleted whole: size u32 · kind · count u32. */
export const DELETED = 4
export const DELETED_COUNT_AT = KEY_SPACE_AT + 1
export const DELETED_BYTES = DELETED_COUNT_AT + 4
export const FINGERPRINT_AT = 5
const TOPIC_LENGTH_AT = 21
const ID_LENGTH_AT = 23
const SOURCE_LENGTH_AT = 25
const TIMESTAMP_LENGTH_AT = 27

export class MalformedCommandError extends Error {
  override name = 'MalformedCommandError'
}

export interface EncodedEvents {
  readonly count: number
  readonly bytes: Uint8Array
  /** Only if there are events with long numbers. */
  readonly rounded?: readonly RoundedFingerprint[]
  /** Some of the events have `run_at` or `delay_sec`. */
  readonly hasTimes?: true
  /** Some of the events have `key_from`. */
  readonly hasKeyFrom?: true
}

/** The fingerprint that the first releases gave to an event with long numbers. */
export interface RoundedFingerprint {
  /** The number of the event in the list. */
  readonly place: number
  /** Where the event begins. */
  readonly start: number
  /** One character for each byte. */
  readonly fingerprint: string
}

export function encodeCommand(
  batches: readonly EncodedEvents[],
  receivedAtMs: number,
  salt: Uint8Array,
): Uint8Array {
  const head = new Uint8Array(COMMAND_HEAD_BYTES)
  head[0] = FORM_OF_EVENTS
  writeUint48(head, 1, receivedAtMs)
  head.set(salt, SALT_AT)
  let count = 0
  for (const batch of batches) count += batch.count
  writeUint32(head, COUNT_AT, count)
  return joined([head, ...batches.map(({ bytes }) => bytes)])
}

export function partOf(command: Uint8Array, extents: readonly number[]): Uint8Array {
  const head = new Uint8Array(command.subarray(0, COMMAND_HEAD_BYTES))
  writeUint32(head, COUNT_AT, extents.length / 2)
  let size = head.length
  for (let i = 0; i < extents.length; i += 2) size += extents[i + 1]! - extents[i]!
  const part = new Uint8Array(size)
  part.set(head)
  const from = Buffer.from(command.buffer, command.byteOffset, command.length)
  for (let i = 0, at = head.length; i < extents.length; i += 2) {
    const start = extents[i]!
    // Neighbours share one native call.
    while (i + 2 < extents.length && extents[i + 1] === extents[i + 2]) i += 2
    at += from.copy(part, at, start, extents[i + 1])
  }
  return part
}

/** Do not use Buffer.concat() here: its small results keep much more memory than they need. */
export function joined(parts: readonly Uint8Array[]): Uint8Array {
  let size = 0
  for (const part of parts) size += part.length
  const bytes = new Uint8Array(size)
  let at = 0
  for (const part of parts) {
    bytes.set(part, at)
    at += part.length
  }
  return bytes
}

type Sized = { readonly length: number }

export function writeEventHead(
  bytes: Uint8Array,
  at: number,
  size: number,
  keySpace: number,
  parts: readonly [Sized, Sized, Sized, Sized, ...Sized[]],
): void {
  writeUint32(bytes, at, size)
  bytes[at + KEY_SPACE_AT] = keySpace
  writeUint16(bytes, at + TOPIC_LENGTH_AT, parts[0].length)
  writeUint16(bytes, at + ID_LENGTH_AT, parts[1].length)
  writeUint16(bytes, at + SOURCE_LENGTH_AT, parts[2].length)
  bytes[at + TIMESTAMP_LENGTH_AT] = parts[3].length
}

export function openCommand(bytes: Uint8Array): EventCursor {
  if (bytes.length === 0) throw new MalformedCommandError('the command is empty')
  if (bytes[0] !== FORM_OF_EVENTS && bytes[0] !== FORM_OF_STRIPPED) {
    throw new UnknownVersionError(
      `events of version ${bytes[0]}; this release knows ${FORM_OF_EVENTS}`,
    )
  }
  if (bytes.length < COMMAND_HEAD_BYTES) throw new MalformedCommandError('its head is cut')
  return new EventCursor(bytes, COMMAND_HEAD_BYTES, readUint32(bytes, COUNT_AT))
}

export function receivedAtMsOf(command: Uint8Array): number {
  return readUint48(command, 1)
}

export class EventCursor {
  /** If a full collection finds no instance, V8 drops its shape, and with it the optimized code of all loops over events. */
  static readonly keptAlive = new EventCursor(new Uint8Array(), 0, 0)

  readonly bytes: Uint8Array
  readonly count: number
  /** The number of the event in the list, from 1. Deleted events count, but next() leaves them out. */
  seen = 0
  start = 0
  topicAt = 0
  eventIdAt = 0
  sourceAt = 0
  timestampAt = 0
  payloadAt = 0
  end: number
  readonly #first: number
  readonly #text: Buffer
  readonly #mayLackEvents: boolean

  constructor(bytes: Uint8Array, first: number, count: number) {
    this.bytes = bytes
    this.count = count
    this.#first = first
    this.#text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    this.#mayLackEvents = first > 0 && bytes[0] === FORM_OF_STRIPPED
    this.end = first
  }

  get isCloudEvent(): boolean {
    return (this.bytes[this.start + KEY_SPACE_AT]! & KEY_SPACE_SOURCE) !== 0
  }

  get isStripped(): boolean {
    return (this.bytes[this.start + KEY_SPACE_AT]! & IS_STRIPPED) !== 0
  }

  get isBorrowed(): boolean {
    return this.isStripped && (this.bytes[this.start + KEY_SPACE_AT]! & IS_BORROWED) !== 0
  }

  get keyRule(): number {
    return this.isStripped ? KEY_FROM_ALL : this.bytes[this.start + KEY_SPACE_AT]! & KEY_RULE
  }

  get isDeferred(): boolean {
    return (this.bytes[this.start + KEY_SPACE_AT]! & IS_DEFERRED) !== 0
  }

  get runAtMs(): number | null {
    const at = this.start + EVENT_HEAD_BYTES
    return this.topicAt === at ? null : readUint48(this.bytes, at)
  }

  /** The bytes of the whole event, also if it has lost its content. */
  get size(): number {
    return this.isStripped ? readUint32(this.bytes, this.payloadAt) : this.end - this.start
  }

  text(from: number, to: number, encoding: 'utf8' | 'latin1' | 'hex' = 'utf8'): string {
    return this.#text.toString(encoding, from, to)
  }

  /** At this event alone, in memory of its own. A longer one loses the end of its payload. */
  copy(bytesMax: number): EventCursor {
    const bytes = Buffer.from(
      this.bytes.subarray(this.start, Math.min(this.end, this.start + bytesMax)),
    )
    writeUint32(bytes, 0, bytes.length)
    const copy = new EventCursor(bytes, 0, 1)
    copy.next()
    return copy
  }

  rewind(): void {
    this.seen = 0
    this.end = this.#first
  }

  goTo(place: number, start: number): void {
    this.seen = place
    this.end = start
    this.next()
  }

  next(): boolean {
    const bytes = this.bytes
    if (this.#mayLackEvents) this.#passDeleted()
    const start = this.end
    if (this.seen === this.count) {
      if (start !== bytes.length) throw new MalformedCommandError('bytes follow the last event')
      return false
    }

    const parts =
      start + EVENT_HEAD_BYTES + (bytes[start + KEY_SPACE_AT]! & HAS_RUN_AT ? RUN_AT_BYTES : 0)
    if (parts > bytes.length) throw new MalformedCommandError(`event ${this.seen} is cut`)
    this.start = start
    this.end = start + readUint32(bytes, start)
    this.topicAt = parts
    this.eventIdAt = parts + readUint16(bytes, start + TOPIC_LENGTH_AT)
    this.sourceAt = this.eventIdAt + readUint16(bytes, start + ID_LENGTH_AT)
    this.timestampAt = this.sourceAt + readUint16(bytes, start + SOURCE_LENGTH_AT)
    this.payloadAt = this.timestampAt + bytes[start + TIMESTAMP_LENGTH_AT]!
    if (this.payloadAt > this.end || this.end > bytes.length) {
      throw new MalformedCommandError(`event ${this.seen} has lengths that do not fit`)
    }
    this.seen += 1
    return true
  }

  #passDeleted(): void {
    const { bytes, count } = this
    while (this.seen < count && bytes[this.end + KEY_SPACE_AT] === DELETED) {
      this.seen += readUint32(bytes, this.end + DELETED_COUNT_AT)
      this.end += DELETED_BYTES
    }
  }
}
