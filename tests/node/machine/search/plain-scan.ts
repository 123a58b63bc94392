// What a search must return, computed the slow way.

import { digitsOf } from '../../../../client/contract/digits.ts'
import type { Filters } from '../../../../node/machine/search/filters.ts'
import { TopicPattern } from '../../../../node/util/topic-pattern.ts'
import { plainHolds, readEvent, seenBy } from '../../../plain-query.ts'

class Literal {
  readonly text: string
  constructor(text: string) {
    this.text = text
  }
}

const keepLiterals = (_, value, { source }) =>
  source === undefined || typeof value === 'string' ? value : new Literal(source)

const lower = (text: string) => text.replace(/[A-Z]/g, (letter) => letter.toLowerCase())
const isNumber = (text: string) => /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/.test(text)

function textsOf(value): string[] {
  if (typeof value === 'string') return [value]
  if (value instanceof Literal) return [value.text]
  if (Array.isArray(value)) return value.flatMap(textsOf)
  return Object.entries(value).flatMap(([key, inner]) => [key, ...textsOf(inner)])
}

/** Each scalar outside of arrays, with its path. */
function fieldsOf(object, prefix = ''): [string, string | Literal][] {
  return Object.entries(object).flatMap(([key, value]) => {
    if (typeof value === 'string' || value instanceof Literal) return [[prefix + key, value]]
    return Array.isArray(value) ? [] : fieldsOf(value, `${prefix}${key}.`)
  })
}

function equals(value: string | Literal, wanted: string): boolean {
  if (typeof value === 'string') return value === wanted
  return isNumber(wanted) ? digitsOf(value.text) === digitsOf(wanted) : value.text === wanted
}

export function plainEvent(json: Uint8Array) {
  const { position, payload, ...event } = JSON.parse(
    Buffer.from(json).toString(),
    keepLiterals as never,
  )
  const [texts, fields] = [textsOf(payload).map(lower), fieldsOf(payload)]
  const raw = JSON.stringify(payload, (_, value) =>
    value instanceof Literal ? JSON.rawJSON(value.text) : value,
  )
  return { ...event, position: Number(position.text), texts, fields, read: readEvent(event, raw) }
}

export function plainMatch(
  event: ReturnType<typeof plainEvent>,
  filters: Filters & { q?: object },
): boolean {
  const { topic = '**', source = event.source, contains = [], where = [] } = filters
  const { sinceMs = -Infinity, untilMs = Infinity } = filters
  const atMs = Date.parse(event.timestamp)
  return (
    new TopicPattern(topic).matches(event.topic) &&
    source === event.source &&
    (filters.q === undefined || plainHolds(filters.q, event.read)) &&
    sinceMs <= atMs &&
    atMs < untilMs &&
    contains.every((wanted) =>
      event.texts.some((text) => seenBy(wanted, text).includes(lower(wanted))),
    ) &&
    where.every((filter) => {
      const [, path, wanted] = /^([^:]*):(.*)$/s.exec(filter)!
      return event.fields.some(([own, value]) => own === path && equals(value, wanted!))
    })
  )
}
