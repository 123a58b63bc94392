// Groups the dead messages of a consumer group by the patterns of their reasons.

import { setImmediate } from 'node:timers/promises'
import {
  REASON_PATTERNS_MAX,
  type ReasonsAnswer,
} from '../../../../client/contract/api/queue-states.ts'
import { firstLineOf, Masker } from '../../../../client/contract/query/patterns.mjs'
import type { Bundles } from '../replicated/bundles.ts'
import type { Group } from '../replicated/group.ts'

const REASONS_PER_TURN = 2_000

export async function reasonsOf(group: Group, bundles: Bundles): Promise<ReasonsAnswer> {
  const older = group
    .in('dead')
    .map(({ bundle }) => ({ reason: bundles.get(bundle)!.reason ?? '', count: 1 }))
  const masker = new Masker()
  const byPattern = new Map<string, ReasonsAnswer['reasons'][number]>()
  for (const [index, { reason, count }] of [...older, ...group.deadLetters.reasons()].entries()) {
    const pattern = masker.patternOf(firstLineOf(reason))
    const row = byPattern.get(pattern) ?? { pattern, count: 0, example: reason }
    row.count += count
    byPattern.set(pattern, row)
    if ((index + 1) % REASONS_PER_TURN === 0) await setImmediate()
  }
  const reasons = [...byPattern.values()].sort((one, other) => other.count - one.count)
  const others = reasons.splice(REASON_PATTERNS_MAX).reduce((sum, { count }) => sum + count, 0)
  return { reasons, others }
}
