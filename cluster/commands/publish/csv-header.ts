// Finds the header of a CSV file, and with it the separator: it is the row that has the column of the ids.

import { CommandError } from '../common/args.ts'
import { ASK_FOR_DIALECT, BrokenRow, csvRows, type Dialect, type Row } from './csv-rows.ts'

/** The header must end within so many bytes and rows. */
export const CSV_HEAD_BYTES_MAX = 64 * 1024
const CSV_HEAD_ROWS_MAX = 20
const SEPARATORS = [',', ';', '\t', '|']
const PIECE_BYTES = 512
const SHOWN_LENGTH_MAX = 200

export const NOT_UTF8 = 'is not UTF-8; save the file as "CSV UTF-8", or convert it with iconv'

export interface Header {
  readonly row: Row
  /** One for each value of the row. '' if the column has none. */
  readonly names: readonly string[]
  readonly separators: readonly string[]
  /** The rows before it that are not blank. */
  readonly titles: readonly Row[]
}

/** The name of a column in a payload, which is the same for each case and spacing. */
export const fieldNameOf = (text: string): string =>
  text.trim().toLowerCase().normalize().replaceAll(/\s+/g, '_')

/** `head`: the first bytes of the file. `name`: that of the file, for messages. */
export async function findHeader(
  head: Buffer,
  idColumn: string,
  name: string,
  dialect: Dialect,
): Promise<Header> {
  const readings = await Promise.all(
    SEPARATORS.map((separator) => readHead(head, separator, dialect)),
  )
  const candidates = readings
    .flatMap(({ headers }) => headers)
    .sort((one, other) => one.row.line - other.row.line || widthOf(other.row) - widthOf(one.row))
  const idName = fieldNameOf(idColumn)
  const withId = candidates.filter(({ names }) => names.includes(idName))
  // A title may consist of the column's name.
  const header = withId.find(({ row }) => widthOf(row) > 1) ?? withId[0]
  const fail = (row: Row, reason: string) => new CommandError(`${name}: line ${row.line} ${reason}`)

  if (header === undefined || isData(header)) {
    const row = likeliest(candidates)
    const none =
      head.length > CSV_HEAD_BYTES_MAX
        ? `its first ${CSV_HEAD_BYTES_MAX} bytes have no header`
        : 'it is empty'
    if (row === undefined) throw new CommandError(`${name}: ${readings[0]!.fault ?? none}`)
    throw fail(row, row.isUtf8 ? lacks(idColumn, row) : NOT_UTF8)
  }
  if (!header.row.isUtf8) throw fail(header.row, NOT_UTF8)
  const twice = header.names.toSorted().find((one, at, all) => one !== '' && one === all[at + 1])
  if (twice !== undefined)
    throw fail(header.row, `has two columns ${JSON.stringify(twice)}; rename one of them`)
  return header
}

/** Each of the first rows, as if it were the header. */
async function readHead(head: Buffer, separator: string, dialect: Dialect) {
  const headers: Header[] = []
  // In `id, "name"`, the space belongs to the separator.
  const spaced = [`${separator} `, separator]
  try {
    for await (const rows of csvRows(piecesOf(head), {
      separators: spaced,
      dialect,
      endsAtCr: true,
    })) {
      for (const row of rows) {
        if (headers.length === CSV_HEAD_ROWS_MAX || row.end > CSV_HEAD_BYTES_MAX)
          return { headers, fault: null }
        if (widthOf(row) === 0) continue
        const titles = headers.map((title) => title.row)
        const text = head.toString('latin1', titles.at(-1)?.end, row.end)
        const isSpaced = row.values.length > 1 && text.split(spaced[0]!).length >= row.values.length
        const separators = isSpaced ? spaced : [separator]
        headers.push({ row, names: row.values.map(fieldNameOf), separators, titles })
      }
    }
  } catch (error) {
    if (!(error instanceof BrokenRow)) throw error
    return { headers, fault: error.message }
  }
  return { headers, fault: null }
}

/** Small ones, so that the parser stops soon after the last row that counts. */
function* piecesOf(head: Buffer): Generator<Buffer> {
  for (let at = 0; at < head.length; at += PIECE_BYTES) yield head.subarray(at, at + PIECE_BYTES)
}

/** How many values are not blank. */
export const widthOf = ({ values }: Row): number => values.filter((value) => value.trim()).length

/** Below a row of the same width, the name of the column is only a value. */
const isData = ({ row, titles }: Header): boolean =>
  titles.some((title) => widthOf(title) >= Math.max(2, widthOf(row)))

/** For a message: the first row that has as many values as most, and more than one if any has. */
function likeliest(candidates: readonly Header[]): Row | undefined {
  const rows = candidates.map(({ row }) => row)
  const votes = ({ values: { length } }: Row): number =>
    length === 1 ? 0 : rows.filter(({ values }) => values.length === length).length
  return (
    rows.toSorted((one, other) => votes(other) - votes(one)).find((row) => widthOf(row) > 1) ??
    rows[0]
  )
}

function lacks(idColumn: string, { values }: Row): string {
  const all = values.map((value) => JSON.stringify(value)).join(', ')
  const shown = all.length > SHOWN_LENGTH_MAX ? `${all.slice(0, SHOWN_LENGTH_MAX)}…` : all
  const advice = values.some((value) => value.startsWith('"')) ? `. ${ASK_FOR_DIALECT}` : ''
  return `is taken for the header, and has no column ${JSON.stringify(idColumn)}, only ${shown}${advice}`
}
