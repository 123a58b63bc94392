// The terms of a search. Each says side by side how it tests an event, in linear time, and how it tests a column.

import { hasEscape } from '../../../client/contract/logs/colours.mjs'
import { LEVELS, type Level } from '../../../client/contract/logs/log-record.mjs'
import {
  fieldAtStartOf,
  foldCase,
  isNumber,
  type Test,
} from '../../../client/contract/query/query.mjs'
import type { EventCursor } from '../formats/command.ts'
import { eventJson } from '../formats/event-json.ts'
import type { Column, ColumnTest, Need } from './column.ts'
import { isEcho, maySpanMembers } from './echo.ts'
import type { EventTexts } from './event-texts.ts'
import { FieldFilter, lastKeyOf, textTest } from './field-filter.ts'
import { Grouping } from './grouping.ts'
import { scalarText } from './json-bytes.ts'
import { valuesUpToCopy } from './line-copy.ts'
import { Needle } from './needle.ts'
import { pathTokensOf } from './path-tokens.ts'
import { PrintedText } from './printed.ts'
import { levelAt, NAMES } from './record-bytes.ts'
import { textTokensOf, valueTokensOf } from './tokens.ts'

export interface Leaf {
  /** Is in the stored bytes of each event for which it holds. */
  readonly needle: Needle | null
  /** Each event for which it holds has this: within a key or value, as a whole value, or as a name of its own. */
  readonly sought?: { readonly as: 'part' | 'value' | 'name'; readonly text: string } | undefined
  /** Each event for which it holds has a number there that is not less (`isLower`) or not greater. */
  readonly bound?: { readonly path: string; readonly isLower: boolean; readonly limit: number }
  holds(event: EventCursor, position: number): boolean
  /** Null if the column does not matter. */
  testOf(column: Column): ColumnTest | null
  /** The test of each column needs at least this. */
  readonly need?: Need | undefined
  /** It holds for the events of these levels. */
  readonly levels?: readonly Level[]
  /** It holds for the events of this group. Its tests then only choose the pages to read. */
  readonly group?: { readonly grouping: Grouping; readonly value: string }
}

/** What an event shows although it is not in its stored bytes, apart from numbers and times. */
const ADDED =
  'position topic event_id timestamp source payload received_at run_at key_from content cloudevent true'
const LEVEL_NAMES = `${LEVELS} ${LEVELS.join().toUpperCase()}`

/** No time or position has such a character, and no id that lacks a column. */
const OF_WORD = /[g-su-y\P{ASCII}]/iu

const isOfPayload = ({ kind, shape }: Column): boolean => shape !== '' || kind === 'opaque'

const UNSURE: ColumnTest = { isUnsure: true }

const echoTestOf = (text: string): ColumnTest | null => (maySpanMembers(text) ? UNSURE : null)

export function fieldLeaf(path: string, test: Test, reading: 'exact' | 'wide'): Leaf {
  const filter = new FieldFilter(path, test, reading)
  const reach = test.is === 'present' ? filter : new FieldFilter(path, () => true, reading)
  const value = test.is === '=' || test.is === 'prefix' ? test.value : ''
  // A number has many spellings.
  const needle = test.is === '=' && isNumber(value) ? null : needleFor(value)
  const need = test.is === '=' ? valueTokensOf(value) : [textTokensOf(value)]
  const mayBeEcho = test.is === 'present' || /^(?:\{|$)/.test(test.value)
  return {
    need: mayBeEcho || value === '' ? undefined : need,
    needle: needle ?? needleFor(lastKeyOf(path)),
    ...hintsOf(path, test),
    holds: ({ bytes, payloadAt, end }) => filter.holds(bytes, payloadAt, end),
    testOf(column) {
      const { kind, shape } = column
      if (kind !== 'opaque' && !reach.holdsFor(shape)) return null
      if (isEcho(column) && test.is !== 'present') return mayBeEcho ? UNSURE : null
      if (kind !== 'opaque')
        return test.is === 'present' ? {} : { passes: filter.passes, need, needle }
      return { isUnsure: true, need: need.map((tokens) => ({ ...tokens, ...pathTokensOf(path) })) }
    },
  }
}

function hintsOf(path: string, test: Test): Pick<Leaf, 'sought' | 'bound'> {
  if (test.is === 'present') return { sought: { as: 'part', text: lastKeyOf(path) } }
  if (test.is === '=') return { sought: { as: 'value', text: test.value } }
  if (test.is === 'prefix') return { sought: { as: 'part', text: test.value } }
  return { bound: { path, isLower: test.is.startsWith('>'), limit: Number(test.value) } }
}

export function nameLeaf(
  kind: keyof typeof NAMES,
  isWanted: (name: string) => boolean,
  hints: Pick<ColumnTest, 'need' | 'needle'> = {},
): Leaf {
  const test: ColumnTest = {
    ...hints,
    passes: (bytes, from, to) => isWanted(scalarText(bytes, from, to)),
  }
  return {
    needle: null,
    holds(event) {
      const name = NAMES[kind](event)
      return name !== undefined && isWanted(name)
    },
    testOf: (column) => (column.kind === kind ? test : null),
  }
}

export function nameTestLeaf(kind: keyof typeof NAMES, test: Test): Leaf {
  const needle = test.is === '=' || test.is === 'prefix' ? needleFor(test.value) : null
  // Names mostly share their words, so these are not worth a probe.
  const need = test.is === '=' && [{ words: [], ids: valueTokensOf(test.value)[0]!.ids }]
  return {
    ...nameLeaf(kind, textTest(test), { needle, ...(need && { need }) }),
    needle,
    sought: nameIn(test),
  }
}

const nameIn = (test: Test): Leaf['sought'] =>
  test.is === '=' ? { as: 'name', text: test.value } : undefined

/** Only ids with words have a column. For any other, each event must be read. */
export function idLeaf(test: Test): Leaf {
  const value = test.is === '=' || test.is === 'prefix' ? test.value : ''
  const isWanted = textTest(test)
  const hasColumn = OF_WORD.test(value)
  const ofColumn = { isUnsure: true, ...(hasColumn && { need: [textTokensOf(value)] }) }
  return {
    needle: needleFor(value),
    sought: nameIn(test),
    holds: (event) => isWanted(event.text(event.eventIdAt, event.sourceAt)),
    testOf: ({ kind }) => (kind === (hasColumn ? 'id' : 'topic') ? ofColumn : null),
  }
}

/** For keys and values. */
export function containsLeaf(text: string, texts: EventTexts): Leaf {
  const test = textTestOf(text, text, texts)
  return {
    needle: test.needle,
    sought: { as: 'part', text },
    holds: texts.having(text),
    testOf: (column) => (isOfPayload(column) ? withKeys(column, test, text) : null),
  }
}

/** Holds wherever this text is in a payload. It spares reading the echoes that lack its words. */
export function echoGuards(text: string, texts: EventTexts): Leaf[] {
  if (!maySpanMembers(text) || hasEscape(text) || text.includes('\\')) return []
  const words = [...new Set(text.match(/[^\s"{}[\],:]+/g)?.flatMap(caselessRuns))]
  return [...new Set([words.at(-1), longestOf(['', ...words])])].flatMap((word) =>
    word
      ? { ...containsLeaf(word, texts), needle: null, sought: undefined, holds: () => true }
      : [],
  )
}

/** For values alone. The copy of a line is parsed only if no other value has the text. */
export function wordLeaf(text: string, values: EventTexts, copy: EventTexts): Leaf {
  const test = textTestOf(text, longestOf(caselessRuns(text)), values)
  const [has, copyHas] = [values.having(text), copy.having(text)]
  const isForLineAsWritten = /[="]/.test(text) || hasEscape(text)
  return {
    need: isForLineAsWritten ? undefined : test.need,
    needle: test.needle,
    sought: { as: 'part', text },
    holds(event, position) {
      const skipped = isForLineAsWritten ? 0 : valuesUpToCopy(event)
      if (has(event, position, skipped)) return true
      return skipped > 0 && has(event, position) && copyHas(event, position)
    },
    testOf(column) {
      if (column.kind === 'copy') return { ...test, isUnsure: !isForLineAsWritten }
      if (isEcho(column)) return isForLineAsWritten ? echoTestOf(text) : null
      // An echo also has the keys of its fields.
      if (text.includes('=') && foldCase(column.shape).includes(foldCase(text))) return UNSURE
      return isOfPayload(column) ? test : null
    },
  }
}

/** A level is printed by its name, whatever the payload calls it. */
export function printedLeaf(part: string, shown: EventTexts): Leaf {
  const isLevel = LEVEL_NAMES.split(/\W/).includes(part)
  const printed = new PrintedText(part)
  const stored = printed.words.filter(
    (word) => !isLevel && !ADDED.includes(word) && !/^[\d:.TZ-]+$/.test(word),
  )
  const words = printed.words.map((word) => shown.having(word))
  const isOneWord = printed.words[0] === part
  const inColumns = stored.find((word) => OF_WORD.test(word))
  const test = inColumns === undefined ? null : textTestOf(inColumns, inColumns, shown)
  return {
    needle: needleFor(stored[0] ?? ''),
    holds(event, position) {
      if (isLevel && levelAt(event) === part.toLowerCase()) return true
      if (!words.every((has) => has(event, position))) return false
      return isOneWord || printed.isIn(eventJson(event, position))
    },
    testOf(column) {
      if (test === null) return column.kind === 'topic' ? UNSURE : null
      const own = withKeys(column, test, inColumns!)
      return own && { ...own, isUnsure: true }
    },
  }
}

/** `filter` is FIELD:PATTERN. Masking is slow, so a first leaf looks for a word of the pattern. */
export function patternLeaves(filter: string): Leaf[] {
  const { rest } = fieldAtStartOf(filter)!
  const value = rest.slice(1)
  const grouping = new Grouping(filter.slice(0, -rest.length), true, value)
  const holds: Leaf['holds'] = (event) => grouping.keysOf(event).some((key) => key.value === value)
  const word = longestOf(value.split(/[^A-Za-z ]+/)).trim()
  const hasWord = { need: [textTokensOf(word)], needle: needleFor(word) }
  return [
    {
      needle: null,
      holds: () => true,
      testOf: (column) => grouping.testOf(column) && (isEcho(column) ? {} : hasWord),
    },
    {
      needle: null,
      holds,
      testOf: (column) => grouping.testOf(column),
      group: { grouping, value },
    },
  ]
}

type TextTest = Required<Omit<ColumnTest, 'isUnsure'>>

/** `sought`: the part of the text that a needle can find. */
function textTestOf(text: string, sought: string, texts: EventTexts): TextTest {
  // JSON itself has quotes, backslashes, and white space in empty objects and arrays.
  const isNeedleEnough = sought === text && !/["\\]/.test(text) && /[^\s[\]{}]/.test(text)
  return {
    passes: texts.inJson(text),
    need: [textTokensOf(text)],
    needle: needleFor(sought),
    isNeedleEnough,
  }
}

function withKeys(column: Column, test: TextTest, text: string): ColumnTest | null {
  const keys = Buffer.from(column.shape)
  if (test.passes(keys, 0, keys.length)) return {}
  return isEcho(column) ? echoTestOf(text) : test
}

export const needleFor = (text: string): Needle | null => (text === '' ? null : new Needle(text))

const longestOf = (texts: readonly string[]): string =>
  texts.reduce((a, b) => (b.length > a.length ? b : a))

/** The parts between the letters beyond ASCII that have another case. A Needle finds each in any case. */
export function caselessRuns(text: string): string[] {
  const runs = ['']
  for (const character of text) {
    const isCased = foldCase(character) !== character || character.toUpperCase() !== character
    if (isCased && character > '\x7f') runs.push('')
    else runs[runs.length - 1] += character
  }
  return runs
}
