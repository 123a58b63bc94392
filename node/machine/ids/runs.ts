// Runs of ids. The records of a log request have the ids HASH-0, HASH-1 and so on, mostly at consecutive
// positions, so one key can stand for up to 1,000 of them:
//
//   d · 2 · topic · the id without its last three digits  →  extents: first member u16 · count u16 · position u48
//
// A member is the number that those digits spell. A run has no fingerprints: a duplicate reads them from the events.
// The ids of shipped files have runs of another form (checked-runs.ts).
// Runs are local. Whether a node has an id in a run or under a key of its own changes no result.
//
// Invariants:
// - A run has each member once. An id that returns before its earlier event is deleted gets a key of its own.
// - A member above the applied position proves nothing: a power cut may have taken its event.

import { KEY_SPACE_RUN } from '../../leveldb/key-kinds.ts'
import { readUint16, readUint48, writeUint16, writeUint48 } from '../../util/numbers.ts'
import { type EventCursor, KEY_SPACE_TOPIC } from '../formats/command.ts'
import { type HashedKey, hashed, isKeyAt, KeyList } from '../formats/hashed-key.ts'
import { DEDUP_HEAD_BYTES, keySpaceOf } from '../formats/keys.ts'
import {
  CHECKED_MEMBERS_MAX,
  checkedExtentsOf,
  checkedMembersIn,
  endsInCheck,
  isCheckedRun,
  markOf,
  memberOf,
  suffixOf,
} from './checked-runs.ts'

/** As in logs/record-ids.ts. Other ids keep their fingerprints in their keys, and their duplicates read no event. */
const HASH_LENGTH = 32
const MEMBER_DIGITS = 3
const EXTENT_BYTES = 10
const DECODED_RUNS_MAX = 32
const [DASH, ZERO, NINE] = [0x2d, 0x30, 0x39]
const EMPTY = new Uint8Array(0)

export const NO_RUN = -1

/** Positions by member. */
export type Members = Map<number, number>

/** The runs that some ids could be in. An id is named by its place in the list. */
export class Runs {
  readonly keys: readonly HashedKey[]
  /** What the store has under `keys`. The caller reads it. */
  values: (Uint8Array | undefined)[] = []
  readonly runOf: number[] = []
  readonly memberOf: number[] = []
  #decoded: Map<Uint8Array, Members> | undefined

  constructor(ids: readonly Pick<HashedKey, 'key'>[]) {
    const stems = new KeyList()
    let last: { stem: Uint8Array; mark: number; run: number } = {
      stem: EMPTY,
      mark: 0,
      run: NO_RUN,
    }
    for (const { key } of ids) {
      const digitsAt = digitsIn(key)
      const suffix = suffixOf(key, digitsAt)
      const mark = Number.isNaN(suffix) ? 0 : markOf(suffix)
      const end = mark ? digitsAt : stemEndOf(key, digitsAt)
      const isLast = end === last.stem.length && mark === last.mark && isKeyAt(last.stem, key, 0)
      if (end < key.length && !isLast) {
        const name = mark ? Buffer.from(key.subarray(0, end + 1)).fill(mark, end) : key
        last = {
          stem: key.subarray(0, end),
          mark,
          run: stems.numberOfRange(name, 0, mark ? end + 1 : end),
        }
      }
      let member = mark ? memberOf(suffix) : 0
      for (let at = end; !mark && at < key.length; at++) member = 10 * member + key[at]! - ZERO
      this.runOf.push(end === key.length ? NO_RUN : last.run)
      this.memberOf.push(member)
    }
    this.keys = stems.keys.map(({ key }) => hashed(Buffer.from(key).fill(KEY_SPACE_RUN, 1, 2)))
  }

  isChecked(run: number): boolean {
    return isCheckedRun(this.keys[run]!.key)
  }

  membersOf(run: number): Members {
    return (this.isChecked(run) ? checkedMembersIn : membersIn)(this.values[run] ?? EMPTY)
  }

  hasRoom(run: number, members: Members): boolean {
    return members.size < CHECKED_MEMBERS_MAX || !this.isChecked(run)
  }

  encode(run: number, members: Members): Uint8Array {
    return (this.isChecked(run) ? checkedExtentsOf : extentsOf)(members)
  }

  positionOf(id: number): number | undefined {
    const run = this.runOf[id]!
    const extents = run === NO_RUN ? EMPTY : (this.values[run] ?? EMPTY)
    if (extents !== EMPTY && this.isChecked(run)) {
      // Only the last few, because 10,000 scattered ids would otherwise hold a million members.
      if (this.#decoded === undefined || this.#decoded.size > DECODED_RUNS_MAX)
        this.#decoded = new Map()
      if (!this.#decoded.has(extents)) this.#decoded.set(extents, this.membersOf(run))
      return this.#decoded.get(extents)!.get(this.memberOf[id]!)
    }
    for (let at = 0; at < extents.length; at += EXTENT_BYTES) {
      const offset = this.memberOf[id]! - readUint16(extents, at)
      if (offset >= 0 && offset < readUint16(extents, at + 2))
        return readUint48(extents, at + 4) + offset
    }
    return undefined
  }
}

/** Where the id goes on behind `HASH-`. These two give the whole length for an id that can be in no run. */
function digitsIn(key: Uint8Array): number {
  const digitsAt = DEDUP_HEAD_BYTES + readUint16(key, 2) + HASH_LENGTH + 1
  const hasStem = digitsAt < key.length && key[digitsAt - 1] === DASH
  return hasStem && keySpaceOf(key) === KEY_SPACE_TOPIC ? digitsAt : key.length
}

/** `HASH-07` is another id than `HASH-7`. */
function stemEndOf(key: Uint8Array, digitsAt: number): number {
  const { length } = key
  if (digitsAt === length) return length
  if (key[digitsAt] === ZERO && digitsAt + 1 < length) return length
  for (let at = digitsAt; at < length; at++) if (key[at]! < ZERO || key[at]! > NINE) return length
  return Math.max(digitsAt, length - MEMBER_DIGITS)
}

/** A quick estimate, which compares both ends of each stem with those of the id before it. */
export function spansMoreRuns(events: EventCursor, runsMax: number): boolean {
  let runs = 0
  for (let previous = -1; runs <= runsMax && events.next();) {
    const { bytes, eventIdAt, sourceAt } = events
    if (eventIdAt + HASH_LENGTH >= sourceAt || bytes[eventIdAt + HASH_LENGTH] !== DASH) continue
    const digitsAt = eventIdAt + HASH_LENGTH + 1
    const stemEnd = endsInCheck(bytes, sourceAt)
      ? digitsAt
      : Math.max(digitsAt, sourceAt - MEMBER_DIGITS)
    const hash = readUint48(bytes, eventIdAt) + readUint48(bytes, stemEnd - 6)
    if (hash !== previous) runs += 1
    previous = hash
  }
  return runs > runsMax
}

export function membersIn(extents: Uint8Array): Members {
  const members: Members = new Map()
  for (let at = 0; at < extents.length; at += EXTENT_BYTES) {
    const [first, position] = [readUint16(extents, at), readUint48(extents, at + 4)]
    for (let offset = 0; offset < readUint16(extents, at + 2); offset++)
      members.set(first + offset, position + offset)
  }
  return members
}

export function extentsOf(members: Members): Uint8Array {
  const extents: { first: number; position: number; count: number }[] = []
  members.forEach((position, first) => {
    const last = extents.at(-1)
    if (last && last.first + last.count === first && last.position + last.count === position)
      last.count += 1
    else extents.push({ first, position, count: 1 })
  })
  const bytes = new Uint8Array(extents.length * EXTENT_BYTES)
  for (const [place, { first, count, position }] of extents.entries()) {
    writeUint16(bytes, place * EXTENT_BYTES, first)
    writeUint16(bytes, place * EXTENT_BYTES + 2, count)
    writeUint48(bytes, place * EXTENT_BYTES + 4, position)
  }
  return bytes
}
