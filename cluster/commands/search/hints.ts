// Says why a search may have found nothing.

import { parseQuery, termsOf } from '../../../client/contract/query/query.mjs'
import { hintsAbout } from '../../../client/contract/query/query-hints.mjs'
import type { FieldsQuery, Sekali } from '../../../client/sekali.ts'
import { payloads } from '../common/payload-text.ts'

const SAMPLED_EVENTS = 100
/** What a line has without `--parse`. Its timestamp is the time at which it was sent. */
const PLAIN_FIELDS = ['line', 'line_base64', 'host', 'file', 'namespace', 'pod', 'container']
const SENDING_MS_MAX = 60_000

export async function hintsFor(sekali: Sekali, filters: FieldsQuery): Promise<string[]> {
  const hints = [...(await hintsFromFields(sekali, filters)), ...hintsFromFilters(filters)]
  const { since, until, where, q, topic } = filters
  if ((since || until || where || q) && (await hasOnlyPlainLines(sekali, topic)))
    hints.push('A line of a file has its own time, level and fields only after `publish --parse`.')
  return hints
}

/** Among the newest lines of files. A parsed file has plain ones, too, such as a banner. */
async function hasOnlyPlainLines(sekali: Sekali, topic = '**'): Promise<boolean> {
  let hasLines = false
  let left = SAMPLED_EVENTS
  const newest = sekali.events({ topic, order: 'desc', pageSize: left, onForgotten: () => {} })
  for await (const event of newest) {
    const { payload, timestamp, received_at } = JSON.parse(payloads.stringifyEvent(event))
    if ('line' in payload) {
      if (Object.keys(payload).some((key) => !PLAIN_FIELDS.includes(key))) return false
      if (Math.abs(Date.parse(timestamp) - Date.parse(received_at)) > SENDING_MS_MAX) return false
      hasLines = true
    }
    if (--left === 0) break
  }
  return hasLines
}

/** Compares the fields of the query with those that the events of this topic and time have. */
async function hintsFromFields(
  sekali: Sekali,
  { q = '', contains, where, pattern, ...range }: FieldsQuery,
): Promise<string[]> {
  const query = parseQuery(q)
  if (![...termsOf(query)].some((term) => 'test' in term)) return []
  const known = await sekali.fields({ ...range, limit: 100 })
  return known.matches === 0 ? [] : hintsAbout(query, known)
}

/** Names the likely mistake for each filter in use. */
function hintsFromFilters({
  topic,
  contains,
  where,
  pattern,
  since,
  until,
}: FieldsQuery): string[] {
  const range = [since && `from ${since}`, until && `before ${until}`].filter(Boolean).join(' and ')
  const isForLevel =
    Array.isArray(where) && where.some((one) => /^[^:]*(?:level|severity)/i.test(one))
  const hints = [
    range && `Only timestamps ${range} were searched.`,
    topic && !/[*>]/.test(topic) && `--topic '${topic}.**' includes the topics below ${topic}.`,
    contains &&
      'TEXT is plain text, not a regular expression, and is sought within one key or value of the payload. --query finds a pasted line or JSON.',
    where && '--where needs the whole path from the top of the payload, and the whole value.',
    pattern && '--pattern needs the field, and a whole pattern as `count --mask` prints it.',
    isForLevel &&
      "--query level:error finds a level however it is spelled; so does 'level:>=warn'.",
  ]
  return hints.flatMap((hint) => hint || [])
}
