// The rules that stay when a client replaces only those within the patterns of its right. The state
// machine decides that, so no concurrent change of another rule is undone.

import { RETENTION_RULES_MAX } from '../../../client/contract/api/retention.ts'
import { Refusal } from '../../machine/records/contract.ts'
import { TopicPattern } from '../../util/topic-pattern.ts'
import type { SetRules, Terms } from './ops.ts'
import type { ScopedRule } from './rules.ts'

/** Without patterns, all rules are inside. Exceptions do not bring a wider rule inside. */
export function splitBy<Rule extends ScopedRule>(
  within: readonly string[] | undefined,
  rules: readonly Rule[],
): { inside: readonly Rule[]; outside: readonly Rule[] } {
  if (within === undefined) return { inside: rules, outside: [] }
  const patterns = within.map((text) => new TopicPattern(text))
  const { inside = [], outside = [] } = Object.groupBy(rules, ({ scope }) =>
    patterns.some((pattern) => pattern.covers(scope.pattern)) ? 'inside' : 'outside',
  )
  return { inside, outside }
}

/** All rules after the op. */
export function listAfter(
  { rules, within }: SetRules,
  standing: readonly ScopedRule[],
): readonly Terms[] | Refusal {
  if (within === undefined) return rules
  const { outside } = splitBy(within, standing)
  if (rules.length + outside.length <= RETENTION_RULES_MAX) return [...rules, ...outside]
  const detail = `with those of other topics, there would be more than ${RETENTION_RULES_MAX} rules`
  return new Refusal('invalid_request', detail, { field: 'rules' })
}
