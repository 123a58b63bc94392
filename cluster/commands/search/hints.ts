// Says why a search may have found nothing.

import { parseQuery, termsOf } from '../../../client/contract/query/query.mjs'
import { hintsAbout } from '../../../client/contract/query/query-hints.mjs'
import type { FieldsQuery, Sekali } from '../../../client/sekali.ts'

/** Compares the fields of the query with those that the events of this topic and time have. */
export async function hintsFromFields(
  sekali: Sekali,
  { q = '', contains, where, pattern, ...range }: FieldsQuery,
): Promise<string[]> {
  const query = parseQuery(q)
  if (![...termsOf(query)].some((term) => 'test' in term)) return []
  const known = await sekali.fields({ ...range, limit: 100 })
  return known.matches === 0 ? [] : hintsAbout(query, known)
}

/** Names the likely mistake for each filter in use. */
export function hintsFor({
  topic,
  contains,
  where,
  pattern,
  q,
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
    (range || where || q) &&
      'A line of a file has its own time, level and fields only after `publish --parse`.',
  ]
  return hints.flatMap((hint) => hint || [])
}
