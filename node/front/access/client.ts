// The rights of one client, as the file CLIENTS_FILE lists them.

import {
  type ClientRecord,
  EVERY_SOURCE,
  PATTERN_RIGHTS,
  type PatternRight,
  type Role,
} from '../../../client/contract/files/clients-file.ts'
import { parseTopicPattern, type TopicPattern } from '../../util/topic-pattern.ts'
import type { Usage } from './usage.ts'

const ANSWERS_MAX = 1_000
/** The topic of an id is any text, up to the size of a body. */
const REMEMBERED_LENGTH_MAX = 1_024

export type Rights = Pick<Client, keyof Client>

export class Client {
  readonly name: string
  readonly limits: ClientRecord['limits']
  readonly usage: Usage
  readonly #patterns: Readonly<Record<PatternRight, Patterns>>
  readonly #sources: readonly string[]
  readonly #roles: ReadonlySet<Role>

  constructor(record: Omit<ClientRecord, 'tokens'>, usage: Usage) {
    this.usage = usage
    this.name = record.name
    this.limits = record.limits
    const rights = record.may.includes('forget') ? { ...record, forget: ['**'] } : record
    this.#patterns = Object.fromEntries(
      PATTERN_RIGHTS.map((right) => [right, new Patterns(rights[right])]),
    ) as Record<PatternRight, Patterns>
    this.#sources = record.sources
    const operatesAndReadsAll = record.may.includes('operate') && this.may('read', '**')
    this.#roles = new Set(operatesAndReadsAll ? [...record.may, 'backup'] : record.may)
  }

  has(right: PatternRight | Role): boolean {
    return right in this.#patterns
      ? this.#patterns[right as PatternRight].any
      : this.#roles.has(right as Role)
  }

  may(right: PatternRight, nameOrPattern: string): boolean {
    return this.#patterns[right].cover(nameOrPattern)
  }

  patternsOf(right: PatternRight): readonly string[] {
    return this.#patterns[right].texts
  }

  maySend(source: string): boolean {
    return this.#sources.some(
      (allowed) =>
        allowed === EVERY_SOURCE ||
        source === allowed ||
        source.startsWith(allowed.endsWith('/') ? allowed : `${allowed}/`),
    )
  }
}

class Patterns {
  readonly texts: readonly string[]
  readonly any: boolean
  readonly #all: boolean
  readonly #patterns: readonly TopicPattern[]
  readonly #answers = new Map<string, boolean>()

  constructor(texts: readonly string[]) {
    this.texts = texts
    this.any = texts.length > 0
    this.#all = texts.includes('**')
    this.#patterns = texts.map(parseTopicPattern)
  }

  cover(nameOrPattern: string): boolean {
    if (this.#all) return true
    const known = this.#answers.get(nameOrPattern)
    if (known !== undefined) return known
    const asked = patternOrNull(nameOrPattern)
    const answer = this.#patterns.some((pattern) =>
      asked === null ? pattern.matches(nameOrPattern) : pattern.covers(asked),
    )
    if (nameOrPattern.length > REMEMBERED_LENGTH_MAX) return answer
    if (this.#answers.size >= ANSWERS_MAX) this.#answers.clear()
    this.#answers.set(nameOrPattern, answer)
    return answer
  }
}

function patternOrNull(text: string): TopicPattern | null {
  try {
    return parseTopicPattern(text)
  } catch {
    return null
  }
}
