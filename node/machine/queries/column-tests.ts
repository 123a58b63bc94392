// Which columns matter to a query. Segments mostly have the same ones, so each reader is asked once about each.

import { columnNamed, type Directory } from '../columns/directory.ts'
import type { Column, ColumnTest, Need } from '../search/column.ts'

/** A leaf, a grouping or a field. */
export interface ColumnReader {
  testOf(column: Column): ColumnTest | null
}

interface Tested {
  readonly column: Column
  readonly test: ColumnTest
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
  readonly #byName = new Map<string, (Tested & { readonly reader: ColumnReader })[]>()
  #last: { readonly directory: Directory; readonly plan: Plan } | undefined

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
    directory.names().forEach((name, place) => {
      for (const tested of this.#byName.get(name) ?? this.#ask(name)) {
        const own = byReader.get(tested.reader)!
        own.tested.push(tested)
        own.places.push(place)
        if (tested.test.need) needs.add(tested.test.need)
      }
    })
    this.#last = { directory, plan: { byReader, needs } }
    return this.#last.plan
  }

  #ask(name: string): (Tested & { readonly reader: ColumnReader })[] {
    const column = columnNamed(name)
    const all = []
    for (const reader of this.#readers) {
      const test = reader.testOf(column)
      if (test !== null) all.push({ reader, column, test })
    }
    this.#byName.set(name, all)
    return all
  }
}
