// Cuts CSV into rows, and knows the line in which each begins. Memory is limited to one chunk and one row.
//
// Where quotes enclose values, a quote within an unquoted value is text. Any other wrong quote ends the
// reading, because behind it nobody knows where a row begins.

import { isUtf8 } from 'node:buffer'
import { finished } from 'node:stream/promises'
import { CsvError, type Options, Parser } from 'csv-parse'
import { goesOn, NULL, rejoined, unescaped } from './csv-escapes.ts'

const CSV_ROW_BYTES_MAX = 1024 * 1024

/** How a value can hold a separator: between quotes, behind a backslash, with both, or not at all. */
export type Dialect = 'spreadsheet' | 'database' | 'mysql-enclosed' | 'plain'

interface Layout {
  readonly separators: readonly string[]
  readonly dialect: Dialect
  /** Whether a CR alone ends a row. MySQL does not escape one in a value. */
  readonly endsAtCr: boolean
}

export interface Row {
  readonly line: number
  readonly lastLine: number
  /** The offset of the first byte behind it. */
  readonly end: number
  /** Line breaks are '\n', and bytes that are not UTF-8 are U+FFFD. */
  readonly values: readonly string[]
  /** Which values are a database's NULL. */
  readonly isNull?: readonly boolean[]
  /** As in the file, with one character for each byte. Of CRLF at its end, it has only CR. */
  readonly raw: string
  readonly isUtf8: boolean
}

type Parsed = { readonly record: readonly string[]; readonly raw: string }

/** The rest of the file cannot be read. The message begins with the line. */
export class BrokenRow extends Error {}

export const ASK_FOR_DIALECT = [
  'It is safe to repeat the command, because no row is stored twice. Say who has written the file:',
  '--dialect spreadsheet (quotes enclose a value), --dialect database (PostgreSQL, MySQL: a backslash escapes),',
  '--dialect mysql-enclosed (ENCLOSED BY: both) or --dialect plain (quotes and backslashes are text)',
].join(' ')
const UNCLOSED = `has a quote that is never closed. ${ASK_FOR_DIALECT}`
const MISQUOTED = `has a quote that closes within its value, or never; a spreadsheet writes a quote in a value as "". ${ASK_FOR_DIALECT}`
const TOO_LONG = `begins a row of more than ${CSV_ROW_BYTES_MAX} bytes`
const UNESCAPED = `has a backslash that this dialect cannot read. ${ASK_FOR_DIALECT}`

/** Between quotes, `\N` is text. */
const ENCLOSED: Options = {
  escape: '\\',
  relax_quotes: false,
  cast: (value, { quoting }) => (value === NULL && !quoting ? null : value),
}

/** Yields the rows of a chunk together. An empty line is a row with one empty value. */
export async function* csvRows(
  chunks: AsyncIterable<Buffer> | Iterable<Buffer>,
  { separators, dialect, endsAtCr }: Layout,
  firstLine = 1,
): AsyncGenerator<Row[]> {
  const rows: Row[] = []
  // The parser's own count takes a CRLF between quotes for two lines.
  let line = firstLine
  let end = 0
  const broken = (reason: string) => new BrokenRow(`line ${line} ${reason}`)
  const hasQuotes = dialect === 'spreadsheet' || dialect === 'mysql-enclosed'
  /** The lines of a database's row so far. */
  const held: Parsed[] = []
  function rowFrom(parsed: Parsed, bytes: number): Row {
    if (dialect === 'database') return escapedRowOf(held.splice(0), separators.at(-1)!, line, bytes)
    if (dialect === 'mysql-enclosed') return enclosedRowOf(parsed, line, bytes)
    return rowOf(parsed, line, hasQuotes ? line + lineBreaksIn(parsed.record) : line, bytes)
  }
  const parser = new Parser({
    // One character for each byte, so that bytes which are not UTF-8 can be told from U+FFFD.
    encoding: 'latin1',
    delimiter: [...separators],
    record_delimiter: ['\r\n', '\n', ...(endsAtCr || hasQuotes ? ['\r'] : [])],
    quote: hasQuotes && '"',
    relax_column_count: true,
    relax_quotes: true,
    raw: true,
    ...(dialect === 'mysql-enclosed' && ENCLOSED),
    on_record: (given, { bytes }) => {
      const parsed = given as unknown as Parsed
      if (dialect === 'spreadsheet' && isMisquoted(parsed)) throw broken(MISQUOTED)
      if (dialect === 'database') {
        held.push(parsed)
        if (goesOn(parsed.record.at(-1)!)) return null
      }
      const row = rowFrom(parsed, bytes)
      rows.push(row)
      line = row.lastLine + 1
      end = bytes
      return null
    },
  })
  const ended = finished(parser.resume()).catch((error: unknown) => error)

  let read = 0
  for await (const chunk of chunks) {
    const error = await new Promise((resolve) => parser.write(chunk, resolve))
    yield rows.splice(0)
    if (error) throw error instanceof CsvError ? broken(MISQUOTED) : error
    read += chunk.length
    // The parser's own limit does not count separators.
    if (read - end > CSV_ROW_BYTES_MAX)
      throw broken(hasQuotes ? `${TOO_LONG}, or ${UNCLOSED}` : TOO_LONG)
  }
  parser.end()
  const error = await ended
  yield rows
  if (error) throw error instanceof CsvError ? broken(UNCLOSED) : error
  if (held.length > 0) throw broken(UNESCAPED)
}

/** Of `"a"b`, the parser keeps both quotes. A value may begin with a quote only if that was escaped. */
function isMisquoted({ record, raw }: Parsed): boolean {
  let from = 0
  for (const value of record) {
    if (!value.startsWith('"')) continue
    const quoted = `"${value.replaceAll('"', '""')}"`
    const at = raw.indexOf(quoted, from)
    if (at === -1) return true
    from = at + quoted.length
  }
  return false
}

const LINE_BREAKS = /\r\n?|\n/g

const lineBreaksIn = (record: readonly string[]): number =>
  record.reduce((count, value) => count + (value.match(LINE_BREAKS)?.length ?? 0), 0)

function rowOf({ record, raw }: Parsed, line: number, lastLine: number, end: number): Row {
  const isAscii = !/[\x80-\xff]/.test(raw)
  const values = record.map((bytes) =>
    (isAscii ? bytes : Buffer.from(bytes, 'latin1').toString()).replace(LINE_BREAKS, '\n'),
  )
  return { line, lastLine, end, values, raw, isUtf8: isAscii || isUtf8(Buffer.from(raw, 'latin1')) }
}

/** The parser drops the backslash before any character, which would make a 0 of `\0`. */
function enclosedRowOf({ record: cast, raw }: Parsed, line: number, end: number): Row {
  const isNull = cast.map((value) => value === null)
  const backslashes = raw.replaceAll(/\\[\\"\r\n]/g, '').split('\\').length - 1
  if (backslashes > isNull.filter(Boolean).length) throw new BrokenRow(`line ${line} ${UNESCAPED}`)
  const record = cast.map((value) => value ?? NULL)
  return { ...rowOf({ record, raw }, line, line + lineBreaksIn(record), end), isNull }
}

function escapedRowOf(lines: readonly Parsed[], separator: string, line: number, end: number): Row {
  const written = rejoined(
    lines.map(({ record }) => record),
    separator,
  )
  const record = written.map(unescaped).filter((value) => value !== null)
  if (record.length < written.length) throw new BrokenRow(`line ${line} ${UNESCAPED}`)
  const raw = lines.map((one) => one.raw).join('')
  const isNull = written.map((value) => value === NULL)
  return { ...rowOf({ record, raw }, line, line + lines.length - 1, end), isNull }
}
