// What `by`, `of` and `mask` read, from an event and from columns.

import { MESSAGE_PATHS } from '../../../client/contract/logs/log-record.mjs'
import {
  EXCEPTION_SOURCES,
  firstLineOf,
  Masker,
  type Source,
  shortened,
} from '../../../client/contract/query/patterns.mjs'
import { fieldAtStartOf, isNumber } from '../../../client/contract/query/query.mjs'
import type { EventCursor } from '../formats/command.ts'
import type { Column, ColumnTest, Need } from './column.ts'
import { FieldFilter } from './field-filter.ts'
import { scalarText } from './json-bytes.ts'
import { pathTokensOf } from './path-tokens.ts'
import { exceptionAt, messageAt, NAMES } from './record-bytes.ts'

export interface ColumnSource extends Pick<ColumnTest, 'need'> {
  /** The lowest rank that has a text for a row hides all others. */
  readonly rank: number
  /** Only the event can tell what its values mean. */
  readonly needsEvent?: boolean
  /** Undefined if this scalar does not count. */
  read(text: string, isString: boolean): string | undefined
}

export interface Field {
  textsOf(event: EventCursor): string[]
  sourceOf(column: Column): ColumnSource | null
}

/** The key of a longer text is copied, because a slice would keep the whole text alive. */
const SHARED_LENGTH_MAX = 600

const ANY: ColumnSource = { rank: 0, read: (text) => text }

function pathField(
  path: string,
  read: (text: string) => string | undefined = (text) => text,
): Field {
  const found: string[] = []
  const collect = (bytes: Uint8Array, from: number, to: number): false => {
    const text = read(scalarText(bytes, from, to))
    if (text !== undefined) found.push(text)
    return false
  }
  const [walk, reach] = [
    new FieldFilter(path, collect, 'wide'),
    new FieldFilter(path, () => true, 'wide'),
  ]
  return {
    textsOf({ bytes, payloadAt, end }) {
      walk.holds(bytes, payloadAt, end)
      return found.splice(0)
    },
    sourceOf({ kind, shape }) {
      if (kind === 'opaque') return { ...ANY, need: [pathTokensOf(path)] }
      return reach.holdsFor(shape) ? { rank: 0, read } : null
    },
  }
}

const listOf = (text: string | undefined): string[] => (text ? [text] : [])
const unlessEmpty = (text: string): string | undefined => text || undefined

function nameField(name: keyof typeof NAMES, also?: Field): Field {
  return {
    textsOf: (event) => [...listOf(NAMES[name](event)), ...(also?.textsOf(event) ?? [])],
    sourceOf: (column) =>
      column.kind === name ? { rank: 0, read: unlessEmpty } : (also?.sourceOf(column) ?? null),
  }
}

function needOf(paths: readonly (readonly string[])[]): Need {
  const all = paths.map((path) => pathTokensOf(path.join('.')))
  return [...new Map(all.map((tokens) => [tokens.paths![0], tokens])).values()]
}

function firstOf(
  sources: readonly Source[],
  textOf: (event: EventCursor) => string | undefined,
): Field {
  const byShape = new Map<string, ColumnSource>()
  for (const [rank, { path, read }] of sources.entries()) {
    const shape = path.reduceRight((inner, key) => `{${JSON.stringify(key)}:${inner}}`, '""')
    byShape.set(shape, { rank, read: (text, isString) => (isString ? read(text) : undefined) })
  }
  const opaque = { ...ANY, need: needOf(sources.map(({ path }) => path)) }
  return {
    textsOf: (event) => listOf(textOf(event)),
    sourceOf({ kind, shape }) {
      if (kind === 'opaque') return opaque
      // An echo has one line, so it names no exception either.
      return kind === 'echo' ? null : (byShape.get(shape) ?? null)
    },
  }
}

const MESSAGE = firstOf(
  MESSAGE_PATHS.map((path) => ({ path, read: unlessEmpty })),
  messageAt,
)
const EXCEPTION = firstOf(EXCEPTION_SOURCES, exceptionAt)
const SPECIAL = new Map([
  ['message', MESSAGE],
  ['level', nameField('level')],
  ['host', nameField('host')],
  ['topic', nameField('topic')],
  ['source', nameField('source', pathField('source'))],
])

export const isFiniteNumber = (text: string): boolean =>
  isNumber(text) && Number.isFinite(Number(text))

/** Its texts spell finite numbers. Columns do not say which element of an array has a number. */
export function numberField(written: string): Pick<Field, 'sourceOf'> {
  const { name } = fieldAtStartOf(written)!
  const field = pathField(name, (text) => (isFiniteNumber(text) ? text : undefined))
  return {
    sourceOf(column) {
      const source = field.sourceOf(column)
      return source && { ...source, needsEvent: column.shape.includes(':[') }
    },
  }
}

export interface Key {
  readonly value: string
  readonly example?: string
}

export class Grouping {
  readonly field: Field
  readonly exception: Field | null
  /** Unless it is a name with a special meaning. */
  readonly path: string | undefined
  readonly #masker: Masker | null

  /** `written`: a field as a query names it. `sought`: the pattern of a filter. */
  constructor(written: string, masks: boolean, sought?: string) {
    this.path = SPECIAL.has(written) ? undefined : fieldAtStartOf(written)!.name
    this.field = SPECIAL.get(written) ?? pathField(this.path!)
    this.exception = masks && this.field === MESSAGE ? EXCEPTION : null
    this.#masker = masks ? new Masker(sought) : null
  }

  keyOf(text: string, exception?: string): Key {
    const part = this.#masker === null ? shortened(text) : firstLineOf(text)
    const own = text.length > SHARED_LENGTH_MAX ? structuredClone(part) : part
    if (this.#masker === null) return { value: own }
    return { value: this.#masker.patternOf(own, exception), example: shortened(own) }
  }

  keysOf(event: EventCursor): Key[] {
    return [...new Set(this.field.textsOf(event))].map((text) =>
      this.keyOf(text, this.exception?.textsOf(event)[0]),
    )
  }

  testOf(column: Column): ColumnTest | null {
    // The sources of an exception include those of the message.
    return (this.exception ?? this.field).sourceOf(column)
  }
}
