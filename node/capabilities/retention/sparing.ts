// Decides how far a rule may delete, so that it spares the jobs which groups have yet to run.
//
// The votes say what is *due*, whatever the groups need. So the rule's other topics lose exactly what they
// would lose without any group. Each topic is then cut at the lowest hold of its groups.

import { Scope, scopeText } from '../../machine/erasures/scope.ts'
import type { Consumer } from '../../machine/records/contract.ts'
import type { TopicPattern } from '../../util/topic-pattern.ts'
import type { ScopedRule } from './rules.ts'

/** So many groups are named for one rule, those with the oldest jobs first. */
const WAITS_NAMED_MAX = 20

/** Up to which positions the limits of a rule are exceeded. */
export interface Due {
  readonly to: number
  /** By the age limit alone, which spares no dead letter. */
  readonly agedTo: number
  readonly idsTo: number
}

export interface Waiting extends Due {
  /** The groups that keep the rule from `to`, each with the position of the job that does. */
  readonly groups: readonly (readonly [group: number, position: number])[]
}

/** The group has no unfinished job up to `finishedTo`, and no dead letter up to `aliveTo`. */
export interface Hold {
  readonly group: number
  readonly pattern: TopicPattern
  readonly finishedTo: number
  readonly aliveTo: number
}

export interface Cut {
  readonly scope: Scope
  readonly cut: number
  readonly idsCut: number
}

export interface Plan {
  /** For all topics of the rule. */
  readonly whole: Cut
  /** For those of its topics that can go further. */
  readonly parts: readonly Cut[]
  readonly waiting: Waiting | null
}

/** `reachedTo`: up to this position, none of the group's events has yet to become a message. */
export function holdOf(consumer: Consumer, reachedTo: number): Hold {
  const { unfinished, dead } = consumer.oldest()
  const { number: group, pattern } = consumer
  return { group, pattern, finishedTo: Math.min(reachedTo, unfinished - 1), aliveTo: dead - 1 }
}

export function spares(rule: ScopedRule, pattern: TopicPattern): boolean {
  const { scope, alsoUnfinished } = rule
  return !alsoUnfinished && scope.pattern.overlaps(pattern) && !scope.excepts(pattern)
}

/** `rule.cut`: what is deleted already, which no hold brings back. */
export function planOf(rule: ScopedRule & { cut: number }, due: Due, holds: readonly Hold[]): Plan {
  const limitOf = ({ finishedTo, aliveTo }: Hold): number =>
    Math.max(rule.cut, Math.min(finishedTo, Math.max(due.agedTo, aliveTo)))
  const holding = holds
    .filter((hold) => limitOf(hold) < due.to && spares(rule, hold.pattern))
    .sort((one, other) => limitOf(one) - limitOf(other) || one.group - other.group)
  const cutAt = (scope: Scope, cut: number): Cut => ({
    scope,
    cut,
    idsCut: Math.min(cut, due.idsTo),
  })
  const [first] = holding
  if (first === undefined) return { whole: cutAt(rule.scope, due.to), parts: [], waiting: null }

  const whole = cutAt(rule.scope, limitOf(first))
  const parts: Cut[] = []
  const left = [...rule.scope.except]
  const addPart = (pattern: TopicPattern, cut: number): void => {
    if (cut > whole.cut && !left.some((one) => one.covers(pattern)))
      parts.push(cutAt(without(pattern, left), cut))
  }
  for (const hold of holding) {
    // No pattern may spell what two have in common. The rule's own is safe too: all lower holds are left out.
    const isWithin = rule.scope.pattern.covers(hold.pattern)
    addPart(isWithin ? hold.pattern : rule.scope.pattern, limitOf(hold))
    left.push(hold.pattern)
  }
  addPart(rule.scope.pattern, due.to)
  const jobOf = ({ finishedTo, aliveTo }: Hold): number =>
    1 + (aliveTo < due.agedTo ? finishedTo : Math.min(finishedTo, aliveTo))
  const groups = holding.slice(0, WAITS_NAMED_MAX).map((hold) => [hold.group, jobOf(hold)] as const)
  return { whole, parts, waiting: { ...due, agedTo: Math.max(due.agedTo, whole.cut), groups } }
}

function without(pattern: TopicPattern, others: readonly TopicPattern[]): Scope {
  const except = others.filter((other) => other.overlaps(pattern)).map(({ text }) => text)
  return new Scope(scopeText(pattern.text, except))
}
