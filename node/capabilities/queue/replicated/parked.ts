// Keeps the backlog of a fair or ordered group as bare positions, so that the group can read past
// millions of messages of one key to find those of another.
//
// The parked messages of a key are a *lane*. Only its first one, the *head*, is a `Message` in memory.
// Records hold the positions in the order of their arrival, whatever their lanes are, so that a `stock`
// writes few records even if 10,000 keys alternate.

import type { Records } from '../../../machine/records/contract.ts'
import {
  keyOf,
  type LaneRecord,
  laneKey,
  type ParkedRecord,
  type QueueRecord,
  type Row,
  rowOf,
  tagOf,
} from './bundle.ts'
import type { SharedUsage } from './dead-letters.ts'
import { PARKED_PER_RECORD_MAX } from './limits.ts'
import { type Columns, mapColumns, ParkedParts, type Part } from './parked-parts.ts'

/** A record, and a lane with its head, take as much memory as so many positions. */
const RECORD_WEIGHT = 20
const LANE_WEIGHT = 50

export interface LaneListener {
  addHead(row: Row): void
  countBehindHead(change: number, key: string | undefined): void
}

interface Lane {
  readonly number: number
  readonly key: string | undefined
  count: number
  /** From `firstPart` on, these include all that have its messages, in order. */
  parts: Part[]
  firstPart: number
  /** A position, or 0 while the lane is new. */
  head: number
}

export class Parked {
  /** With the heads. */
  count = 0
  /** What `count`, the records and the lanes take of the shared room. */
  weight = 0
  readonly parts: ParkedParts
  readonly #records: Records<QueueRecord>
  readonly #group: number
  readonly #usage: SharedUsage
  readonly #listener: LaneListener
  readonly #lanes = new Map<number, Lane>()
  readonly #laneByKey = new Map<string | undefined, Lane>()
  readonly #laneByHead = new Map<number, Lane>()

  constructor(
    records: Records<QueueRecord>,
    group: number,
    usage: SharedUsage,
    listener: LaneListener,
  ) {
    this.#records = records
    this.#group = group
    this.#usage = usage
    this.#listener = listener
    this.parts = new ParkedParts(records, group)
  }

  get heads(): number {
    return this.#lanes.size
  }

  get behindHeads(): number {
    return this.count - this.#lanes.size
  }

  get lanes(): Iterable<Readonly<Pick<Lane, 'number' | 'key' | 'count' | 'head'>>> {
    return this.#lanes.values()
  }

  load(lanes: Iterable<[number, LaneRecord]>, parts: [number, ParkedRecord][]): void {
    for (const [number, record] of lanes) this.#openLane(number, record)
    for (const [number, record] of parts.sort(([one], [other]) => one - other)) {
      const part = this.#openPart(number, record)
      this.#noteAdded(part, this.parts.columnsOf(part)[1])
    }
  }

  add(rows: readonly Row[]): void {
    const { parts } = this
    const roomIn = (part: Part): number => PARKED_PER_RECORD_MAX - parts.positionsOf(part).length
    for (let at = 0; at < rows.length;) {
      const last = parts.all.at(-1)
      const part = last !== undefined && roomIn(last) > 0 ? last : this.#openPart()
      const some = rows.slice(at, at + roomIn(part))
      const lanes = some.map((row) => this.#laneOf(keyOf(row)).number)
      const half = (place: 0 | 1): number[] => some.map((row) => tagOf(row)?.turn?.[place] ?? 0)
      const turns = some.some(tagOf) ? [half(0), half(1)] : []
      parts.append(part, [some.map((row) => row[0]), lanes, ...turns])
      this.#noteAdded(part, lanes)
      at += some.length
    }
  }

  has(position: number): boolean {
    return this.parts.has(position)
  }

  /** Those of the positions that are parked behind a head. */
  among(positions: readonly number[]): Set<number> {
    const asked = new Set(positions.filter((position) => !this.#laneByHead.has(position)))
    const found = new Set<number>()
    for (const part of this.parts.having(asked))
      for (const position of this.parts.positionsOf(part))
        if (asked.has(position)) found.add(position)
    return found
  }

  /** The lowest `limit` positions above `after` in the lanes of some keys, and perhaps more, in no order. */
  after(after: number, limit: number, isWanted?: (key: string | undefined) => boolean): number[] {
    const lanes = isWanted && [...this.#lanes.values()].filter(({ key }) => isWanted(key))
    const numbers = lanes && new Set(lanes.map(({ number }) => number))
    const parts = lanes ? [...new Set(lanes.flatMap(({ parts }) => parts))] : this.parts.all
    const later = parts.filter(({ max }) => max > after)
    let found: number[] = []
    let bound = Infinity
    for (const part of later.sort((one, other) => one.min - other.min)) {
      if (part.min > bound) break
      const own = this.parts
        .positionsOf(part)
        .filter((_, place) => numbers?.has(this.parts.columnsOf(part)[1][place]!) ?? true)
      found.push(...own.filter((at) => at > after && at < bound))
      if (found.length < 2 * limit) continue
      found = found.sort((one, other) => one - other).slice(0, limit)
      bound = found.at(-1)!
    }
    return found
  }

  /** For a result of `among`. */
  remove(positions: ReadonlySet<number>): void {
    for (const part of this.parts.having(positions)) {
      const columns = this.parts.columnsOf(part)
      const stays = columns[0].map((position) => !positions.has(position))
      for (const [place, number] of columns[1].entries())
        if (!stays[place]) this.#countBehindHead(-1, this.#lanes.get(number)!)
      this.#shrink(
        part,
        mapColumns(columns, (column) => column.filter((_, at) => stays[at])),
      )
    }
  }

  /** The next message of its lane becomes the head. */
  removeHead(position: number): void {
    const lane = this.#laneByHead.get(position)!
    const part = lane.parts[lane.firstPart]!
    const columns = this.parts.columnsOf(part)
    const place = columns[0].indexOf(position)
    this.#laneByHead.delete(position)
    this.#shrink(
      part,
      mapColumns(columns, (column) => column.toSpliced(place, 1)),
    )
    if (lane.count === 1) return this.#closeLane(lane)
    this.#countBehindHead(-1, lane)
    this.#findHead(lane)
  }

  #laneOf(key: string | undefined): Lane {
    const known = this.#laneByKey.get(key)
    if (known !== undefined) return known
    const number = this.#records.nextNumber()
    const record = { group: this.#group, ...(key !== undefined && { key }) }
    this.#records.put(laneKey(number), record)
    return this.#openLane(number, record)
  }

  #openLane(number: number, { key, isForgotten }: LaneRecord): Lane {
    const lane = { number, key, count: 0, parts: [], firstPart: 0, head: 0 }
    this.#lanes.set(number, lane)
    this.#weigh(LANE_WEIGHT)
    if (!isForgotten) this.#laneByKey.set(key, lane)
    return lane
  }

  #closeLane(lane: Lane): void {
    this.#count(-1, lane)
    this.#records.delete(laneKey(lane.number))
    this.#lanes.delete(lane.number)
    this.#weigh(-LANE_WEIGHT)
    if (this.#laneByKey.get(lane.key) === lane) this.#laneByKey.delete(lane.key)
  }

  #findHead(lane: Lane): void {
    const first = (): Columns => this.parts.columnsOf(lane.parts[lane.firstPart]!)
    while (!first()[1].includes(lane.number)) lane.firstPart += 1
    if (lane.firstPart > lane.parts.length / 2) {
      lane.parts = lane.parts.slice(lane.firstPart)
      lane.firstPart = 0
    }
    const [positions, lanes, turnPositions, turnNumbers] = first()
    const place = lanes.indexOf(lane.number)
    const number = turnNumbers?.[place]
    const tag = number ? { turn: [turnPositions![place]!, number] as const } : undefined
    lane.head = positions[place]!
    this.#laneByHead.set(lane.head, lane)
    this.#listener.addHead(rowOf(lane.head, 0, lane.key, false, tag))
  }

  #openPart(number?: number, record?: ParkedRecord): Part {
    this.#weigh(RECORD_WEIGHT)
    return this.parts.open(number, record)
  }

  #noteAdded(part: Part, lanes: readonly number[]): void {
    const added = new Map<number, number>()
    for (const number of lanes) added.set(number, (added.get(number) ?? 0) + 1)
    for (const [number, count] of added) {
      const lane = this.#lanes.get(number)!
      if (lane.parts.at(-1) !== part) lane.parts.push(part)
      const isNew = lane.head === 0
      if (isNew) {
        this.#count(1, lane)
        this.#findHead(lane)
      }
      this.#countBehindHead(isNew ? count - 1 : count, lane)
    }
  }

  #shrink(part: Part, columns: Columns): void {
    this.parts.change(part, columns)
    if (part.isDeleted) this.#weigh(-RECORD_WEIGHT)
  }

  #countBehindHead(change: number, lane: Lane): void {
    this.#count(change, lane)
    this.#listener.countBehindHead(change, lane.key)
  }

  #count(change: number, lane: Lane): void {
    lane.count += change
    this.count += change
    this.#weigh(change)
  }

  #weigh(change: number): void {
    this.weight += change
    this.#usage.parked += change
  }
}
