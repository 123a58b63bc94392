// Checks whether a client may publish its events, and tells the client what happened to them. The
// queue uses these functions, too, because its workers can publish the results of their work.
//
// Both work on the encoded events, so that a publish makes no strings of its ids.

import { type EncodedEvents, EventCursor } from '../../machine/formats/command.ts'
import { KeyList } from '../../machine/formats/hashed-key.ts'
import { ACCEPTED, CONFLICT, type EntryOutcome } from '../../machine/formats/results.ts'
import type { Caller } from '../access/caller.ts'
import { nextTurn } from '../admission/turns.ts'

export interface PublishedId {
  readonly topic: string
  readonly event_id: string
}

export interface ToldOutcome extends EntryOutcome {
  /** The positions of those originals that are forgotten, if the client has asked. */
  readonly forgotten?: ReadonlySet<number>
}

const EVENTS_A_TURN = 1_000
const PART_BYTES = 128 * 1024
/** Behind a part, there is room for one result with three names of 64 KiB, all escaped. Only written pages take memory. */
const SCRATCH = Buffer.allocUnsafeSlow(2 * 1024 * 1024)

const QUOTE = 0x22
const BACKSLASH = 0x5c
const COMMA = 0x2c
const CLOSE_BRACE = 0x7d
const ZERO = 0x30
const TEXTS = {
  topic: Buffer.from('{"topic":'),
  id: Buffer.from(',"event_id":'),
  source: Buffer.from(',"source":'),
  accepted: Buffer.from(',"outcome":"accepted","position":'),
  duplicate: Buffer.from(',"outcome":"duplicate","position":'),
  conflict: Buffer.from(',"conflict":true'),
  forgotten: Buffer.from(',"forgotten":true'),
}

const topicOf = (event: EventCursor): string => event.text(event.topicAt, event.eventIdAt)

/** `place`: from 0. */
export function idAt({ bytes, count }: EncodedEvents, place: number): PublishedId {
  const event = new EventCursor(bytes, 0, count)
  while (event.seen <= place && event.next());
  return { topic: topicOf(event), event_id: event.text(event.eventIdAt, event.sourceAt) }
}

export async function needRights(caller: Caller, { bytes, count }: EncodedEvents): Promise<void> {
  const topics = new KeyList()
  for (const event = new EventCursor(bytes, 0, count); event.next();) {
    if (event.seen % EVENTS_A_TURN === 0) await nextTurn()
    const index = event.seen - 1
    const known = topics.keys.length
    if (topics.numberOfRange(bytes, event.topicAt, event.eventIdAt) === known)
      caller.need('publish', topicOf(event), 'topic', index)
    if (event.isCloudEvent) caller.needSource(event.text(event.sourceAt, event.timestampAt), index)
  }
}

export async function resultsText(
  caller: Caller,
  batch: EncodedEvents,
  outcome: EntryOutcome,
): Promise<string> {
  return (await resultsBody(caller, batch, outcome, { before: '', after: '' })).toString()
}

/** The JSON array, between two texts. A long one is encoded in parts: megabytes at once would delay heartbeats. */
export async function resultsBody(
  caller: Caller,
  { bytes, count }: EncodedEvents,
  outcome: ToldOutcome,
  { before, after }: { readonly before: string; readonly after: string },
): Promise<string | Buffer> {
  const parts: Buffer[] = []
  let end = 0
  for (const event = new EventCursor(bytes, 0, count); event.next();) {
    if (end > PART_BYTES) {
      parts.push(Buffer.from(SCRATCH.subarray(0, end)))
      end = 0
      await nextTurn()
    }
    if (event.seen > 1) SCRATCH[end++] = COMMA
    end = writeResult(caller, event, outcome, end)
  }
  if (parts.length === 0) return `${before}[${SCRATCH.toString('utf8', 0, end)}]${after}`
  const last = SCRATCH.subarray(0, end)
  return Buffer.concat([Buffer.from(`${before}[`), ...parts, last, Buffer.from(`]${after}`)])
}

/** This and the next functions write into SCRATCH, and return where they have ended. */
function writeResult(
  caller: Caller,
  event: EventCursor,
  { flags, positions, forgotten }: ToldOutcome,
  from: number,
): number {
  const flag = flags[event.seen - 1]
  // For a duplicate, only clients that may read the topic get `position` and `conflict`.
  const isHidden = flag !== ACCEPTED && !caller.may('read', topicOf(event))
  let at = writeName(event, event.topicAt, event.eventIdAt, write(TEXTS.topic, from))
  at = writeName(event, event.eventIdAt, event.sourceAt, write(TEXTS.id, at))
  if (event.isCloudEvent)
    at = writeName(event, event.sourceAt, event.timestampAt, write(TEXTS.source, at))
  at = write(flag === ACCEPTED ? TEXTS.accepted : TEXTS.duplicate, at)
  at = writeInteger(isHidden ? 0 : positions[event.seen - 1]!, at)
  if (flag === CONFLICT && !isHidden) at = write(TEXTS.conflict, at)
  // That tells nothing of the content, and a client that may only publish must learn that its event is lost.
  if (forgotten?.has(positions[event.seen - 1]!)) at = write(TEXTS.forgotten, at)
  SCRATCH[at] = CLOSE_BRACE
  return at + 1
}

function write(text: Uint8Array, from: number): number {
  for (let i = 0; i < text.length; i++) SCRATCH[from + i] = text[i]!
  return from + text.length
}

function writeName(event: EventCursor, start: number, end: number, from: number): number {
  let at = from
  SCRATCH[at++] = QUOTE
  for (let i = start; i < end; i++) {
    const byte = event.bytes[i]!
    if (byte < 0x20 || byte === QUOTE || byte === BACKSLASH)
      return from + SCRATCH.write(JSON.stringify(event.text(start, end)), from)
    SCRATCH[at++] = byte
  }
  SCRATCH[at] = QUOTE
  return at + 1
}

function writeInteger(number: number, from: number): number {
  const tens = Math.floor(number / 10)
  const at = tens === 0 ? from : writeInteger(tens, from)
  SCRATCH[at] = ZERO + number - 10 * tens
  return at + 1
}
