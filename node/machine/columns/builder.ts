// Builds a segment (head.ts) from its events.

import { instantOf } from '../../../client/contract/instant.ts'
import type { EventCursor } from '../formats/command.ts'
import { levelAndHostAt } from '../search/record-bytes.ts'
import { isNumeral } from '../search/tokens.ts'
import { Cells } from './cells.ts'
import { levelBitOf } from './directory.ts'
import { encodeColumns } from './encode.ts'
import { encodeHead } from './head.ts'
import { HOST, ID, LEVEL, Names, OPAQUE, SOURCE, TOPIC } from './names.ts'
import { Shredder } from './shredder.ts'
import { TimesBuilder } from './times.ts'

/** A segment ends early at any of these. They bound the memory and the time that building it takes. */
const SEGMENT_MAX = { bytes: 48 * 1024 * 1024, valueBytes: 20 * 1024 * 1024, values: 500_000 }
const SEGMENT_CELLS_MAX = 2_000_000

export class SegmentBuilder {
  readonly #cells: Cells
  readonly #shredder: Shredder
  readonly #times = new TimesBuilder()
  readonly #names: Names
  /** By row. */
  readonly #levels: number[] = []
  #bytes = 0

  /** `cells`: those of a finished builder, whose memory this one takes over. */
  constructor(cells: Cells = new Cells()) {
    cells.clear()
    this.#cells = cells
    this.#names = new Names(cells)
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
    const cells = this.#cells
    const names = this.#names
    const instantMs = instantOf(bytes, timestampAt, payloadAt)
    this.#bytes += end - start
    this.#times.add(row, instantMs)
    const topic = names.valueAt(TOPIC, event, topicAt, eventIdAt)
    cells.add(row, topic)
    const first = cells.count
    cells.add(row, names.valueAt(SOURCE, event, sourceAt, timestampAt))
    const isShredded = this.#shredder.add(event, row, topic)
    const { level, host } = isShredded ? names.levelAndHostOf(event, first) : levelAndHostAt(event)
    this.#levels[row] = levelBitOf(level)
    if (level !== undefined) cells.add(row, names.valueOfName(LEVEL, level))
    if (host !== undefined) cells.add(row, names.valueOfName(HOST, host))
    if (hasWords(bytes, eventIdAt, sourceAt))
      cells.add(row, names.valueAt(ID, event, eventIdAt, sourceAt))
    if (Number.isNaN(instantMs)) cells.add(row, names.valueAt(ID, event, timestampAt, payloadAt))
    if (!isShredded) cells.add(row, cells.intern(OPAQUE, bytes, payloadAt, end))
  }

  /** Returns its parts. */
  finish(rows: number, isProvisional: boolean): Uint8Array[] {
    const [bytes, { leastMs, greatestMs, count }] = [this.#bytes, this.#times]
    const { parts, directory, filters } = encodeColumns(this.#cells, {
      bytes,
      count,
      levels: this.#levels,
    })
    const head = {
      leastMs,
      greatestMs,
      bytes,
      storedBytes: parts.reduce((sum, { length }) => sum + length, 0),
      isProvisional,
      isDense: count === rows,
      filters,
    }
    return [encodeHead(head, directory), this.#times.finish(rows), ...parts]
  }
}

function hasWords(bytes: Uint8Array, from: number, to: number): boolean {
  for (let at = from; at < to; at++) if (!isNumeral(bytes[at]!)) return true
  return false
}
