// Builds a segment (head.ts) from its events.

import { instantOf } from '../../util/timestamp.ts'
import type { EventCursor } from '../formats/command.ts'
import type { ColumnKind } from '../search/column.ts'
import { type LevelAndHost, levelAndHostAt, statesLevelOrHost } from '../search/record-bytes.ts'
import { isNumeral } from '../search/tokens.ts'
import { Cells } from './cells.ts'
import { encodeColumns } from './encode.ts'
import { encodeHead } from './head.ts'
import { Shredder } from './shredder.ts'
import { TimesBuilder } from './times.ts'

/** A segment ends early at any of these. They bound the memory and the time that building it takes. */
const SEGMENT_MAX = { bytes: 48 * 1024 * 1024, valueBytes: 20 * 1024 * 1024, values: 500_000 }
const SEGMENT_CELLS_MAX = 2_000_000

/** In the order of their columns. */
const KINDS: readonly ColumnKind[] = ['topic', 'source', 'level', 'host', 'id', 'opaque']
const [TOPIC, SOURCE, LEVEL, HOST, ID, OPAQUE] = [0, 1, 2, 3, 4, 5]

export class SegmentBuilder {
  readonly #cells: Cells
  readonly #shredder: Shredder
  readonly #times = new TimesBuilder()
  /** By column, the numbers of its values. */
  readonly #names = KINDS.map(() => new Map<string, number>())
  /** By column. */
  readonly #statesLevelOrHost = KINDS.map(() => true)
  #last: { readonly read: LevelAndHost; readonly first: number; readonly end: number } | null = null
  #bytes = 0

  /** `cells`: those of a finished builder, whose memory this one takes over. */
  constructor(cells: Cells = new Cells()) {
    cells.clear()
    for (const kind of KINDS) cells.addColumn({ kind, shape: '' })
    this.#cells = cells
    this.#shredder = new Shredder(cells)
  }

  /** It is full at 1. */
  get fill(): number {
    const { valueBytes, values, count } = this.#cells
    return Math.max(
      this.#bytes / SEGMENT_MAX.bytes,
      valueBytes / SEGMENT_MAX.valueBytes,
      values / SEGMENT_MAX.values,
      count / SEGMENT_CELLS_MAX,
    )
  }

  /** A tombstone adds nothing. */
  add(event: EventCursor, row: number): void {
    if (event.isStripped) return
    const { bytes, start, topicAt, eventIdAt, sourceAt, timestampAt, payloadAt, end } = event
    const topic = event.text(topicAt, eventIdAt)
    const instantMs = instantOf(bytes, timestampAt, payloadAt)
    this.#bytes += end - start
    this.#times.add(row, instantMs)
    this.#addName(TOPIC, row, topic)
    const first = this.#cells.count
    this.#addName(SOURCE, row, event.text(sourceAt, timestampAt))
    const isShredded = this.#shredder.add(event, row, topic)
    const { level, host } = isShredded ? this.#levelAndHostOf(event, first) : levelAndHostAt(event)
    if (level !== undefined) this.#addName(LEVEL, row, level)
    if (host !== undefined) this.#addName(HOST, row, host)
    if (hasWords(bytes, eventIdAt, sourceAt))
      this.#cells.add(row, this.#intern(ID, event.text(eventIdAt, sourceAt)))
    if (Number.isNaN(instantMs)) this.#addName(ID, row, event.text(timestampAt, payloadAt))
    if (!isShredded) this.#cells.add(row, this.#cells.intern(OPAQUE, bytes, payloadAt, end))
  }

  /** Returns its parts. */
  finish(rows: number, isProvisional: boolean): Uint8Array[] {
    const [bytes, { leastMs, greatestMs, count }] = [this.#bytes, this.#times]
    const { parts, ...directory } = encodeColumns(this.#cells, bytes)
    const head = {
      leastMs,
      greatestMs,
      bytes,
      isProvisional,
      isDense: count === rows,
      ...directory,
    }
    return [encodeHead(head), this.#times.finish(rows), ...parts]
  }

  /** Reading them takes a third of the time, and neighbours mostly agree. The event has the cells from `first` on. */
  #levelAndHostOf(event: EventCursor, first: number): LevelAndHost {
    const { count, valueAt, columnOf, columns } = this.#cells
    const last = this.#last
    const states = this.#statesLevelOrHost
    while (states.length < columns.length) states.push(statesLevelOrHost(columns[states.length]!))
    let isAlike = last?.read.dependsOnMessage === false && last.end - last.first === count - first
    for (let cell = first; isAlike && cell < count; cell++) {
      const own = valueAt[cell]!
      const other = valueAt[cell - first + last!.first]!
      isAlike = own === other || (columnOf[own] === columnOf[other] && !states[columnOf[own]!])
    }
    if (!isAlike) this.#last = { read: levelAndHostAt(event), first, end: count }
    return this.#last!.read
  }

  #addName(column: number, row: number, name: string): void {
    const known = this.#names[column]!
    let value = known.get(name)
    if (value === undefined) {
      value = this.#intern(column, name)
      known.set(name, value)
    }
    this.#cells.add(row, value)
  }

  #intern(column: number, text: string): number {
    return this.#cells.intern(column, Buffer.from(JSON.stringify(text)))
  }
}

function hasWords(bytes: Uint8Array, from: number, to: number): boolean {
  for (let at = from; at < to; at++) if (!isNumeral(bytes[at]!)) return true
  return false
}
