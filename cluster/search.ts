// `sekali search`: shows the stored events that pass the filters, newest first. It only reads.
//
// Events go to standard output, progress and hints to standard error. The exit codes are those of
// grep, so that a script can tell "nothing found" (1) from a search that failed (2).

import { fstatSync } from 'node:fs'
import type { StoredEvent } from '../client/contract/event.ts'
import { PAGE_LIMIT_MAX } from '../client/contract/limits.ts'
import { hostOf, levelOf, messageOf } from '../client/contract/log-record.mjs'
import { SekaliError } from '../client/errors.ts'
import { type EventsQuery, Sekali } from '../client/sekali.ts'
import { CommandError, runCommand, type ValuesOf, wholeNumber } from './cli/args.ts'
import { parseExactly } from './cli/exact-json.ts'
import { filtersOf } from './cli/filters.ts'
import { Complaints, tokenOf } from './cli/nodes.ts'
import { PAYLOADS_AS_TEXT, type PayloadText, payloads } from './cli/payload-text.ts'
import { Screen } from './cli/screen.ts'
import { SearchProgress } from './cli/search-progress.ts'
import { scopeOf } from './cli/shards.ts'
import { endWithReader, printEvents } from './cli/terminal.ts'

const LIMIT_DEFAULT = 100
const EXIT = { found: 0, nothing: 1, failed: 2 }
/** What `publish --lines` adds to the fields that a line has itself. */
const OF_LINE = /^(?:line|line_base64|line_extracted|level)$/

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
  const columns = columnsOf((payload as unknown as PayloadText).json, source)
  return [timestamp, topic, ...columns].filter(Boolean).join('  ')
}

/** A line of a log file reads as it did there, and a log record by its parts. Any other payload stays JSON. */
function columnsOf(json: string, source: string | undefined): (string | undefined)[] {
  if (!/^\{"(?:line|line_base64|body)":"/.test(json)) return [source, json]
  const payload = parseExactly(json) as Record<string, unknown>
  const { line, line_base64: base64, body, attributes, resource } = payload
  if (typeof body === 'string' && attributes !== undefined && resource !== undefined) {
    const fields = JSON.stringify(payload.fields ?? attributes)
    const level = levelOf(payload)?.toUpperCase()
    return [hostOf(payload, source), level, messageOf(payload), fields === '{}' ? '' : fields]
  }
  const text = String(line ?? Buffer.from(String(base64 ?? ''), 'base64'))
  const saysAll = Object.keys(payload).every((key) => OF_LINE.test(key) || text.includes(key))
  return [source, saysAll ? text : json]
}

/** Names the likely mistake for each filter in use. */
function hintsFor({ topic, contains, where, q, since, until }: EventsQuery): string[] {
  const range = [since && `from ${since}`, until && `before ${until}`].filter(Boolean).join(' and ')
  const isForLevel =
    Array.isArray(where) && where.some((one) => /^[^:]*(?:level|severity)/i.test(one))
  const hints = [
    range && `Only timestamps ${range} were searched.`,
    topic && !/[*>]/.test(topic) && `--topic '${topic}.**' includes the topics below ${topic}.`,
    contains && 'TEXT is plain text, not a regular expression, and only payloads are searched.',
    where && '--where needs the whole path from the top of the payload, and the whole value.',
    isForLevel &&
      "--query level:error finds a level however it is spelled; so does 'level:>=warn'.",
    (range || where || q) &&
      'A line of a file has its own time, level and fields only after `publish --parse`.',
  ]
  return ['No event was found.', ...hints.flatMap((hint) => hint || [])]
}
