// Reads the whole database again and again, part by part, to find damage in events that nobody reads.
//
// A checksum shows a changed value, but not a missing one. So a round first verifies the blocks of all
// tables. Each event must also be named by its id
// and by its topic, and in the end the digest of all events must be the one that the node shows.

import {
  batchesOf,
  type KeyRange,
  type SortedStore,
  type Verifier,
} from '../../leveldb/sorted-store.ts'
import { StoreDamagedError } from '../../leveldb/store-errors.ts'
import { type DigestSum, digestText, EMPTY_SUM, sameDigest } from '../digest-sum.ts'
import type { Cuts } from '../erasures/cuts.ts'
import type { ErasureIndex } from '../erasures/erasure-index.ts'
import { Scope } from '../erasures/scope.ts'
import { type EventCursor, openCommand } from '../formats/command.ts'
import { EventGroups, lacksContent } from '../formats/event-groups.ts'
import { gapOver, mayBeginGap } from '../formats/gaps.ts'
import {
  CONTENT_RANGES,
  entryKey,
  entryPosition,
  nameKey,
  positionsIn,
  topicKey,
} from '../formats/keys.ts'
import { readSetOf } from '../formats/read-set.ts'
import { schedulePairsOf } from '../formats/schedule-keys.ts'
import { addToDigest, type Totals } from '../formats/totals.ts'
import { idsIn, type PlacedId, readRuns } from '../ids/stored-ids.ts'
import { IMAGE_KEYS } from '../images.ts'

const PART_BYTES = 256 * 1024
const PART_TABLES = 8
/** On a busy node, each read waits for a turn of the event loop. These share one. */
const CHECKS_AT_ONCE = 64
const START = { position: 0, read: 0, digest: EMPTY_SUM }
const RECORDS: KeyRange = IMAGE_KEYS
const OTHERS = [
  RECORDS,
  CONTENT_RANGES.filter,
  CONTENT_RANGES.gap,
  CONTENT_RANGES.purged,
  CONTENT_RANGES.returned,
  CONTENT_RANGES.erasures,
  CONTENT_RANGES.deferringTopic,
]

export class Scrubber {
  readonly #store: SortedStore
  readonly #cuts: Cuts
  readonly #erasures: ErasureIndex
  readonly #mayHold: (idKey: Uint8Array) => boolean
  readonly #verifier: Verifier | undefined
  /** What is left to verify before the events. Undefined until the round begins. */
  #tables: AsyncGenerator<void> | null | undefined
  /** The events of this round whose id has not expired, and yet belongs to a later event, too. */
  #doubled = new Set<number>()
  /** Their number in the last round. */
  doubled = 0
  /** What is left to read after the events. */
  #others = [...OTHERS]
  /** The store when the round began. A round that followed new events might never end. */
  #target: Totals | null = null
  #position = 0
  /** How many events up to `#position` are stored, whole or as tombstones. */
  #read = 0
  /** How many deleted events the last round has passed. */
  #deleted = 0
  #digest: DigestSum = EMPTY_SUM
  /** No gap begins before this place and goes on after it. */
  #safePlace = START

  constructor(
    store: SortedStore,
    cuts: Cuts,
    erasures: ErasureIndex,
    mayHold: (idKey: Uint8Array) => boolean,
    verifier?: Verifier,
  ) {
    this.#mayHold = mayHold
    this.#verifier = verifier
    this.#erasures = erasures
    this.#store = store
    this.#cuts = cuts
  }

  /** The part of this round that is done, from 0 to 1. Deleted events cost no work, so they do not count. */
  get progress(): number {
    const deleted = Math.max(this.#deleted, this.#position - this.#read)
    return this.#read / Math.max(1, this.#read, (this.#target?.position ?? 0) - deleted)
  }

  /** Call this when the store has lost its content. */
  restart(): void {
    this.#target = null
    this.#deleted = 0
    this.#tables = undefined
    this.#doubled = new Set()
    this.#others = [...OTHERS]
    this.#safePlace = START
    this.#rewind()
  }

  /** Reads the next part. Returns true if this was the last part of a round. */
  async next(totals: Totals): Promise<boolean> {
    if (this.#verifier && !(await this.#verifyTables(this.#verifier))) return false
    this.#target ??= totals
    const { position: last, digest } = this.#target
    const range = { gte: entryKey(this.#position + 1), lte: entryKey(last) }
    const values: (readonly [first: number, value: Uint8Array])[] = []
    let bytes = 0
    reading: for await (const pairs of batchesOf(this.#store, range)) {
      for (const [key, value] of pairs) {
        const first = this.#position + 1
        if (entryPosition(key) !== first) break reading
        if (mayBeginGap(first, this.#safePlace.position + 1))
          this.#safePlace = { position: this.#position, read: this.#read, digest: this.#digest }
        values.push([first, value])
        const cursor = openCommand(value)
        this.#position += cursor.count
        while (cursor.next()) this.#read += 1
        this.#digest = addToDigest(this.#digest, first, value)
        bytes += value.length
        if (bytes >= PART_BYTES) break reading
      }
    }
    for (let at = 0; at < values.length; at += CHECKS_AT_ONCE) {
      const some = values.slice(at, at + CHECKS_AT_ONCE)
      await Promise.all(some.map(([first, value]) => this.#check(first, value)))
    }
    if (bytes >= PART_BYTES) return false
    if (this.#position < last) {
      if ((await gapOver(this.#store, this.#position + 1)) === null)
        throw new StoreDamagedError(`the event at position ${this.#position + 1} is missing`)
      // The purge has put a gap in the place of what was read last.
      this.#rewind()
      return false
    }
    // If a gap now spans the end of the round, no digest is known for the place that was reached.
    if (this.#position === last && !sameDigest(this.#digest, digest)) {
      const found = digestText(this.#digest)
      throw new StoreDamagedError(`the events have the digest ${found}, not ${digestText(digest)}`)
    }
    if (!(await this.#readOthers())) return false
    this.doubled = this.#doubled.size
    const deleted = this.#position - this.#read
    this.restart()
    this.#deleted = deleted
    return true
  }

  /** Checks the events at these positions out of turn. */
  async checkAt(positions: readonly number[]): Promise<void> {
    const ascending = positions.toSorted((one, other) => one - other)
    for await (const { firstPosition, cursor } of new EventGroups(this.#store).at(ascending))
      await this.#check(firstPosition, cursor.bytes)
  }

  #rewind(): void {
    this.#position = this.#safePlace.position
    this.#read = this.#safePlace.read
    this.#digest = this.#safePlace.digest
  }

  /** Returns true when none is left. */
  async #verifyTables(verifier: Verifier): Promise<boolean> {
    if (this.#tables === undefined) this.#tables = verifier.verifyTables()
    for (let count = 0; this.#tables !== null && count < PART_TABLES; count++) {
      if ((await this.#tables.next()).done) this.#tables = null
    }
    return this.#tables === null
  }

  /** Each read compares the checksum. Returns true at the end. */
  async #readOthers(): Promise<boolean> {
    let bytes = 0
    for (; this.#others.length > 0; this.#others.shift()) {
      for await (const pairs of batchesOf(this.#store, this.#others[0]!)) {
        for (const [key, value] of pairs) bytes += key.length + value.length
        if (bytes < PART_BYTES) continue
        this.#others[0] = {
          ...this.#others[0],
          gte: Buffer.concat([pairs.at(-1)![0], Buffer.of(0)]),
        }
        return false
      }
    }
    return true
  }

  async #check(first: number, value: Uint8Array): Promise<void> {
    const cursor = openCommand(value)
    const { topics } = readSetOf([cursor])
    const names = topics.flatMap(({ bytes }) => [nameKey(bytes), topicKey(bytes, first)])
    const own = await this.#outsideRuns(idsIn(first, value))
    const found = await this.#store.getMany([...own.map(({ key }) => key), ...names])
    const tombstones: (readonly [position: number, topic: string])[] = []
    const scheduled: Uint8Array[] = []
    for (let place = 0; cursor.next();) {
      const position = first + cursor.seen - 1
      for (const [key] of schedulePairsOf(cursor, position)) scheduled.push(key)
      if (own[place]?.position === position) this.#checkId(own[place]!, found[place++], cursor)
      if (cursor.isStripped && !cursor.isBorrowed)
        tombstones.push([position, cursor.text(cursor.topicAt, cursor.eventIdAt)])
    }
    await this.#checkStripped(tombstones.filter(([at, topic]) => !this.#cuts.has(topic, at)))
    if (found.includes(undefined))
      throw new StoreDamagedError(`no topic leads to the events from position ${first} on`)
    if (scheduled.length > 0 && (await this.#store.getMany(scheduled)).includes(undefined))
      throw new StoreDamagedError(`the schedule lacks an event from position ${first} on`)
  }

  async #outsideRuns(ids: readonly PlacedId[]): Promise<PlacedId[]> {
    const runs = await readRuns(this.#store, ids, this.#mayHold)
    return ids.filter(({ position }, id) => runs.positionOf(id) !== position)
  }

  /** An id that the filter lacks is as lost as one without a key. */
  #checkId({ key, position }: PlacedId, value: Uint8Array | undefined, event: EventCursor): void {
    const positions = value !== undefined && this.#mayHold(key) ? [...positionsIn(value)] : []
    if (!positions.includes(position))
      throw new StoreDamagedError(`no id leads to the event at position ${position}`)
    if (positions.length === 1) return
    const expiredTo = this.#cuts.ids.upTo(event.text(event.topicAt, event.eventIdAt))
    for (const earlier of positions.slice(1)) {
      const isOfThisTopic = earlier === position || !event.isCloudEvent
      if (isOfThisTopic && earlier > expiredTo) this.#doubled.add(earlier)
    }
  }

  /** The digest does not show this: a stripped value adds to it what the whole one did. */
  async #checkStripped(tombstones: readonly (readonly [number, string])[]): Promise<void> {
    if (tombstones.length === 0) return
    const isSingle = await this.#erasures.hasEvents(tombstones.map(([position]) => position))
    const others = tombstones.filter((_, place) => !isSingle[place])
    const topics = [...new Set(others.map(([, topic]) => topic))]
    const erased = await this.#erasures.upTo(topics.map((topic) => new Scope(topic)))
    const erasedTo = new Map(topics.map((topic, place) => [topic, erased[place]!]))
    for (const [position, topic] of others) {
      if (position > erasedTo.get(topic)!) throw lacksContent(position)
    }
  }
}
