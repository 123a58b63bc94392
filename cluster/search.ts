// `sekali search`: shows the stored events that pass the filters, newest first. It only reads.
//
// Events go to standard output, progress and hints to standard error. The exit codes are those of
// grep, so that a script can tell "nothing found" (1) from a search that failed (2).

import { fstatSync } from 'node:fs'
import type { StoredEvent } from '../client/contract/event.ts'
import { PAGE_LIMIT_MAX } from '../client/contract/limits.ts'
import { SekaliError } from '../client/errors.ts'
import { type EventsQuery, Sekali } from '../client/sekali.ts'
import { CommandError, runCommand, type ValuesOf, wholeNumber } from './cli/args.ts'
import { filtersOf } from './cli/filters.ts'
import { Complaints, tokenOf } from './cli/nodes.ts'
import { PAYLOADS_AS_TEXT, type PayloadText, payloads } from './cli/payload-text.ts'
import { Screen } from './cli/screen.ts'
import { SearchProgress } from './cli/search-progress.ts'
import { scopeOf } from './cli/shards.ts'
import { endWithReader, printEvents } from './cli/terminal.ts'

const LIMIT_DEFAULT = 100
const EXIT = { found: 0, nothing: 1, failed: 2 }
/** The payload of `sekali publish --lines`. */
const LOG_LINE = /^\{"line(_base64)?":("[^"\\]*(?:\\.[^"\\]*)*")\}$/

const screen = new Screen(process.stderr)
const output = fstatSync(process.stdout.fd)
const isPiped = output.isFIFO() || output.isSocket()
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
  const filters = filtersOf(values, Date.now())
  const limit = limitOf(values.limit)
  const { address, shards } = await scopeOf(values, { topic: values.topic })
  if (values.shard !== undefined && shards[0]!.name !== null) say(`only ${shards[0]!.name}`)
  const { retrying: onRetry } = new Complaints(
    shards.flatMap(({ urls }) => urls),
    say,
  )
  const sekali = new Sekali({ ...address, token: tokenOf(), onRetry, ...PAYLOADS_AS_TEXT })
  endWithReader()

  const format = values.json ? 'json' : 'text'
  const { found, isComplete } = await print(sekali, filters, limit, format).finally(() =>
    sekali.close(),
  )
  if (found === 0) for (const hint of hintsFor(filters)) say(hint)
  else if (!isComplete && values.limit === undefined)
    say(`these are the newest ${limit}; for older ones, add --limit N or --limit all`)
  return found === 0 ? EXIT.nothing : EXIT.found
}

function limitOf(text: string | undefined): number {
  if (text === undefined) return LIMIT_DEFAULT
  if (text === 'all') return Number.POSITIVE_INFINITY
  return wholeNumber('--limit', text, { min: 1, max: Number.MAX_SAFE_INTEGER })
}

async function print(
  sekali: Sekali,
  filters: EventsQuery,
  limit: number,
  format: 'json' | 'text',
): Promise<{ readonly found: number; readonly isComplete: boolean }> {
  const progress = new SearchProgress(screen)
  const pageSize = Math.min(limit, PAGE_LIMIT_MAX)
  const query = { ...filters, order: 'desc', pageSize, consistency: 'linearizable' } as const
  const show = format === 'json' ? (event: StoredEvent) => payloads.stringifyEvent(event) : line
  let found = 0
  try {
    for await (const { events, next } of sekali.eventsPages(query)) {
      const shown = events.slice(0, limit - found)
      found += shown.length
      if (next !== null) progress.reached(next, found)
      if (shown.length === 0) continue
      // The next program of a pipe writes to the terminal when it likes; a redraw could erase that.
      if (isPiped) progress.end()
      else screen.clear()
      await printEvents(shown.map(show), format)
      if (found === limit)
        return { found, isComplete: next === null && shown.length === events.length }
    }
    return { found, isComplete: true }
  } finally {
    progress.end()
  }
}

function line({ timestamp, topic, source, payload }: StoredEvent): string {
  const columns = [timestamp, topic, source, textOf(payload as unknown as PayloadText)]
  return columns.filter((column) => column !== '').join('  ')
}

/** A line of a log file reads as it did there. Any other payload keeps its JSON text. */
function textOf({ json }: PayloadText): string {
  const [, isBase64, quoted] = LOG_LINE.exec(json) ?? []
  if (quoted === undefined) return json
  const text: string = JSON.parse(quoted)
  return isBase64 ? Buffer.from(text, 'base64').toString() : text
}

/** Names the likely mistake for each filter in use. */
function hintsFor({ topic, contains, where, since, until }: EventsQuery): string[] {
  const range = [since && `from ${since}`, until && `before ${until}`].filter(Boolean).join(' and ')
  const hints = [
    range && `Only timestamps ${range} were searched.`,
    topic && !/[*>]/.test(topic) && `--topic '${topic}.**' includes the topics below ${topic}.`,
    contains && 'TEXT is plain text, not a regular expression, and only payloads are searched.',
    where && '--where needs the whole path from the top of the payload, and the whole value.',
  ]
  return ['No event was found.', ...hints.flatMap((hint) => hint || [])]
}
