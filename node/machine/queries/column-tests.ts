// Which columns matter to a query. Segments mostly have the same ones, so each reader is asked once about each.

import { columnNamed, type Directory } from '../columns/directory.ts'
import { Frames } from '../columns/frames.ts'
import type { Column, ColumnTest, Need } from '../search/column.ts'
import { NameLists } from './name-lists.ts'

/** A leaf, a grouping or a field. */
export interface ColumnReader {
  testOf(column: Column): ColumnTest | null
}

interface Tested {
  readonly column: Column
  readonly test: ColumnTest
  /** Its number. */
  readonly reader: number
  /** For the same column and another reader. */
  readonly next: Tested | null
}

/** For one directory. */
export interface Plan {
  /** `places` has the place of each column in the directory. */
  readonly byReader: ReadonlyMap<ColumnReader, { tested: Tested[]; places: number[] }>
  readonly needs: ReadonlySet<Need>
}

export class ColumnTests {
  /** The bits of the levels that a match can have. */
  readonly levels: number
  readonly #readers: readonly ColumnReader[]
  readonly #names = new NameLists((name) => this.#ask(name))
  #last: { readonly directory: Directory; readonly frames: Frames; readonly plan: Plan } | undefined

  constructor(readers: readonly ColumnReader[], levels: number) {
    this.#readers = readers
    this.levels = levels
  }

  planFor(directory: Directory): Plan {
    if (this.#last?.directory.hasColumnsOf(directory)) return this.#last.plan
    const byReader: Plan['byReader'] = new Map(
      this.#readers.map((reader) => [reader, { tested: [], places: [] }]),
    )
    const needs = new Set<Need>()
    let need: Need | undefined
    const lists = [...byReader.values()]
    const frames = new Frames()
    const columns = this.#names.valuesOf(directory.names(frames))
    for (let place = 0; place < columns.length; place++) {
      for (let tested = columns[place]; tested; tested = tested.next) {
        const own = lists[tested.reader]!
        own.tested.push(tested)
        own.places.push(place)
        if (tested.test.need === undefined || tested.test.need === need) continue
        need = tested.test.need
        needs.add(need)
      }
    }
    this.#last?.frames.release()
    this.#last = { directory, frames, plan: { byReader, needs } }
    return this.#last.plan
  }

  #ask(name: string): Tested | null {
    const column = columnNamed(name)
    return this.#readers.reduce((next: Tested | null, one, reader) => {
      const test = one.testOf(column)
      return test === null ? next : { column, test, reader, next }
    }, null)
  }
}
