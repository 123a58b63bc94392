// How far several watermarks together cover a scope. `** except a` and `a` cover `**`, although neither does alone.

import type { TopicPattern } from '../../util/topic-pattern.ts'
import type { Scope } from './scope.ts'

export type Watermark = readonly [scope: Scope, to: number]

/** Every topic of the scope has a watermark at this position or later. The result may be too low, never too high. */
export function coveredTo(scope: Scope, watermarks: readonly Watermark[]): number {
  const known = new Map<string, number>()
  const ofPattern = (pattern: TopicPattern): number =>
    known.getOrInsertComputed(pattern.text, () => {
      let highest = 0
      for (const [wider, to] of watermarks) {
        if (to <= highest || !wider.pattern.covers(pattern)) continue
        const holes = wider.except.filter((hole) => hole.overlaps(pattern) && !scope.excepts(hole))
        // Each step of the recursion has a narrower pattern, so it ends.
        const filledTo = holes.map((hole) =>
          pattern.covers(hole) && !hole.covers(pattern) ? ofPattern(hole) : 0,
        )
        highest = Math.max(highest, Math.min(to, ...filledTo))
      }
      return highest
    })
  return ofPattern(scope.pattern)
}
