// Translates between a log entry and its bytes. The first byte says what follows. u16, u32 and u48
// are big-endian numbers of 16, 32 and 48 bits.
//
//   1  only events (machine/formats/command.ts describes their format)
//   2  requests, each with: size u32 · operations (JSON) · size u32 · events
//   3  the time: term u48 · ms since the leader last wrote the time u32 · ms since 1970 u48
//   4  the new log format after an upgrade: term u48 · format u16
//
// An operation is for a lock, the queue or the cache, for example ["locks", {…}]. One that names
// positions has its basis as a third element (basis.ts).

import {
  readUint16,
  readUint32,
  readUint48,
  writeUint16,
  writeUint32,
  writeUint48,
} from '../../util/numbers.ts'
import type { AddressedOp } from '../records/contract.ts'

export const FORM_OF_EVENTS = 1
const FORM_OF_REQUESTS = 2
const FORM_OF_CLOCK = 3
const FORM_OF_RAISE = 4
/** Only in the database and in snapshots, never in the log. */
export const FORM_OF_STRIPPED = 5
/** Only in the database (packs/pack.ts). */
export const FORM_OF_PACK = 6
export const FORM_OF_POINTER = 7
const CLOCK_ENTRY_BYTES = 17
const RAISE_BYTES = 9

export interface Request {
  readonly ops: readonly AddressedOp[]
  readonly command: Uint8Array | null
}

export interface ClockEntry {
  readonly term: number
  /** The time since the leader's previous `ClockEntry`, or 0 if this is its first one. */
  readonly elapsedMs: number
  readonly wallMs: number
}

export interface Raise {
  readonly term: number
  readonly format: number
}

export type Content =
  | { readonly type: 'events'; readonly command: Uint8Array }
  | { readonly type: 'requests'; readonly requests: readonly Request[] }
  | ({ readonly type: 'clock' } & ClockEntry)
  | ({ readonly type: 'raise' } & Raise)

export class UnknownVersionError extends Error {
  override name = 'UnknownVersionError'
}

export function openEntry(data: Uint8Array): Content {
  switch (data[0]) {
    case FORM_OF_EVENTS:
      return { type: 'events', command: data }
    case FORM_OF_REQUESTS:
      return { type: 'requests', requests: openRequests(data) }
    case FORM_OF_CLOCK:
      return {
        type: 'clock',
        term: readUint48(data, 1),
        elapsedMs: readUint32(data, 7),
        wallMs: readUint48(data, 11),
      }
    case FORM_OF_RAISE:
      return { type: 'raise', term: readUint48(data, 1), format: readUint16(data, 7) }
    default:
      throw new UnknownVersionError(
        `an entry of form ${data[0]}; this release knows up to ${FORM_OF_RAISE}`,
      )
  }
}

export function commandsIn(content: Content | null): readonly Uint8Array[] {
  if (content?.type === 'events') return [content.command]
  if (content?.type !== 'requests') return []
  return content.requests.flatMap(({ command }) => (command === null ? [] : [command]))
}

/** `ops` is JSON. */
export function encodeRequests(
  requests: readonly { readonly ops: string; readonly command: Uint8Array | null }[],
): Uint8Array {
  let size = 1
  for (const { ops, command } of requests)
    size += 8 + Buffer.byteLength(ops) + (command?.length ?? 0)
  const data = Buffer.allocUnsafe(size)
  data[0] = FORM_OF_REQUESTS
  let at = 1
  for (const { ops, command } of requests) {
    const opsBytes = data.write(ops, at + 4)
    writeUint32(data, at, opsBytes)
    at += 4 + opsBytes
    writeUint32(data, at, command?.length ?? 0)
    if (command !== null) data.set(command, at + 4)
    at += 4 + (command?.length ?? 0)
  }
  return data
}

export function encodeClockEntry({ term, elapsedMs, wallMs }: ClockEntry): Uint8Array {
  const bytes = new Uint8Array(CLOCK_ENTRY_BYTES)
  bytes[0] = FORM_OF_CLOCK
  writeUint48(bytes, 1, term)
  writeUint32(bytes, 7, elapsedMs)
  writeUint48(bytes, 11, wallMs)
  return bytes
}

export function encodeRaise({ term, format }: Raise): Uint8Array {
  const bytes = new Uint8Array(RAISE_BYTES)
  bytes[0] = FORM_OF_RAISE
  writeUint48(bytes, 1, term)
  writeUint16(bytes, 7, format)
  return bytes
}

function openRequests(data: Uint8Array): Request[] {
  const requests: Request[] = []
  const text = Buffer.from(data.buffer, data.byteOffset, data.length)
  for (let at = 1; at < data.length;) {
    const opsAt = at + 4
    const opsEnd = opsAt + readUint32(data, at)
    const commandAt = opsEnd + 4
    at = commandAt + readUint32(data, opsEnd)
    requests.push({
      ops: JSON.parse(text.toString('utf8', opsAt, opsEnd)),
      command: at === commandAt ? null : data.subarray(commandAt, at),
    })
  }
  return requests
}
