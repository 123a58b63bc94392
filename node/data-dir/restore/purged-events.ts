// Purges the events of a backup on their way into the store. A folder keeps all that it ever got, so a restore
// would otherwise need a disk for the whole history.
//
// The result is what the purge of a node leaves (machine/purge/): tombstones, and gaps for expired ids. Each value
// keeps its share of the digest, which is computed from the bytes of the folder, so those are still verified.

import { CAPABILITIES } from '../../capabilities/index.ts'
import type { Cuts } from '../../machine/erasures/cuts.ts'
import { erasureIn, isErasureLine } from '../../machine/erasures/erasure.ts'
import { chunkAfter, chunkGroups, chunkOf } from '../../machine/events/snapshot-chunk.ts'
import { type EventCursor, openCommand } from '../../machine/formats/command.ts'
import type { EventGroup } from '../../machine/formats/event-groups.ts'
import { isGap, mayBeginGap, oneGapFor } from '../../machine/formats/gaps.ts'
import { EMPTY_TOPIC, type TopicCount } from '../../machine/formats/keys.ts'
import { decodeState } from '../../machine/formats/state.ts'
import { countedWith, stripped } from '../../machine/formats/stripped.ts'
import { ReplicatedRecords, tenantsOf } from '../../machine/records/replicated-records.ts'
import type { SavedState } from './backup.ts'

/** Each takes about 200 bytes of memory. Further topics keep their expired ids until the node purges them. */
const EXPIRED_TOPICS_MAX = 250_000

/** The last event of a topic whose id has expired. It stays, with what the topic has had up to there. */
interface LastExpired extends TopicCount {
  readonly position: number
}

/** How far one of the two passes has read. */
export type OnPass = (pass: 'expired ids' | 'events', position: number, last: number) => void

export async function* purgedEvents(
  backup: SavedState,
  onPass: OnPass,
  topicsMax = EXPIRED_TOPICS_MAX,
): AsyncGenerator<Uint8Array> {
  const cuts = cutsOf(backup)
  const expired = await lastExpired(backup, cuts.ids, onPass, topicsMax)
  /** At most a gap, which the next chunk may continue. */
  let held: EventGroup[] = []
  for await (const chunk of backup.events()) {
    onPass('events', chunkAfter(chunk), backup.position)
    if (cuts.isEmpty) {
      yield chunk
      continue
    }
    const groups = held
    for (const group of chunkGroups(chunk)) append(groups, purged(group, cuts, expired))
    held = groups.length > 0 && isGap(groups.at(-1)!.cursor) ? groups.splice(-1) : []
    if (groups.length > 0) yield chunkWith(groups)
  }
  if (held.length > 0) yield chunkWith(held)
}

function cutsOf({ checkpoint, lines }: SavedState): Cuts {
  const records = new ReplicatedRecords(tenantsOf(CAPABILITIES), () => {})
  records.load(
    lines.filter((line) => !isErasureLine(line)),
    decodeState(checkpoint.state).records,
  )
  for (const { number, erasure } of lines.filter(isErasureLine).map(erasureIn))
    records.cuts.unpurged.add(number, erasure)
  return records.cuts
}

async function lastExpired(
  backup: SavedState,
  ids: Cuts['ids'],
  onPass: OnPass,
  topicsMax: number,
): Promise<ReadonlyMap<string, LastExpired>> {
  const topics = new Map<string, LastExpired>()
  if (ids.isEmpty) return topics
  for await (const chunk of backup.events()) {
    if (chunkAfter(chunk) >= ids.highest) break
    onPass('expired ids', chunkAfter(chunk), ids.highest)
    for (const { firstPosition, cursor } of chunkGroups(chunk)) {
      while (cursor.next()) {
        const topic = topicAt(cursor)
        // Like the purge, it deletes nothing in a value that goes on beyond the cut.
        if (firstPosition + cursor.count - 1 > ids.upTo(topic)) continue
        const before = topics.get(topic)
        if (before === undefined && topics.size === topicsMax) continue
        const position = firstPosition + cursor.seen - 1
        topics.set(topic, { ...countedWith(before ?? EMPTY_TOPIC, cursor), position })
      }
    }
  }
  return topics
}

function purged(
  { firstPosition, cursor }: EventGroup,
  cuts: Cuts,
  expired: ReadonlyMap<string, LastExpired>,
): EventGroup {
  const value = stripped(cursor, firstPosition, (position) => {
    const topic = topicAt(cursor)
    const last = expired.get(topic)
    if (last !== undefined && position <= last.position)
      return position === last.position ? last : 'deleted'
    return cuts.has(topic, position) ? 'stripped' : 'stays'
  })
  return { firstPosition, cursor: openCommand(value ?? cursor.bytes) }
}

function append(groups: EventGroup[], group: EventGroup): void {
  const last = groups.at(-1)
  const joins =
    last !== undefined &&
    isGap(last.cursor) &&
    isGap(group.cursor) &&
    !mayBeginGap(group.firstPosition, last.firstPosition)
  if (joins) groups.splice(-1, 1, { ...last, cursor: openCommand(oneGapFor([last, group])) })
  else groups.push(group)
}

const topicAt = (cursor: EventCursor): string => cursor.text(cursor.topicAt, cursor.eventIdAt)

const chunkWith = (groups: readonly EventGroup[]): Uint8Array =>
  chunkOf(
    groups[0]!.firstPosition - 1,
    groups.map(({ cursor }) => cursor.bytes),
  )
