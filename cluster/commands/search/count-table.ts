// What `sekali count` prints. The value is the last column, because a pattern can be wider than the terminal.

import { STATISTICS } from '../../../client/contract/api/search.ts'
import { Sketch } from '../../../client/contract/query/sketch.mjs'
import type { CountedGroup, CountQuery, GroupCounts } from '../../../client/sekali.ts'
import { grouped, table } from '../common/format.ts'
import { linesOf } from '../common/terminal.ts'

type Row = CountedGroup & { readonly other?: true }

/** New patterns come first. Without `by`, there is always one row. */
export function rowsOf({ groups, other }: GroupCounts, { by, of }: CountQuery): Row[] {
  if (by === undefined && groups.length === 0)
    return [
      { value: null, count: 0, ...(of && { without_number: 0, ...new Sketch().statistics() }) },
    ]
  const rows = groups.toSorted((a, b) => Number(b.new === true) - Number(a.new === true))
  return other ? [...rows, { value: null, other: true, ...other }] : rows
}

export function tableOf(rows: readonly Row[], { by, of, stepMs, stepDays }: CountQuery): string[] {
  const hasSteps = Boolean(stepMs ?? stepDays)
  const columns = ['count', ...(of === undefined ? [] : STATISTICS)] as const
  const hasNews = rows.some((row) => row.new !== undefined)
  const cells = [[hasSteps ? 'since' : '', ...columns, ...(hasNews ? ['new'] : [])]]
  const names = [by]
  for (const row of rows) {
    const news = hasNews ? [row.new ? 'new' : row.new === false ? '-' : '?'] : []
    for (const numbers of row.intervals ?? [{ ...row, since: '' }]) {
      if (numbers.count === 0 && by !== undefined) continue
      const texts = columns.map((name) => numberText(numbers[name], /^p\d/.test(name)))
      if (row.count_max !== undefined) texts[0] = `≥ ${texts[0]}`
      cells.push([numbers.since, ...texts, ...news])
      names.push(row.other ? '(other)' : row.value === '' ? '""' : (row.value ?? '(none)'))
    }
  }
  return linesOf(table(cells)).map(
    (line, place) => line.slice(hasSteps ? 0 : 2) + (by === undefined ? '' : `  ${names[place]}`),
  )
}

/** The last digits of a sum of doubles are noise. */
const EXACT = new Intl.NumberFormat('en', {
  maximumSignificantDigits: 11,
  maximumFractionDigits: 2,
  roundingPriority: 'morePrecision',
})

function numberText(number: number | null | undefined, isEstimate: boolean): string {
  if (number === null || number === undefined) return '-'
  if (!isEstimate) return EXACT.format(number)
  return Math.abs(number) >= 100 ? grouped(number) : String(Number(number.toPrecision(3)))
}

/** What the numbers do not say by themselves. */
export function notesOf(
  { groups, cut, other, unlisted_max = 0 }: GroupCounts,
  { by, of, mask }: CountQuery,
): string[] {
  const without = [...groups, other].reduce((sum, one) => sum + (one?.without_number ?? 0), 0)
  return [
    cut &&
      `${by} has too many values. The commonest are listed, and (other) has the rest. Counts with ≥ or count_max are lower bounds. No value, listed or not, lacks more than ${grouped(unlisted_max)} of its events. Narrow the search${mask ? '' : ', or add --mask'}.`,
    groups.some((group) => group.new === null) &&
      'The range before has too many patterns to tell which ones are new.',
    groups.length === 1 &&
      groups[0]!.value === null &&
      by &&
      `No matching event has the field ${by}.`,
    without > 0 && `Events without a number in ${of}: ${grouped(without)}.`,
  ].flatMap((note) => note || [])
}
