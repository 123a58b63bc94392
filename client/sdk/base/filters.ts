// The filters that all searches share, and their form as query parameters.

import { isObject } from '../../contract/is-object.ts'
import { type Rule, type Rules, text } from './options.ts'

/** A Date, or a text in the format of RFC 3339. It is compared with the timestamps of the events. */
export type Time = string | Date

/** Matches by its spelling: `500` finds the number 500 and the string "500", and so does `'500'`. */
export type FieldValue = string | number | bigint | boolean | null

/** An event must pass all of them. */
export interface Filters {
  /** A topic or a pattern. By default, all topics. */
  readonly topic?: string
  readonly source?: string
  /** Only events whose timestamp is at this time or later. */
  readonly since?: Time
  /** Texts that the payload must have, each in a key or a value. ASCII letters match in any case. */
  readonly contains?: string | readonly string[]
  /**
   * Fields of the payload and their values: `{ 'http.status': 500 }`, or `['http.status:500']`. A
   * dot steps into an object, and also matches a key with dots.
   */
  readonly where?: Readonly<Record<string, FieldValue>> | readonly string[]
  /** A query, such as `level:>=warn -path:/health* (timeout OR ms:>=500)`. */
  readonly q?: string
  /** A field and one of its patterns, as count() gives them with `mask`: `path:/orders/<*>`. */
  readonly pattern?: string
}

const isText = (value: unknown): boolean => typeof value === 'string' && value !== ''

const isFieldValue = (value: unknown): boolean =>
  value === null || Number.isFinite(value) || ['string', 'bigint', 'boolean'].includes(typeof value)

export const time: Rule = {
  must: 'a valid Date, or a text such as "2026-03-04T10:00:00Z"',
  holds: (value) =>
    typeof value === 'string' || (value instanceof Date && !Number.isNaN(value.getTime())),
}

export const FILTER_OPTIONS: Rules<Filters> = {
  topic: text,
  source: text,
  since: time,
  q: text,
  pattern: text,
  contains: {
    must: 'a text that is not empty, or a list of such texts',
    holds: (value) => [value].flat().every(isText),
  },
  where: {
    must: "like { 'http.status': 500 }: paths without a colon, each with a text, a number, a bigint, true, false or null",
    holds: isWhere,
  },
}

/** A Map or an `undefined` value is refused: to ignore it would silently widen the search. */
function isWhere(value: unknown): boolean {
  if (Array.isArray(value)) return value.every((item) => isText(item) && /^[^:]+:/.test(item))
  return (
    isObject(value) &&
    !(Symbol.iterator in value) &&
    Object.entries(value).every(([path, field]) => /^[^:]+$/.test(path) && isFieldValue(field))
  )
}

export const timeText = (value: Time): string =>
  typeof value === 'string' ? value : value.toISOString()

export function filterQuery(filters: Filters & { readonly until?: Time }) {
  const { topic, source, since, until, contains, q, pattern, where = [] } = filters
  return {
    topic,
    source,
    since: since && timeText(since),
    until: until && timeText(until),
    contains,
    q,
    pattern,
    where: Array.isArray(where)
      ? (where as readonly string[])
      : Object.entries(where).map(([path, value]) => `${path}:${value}`),
  }
}
