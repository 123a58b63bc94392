// Divides the values of each column into pages. Values that differ only in their numerals stay together, the
// rarest first. So a search for "timed out" unpacks the page with those messages, and not all messages.

import { isNumeral, mix } from '../search/tokens.ts'
import type { Cells } from './cells.ts'
import { type Entries, PAGE_VALUES_MAX } from './page.ts'

/** Of the values, before compression. */
const PAGE_BYTES = 256 * 1024
/** Only so much of a value decides on its cluster. */
const CLUSTERED_BYTES = 256

export interface LaidOut {
  readonly column: number
  readonly entries: Entries
  /** By code, the number that Cells has for it. */
  readonly values: Int32Array
}

/** `keepsOrder`: the pages of such a column have neighbouring rows instead, so that a match reads few packs. */
export function pagesOf(cells: Cells, keepsOrder: (column: number) => boolean): LaidOut[] {
  const byColumn = cells.columns.map((): number[] => [])
  for (let value = 0; value < cells.values; value++) byColumn[cells.columnOf[value]!]!.push(value)
  const pages = byColumn.flatMap((values, column) => {
    const isClustered = !keepsOrder(column) && bytesOf(cells, values) > PAGE_BYTES / 2
    return cut(cells, isClustered ? clustersOf(cells, values) : [values])
  })
  const [pageOf, codeOf] = [new Uint16Array(cells.values), new Uint16Array(cells.values)]
  for (const [page, values] of pages.entries()) {
    for (let code = 0; code < values.length; code++) {
      pageOf[values[code]!] = page
      codeOf[values[code]!] = code
    }
  }
  const { rows, codes, ends } = sortedByPage(cells, pages.length, pageOf, codeOf)
  return pages.map((values, page) => {
    const own = (all: Uint16Array) => all.subarray(ends[page - 1], ends[page])
    const entries = { rows: own(rows), codes: own(codes), values: values.length }
    return { column: cells.columnOf[values[0]!]!, entries, values }
  })
}

/** A counting sort, which keeps the order of the rows. */
function sortedByPage(
  { count, rowAt, valueAt }: Cells,
  pages: number,
  pageOf: Uint16Array,
  codeOf: Uint16Array,
): { rows: Uint16Array; codes: Uint16Array; ends: Int32Array } {
  const [rows, codes, ends] = [
    new Uint16Array(count),
    new Uint16Array(count),
    new Int32Array(pages + 1),
  ]
  for (let cell = 0; cell < count; cell++) ends[pageOf[valueAt[cell]!]! + 1]! += 1
  for (let page = 1; page < pages; page++) ends[page]! += ends[page - 1]!
  for (let cell = 0; cell < count; cell++) {
    const entry = ends[pageOf[valueAt[cell]!]!]!++
    rows[entry] = rowAt[cell]!
    codes[entry] = codeOf[valueAt[cell]!]!
  }
  return { rows, codes, ends }
}

function clustersOf({ bytes, starts }: Cells, values: readonly number[]): number[][] {
  const clusters = Map.groupBy(values, (value) => {
    const end = Math.min(starts[value + 1]!, starts[value]! + CLUSTERED_BYTES)
    let hash = 0
    for (let at = starts[value]!; at < end; at++)
      if (!isNumeral(bytes[at]!)) hash = mix(hash, bytes[at]!)
    return hash
  })
  return [...clusters.values()].sort((one, other) => one.length - other.length)
}

/** Each page has its values in the order in which they first occur. */
function cut(cells: Cells, clusters: readonly (readonly number[])[]): Int32Array[] {
  const pages: number[][] = []
  let [page, room] = [[] as number[], 0]
  for (const cluster of clusters) {
    if (bytesOf(cells, cluster) > PAGE_BYTES / 2) room = 0
    for (const value of cluster) {
      if (room <= 0 || page.length === PAGE_VALUES_MAX) {
        page = []
        room = PAGE_BYTES
        pages.push(page)
      }
      page.push(value)
      room -= cells.starts[value + 1]! - cells.starts[value]!
    }
  }
  const lists = pages.map((values) => new Int32Array(values))
  return clusters.length > 1 ? lists.map((values) => values.sort()) : lists
}

export function bytesOf({ starts }: Cells, values: ArrayLike<number>): number {
  let bytes = 0
  for (let at = 0; at < values.length; at++)
    bytes += starts[values[at]! + 1]! - starts[values[at]!]!
  return bytes
}
