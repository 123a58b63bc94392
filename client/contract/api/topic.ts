// Checks the names of topics, and the patterns by which events are read.
//
// Both '.' and '/' separate levels, and one leading '/' is part of the name. The check functions
// return null, or a few words that say what is wrong. The node does the matching.

import { NAME_CODE_POINTS_MAX } from './limits.ts'

/** The first level of the topics in which the clients keep the checkpoints of recurring jobs. */
export const CHECKPOINTS_LEVEL = 'sekali-recurring'

/** Each publish checks its topic, and most need not be split for that. */
const PLAIN_TOPIC = /^[\w-]+(?:\.[\w-]+)*$/

/** Levels of a topic or pattern, without the one leading '/'. */
export function topicLevels(topic: string): string[] {
  return (topic.startsWith('/') ? topic.slice(1) : topic).split(/[./]/)
}

/** Says why no event can be published to this topic. */
export function topicFault(topic: string): string | null {
  const fault = nameFault(topic)
  if (fault !== null || PLAIN_TOPIC.test(topic)) return fault
  for (const level of topicLevels(topic)) {
    if (level === '') return 'has an empty level'
    if (isWildcard(level)) return `has a level ${level}, which only a pattern may have`
  }
  return null
}

/** Says why this is no pattern. Every topic is also a pattern. */
export function patternFault(pattern: string): string | null {
  const fault = nameFault(pattern)
  if (fault !== null) return fault
  const levels = topicLevels(pattern)
  for (const [place, level] of levels.entries()) {
    if (level === '') return 'has an empty level'
    if ((level === '**' || level === '>') && place < levels.length - 1) {
      return `has ${level} before its end`
    }
  }
  return null
}

/** True if the string stands for many topics: it has a level '*', '**' or '>'. */
export function isPattern(topic: string): boolean {
  return topicLevels(topic).some(isWildcard)
}

/** The pattern of a topic with all topics below it. Null if the pattern includes those already. */
export function withTopicsBelow(pattern: string): string | null {
  const last = topicLevels(pattern).at(-1)
  return last === '**' || last === '>' ? null : `${pattern}.**`
}

/** True if some topic matches both patterns. */
export function patternsOverlap(one: string, other: string): boolean {
  if (!isPattern(one) && !isPattern(other)) return one === other
  const own = topicLevels(one)
  const others = topicLevels(other)
  // Without a leading '/', only a wildcard at the beginning matches a topic that has one.
  if (one.startsWith('/') !== other.startsWith('/'))
    if (!isWildcard((one.startsWith('/') ? others : own)[0]!)) return false
  for (let place = 0; place < Math.max(own.length, others.length); place += 1) {
    const pair = [own[place], others[place]]
    if (pair.includes('**')) return true
    if (pair.includes(undefined)) return false
    if (pair.includes('>')) return true
    if (!pair.includes('*') && pair[0] !== pair[1]) return false
  }
  return true
}

/** Says why this is no topic or event_id. Its length is counted in code points. */
export function nameFault(name: string): string | null {
  if (name === '') return 'must not be empty'
  return textFault(name)
}

/** Says why this is no source. A source may be empty. */
export function textFault(text: string): string | null {
  if (!text.isWellFormed()) return 'has a lone surrogate'
  if (codePointsExceed(text, NAME_CODE_POINTS_MAX)) {
    return `is longer than ${NAME_CODE_POINTS_MAX} code points`
  }
  return null
}

function isWildcard(level: string): boolean {
  return level === '*' || level === '**' || level === '>'
}

function codePointsExceed(text: string, max: number): boolean {
  if (text.length <= max) return false
  if (text.length > 2 * max) return true
  let count = 0
  for (const _ of text) count += 1
  return count > max
}
