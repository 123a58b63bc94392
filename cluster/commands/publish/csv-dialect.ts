// Reads a file whose dialect nobody has named.
//
// The header chooses a reading, and no row changes it. The import ends before a value that another dialect
// would read differently.

import { goesOn, NULL, unescaped } from './csv-escapes.ts'
import type { Header } from './csv-header.ts'
import { ASK_FOR_DIALECT, BrokenRow, type Dialect, type Row } from './csv-rows.ts'

const SHOWN_LENGTH_MAX = 60

export interface Reading {
  readonly dialect: Dialect
  readonly isDoubtful: (value: string, row: Row) => boolean
}

export function readingOf({ separators, row }: Header): Reading {
  const separator = separators.at(-1)!
  if (row.raw.split(separator).some((name) => name.trimStart().startsWith('"')))
    return {
      dialect: 'spreadsheet',
      isDoubtful: (value, row) => isBareNull(value, row) || mayBeEnclosed(value),
    }
  // Commas and semicolons stand for CSV, which has quotes.
  if (',;'.includes(separator)) return { dialect: 'spreadsheet', isDoubtful: isBareNull }
  return { dialect: 'plain', isDoubtful: (value) => mayBeQuoted(value) || mayBeEscaped(value) }
}

export function refuseIfDoubtful(row: Row, { isDoubtful }: Reading): void {
  const value = row.values.find((one) => isDoubtful(one, row))
  if (value === undefined) return
  const start = value.slice(0, SHOWN_LENGTH_MAX).replaceAll(/\p{Cc}/gu, ' ')
  const shown = value.length > SHOWN_LENGTH_MAX ? `${start}…` : start
  throw new BrokenRow(
    `line ${row.line} can be read in two ways, because of the value ${shown}. ${ASK_FOR_DIALECT}`,
  )
}

const isBareNull = (value: string, { raw }: Row): boolean =>
  value === NULL && !raw.includes(`"${NULL}"`)

/** MySQL doubles each backslash but that before a line break, and never doubles a quote. */
const mayBeEnclosed = (value: string): boolean =>
  value.includes('\\') && !/["\\]/.test(value.replaceAll(/\\[\\\n]/g, ''))

/** Its quote closes at its end, or stays open. No spreadsheet writes `"Heroes" (live)`. */
const mayBeQuoted = (value: string): boolean =>
  value.startsWith('"') && !/"./s.test(value.slice(1).replaceAll('""', ''))

/** `\"` counts as an escape, because MySQL writes it if it is asked to enclose values. */
const mayBeEscaped = (value: string): boolean =>
  value.includes('\\') &&
  unescaped(`${value}${goesOn(value) ? '\n' : ''}`.replaceAll('"', 't')) !== null
