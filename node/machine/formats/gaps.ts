// Where whole groups of events are deleted, one small value stands for many of them: a gap. It says how
// many events there were, and what they had added to the digest. So equal digests still prove equal
// events, and positions still count.

import { lastOf, pairsOf, type SortedStore, type StoreBatch } from '../../leveldb/sorted-store.ts'
import { writeUint32 } from '../../util/numbers.ts'
import { type DigestSum, differenceOf, EMPTY_SUM, sumOf } from '../digest-sum.ts'
import {
  COMMAND_HEAD_BYTES,
  COUNT_AT,
  DELETED,
  DELETED_BYTES,
  type EventCursor,
  encodeCommand,
  joined,
  KEY_SPACE_AT,
  openCommand,
  SALT_AT,
} from './command.ts'
import { FORM_OF_STRIPPED } from './entry.ts'
import { type EventGroup, missing } from './event-groups.ts'
import { entryKey, entryPosition } from './keys.ts'
import { deletedEvents } from './stripped.ts'
import { addToDigest, writeDigest } from './totals.ts'

/**
 * No gap begins before a multiple of this and goes on after it. So a reader that comes to the middle of a
 * gap has at most so many events to read again.
 */
const GAP_EVENTS_MAX = 65_536

export function isGap({ bytes }: EventCursor): boolean {
  const isShort = bytes.length === COMMAND_HEAD_BYTES + DELETED_BYTES
  return isShort && bytes[COMMAND_HEAD_BYTES + KEY_SPACE_AT] === DELETED
}

/** The gap that has this position in its middle. */
export async function gapOver(store: SortedStore, position: number): Promise<EventGroup | null> {
  const found = await lastOf(store, { gte: entryKey(0), lte: entryKey(position) })
  const gap = found === undefined ? null : gapIn(found)
  return gap !== null && gap.firstPosition + gap.cursor.count > position ? gap : null
}

/** `before`: where an earlier gap may have begun. */
export function mayBeginGap(position: number, before: number): boolean {
  return blockOf(position) !== blockOf(before)
}

/** What the events of this value add to the digest. */
export function shareOf({ firstPosition, cursor }: EventGroup): DigestSum {
  return addToDigest(EMPTY_SUM, firstPosition, cursor.bytes)
}

/** `share`: what the first events have added to the digest. */
export function withoutFirst(gap: EventGroup, events: number, share: DigestSum): EventCursor {
  const rest = differenceOf(shareOf(gap), share)
  return openCommand(gapLike(gap.cursor, gap.cursor.count - events, rest))
}

/**
 * Puts one gap in the place of neighbours. `firsts`: gaps, in ascending order. What comes after `last` may
 * belong to a snapshot that is not complete, and could go again.
 */
export async function joinGaps(
  store: SortedStore,
  firsts: readonly number[],
  last: number,
  batch: StoreBatch,
): Promise<void> {
  let done = 0
  for (const first of firsts) {
    if (first <= done) continue
    const gaps = await neighboursOf(store, first, last)
    const newest = gaps.at(-1)
    if (newest === undefined) continue
    done = newest.firstPosition
    if (gaps.length === 1) continue
    for (const { firstPosition } of gaps) batch.del(entryKey(firstPosition))
    batch.put(entryKey(gaps[0]!.firstPosition), oneGapFor(gaps))
  }
}

/** `gaps`: neighbours, of which only the first may begin a gap. */
export function oneGapFor(gaps: readonly EventGroup[]): Uint8Array {
  const count = gaps.reduce((sum, { cursor }) => sum + cursor.count, 0)
  const share = gaps.reduce<DigestSum>((sum, gap) => sumOf(sum, shareOf(gap)), EMPTY_SUM)
  return gapLike(gaps.at(-1)!.cursor, count, share)
}

/** For events that are lost. Together, the gaps add `share` to the digest. */
export function gapsFor(
  from: number,
  to: number,
  share: DigestSum,
  receivedAtMs: number,
): EventGroup[] {
  const bytes = encodeCommand([], receivedAtMs, new Uint8Array(0)).fill(FORM_OF_STRIPPED, 0, 1)
  const gaps: EventGroup[] = []
  for (let first = from; first <= to;) {
    const next = Math.min(to + 1, (blockOf(first) + 1) * GAP_EVENTS_MAX)
    const value = gapLike({ bytes }, next - first, first === from ? share : EMPTY_SUM)
    gaps.push({ firstPosition: first, cursor: openCommand(value) })
    first = next
  }
  return gaps
}

function gapLike(
  { bytes }: Pick<EventCursor, 'bytes'>,
  count: number,
  share: DigestSum,
): Uint8Array {
  const head = new Uint8Array(bytes.subarray(0, COMMAND_HEAD_BYTES))
  writeDigest(head, SALT_AT, share)
  writeUint32(head, COUNT_AT, count)
  return joined([head, deletedEvents(count)])
}

/** The gap at `first`, with all gaps right before and after it. */
async function neighboursOf(
  store: SortedStore,
  first: number,
  last: number,
): Promise<EventGroup[]> {
  const block = blockOf(first)
  const gaps: EventGroup[] = []
  for (let before = first - 1; ;) {
    const found = await lastOf(store, { gte: entryKey(0), lte: entryKey(before) })
    const gap = found && gapIn(found)
    if (!gap || blockOf(gap.firstPosition) !== block) break
    gaps.unshift(gap)
    before = gap.firstPosition - 1
  }
  for await (const pair of pairsOf(store, { gte: entryKey(first), lte: entryKey(last) })) {
    const gap = gapIn(pair)
    if (gap === null || blockOf(gap.firstPosition) !== block) break
    gaps.push(gap)
  }
  for (const [place, { firstPosition, cursor }] of gaps.slice(0, -1).entries()) {
    const next = firstPosition + cursor.count
    if (gaps[place + 1]!.firstPosition > next) throw missing(next)
  }
  return gaps
}

function gapIn([key, value]: readonly [Uint8Array, Uint8Array]): EventGroup | null {
  const cursor = openCommand(value)
  return isGap(cursor) ? { firstPosition: entryPosition(key), cursor } : null
}

const blockOf = (position: number): number => Math.floor(position / GAP_EVENTS_MAX)
