// What `by`, `of` and `mask` read, from an event and from columns.

import { MESSAGE_PATHS } from '../../../client/contract/logs/log-record.mjs'
import {
  EXCEPTION_SOURCES,
  exceptionOf,
  firstLineOf,
  patternOf,
  type Source,
  shortened,
} from '../../../client/contract/query/patterns.mjs'
import { fieldAtStartOf, isNumber } from '../../../client/contract/query/query.mjs'
import type { EventCursor } from '../formats/command.ts'
import type { Column, ColumnTest } from './column.ts'
import { FieldFilter, lastKeyOf } from './field-filter.ts'
import { scalarText } from './json-bytes.ts'
import { messageAt, NAMES } from './record-bytes.ts'
import { textTokensOf } from './tokens.ts'

export interface ColumnSource extends Pick<ColumnTest, 'need'> {
  /** The lowest rank that has a text for a row hides all others. */
  readonly rank: number
  /** Undefined if this scalar does not count. */
  read(text: string, isString: boolean): string | undefined
}

export interface Field {
  textsOf(event: EventCursor): string[]
  sourceOf(column: Column): ColumnSource | null
}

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
      if (kind === 'opaque') return { ...ANY, need: [textTokensOf(lastKeyOf(path))] }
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

function firstOf(
  sources: readonly Source[],
  textOf: (event: EventCursor) => string | undefined,
): Field {
  const byShape = new Map<string, ColumnSource>()
  for (const [rank, { path, read }] of sources.entries()) {
    const shape = path.reduceRight((inner, key) => `{${JSON.stringify(key)}:${inner}}`, '""')
    byShape.set(shape, { rank, read: (text, isString) => (isString ? read(text) : undefined) })
  }
  return {
    textsOf: (event) => listOf(textOf(event)),
    sourceOf: ({ kind, shape }) => (kind === 'opaque' ? ANY : (byShape.get(shape) ?? null)),
  }
}

const MESSAGE = firstOf(
  MESSAGE_PATHS.map((path) => ({ path, read: unlessEmpty })),
  messageAt,
)
const EXCEPTION = firstOf(EXCEPTION_SOURCES, (event) =>
  exceptionOf(JSON.parse(event.text(event.payloadAt, event.end))),
)
const SPECIAL = new Map([
  ['message', MESSAGE],
  ['level', nameField('level')],
  ['host', nameField('host')],
  ['topic', nameField('topic')],
  ['source', nameField('source', pathField('source'))],
])

/** Its texts spell finite numbers. */
export const numberField = (written: string): Field =>
  pathField(fieldAtStartOf(written)!.name, (text) =>
    isNumber(text) && Number.isFinite(Number(text)) ? text : undefined,
  )

export interface Key {
  readonly value: string
  readonly example?: string
}

export class Grouping {
  readonly field: Field
  readonly exception: Field | null
  readonly #masks: boolean

  /** `written`: a field as a query names it. */
  constructor(written: string, masks: boolean) {
    this.field = SPECIAL.get(written) ?? pathField(fieldAtStartOf(written)!.name)
    this.exception = masks && this.field === MESSAGE ? EXCEPTION : null
    this.#masks = masks
  }

  keyOf(text: string, exception?: string): Key {
    if (!this.#masks) return { value: shortened(text) }
    return { value: patternOf(text, exception), example: shortened(firstLineOf(text)) }
  }

  keysOf(event: EventCursor): Key[] {
    return [...new Set(this.field.textsOf(event))].map((text) =>
      this.keyOf(text, this.exception?.textsOf(event)[0]),
    )
  }

  testOf(column: Column): ColumnTest | null {
    return this.field.sourceOf(column) ?? this.exception?.sourceOf(column) ?? null
  }
}
