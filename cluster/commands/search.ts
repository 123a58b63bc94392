// `sekali search`: shows the stored events that pass the filters, newest first. It only reads.
//
// Events go to standard output, progress and hints to standard error. The exit codes are those of
// grep, so that a script can tell "nothing found" (1) from a search that failed (2).

import { fstatSync } from 'node:fs'
import { PAGE_LIMIT_MAX } from '../../client/contract/api/limits.ts'
import type { Sort } from '../../client/contract/api/read.ts'
import { asPlainText, queryFault } from '../../client/contract/query/query.mjs'
import { notesAbout } from '../../client/contract/query/query-notes.mjs'
import { SekaliError } from '../../client/errors.ts'
import { type EventsQuery, Sekali } from '../../client/sekali.ts'
import { CommandError, runCommand, UsageError, type ValuesOf, wholeNumber } from './common/args.ts'
import { filtersOf } from './common/filters.ts'
import { Complaints, tokenOf } from './common/nodes.ts'
import { PAYLOADS_AS_TEXT, payloads } from './common/payload-text.ts'
import { Screen } from './common/screen.ts'
import { scopeOf } from './common/shards.ts'
import { endWithReader, printEvents } from './common/terminal.ts'
import { type Row, Runs } from './search/context.ts'
import { hintsFor } from './search/hints.ts'
import { lineOf, unfoldedLinesOf } from './search/line.ts'
import { SearchProgress } from './search/progress.ts'

const LIMIT_DEFAULT = 100
const EXIT = { found: 0, nothing: 1, failed: 2 }

interface Output {
  readonly limit: number
  readonly format: 'json' | 'text'
  /** So many events before and after each match. */
  readonly context: number
  /** Are said before the first event. */
  readonly notes?: readonly string[]
}

interface Printed {
  readonly found: number
  readonly isComplete: boolean
}

const NOTHING: Printed = { found: 0, isComplete: true }

const screen = new Screen(process.stderr)
const stdout = fstatSync(process.stdout.fd)
const isPiped = stdout.isFIFO() || stdout.isSocket()
const say = (text: string): void => screen.print(text)

await runCommand('search', (values) =>
  main(values).catch((error) => {
    const isOperational = [CommandError, SekaliError, RangeError].some((of) => error instanceof of)
    if (!isOperational) throw error
    say(`sekali search: ${error.message}`)
    return EXIT.failed
  }),
)

async function main(values: ValuesOf<'search'>): Promise<number> {
  const { query: q } = values
  const fault = q === undefined ? null : queryFault(q)
  const filters = filtersOf({ ...values, query: fault === null ? q : undefined }, Date.now())
  const output = outputOf(values)
  const sort = sortOf(values.sort, output.context)
  const { address, shards, of } = await scopeOf(values, { topic: values.topic })
  const isOneShard = values.shard !== undefined && of > 1
  if (isOneShard) say(`only ${shards[0]!.name}`)
  const complaints = new Complaints(
    shards.flatMap(({ urls }) => urls),
    say,
  )
  const sekali = new Sekali({
    ...address,
    token: tokenOf(),
    ...complaints.options,
    ...PAYLOADS_AS_TEXT,
  })
  endWithReader()

  try {
    const query = { ...filters, ...(sort === 'time' && { sort }) }
    const notes = notesAbout(q ?? '')
    let printed = fault === null ? await print(sekali, query, { ...output, notes }) : NOTHING
    const plain = q === undefined ? null : asPlainText(q)
    if (printed.found === 0 && plain !== null) {
      const note = `--query ${fault?.message ?? 'matches no event'}; these have it as plain text`
      printed = await print(sekali, { ...query, q: plain }, { ...output, notes: [note] })
    }
    if (printed.found > 0) {
      if (!printed.isComplete && values.limit === undefined)
        say(`these are the newest ${output.limit}; for older ones, add --limit N or --limit all`)
      return EXIT.found
    }
    if (fault !== null)
      throw new UsageError(`--query ${fault.message}. No event has it as plain text either`)
    const hints = await hintsFor(sekali, filters)
    if (isOneShard) hints.push('The other shards were not searched.')
    for (const hint of ['No event was found.', ...notes, ...hints]) say(hint)
    return EXIT.nothing
  } finally {
    await sekali.close()
  }
}

function outputOf({
  limit = String(LIMIT_DEFAULT),
  context = '0',
  json,
}: ValuesOf<'search'>): Output {
  const max = Number.MAX_SAFE_INTEGER
  return {
    limit: limit === 'all' ? Infinity : wholeNumber('--limit', limit, { min: 1, max }),
    format: json ? 'json' : 'text',
    context: wholeNumber('--context', context, { min: 0, max: PAGE_LIMIT_MAX }),
  }
}

function sortOf(text: string | undefined, context: number): Sort {
  const sort = text ?? (context > 0 ? 'time' : 'position')
  if (sort === 'time' || (sort === 'position' && context === 0)) return sort
  throw new UsageError(
    sort === 'position'
      ? '--context needs --sort time'
      : `--sort must be time or position, not ${JSON.stringify(text)}`,
  )
}

async function print(sekali: Sekali, filters: EventsQuery, output: Output): Promise<Printed> {
  const { limit, format, context, notes = [] } = output
  const progress = new SearchProgress(screen)
  const runs = new Runs(sekali, context)
  const pageSize = Math.min(limit, PAGE_LIMIT_MAX)
  const query = { ...filters, order: 'desc', pageSize, consistency: 'linearizable' } as const
  const write = async (rows: readonly Row[]): Promise<void> => {
    if (rows.length === 0) return
    // The next program of a pipe writes to the terminal when it likes; a redraw could erase that.
    if (isPiped) progress.end()
    else screen.clear()
    await printEvents(linesOf(rows, format), format)
  }
  let [found, isComplete] = [0, true]
  try {
    for await (const { events, next } of sekali.eventsPages(query)) {
      const shown = events.slice(0, limit - found)
      if (found === 0 && shown.length > 0) for (const note of notes) say(note)
      found += shown.length
      if (next !== null) progress.reached(next, found)
      if (context === 0) await write(shown.map((event) => ({ event, isMatch: true })))
      else for (const match of shown) await write(await runs.add(match))
      isComplete = next === null && shown.length === events.length
      if (found === limit) break
    }
    await write(runs.end())
    return { found, isComplete }
  } finally {
    progress.end()
  }
}

/** As text, context is indented, and `--` separates the runs, as in grep. */
function linesOf(rows: readonly Row[], format: Output['format']): string[] {
  if (format === 'json') return rows.map(({ event }) => payloads.stringifyEvent(event))
  return rows.flatMap(({ event, isMatch, isSeparated }) => [
    ...(isSeparated ? ['--'] : []),
    ...(process.stdout.isTTY ? unfoldedLinesOf(event) : [lineOf(event)]).map(
      (line) => (isMatch ? '' : '  ') + line,
    ),
  ])
}
