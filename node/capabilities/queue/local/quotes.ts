// Takes out of the records of the queue what they quote of forgotten events: the reason of a failure,
// which a worker may have built from the payload, and the ordering key, which may be the source. The
// messages themselves stay, so all counts are as they were.

import { setImmediate } from 'node:timers/promises'
import { nextPart } from '../../../machine/images.ts'
import type { RecordLine } from '../../../machine/records/record-store.ts'
import type { EventReader } from '../../events/index.ts'
import {
  type BundleRecord,
  type DeadRecord,
  deadPartIn,
  keyOf,
  kindOf,
  type LaneRecord,
  numberIn,
  rowOf,
  tagOf,
} from '../replicated/bundle.ts'
import { lettersIn, recordOf } from '../replicated/dead-letters.ts'
import { decode } from '../replicated/parked-parts.ts'
import { isExpiry } from '../replicated/queue-machine.ts'

type Reader = Pick<EventReader, 'at'>

const HEAD = '["queue",'
const BYTES_A_TURN = 256 * 1024
const KEPT = Uint8Array.of(1)

/**
 * `all`: the records of all capabilities, as they are stored. The result cleans some of these lines;
 * most come back as they are.
 */
export async function withoutQuotes(
  all: Iterable<string>,
  events: Reader,
): Promise<(lines: readonly string[]) => Promise<string[]>> {
  const keptLanes = await lanesWithKeptEvents(all, events)
  return async (lines) => {
    const cleaned: string[] = []
    for (const line of lines) {
      cleaned.push(line.startsWith(HEAD) ? await cleanLine(line, events, keptLanes) : line)
    }
    return cleaned
  }
}

/** `all`: the records of all capabilities. */
export async function quotesForgotten(
  all: readonly RecordLine[],
  events: Reader,
): Promise<boolean> {
  const lists: string[][] = []
  for (let at = 0; at < all.length; await setImmediate()) {
    const lines = nextPart(all, at, BYTES_A_TURN)
    lists.push(lines.filter((line) => line.startsWith(HEAD)))
    at += lines.length
  }
  const clean = await withoutQuotes(lists.flat(), events)
  for (const lines of lists) {
    if ((await clean(lines)).some((line, place) => line !== lines[place])) return true
    await setImmediate()
  }
  return false
}

async function lanesWithKeptEvents(lines: Iterable<string>, events: Reader): Promise<Set<number>> {
  const kept = new Set<number>()
  for (const line of lines) {
    if (!line.startsWith(HEAD)) continue
    const [, key, , record] = JSON.parse(line)
    if (kindOf(key) !== 'parked') continue
    const [positions, lanes] = decode(record)
    const open = positions.filter((_, place) => !kept.has(lanes[place]!))
    const forgotten = await forgottenOf(open, events)
    for (const [place, lane] of lanes.entries())
      if (!forgotten.has(positions[place]!)) kept.add(lane)
    await setImmediate()
  }
  return kept
}

async function cleanLine(line: string, events: Reader, keptLanes: Set<number>): Promise<string> {
  const [name, key, due, record] = JSON.parse(line)
  const kind = kindOf(key)
  let cleaned = record
  if (kind === 'bundle') cleaned = await cleanBundle(record, events)
  if (kind === 'dead') cleaned = await cleanDead(record, deadPartIn(key)!, events)
  if (kind === 'lane' && !keptLanes.has(numberIn(key)))
    cleaned = { group: record.group, isForgotten: true } satisfies LaneRecord
  return cleaned === record ? line : JSON.stringify([name, key, due, cleaned])
}

async function cleanDead(record: DeadRecord, part: number, events: Reader): Promise<DeadRecord> {
  const letters = [...lettersIn(record, part).values()]
  const quoting = letters.filter(({ key, reason }) => key !== undefined || isFromWorker(reason))
  const forgotten = await forgottenOf(
    quoting.map(({ position }) => position),
    events,
  )
  if (forgotten.size === 0) return record
  const cleaned = letters.map((letter) =>
    forgotten.has(letter.position) ? { ...letter, key: undefined, reason: '' } : letter,
  )
  return recordOf(record.group, part, cleaned)
}

/** The messages of a bundle share one reason. It stays while one of them is kept. */
async function cleanBundle(record: BundleRecord, events: Reader): Promise<BundleRecord> {
  const hasReason = isFromWorker(record.reason)
  const quoting = record.messages.filter((row) => hasReason || keyOf(row) !== undefined)
  const forgotten = await forgottenOf(
    quoting.map(([position]) => position),
    events,
  )
  if (forgotten.size === 0) return record
  const messages = record.messages.map((row) =>
    forgotten.has(row[0]) ? rowOf(row[0], row[1], undefined, false, tagOf(row)) : row,
  )
  const losesReason = hasReason && forgotten.size === messages.length
  return { ...record, messages, ...(losesReason && { reason: '' }) }
}

function isFromWorker(reason = ''): boolean {
  return reason !== '' && !isExpiry(reason)
}

/** A record does not know the topic of a message, so this reads the events. */
async function forgottenOf(positions: number[], events: Reader): Promise<Set<number>> {
  positions.sort((one, other) => one - other)
  const found = positions.length === 0 ? [] : await events.at(positions, () => KEPT)
  return new Set(positions.filter((_, place) => found[place]!.length === 0))
}
