// Reads events from CSV. Each row is one event, whose payload has the values as text.
//
// A wrong row is reported with its line, and the others are still published. Without a header that has
// the column of the ids, nothing is published.

import { nameFault } from '../../../client/contract/api/topic.ts'
import type { Source, SourceItem } from '../../shipper/outgoing.ts'
import { readingOf, refuseIfDoubtful } from './csv-dialect.ts'
import { NULL } from './csv-escapes.ts'
import {
  CSV_HEAD_BYTES_MAX,
  fieldNameOf,
  findHeader,
  type Header,
  NOT_UTF8,
  widthOf,
} from './csv-header.ts'
import { BrokenRow, csvRows, type Dialect, type Row } from './csv-rows.ts'

export interface CsvOptions {
  readonly topic: string
  readonly source: string
  readonly idColumn: string
  readonly dialect?: Dialect | undefined
  readonly tell: (text: string) => void
}

const BYTE_ORDER_MARK = Buffer.from('\ufeff')
const CR = 0x0d
/** Different ids have become one. R's 1e+05 and 1.2e+07 are exact. */
const ROUNDED = [
  /^-?\d(?:[.,]\d+)?E\+\d{2,3}$/, // a spreadsheet
  /^-?\d(?:[.,]\d+)?e\+(?:1[5-9]|[2-9]\d|\d{3})$/, // more digits than a double has
  /^-?\d[.,]\d{5,}e\+\d\d$/, // printf's %g
]
/** NA is Namibia. */
const NO_VALUE = new Set([
  ...['NULL', NULL],
  ...['#N/A', '#REF!', '#VALUE!', '#NAME?', '#DIV/0!', '#NUM!', '#NULL!'],
])

function idFault(id: string): string | null {
  if (NO_VALUE.has(id)) return `is ${id}, which an export writes for a missing value`
  return ROUNDED.some((form) => form.test(id))
    ? `is ${id}, a number that a spreadsheet or a script has rounded; export the ids again, as text`
    : nameFault(id)
}

/** `chunks`: in UTF-8. `name`: that of the file, for messages. */
export async function* csvEvents(
  chunks: AsyncGenerator<Buffer>,
  name: string,
  options: CsvOptions,
): Source {
  try {
    const head = await headOf(chunks)
    const header = await findHeader(head, options.idColumn, name, options.dialect ?? 'spreadsheet')
    const { row, titles, separators } = header
    if (titles.length > 0)
      options.tell(`${name}: line ${row.line} is the header, and what stands above it is left out`)
    async function* rest(): AsyncGenerator<Buffer> {
      yield head.subarray(row.end)
      yield* chunks
    }
    const itemOf = rowReader(header, options)
    const reading = readingOf(header)
    const dialect = options.dialect ?? reading.dialect
    const layout = { separators, dialect, endsAtCr: head[row.end - 1] === CR }
    for await (const rows of csvRows(rest(), layout, row.lastLine + 1)) {
      for (const one of rows) {
        if (options.dialect === undefined) refuseIfDoubtful(one, reading)
        const item = itemOf(one)
        if (item !== null) yield item
      }
    }
  } catch (error) {
    if (!(error instanceof BrokenRow)) throw error
    yield {
      type: 'bad',
      place: name,
      reason: `${error.message}. From there on, nothing is published`,
    }
  } finally {
    await chunks.return(undefined)
  }
}

/** More than CSV_HEAD_BYTES_MAX, unless the file ends before. */
async function headOf(chunks: AsyncGenerator<Buffer>): Promise<Buffer> {
  const parts: Buffer[] = []
  for (let length = 0; length <= CSV_HEAD_BYTES_MAX + BYTE_ORDER_MARK.length;) {
    const { done, value } = await chunks.next()
    if (done) break
    parts.push(value)
    length += value.length
  }
  const head = Buffer.concat(parts)
  const { length } = BYTE_ORDER_MARK
  return head.subarray(0, length).equals(BYTE_ORDER_MARK) ? head.subarray(length) : head
}

/** The function returns null for a row without data. */
function rowReader(header: Header, { topic, source, idColumn }: CsvOptions) {
  const { names } = header
  const idPlace = names.indexOf(fieldNameOf(idColumn))
  /** A separator at the end of the header does not ask for one in each row. */
  const valuesMin = names.findLastIndex(Boolean) + 1
  const taken = new Set(names)
  const fields = names.map((name, at) => {
    let field = name || `column_${at + 1}`
    while (name === '' && taken.has(field)) field += '_'
    return field
  })

  return (row: Row): SourceItem | null => {
    const { values } = row
    const place = `line ${row.line}`
    const bad = (reason: string): SourceItem => ({ type: 'bad', place, reason })
    if (widthOf(row) === 0) return null
    if (!row.isUtf8) return bad(NOT_UTF8)
    if (values.length < valuesMin || values.length > names.length) {
      const count = values.length === 1 ? '1 value' : `${values.length} values`
      return bad(`has ${count}, but the header has ${names.length}`)
    }
    // Files that were joined repeat their header.
    if (values.every((value, at) => fieldNameOf(value) === names[at])) return null
    const id = values[idPlace]!.trim()
    const fault = idFault(id)
    if (fault !== null) return bad(`its id, in the column ${JSON.stringify(idColumn)}, ${fault}`)
    const entries = values.map(
      (value, at) => [fields[at]!, row.isNull?.[at] ? null : value] as const,
    )
    const payload = Object.fromEntries(entries.filter(([, value], at) => names[at] || value))
    return {
      type: 'event',
      place,
      event: { topic, event_id: id, ...(source && { source }), payload },
    }
  }
}
