// Reads a tab-separated file whose dialect nobody has named.
//
// Most rows are the same in all dialects. At one that is not, the rows from there on must rule out the other
// readings, or the import ends. Nothing rules out that a backslash is text, so escapes are never guessed.

import { goesOn, unescaped } from './csv-escapes.ts'
import {
  BrokenRow,
  CSV_ROW_BYTES_MAX,
  csvRows,
  type Dialect,
  type Layout,
  Misquoted,
  type Row,
} from './csv-rows.ts'

/** The dialects beside `plain` that the file may still have. */
interface Doubts {
  readonly spreadsheet: boolean
  readonly database: boolean
}

type Fits = (valueCount: number) => boolean

const TWO_WAYS = [
  'can be read in two ways. Say who has written the file: --dialect database (PostgreSQL, MySQL: a backslash escapes),',
  '--dialect spreadsheet (quotes enclose a value) or --dialect plain (quotes and backslashes are text)',
].join(' ')

/** `fits`: whether a row with so many values matches the header. */
export async function* rowsOfAnyDialect(
  chunks: AsyncIterator<Buffer>,
  layout: Omit<Layout, 'dialect'>,
  firstLine: number,
  fits: Fits,
): AsyncGenerator<Row[]> {
  const unread = new Unread(chunks)
  const as = (dialect: Dialect): Layout => ({ ...layout, dialect })
  let doubts: Doubts = { spreadsheet: true, database: true }
  // Each round removes a doubt.
  for (let line = firstLine; ;) {
    const row = yield* upToDoubt(unread, as('plain'), line, doubts)
    if (row === null) return
    line = row.line
    const ahead = await unread.peek(CSV_ROW_BYTES_MAX)
    const plain = await readAhead(ahead, as('plain'))
    const quoted = await readAhead(ahead, as('spreadsheet'))
    const isQuoted =
      doubts.spreadsheet && quoted.rows.some((one) => showsQuoting(one, fits, layout.endsAtCr))
    if (
      isQuoted &&
      !quoted.isMisquoted &&
      !showsDatabase(await readAhead(ahead, as('database')), fits)
    )
      return yield* csvRows(unread.chunks(false), as('spreadsheet'), line)
    doubts = {
      spreadsheet: doubts.spreadsheet && (isQuoted || !quoted.isMisquoted),
      database: doubts.database && plain.rows.every(({ values }) => values.every(mayBeEscaped)),
    }
    if (isDoubtful(row, doubts)) throw new BrokenRow(`line ${line} ${TWO_WAYS}`)
  }
}

/** Returns the first doubtful row, which stays unread. Null at the end of the file. */
async function* upToDoubt(
  unread: Unread,
  layout: Layout,
  line: number,
  doubts: Doubts,
): AsyncGenerator<Row[], Row | null> {
  let end = 0
  for await (const rows of csvRows(unread.chunks(true), layout, line)) {
    const at = rows.findIndex((row) => isDoubtful(row, doubts))
    const sure = at === -1 ? rows : rows.slice(0, at)
    if (sure.length > 0) {
      unread.drop(sure.at(-1)!.end - end)
      end = sure.at(-1)!.end
      yield sure
    }
    if (at !== -1) return rows[at]!
  }
  return null
}

const isDoubtful = ({ values }: Row, { spreadsheet, database }: Doubts): boolean =>
  (spreadsheet && values.some((value) => value.startsWith('"'))) ||
  (database && values.some((value) => value.includes('\\')))

/** `\"` counts as an escape, because MySQL writes it if it is asked to enclose values. */
const mayBeEscaped = (value: string): boolean =>
  unescaped(`${value}${goesOn(value) ? '\n' : ''}`.replaceAll('"', 't')) !== null

/** A quote is doubled, or a tab or line break between quotes makes the row fit. `"Low"` alone shows nothing. */
function showsQuoting({ values, raw }: Row, fits: Fits, endsAtCr: boolean): boolean {
  if (!fits(values.length) || /\\[\t\n]/.test(raw)) return false
  const lines = raw.split(endsAtCr ? /[\r\n]/ : '\n').filter(Boolean)
  if (!lines.every((line) => fits(line.split('\t').length))) return true
  return lines.length === 1 && raw.split('\t').some(hasDoubledQuote)
}

const hasDoubledQuote = (cell: string): boolean =>
  cell.startsWith('"') && cell.trimEnd().slice(1, -1).includes('""')

/** It has a NULL or an escaped line break, and its rows fit. The last one may be cut off. */
const showsDatabase = ({ rows }: { rows: readonly Row[] }, fits: Fits): boolean =>
  rows.some(({ isNull, line, lastLine }) => isNull!.includes(true) || lastLine > line) &&
  rows.slice(0, -1).every(({ values }) => fits(values.length))

async function readAhead(bytes: Buffer, layout: Layout) {
  const batches: Row[][] = []
  try {
    for await (const rows of csvRows([bytes], layout)) batches.push(rows)
  } catch (error) {
    if (!(error instanceof BrokenRow)) throw error
    return { rows: batches.flat(), isMisquoted: error instanceof Misquoted }
  }
  return { rows: batches.flat(), isMisquoted: false }
}

/** The bytes from the first row that is not published yet, for another parser to read them again. */
class Unread {
  readonly #source: AsyncIterator<Buffer>
  #kept: Buffer[] = []

  constructor(source: AsyncIterator<Buffer>) {
    this.#source = source
  }

  async *chunks(keeps: boolean): AsyncGenerator<Buffer> {
    yield Buffer.concat(this.#kept)
    for (let next = await this.#source.next(); !next.done; next = await this.#source.next()) {
      if (keeps) this.#kept.push(next.value)
      yield next.value
    }
  }

  drop(bytes: number): void {
    this.#kept = [Buffer.concat(this.#kept).subarray(bytes)]
  }

  /** Fewer only at the end of the file. */
  async peek(bytes: number): Promise<Buffer> {
    let length = 0
    for await (const chunk of this.chunks(true)) {
      length += chunk.length
      if (length >= bytes) break
    }
    return Buffer.concat(this.#kept, Math.min(length, bytes))
  }
}
