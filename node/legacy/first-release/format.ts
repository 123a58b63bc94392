// What the first release has stored, as far as it differs from today. Numbers are big-endian.
//
//   command  version u8 (1; 2 if there are CloudEvents) · received_at u48 · count u32 · events
//   state    version u8 · position u48 · duplicates u48 · conflicts u48 · topics u48 · digest 16 bytes
//
// Commands are the data of log entries of type `normal`, and values in the database, below the keys
// `e · position u48`. The digest is the sum of the hashes of these keys and values. The state is
// part of each checkpoint in the log. In the database, the value of `mapplied` names the last entry
// that was applied: version u8 · index u64 · term u64 · state.
//
// Today, a command has a salt, and a state begins with a summary of the records. The version numbers
// did not change then. So only the lengths tell the two formats apart.

import type { EntryId } from '../../../raft/core/types.ts'
import type { DigestSum } from '../../machine/digest-sum.ts'
import {
  EventCursor,
  encodeCommand,
  MalformedCommandError,
  SALT_BYTES,
} from '../../machine/formats/command.ts'
import { readUint32, readUint48, writeUint48 } from '../../util/numbers.ts'

const VERSION_OF_EVENTS = 1
const VERSION_OF_CLOUD_EVENTS = 2
const COUNT_AT = 7
const EVENTS_AT = 11
const STATE_BYTES = 41

export interface OldState {
  /** The position of the last event. */
  readonly position: number
  readonly duplicates: number
  readonly conflicts: number
  readonly digest: DigestSum
}

export const isOldState = (state: Uint8Array): boolean => state.length === STATE_BYTES

export function readOldState(state: Uint8Array): OldState {
  const part = (i: number): number => readUint32(state, 25 + 4 * i)
  return {
    position: readUint48(state, 1),
    duplicates: readUint48(state, 7),
    conflicts: readUint48(state, 13),
    digest: [part(0), part(1), part(2), part(3)],
  }
}

/** True if the lengths in the data of a log entry add up only in the old format. */
export function isOldCommand(data: Uint8Array): boolean {
  if (data[0] !== VERSION_OF_EVENTS && data[0] !== VERSION_OF_CLOUD_EVENTS) return false
  if (data.length <= EVENTS_AT) return false
  try {
    const events = new EventCursor(data, EVENTS_AT, readUint32(data, COUNT_AT))
    while (events.next());
    return true
  } catch (error) {
    if (error instanceof MalformedCommandError) return false
    throw error
  }
}

/** The same command in the format of today. All nodes must get the same bytes, so its salt is zero. */
export function newCommand(old: Uint8Array): Uint8Array {
  const events = { count: readUint32(old, COUNT_AT), bytes: old.subarray(EVENTS_AT) }
  return encodeCommand([events], readUint48(old, 1), new Uint8Array(SALT_BYTES))
}

export const OLD_APPLIED_KEY = Buffer.from('mapplied')

export function readOldApplied(value: Uint8Array): EntryId {
  const bytes = Buffer.from(value)
  return { index: Number(bytes.readBigUInt64BE(1)), term: Number(bytes.readBigUInt64BE(9)) }
}

/** The key of the command whose first event has this position. */
export function oldKey(position: number): Uint8Array {
  const key = new Uint8Array(7)
  key[0] = 0x65
  writeUint48(key, 1, position)
  return key
}
