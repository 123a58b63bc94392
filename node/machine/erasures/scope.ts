// The topics that a rule is about: a topic or pattern, without those that its exceptions match.
//
// Watermarks and the purge's progress are stored under the text of a scope. So a rule whose exceptions
// change gets a watermark of its own, and the old one keeps its meaning.

import { TopicPattern } from '../../util/topic-pattern.ts'

/** No pattern contains this, because it would be an empty level. */
const SEPARATOR = '..'

export type TopicMatcher = Pick<Scope, 'text' | 'exact' | 'matchesAll' | 'matches'>

export function scopeText(topic: string, except: readonly string[] = []): string {
  return [topic, ...[...new Set(except)].sort()].join(SEPARATOR)
}

export const hasExceptions = (text: string): boolean => text.includes(SEPARATOR)

export class Scope {
  readonly text: string
  readonly pattern: TopicPattern
  readonly except: readonly TopicPattern[]
  readonly exact: boolean
  readonly matchesAll: boolean

  constructor(text: string) {
    const [pattern, ...except] = text.split(SEPARATOR).map((part) => new TopicPattern(part))
    this.text = text
    this.pattern = pattern!
    this.except = except
    this.exact = this.pattern.exact && except.length === 0
    this.matchesAll = this.pattern.matchesAll && except.length === 0
  }

  matches(topic: string): boolean {
    return this.pattern.matches(topic) && !this.except.some((one) => one.matches(topic))
  }

  /** True only if every topic of `other` is in this scope. */
  covers(other: Scope): boolean {
    const leavesOut = (own: TopicPattern) => own.overlaps(other.pattern) && !other.excepts(own)
    return this.pattern.covers(other.pattern) && !this.except.some(leavesOut)
  }

  /** False only if no topic is in both. */
  overlaps(other: Scope): boolean {
    if (!this.pattern.overlaps(other.pattern)) return false
    return !this.excepts(other.pattern) && !other.excepts(this.pattern)
  }

  /** True if one exception has all topics of the pattern. */
  excepts(pattern: TopicPattern): boolean {
    return this.except.some((one) => one.covers(pattern))
  }
}
