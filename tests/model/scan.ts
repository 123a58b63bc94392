// The filters of a search according to the docs, as a plain scan of parsed payloads.

import { plainHolds, readEvent } from '../plain-query.ts'
import { type Event, matches } from './model.ts'

export interface Filters {
  readonly topic: string
  readonly source?: string | undefined
  readonly since?: string | undefined
  readonly until?: string | undefined
  readonly contains: readonly string[]
  /** Each is PATH:VALUE. */
  readonly where: readonly string[]
  /** What `q` asks for, as plain-query.ts draws it. */
  readonly query?: object | undefined
}

/** A number, `true`, `false` or `null`, as it was written. */
class Literal {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

/** Without a timestamp of its own, an event has the present time, which is after all that steps draw. */
export const timeOf = ({ timestamp }: Event): number =>
  timestamp === undefined ? Infinity : Date.parse(timestamp)

export const plainEvent = (event: Event) => readEvent(event, event.written ?? event.payload)

export function passes(event: Event, filters: Filters): boolean {
  const { topic, source, since, until, contains, where } = filters
  if (!matches(topic, event.topic)) return false
  if (source !== undefined && source !== event.source) return false
  if (since !== undefined && timeOf(event) < Date.parse(since)) return false
  if (until !== undefined && timeOf(event) >= Date.parse(until)) return false
  const payload = JSON.parse(event.written ?? event.payload, keepLiterals as () => unknown)
  if (filters.query && !plainHolds(filters.query, plainEvent(event))) return false
  const texts = textsIn(payload).map(lowerAscii)
  return (
    contains.every((wanted) => texts.some((text) => text.includes(lowerAscii(wanted)))) &&
    where.every((condition) => {
      const colon = condition.indexOf(':')
      const fields = fieldsAt(payload, condition.slice(0, colon))
      return fields.some((field) => equals(field, condition.slice(colon + 1)))
    })
  )
}

function keepLiterals(_: string, value: unknown, { source }: { source?: string }): unknown {
  return source === undefined || typeof value === 'string' ? value : new Literal(source)
}

const lowerAscii = (text: string): string => text.replace(/[A-Z]+/g, (run) => run.toLowerCase())

function textsIn(value: unknown): string[] {
  if (typeof value === 'string') return [value]
  if (value instanceof Literal) return [value.text]
  if (Array.isArray(value)) return value.flatMap(textsIn)
  return Object.entries(value as object).flatMap(([key, field]) => [key, ...textsIn(field)])
}

function fieldsAt(value: unknown, path: string): unknown[] {
  if (typeof value === 'string' || value instanceof Literal || Array.isArray(value)) return []
  return Object.entries(value as object).flatMap(([key, field]) => {
    if (path === key) return [field]
    return path.startsWith(`${key}.`) ? fieldsAt(field, path.slice(key.length + 1)) : []
  })
}

function equals(field: unknown, wanted: string): boolean {
  if (!(field instanceof Literal)) return field === wanted
  return (scaled(field.text) ?? field.text) === (scaled(wanted) ?? wanted)
}

/** A JSON number times 10^100, exactly. Null for any other text. */
function scaled(text: string): bigint | null {
  const [, whole, fraction = '', exponent = '0'] =
    /^(-?(?:0|[1-9]\d*))(?:\.(\d+))?(?:e([+-]?\d+))?$/i.exec(text) ?? []
  if (whole === undefined) return null
  return BigInt(whole + fraction) * 10n ** BigInt(100 + Number(exponent) - fraction.length)
}
