// The values of the columns that are no fields of the payload, such as the topic, the level and the host.

import type { EventCursor } from '../formats/command.ts'
import type { ColumnKind } from '../search/column.ts'
import { BACKSLASH, QUOTE } from '../search/json-bytes.ts'
import { type LevelAndHost, levelAndHostAt, statesLevelOrHost } from '../search/record-bytes.ts'
import { mix } from '../search/tokens.ts'
import type { Cells } from './cells.ts'

/** In the order of their columns. */
const KINDS: readonly ColumnKind[] = ['topic', 'source', 'level', 'host', 'id', 'opaque']
export const [TOPIC, SOURCE, LEVEL, HOST, ID, OPAQUE] = [0, 1, 2, 3, 4, 5]

const READING_BITS = 12
const [SPACE, TILDE] = [0x20, 0x7e]
const quoted = new Uint8Array(256).fill(QUOTE)

/** Of the event that has the cells from `first` up to `end`. */
interface Reading extends LevelAndHost {
  readonly first: number
  readonly end: number
}

/** For one segment. It adds the first columns. */
export class Names {
  readonly #cells: Cells
  /** By column, the numbers of its values. */
  readonly #values = KINDS.map(() => new Map<string, number>())
  /** By column. */
  readonly #statesLevelOrHost = KINDS.map(() => true)
  /** Direct-mapped, by a hash of what each depends on. */
  readonly #readings = new Array<Reading | null>(2 ** READING_BITS).fill(null)

  constructor(cells: Cells) {
    for (const kind of KINDS) cells.addColumn({ kind, shape: '' })
    this.#cells = cells
  }

  /** The number of the value that spells this part of the event as a JSON string. */
  valueAt(column: number, event: EventCursor, from: number, to: number): number {
    const { bytes } = event
    let length = 1
    for (let at = from; at < to; at++) {
      const byte = bytes[at]!
      const isPlain = byte >= SPACE && byte <= TILDE && byte !== QUOTE && byte !== BACKSLASH
      if (!isPlain || length === quoted.length - 1)
        return this.valueOfName(column, event.text(from, to))
      quoted[length++] = byte
    }
    quoted[length++] = QUOTE
    return this.#cells.intern(column, quoted, 0, length)
  }

  valueOfName(column: number, name: string): number {
    const known = this.#values[column]!
    let value = known.get(name)
    if (value === undefined) {
      value = this.#cells.intern(column, Buffer.from(JSON.stringify(name)))
      // Ids do not repeat.
      if (column !== ID) known.set(name, value)
    }
    return value
  }

  /**
   * Reading them takes a third of the time, so events that agree in all that decides share one
   * reading. The event has its source and its fields in the cells from `first` on.
   */
  levelAndHostOf(event: EventCursor, first: number): LevelAndHost {
    const { count, columns } = this.#cells
    const states = this.#statesLevelOrHost
    while (states.length < columns.length) states.push(statesLevelOrHost(columns[states.length]!))
    let hash = 0
    for (let cell = first; cell < count; cell++) hash = mix(hash, this.#decidingPartOf(cell))
    const slot = Math.imul(hash, 0x9e3779b1) >>> (32 - READING_BITS)
    const known = this.#readings[slot]!
    let isAlike = known !== null && known.end - known.first === count - first
    for (let cell = first; isAlike && cell < count; cell++)
      isAlike = this.#decidingPartOf(cell) === this.#decidingPartOf(cell - first + known.first)
    if (isAlike) return known
    const { level, host, dependsOnMessage } = levelAndHostAt(event)
    const reading = { level, host, dependsOnMessage, first, end: count }
    if (!dependsOnMessage) this.#readings[slot] = reading
    return reading
  }

  /** Its value if that may state the level or the host. Else only its column, as a negative number. */
  #decidingPartOf(cell: number): number {
    const value = this.#cells.valueAt[cell]!
    const column = this.#cells.columnOf[value]!
    return this.#statesLevelOrHost[column] ? value : ~column
  }
}
