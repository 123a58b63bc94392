// Compiles `q`, `contains` and `where` into one tree, whose leaves each take linear time in a payload.

import { hasEscape } from '../../../client/contract/colours.mjs'
import { LEVELS } from '../../../client/contract/log-record.mjs'
import { foldCase, type Query, type Term, termsOf } from '../../../client/contract/query.mjs'
import type { EventCursor } from '../formats/command.ts'
import { eventJson } from '../formats/event-json.ts'
import { EventTexts } from './event-texts.ts'
import { FieldFilter, textTest } from './field-filter.ts'
import type { Filters } from './filters.ts'
import { copyAsJson, valuesUpToCopy } from './line-copy.ts'
import { Needle } from './needle.ts'
import { PrintedText } from './printed.ts'
import { hostAt, levelAt } from './record-bytes.ts'
import type { Need } from './summary.ts'
import { textTokensOf } from './text-index.ts'
import { hostToken, sourceToken, topicToken } from './tokens.ts'

export interface Leaf {
  /** Is in the stored bytes of each event for which it holds. */
  readonly needle: Needle | null
  /** What the summary of such an event's block has. */
  readonly need: Need
  holds(event: EventCursor, position: number): boolean
}

export type Condition =
  | { readonly type: 'leaf'; readonly leaf: Leaf }
  | { readonly type: 'and' | 'or' | 'not'; readonly of: readonly Condition[] }

/** What an event shows although it is not in its stored bytes, apart from numbers and times. */
const ADDED = 'position topic event_id timestamp source payload received_at cloudevent true'
const LEVEL_NAMES = `${LEVELS} ${LEVELS.join().toUpperCase()}`

export function conditionOf({ contains = [], where = [], query }: Filters): Condition {
  const keysAndValues = new EventTexts({ withKeys: true, fold: 'ascii' })
  const fields = where.map((filter) => {
    const colon = filter.indexOf(':')
    const test = { is: '=', value: filter.slice(colon + 1) } as const
    return fieldLeaf(new FieldFilter(filter.slice(0, colon), test, 'exact'))
  })
  const texts = contains.map((text) =>
    leaf({ needle: needleFor(text), need: textNeed(text), holds: keysAndValues.having(text) }),
  )
  return { type: 'and', of: [...fields, ...(query ? [compiled(query)] : []), ...texts] }
}

function compiled(whole: Query): Condition {
  const hasCase = (text: string): boolean => caselessRuns(text).length > 1
  const beyondAscii = [...termsOf(whole)].some((term) => term.type === 'text' && hasCase(term.text))
  const options = { withKeys: false, fold: beyondAscii ? 'all' : 'ascii' } as const
  const [values, copy] = [new EventTexts(options), new EventTexts(options, copyAsJson)]
  const shown = new EventTexts({ withKeys: true, fold: 'none' }, eventJson)
  const compile = (query: Query): Condition => {
    if ('of' in query) return { type: query.type, of: query.of.map(compile) }
    if (query.type === 'printed') {
      return { type: 'and', of: query.parts.map((part) => printedLeaf(part, shown)) }
    }
    if (query.type !== 'text') return fieldCondition(query)
    const longest = caselessRuns(query.text).reduce((a, b) => (b.length > a.length ? b : a))
    const text = leaf({
      needle: needleFor(longest),
      need: textNeed(query.text),
      holds: inValues(query.text, values, copy),
    })
    return query.or ? { type: 'or', of: [compile(query.or), text] } : text
  }
  return compile(whole)
}

/** The copy of a line is parsed only if no other value has the text. */
function inValues(text: string, values: EventTexts, copy: EventTexts): Leaf['holds'] {
  const has = values.having(text)
  // Such a text asks for the line as it was written.
  if (/[="]/.test(text) || hasEscape(text)) return has
  const copyHas = copy.having(text)
  return (event, position) => {
    const skipped = valuesUpToCopy(event)
    if (has(event, position, skipped)) return true
    return skipped > 0 && has(event, position) && copyHas(event, position)
  }
}

function fieldCondition(term: Exclude<Term, { type: 'text' | 'printed' }>): Condition {
  if (term.type === 'level') {
    const { levels } = term
    const need = { any: levels.map((level) => ({ rank: LEVELS.indexOf(level) })) }
    return leaf({ need, holds: (event) => levels.includes(levelAt(event)!) })
  }
  const { type, test } = term
  if (type === 'field') return fieldLeaf(new FieldFilter(term.path, test, 'wide'))
  const { textOf, tokenOf } = NAMES[type]
  const passes = textTest(test)
  const own = leaf({
    needle: test.is === '=' || test.is === 'prefix' ? needleFor(test.value) : null,
    need: test.is === '=' && test.value !== '' ? { name: tokenOf(Buffer.from(test.value)) } : null,
    holds(event) {
      const text = textOf(event)
      return text !== undefined && passes(text)
    },
  })
  if (type === 'host') return own
  return { type: 'or', of: [own, fieldLeaf(new FieldFilter(type, test, 'wide'))] }
}

const NAMES = {
  host: { textOf: hostAt, tokenOf: hostToken },
  topic: {
    textOf: (event: EventCursor) => event.text(event.topicAt, event.eventIdAt),
    tokenOf: topicToken,
  },
  source: {
    textOf: (event: EventCursor) => event.text(event.sourceAt, event.timestampAt),
    tokenOf: sourceToken,
  },
}

function fieldLeaf(filter: FieldFilter): Condition {
  return leaf({
    needle: needleFor(filter.needle),
    need: filter.tokens
      ? { any: filter.tokens.map((field) => ({ field })) }
      : textNeed(filter.needle),
    holds: ({ bytes, payloadAt, end }) => filter.holds(bytes, payloadAt, end),
  })
}

/** A level is printed by its name, whatever the payload calls it. */
function printedLeaf(part: string, shown: EventTexts): Condition {
  const isLevel = LEVEL_NAMES.split(/\W/).includes(part)
  const printed = new PrintedText(part)
  const stored = printed.words.find((word) => !ADDED.includes(word) && !/^[\d:.TZ-]+$/.test(word))
  const words = printed.words.map((word) => shown.having(word))
  const isOneWord = printed.words[0] === part
  return leaf({
    needle: isLevel ? null : needleFor(stored ?? ''),
    holds(event, position) {
      if (isLevel && levelAt(event) === part.toLowerCase()) return true
      if (!words.every((has) => has(event, position))) return false
      return isOneWord || printed.isIn(eventJson(event, position))
    },
  })
}

function leaf(given: Partial<Leaf> & Pick<Leaf, 'holds'>): Condition {
  return { type: 'leaf', leaf: { needle: null, need: null, ...given } }
}

/** For a text that is in a key or a value of the payload. */
function textNeed(wanted: string): Need {
  const text = textTokensOf(wanted)
  return text && { text }
}

const needleFor = (text: string): Needle | null => (text === '' ? null : new Needle(text))

/** The parts between the letters beyond ASCII that have another case. A Needle finds each in any case. */
function caselessRuns(text: string): string[] {
  const runs = ['']
  for (const character of text) {
    const isCased = foldCase(character) !== character || character.toUpperCase() !== character
    if (isCased && character > '\x7f') runs.push('')
    else runs[runs.length - 1] += character
  }
  return runs
}

export function leavesOf(condition: Condition): Leaf[] {
  return condition.type === 'leaf' ? [condition.leaf] : condition.of.flatMap(leavesOf)
}

export function evaluate(condition: Condition, holds: (leaf: Leaf) => boolean): boolean {
  if (condition.type === 'leaf') return holds(condition.leaf)
  const { type, of } = condition
  if (type === 'not') return !evaluate(of[0]!, holds)
  const decisive = type === 'or'
  for (const inner of of) if (evaluate(inner, holds) === decisive) return decisive
  return !decisive
}

/** False only if it cannot hold. `may` is likewise for a leaf, so it says nothing about a negation. */
export function mayHold(condition: Condition, may: (leaf: Leaf) => boolean): boolean {
  if (condition.type === 'leaf') return may(condition.leaf)
  const { type, of } = condition
  if (type === 'not') return true
  const decisive = type === 'or'
  for (const inner of of) if (mayHold(inner, may) === decisive) return decisive
  return !decisive
}

export function needOf(condition: Condition): Need {
  if (condition.type === 'leaf') return condition.leaf.need
  if (condition.type === 'not') return null
  const needs = condition.of.map(needOf)
  if (condition.type === 'or') return needs.includes(null) ? null : { any: needs }
  return needs.some((need) => need !== null) ? { all: needs } : null
}
