// Random queries, each with what it means according to docs/guides/search.md: a naive reading of parsed events, which
// shares neither the parser nor the matching with the product.

import * as fc from 'fast-check'
import { digitsOf } from '../client/contract/digits.ts'
import { hostOf, LEVELS, levelOf } from '../client/contract/logs/log-record.mjs'

class Literal {
  constructor(text) {
    this.text = text
  }
}

const keepLiterals = (_, value, { source }) =>
  source === undefined || typeof value === 'string' ? value : new Literal(source)

const isScalar = (value) => typeof value === 'string' || value instanceof Literal
const isObject = (value) => !isScalar(value) && !Array.isArray(value)
const textOf = (scalar) => scalar.text ?? scalar
const isNumber = (text) => /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/.test(text)
const PLACES = ['attributes', 'resource', 'data', 'fields']

/** Each value with its path, also objects and arrays. An element has the path of its array. */
function valuesIn(value, path = null) {
  if (isScalar(value)) return [[path, value]]
  const inner = Array.isArray(value)
    ? value.flatMap((element) => valuesIn(element, path))
    : Object.entries(value).flatMap(([key, one]) =>
        valuesIn(one, path === null ? key : `${path}.${key}`),
      )
  return path === null ? inner : [[path, value], ...inner]
}

/** A text sees colour codes only if it asks for one. */
export const seenBy = (wanted: string, text: string): string =>
  wanted.includes('\x1b')
    ? text
    : text.replaceAll(new RegExp(`(${'\x1b'}|\\\\u001[bB])\\[[0-9;:]*[mK]`, 'g'), '')

/** Without the keys in the copy of a line. It knows only bare lines of JSON. */
function withCopyParsed(payload) {
  const [name] = Object.keys(payload)
  const fields = { line: payload, body: payload.fields }[name]
  try {
    const copy = JSON.parse(payload[name], keepLiterals as never)
    const isExtracted = isObject(copy) && Object.keys(copy).every((key) => key in fields)
    return fields && isExtracted ? { ...payload, [name]: copy } : payload
  } catch {
    return payload
  }
}

/** `json` is the text of the payload. */
export function readEvent({ topic, source = '' }, json: string) {
  const [payload, parsed] = [JSON.parse(json, keepLiterals as never), JSON.parse(json)]
  const places = PLACES.filter((place) => place in payload && isObject(payload[place]))
  const inPlaces = places.flatMap((place) => valuesIn(payload[place]))
  const outside = Object.entries(payload).filter(([key]) => !places.includes(key))
  const [level, host] = [levelOf(parsed), hostOf(parsed, source)]
  const listed = [...valuesIn(Object.fromEntries(outside)), ...inPlaces]
    .filter(([path, value]) => isScalar(value) && !['', 'level', 'host'].includes(path))
    .map(([path, value]) => [path, textOf(value)])
  const own = Object.entries({ topic, source, level, host }).filter(([, value]) => value)
  return {
    ...{ topic, source, level, host },
    values: [...valuesIn(payload), ...inPlaces],
    said: valuesIn(withCopyParsed(payload)),
    listed: [...own, ...listed],
  }
}

/** What GET /fields must give, if it neither samples nor cuts a list. */
export function plainFields(events) {
  const commonest = (lists) =>
    [
      ...Map.groupBy(
        lists.flatMap((list) => [...new Set(list)]),
        (key) => key,
      ),
    ]
      .map(([key, all]) => ({ key, count: all.length }))
      .sort((one, other) => other.count - one.count || (one.key < other.key ? -1 : 1))
  const valuesOf = (name) =>
    events.map(({ listed }) => listed.filter(([own]) => own === name).map(([, value]) => value))
  return commonest(events.map(({ listed }) => listed.map(([name]) => name))).map(
    ({ key, count }) => ({
      ...{ name: key, count },
      values: commonest(valuesOf(key)).map(({ key: value, count }) => ({ value, count })),
    }),
  )
}

const COMPARISONS = {
  '<': (a, b) => a < b,
  '<=': (a, b) => a <= b,
  '>': (a, b) => a > b,
  '>=': (a, b) => a >= b,
}

function passes({ is, value: wanted }, value) {
  if (is === '*') return true
  if (!isScalar(value)) return false
  const text = textOf(value)
  if (is === 'prefix') return text.startsWith(wanted)
  if (is !== '=') return isNumber(text) && COMPARISONS[is](Number(text), Number(wanted))
  const asNumbers = value instanceof Literal && isNumber(text) && isNumber(wanted)
  return asNumbers ? digitsOf(text) === digitsOf(wanted) : text === wanted
}

export function plainHolds(query, event): boolean {
  const { all, any, not, text, level, name, test } = query
  if (all) return all.every((inner) => plainHolds(inner, event))
  if (any) return any.some((inner) => plainHolds(inner, event))
  if (not) return !plainHolds(not, event)
  if (query.pair) {
    const [path, value] = query.pair
    const either = [{ text: `${path}=${value}` }, { path, test: { is: '=', value } }]
    return plainHolds({ any: either }, event)
  }
  if (text) {
    const has = (value) => seenBy(text, textOf(value)).toLowerCase().includes(text.toLowerCase())
    const values = /[="]/.test(text) ? event.values : event.said
    return values.some(([, value]) => isScalar(value) && has(value))
  }
  if (level) {
    const [own, wanted] = [event.level, level].map((one) => LEVELS.indexOf(one))
    return own !== -1 && (COMPARISONS[query.is]?.(own, wanted) ?? own === wanted)
  }
  const path = name ?? query.path
  const inPayload = event.values.some(([own, value]) => own === path && passes(test, value))
  if (name === undefined) return inPayload
  const own = event[name] ?? null
  const isOwn = own !== null && (test.is === '*' ? own !== '' : passes(test, own))
  return isOwn || (name !== 'host' && inPayload)
}

const quoted = (text) => `"${text.replace(/["\\]/g, '\\$&')}"`
const word = (text) =>
  /^(?!(OR|AND|NOT)$)[\p{L}\d][\p{L}\d./]*$/u.test(text) ? text : quoted(text)

export function queryText(query): string {
  const { all, any, not, text, level, name, path, test } = query
  const inner = (one) => (one.any || (one.all && !any) ? `(${queryText(one)})` : queryText(one))
  if (all || any) return (all ?? any).map(inner).join(any ? ' OR ' : query.word)
  if (not) return (/^[\d-]/.test(inner(not)) ? 'NOT ' : query.word) + inner(not)
  if (query.pair) return query.pair.join('=')
  if (text) return word(text)
  if (level) return `level:${query.is}${level}`
  const isBare = /^[a-z][\w.]*$/.test(path) && !['level', 'host', 'topic', 'source'].includes(path)
  const value = { '*': '*', '=': word(test.value), prefix: `${word(test.value)}*` }[test.is]
  return `${name ?? (isBare ? path : quoted(path))}:${value ?? test.is + test.value}`
}

/** From the words that the events of a test have, or just miss. */
export function queries({ texts, paths, values, names }) {
  const of = (items) => fc.constantFrom(...items)
  const test = (all) =>
    fc.oneof(
      { weight: 4, arbitrary: fc.record({ is: of(['=', '=', 'prefix', '*']), value: of(all) }) },
      fc.record({ is: of(Object.keys(COMPARISONS)), value: of(['1', '0.01', '-1', '5e2']) }),
    )
  const bare = (all, form) => of(all.filter((one) => form.test(one)))
  const term = fc.oneof(
    fc.record({
      pair: fc.tuple(bare(paths, /^(?!level|host)[a-z][\w.]*$/), bare(values, /^[\w.:]+$/)),
    }),
    fc.record({ text: of(texts.filter(Boolean)) }),
    fc.record({ path: of(paths.filter(Boolean)), test: test(values) }),
    fc.record({ path: of(paths.filter(Boolean)), test: test(values) }),
    fc.record({ level: of(LEVELS), is: of(['', '', ...Object.keys(COMPARISONS)]) }),
    fc.record({ name: of(['host', 'topic', 'source']), test: test(names) }),
  )
  const over = (inner) => {
    const list = fc.array(inner, { minLength: 2, maxLength: 3 })
    return fc.oneof(
      inner,
      fc.record({ any: list }),
      fc.record({ all: list, word: of([' ', '  ', ' AND ']) }),
      fc.record({ not: inner, word: of(['-', 'NOT ']) }),
    )
  }
  return over(over(term))
}
