// Finds the entries of the Raft log that have forgotten content.
//
// An entry does not know the positions of its events, and a retry has the content of an event from an older one.
// So each event is found by its id, and read back. That also verifies the stored copy before the log's is erased.

import type { Entry, Index } from '../../../raft/core/types.ts'
import type { SortedStore } from '../../leveldb/sorted-store.ts'
import { readUint48 } from '../../util/numbers.ts'
import type { Cuts } from '../erasures/cuts.ts'
import type { ErasureIndex } from '../erasures/erasure-index.ts'
import { Scope } from '../erasures/scope.ts'
import {
  type EventCursor,
  FINGERPRINT_AT,
  openCommand,
  receivedAtMsOf,
} from '../formats/command.ts'
import { commandsIn, openEntry } from '../formats/entry.ts'
import { EventGroups } from '../formats/event-groups.ts'
import { idKeyOf } from '../formats/read-set.ts'
import { positionsOfIds } from '../ids/stored-ids.ts'
import type { AddressedOp } from '../records/contract.ts'

/** A long lookup would delay the writes (node/machine/README.md, "Old versions of a key"). */
const IDS_AT_ONCE = 500
/** So many ids of a step are looked up, to find where its events are stored. */
const SAMPLES = 8

export interface Searched {
  readonly store: SortedStore
  readonly cuts: Cuts
  readonly erasures: ErasureIndex
  /** The last position that is applied. */
  readonly last: number
  /** The positions of the events of which an op may have content. True if it counts as forgotten anyway. */
  readonly quotedBy: (op: AddressedOp) => readonly number[] | true
}

/** One copy of an event, in the log or in the store. */
interface Copy {
  readonly receivedAtMs: number
  readonly fingerprint: number
}

interface Logged extends Copy {
  readonly index: Index
  readonly key: Uint8Array
  readonly topic: string
  readonly isCloudEvent: boolean
}

/** The index of the last of these applied entries that has forgotten content, or 0. No purge may run meanwhile. */
export async function lastWithForgotten(
  entries: readonly Entry[],
  searched: Searched,
): Promise<Index> {
  const { events, quotes, found } = contentOf(entries, searched)
  const kept = await keptAt(
    quotes.map(([, position]) => position),
    searched,
  )
  const quote = quotes.findLast(([, position]) => position <= searched.last && !kept.has(position))
  const bytes = entries.reduce((sum, { data }) => sum + data.length, 0)
  const near = await keptNear(events, bytes, searched)
  const open = events.filter((event) => near.get(textOf(event.key)) !== event.fingerprint)
  let event: Logged | undefined
  while (open.length > 0 && event === undefined)
    event = await lastForgotten(open.splice(-IDS_AT_ONCE), searched)
  return Math.max(found, quote?.[0] ?? 0, event?.index ?? 0)
}

/**
 * The fingerprints of the kept events around those of the log, by their ids. Most events of the log are stored in
 * a row, and one read of that row is far cheaper than a lookup of each id.
 */
async function keptNear(
  events: readonly Logged[],
  loggedBytes: number,
  searched: Searched,
): Promise<Map<string, number>> {
  const { store, cuts, last } = searched
  const stride = Math.ceil(events.length / SAMPLES)
  const samples = events.filter((_, place) => (events.length - 1 - place) % stride === 0)
  const newest = Math.max(0, ...(await positionsOf(samples, searched)).map((at) => at ?? 0))
  const near = new Map<string, number>()
  if (newest === 0) return near
  const [from, to] = [Math.max(1, newest - events.length + 1), Math.min(last, newest + stride)]
  let bytes = 0
  for await (const { firstPosition, cursor } of new EventGroups(store).all({
    from,
    to,
    descending: true,
  })) {
    while (cursor.next()) {
      if (isKept(cursor, firstPosition, cuts))
        near.set(textOf(idKeyOf(cursor)), copyAt(cursor).fingerprint)
    }
    // Retries can point at much larger events.
    bytes += cursor.bytes.length
    if (bytes > 2 * loggedBytes) break
  }
  return near
}

async function lastForgotten(
  events: readonly Logged[],
  searched: Searched,
): Promise<Logged | undefined> {
  const positions = await positionsOf(events, searched)
  const kept = await keptAt(
    positions.filter((position) => position !== null),
    searched,
  )
  const unknown = events.filter((_, place) => positions[place] === null)
  const erasedTopics = await erasedAmong(unknown, searched)
  const isForgotten = (event: Logged, place: number): boolean => {
    const position = positions[place]!
    // Without an id, it has expired or its request was refused.
    if (position === null) return mayHaveExpired(event, searched) || erasedTopics.has(event.topic)
    const stored = kept.get(position)
    return (
      stored === undefined || (isEarlierEvent(event, stored) && mayHaveExpired(event, searched))
    )
  }
  return events.findLast(isForgotten)
}

function contentOf(entries: readonly Entry[], { quotedBy }: Searched) {
  const events: Logged[] = []
  const quotes: (readonly [index: Index, position: number])[] = []
  let found: Index = 0
  for (const { type, index, data } of entries) {
    const content = type === 'normal' ? openEntry(data) : null
    for (const cursor of commandsIn(content).map(openCommand)) {
      while (cursor.next()) {
        const [key, { isCloudEvent }] = [idKeyOf(cursor), cursor]
        events.push({ index, key, topic: topicAt(cursor), isCloudEvent, ...copyAt(cursor) })
      }
    }
    const ops = content?.type === 'requests' ? content.requests.flatMap(({ ops }) => ops) : []
    for (const quoted of ops.map(quotedBy)) {
      if (quoted === true) found = index
      else for (const position of quoted) quotes.push([index, position])
    }
  }
  return { events, quotes, found }
}

/** Of the newest event with each id. */
async function positionsOf(
  events: readonly Logged[],
  { store, last }: Searched,
): Promise<(number | null)[]> {
  const found = events.length === 0 ? [] : await positionsOfIds(store, events)
  return found.map((all) => all.find((position) => position <= last) ?? null)
}

/** By position, those of these events that are not forgotten. */
async function keptAt(
  positions: readonly number[],
  { store, cuts, last }: Searched,
): Promise<Map<number, Copy>> {
  const wanted = new Set(positions.filter((position) => position >= 1 && position <= last))
  const kept = new Map<number, Copy>()
  const ascending = [...wanted].sort((one, other) => one - other)
  for await (const { firstPosition, cursor } of new EventGroups(store).at(ascending)) {
    while (cursor.next()) {
      const position = firstPosition + cursor.seen - 1
      if (wanted.has(position) && isKept(cursor, firstPosition, cuts))
        kept.set(position, copyAt(cursor))
    }
  }
  return kept
}

async function erasedAmong(events: readonly Logged[], { erasures }: Searched) {
  const topics = [...new Set(events.map(({ topic }) => topic))]
  const erasedTo = await erasures.upTo(topics.map((topic) => new Scope(topic)))
  return new Set(topics.filter((_, place) => erasedTo[place]! > 0))
}

/** The id of a CloudEvent expires with the topic under which it came first. */
const mayHaveExpired = ({ topic, isCloudEvent }: Logged, { cuts: { ids } }: Searched): boolean =>
  (isCloudEvent ? ids.highest : ids.upTo(topic)) > 0

/** Its id has come again with other content. A conflict is younger than the stored event instead. */
const isEarlierEvent = (logged: Copy, stored: Copy): boolean =>
  logged.fingerprint !== stored.fingerprint && logged.receivedAtMs < stored.receivedAtMs

const isKept = (cursor: EventCursor, firstPosition: number, cuts: Cuts): boolean =>
  !cursor.isStripped && !cuts.has(topicAt(cursor), firstPosition + cursor.seen - 1)

const textOf = (key: Uint8Array): string => Buffer.from(key).toString('latin1')

const topicAt = (cursor: EventCursor): string => cursor.text(cursor.topicAt, cursor.eventIdAt)

const copyAt = ({ bytes, start }: EventCursor): Copy => ({
  receivedAtMs: receivedAtMsOf(bytes),
  fingerprint: readUint48(bytes, start + FINGERPRINT_AT),
})
