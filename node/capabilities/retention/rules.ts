// What a rule of retention is, how a change applies to it, and which other rule it overrides.

import { RULE_EXCEPTIONS_MAX } from '../../../client/contract/api/retention.ts'
import { Scope, scopeText } from '../../machine/erasures/scope.ts'
import { TopicPattern } from '../../util/topic-pattern.ts'
import type { ChangeRule, Terms } from './ops.ts'

export const scopeOf = ({ topic, except }: Terms): Scope => new Scope(scopeText(topic, except))

/** Without what else `rule` carries. */
export function termsOf(rule: Terms): Terms {
  const { topic, maxAgeSec, maxBytes, maxIdAgeSec, except, alsoUnfinished } = rule
  return {
    ...{ topic, maxAgeSec, maxBytes, maxIdAgeSec },
    ...(except?.length && { except }),
    ...(alsoUnfinished && { alsoUnfinished }),
  }
}

/** Null if there is no rule afterwards. */
export function changed(before: Terms | null, change: Omit<ChangeRule, 'type'>): Terms | null {
  if (change.remove === true) return null
  const limit = (name: 'maxAgeSec' | 'maxBytes' | 'maxIdAgeSec') =>
    change[name] === undefined ? before?.[name] : (change[name] ?? undefined)
  const except = new Set([...(before?.except ?? []), ...(change.addExcept ?? [])])
  for (const pattern of change.removeExcept ?? []) except.delete(pattern)
  return termsOf({
    topic: change.topic,
    maxAgeSec: limit('maxAgeSec'),
    maxBytes: limit('maxBytes'),
    maxIdAgeSec: limit('maxIdAgeSec'),
    except: [...except].sort(),
    alsoUnfinished: change.alsoUnfinished ?? before?.alsoUnfinished,
  })
}

/** The field that makes this no rule, and why. */
export function faultOf(rule: Terms): { field: string; detail: string } | null {
  const { topic, maxAgeSec, maxBytes, maxIdAgeSec, except = [] } = rule
  if (maxAgeSec === undefined && maxBytes === undefined) {
    return { field: 'max_age_sec', detail: `the rule for ${topic} needs max_age_sec or max_bytes` }
  }
  if (maxIdAgeSec !== undefined && maxIdAgeSec < (maxAgeSec ?? 0)) {
    const detail = `max_id_age_sec (${maxIdAgeSec}) must not be less than max_age_sec (${maxAgeSec})`
    return { field: 'max_id_age_sec', detail }
  }
  if (except.length > RULE_EXCEPTIONS_MAX) {
    return { field: 'except', detail: `a rule can have ${RULE_EXCEPTIONS_MAX} exceptions` }
  }
  const pattern = new TopicPattern(topic)
  for (const text of except) {
    const exception = new TopicPattern(text)
    if (exception.overlaps(pattern) && !exception.covers(pattern)) continue
    const share = exception.covers(pattern) ? 'every' : 'no'
    return { field: 'except', detail: `except: ${text} matches ${share} topic of ${topic}` }
  }
  return null
}

export interface ScopedRule extends Terms {
  readonly scope: Scope
}

/** True if `one` may forget an event or an id that `other` would keep. */
export function overrides(one: ScopedRule, other: ScopedRule): boolean {
  if (one.topic === other.topic || !one.scope.overlaps(other.scope)) return false
  const isLower = (name: 'maxAgeSec' | 'maxIdAgeSec') =>
    (one[name] ?? Number.POSITIVE_INFINITY) < (other[name] ?? Number.POSITIVE_INFINITY)
  if (isLower('maxAgeSec') || isLower('maxIdAgeSec')) return true
  if (one.maxBytes === undefined) return false
  const isLooser = one.maxBytes >= (other.maxBytes ?? Number.POSITIVE_INFINITY)
  return !(isLooser && other.scope.covers(one.scope))
}
