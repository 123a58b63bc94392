// The commands (ops) that the log stores for retention. New releases must still read old commands, so
// never remove a field (see node/machine/README.md).

import type { ForgetEvents, ForgetTopic } from '../../legacy/erasure-records.ts'
import type { Erasure } from '../../machine/erasures/erasure.ts'
import type { Kept } from '../../machine/erasures/kept.ts'

export type RetentionOp = SetRules | ChangeRule | Vote | Erase | Kept | ForgetTopic | ForgetEvents

export interface Limits {
  readonly maxAgeSec?: number | undefined
  readonly maxBytes?: number | undefined
  /** The ids of forgotten events that are older than this are forgotten, too. */
  readonly maxIdAgeSec?: number | undefined
}

export interface Terms extends Limits {
  readonly topic: string
  /** Log format 3. */
  readonly except?: readonly string[] | undefined
  /** Log format 11. The rule does not wait for consumer groups. */
  readonly alsoUnfinished?: boolean | undefined
}

/** Replaces all rules. One without `except` or `alsoUnfinished` keeps what it has of these. */
export interface SetRules {
  readonly type: 'set'
  readonly rules: readonly Terms[]
  /** Log format 11. Only rules within these patterns are replaced, and `rules` has no others. */
  readonly within?: readonly string[] | undefined
}

/** Log format 3. What is absent stays, and null removes a limit. */
export interface ChangeRule {
  readonly type: 'change'
  readonly topic: string
  readonly maxAgeSec?: number | null | undefined
  readonly maxBytes?: number | null | undefined
  readonly maxIdAgeSec?: number | null | undefined
  readonly addExcept?: readonly string[] | undefined
  readonly removeExcept?: readonly string[] | undefined
  readonly alsoUnfinished?: boolean | undefined
  readonly remove?: boolean | undefined
}

/** Log format 3, in place of `forgetTopic` and `forgetEvents`. */
export interface Erase {
  readonly type: 'erase'
  readonly erasure: Erasure
}

/** Up to which positions one node would forget events and ids, for some rules. */
export interface Vote {
  readonly type: 'vote'
  readonly node: string
  /** How many voters the cluster has, as far as the node knows. */
  readonly members: number
  /** Their names. From log format 3 on, the votes of others are dropped. */
  readonly voters?: readonly string[]
  /** `agedTo` comes with log format 11, for a rule that limits both age and size. */
  readonly votes: readonly (readonly [rule: number, to: number, idsTo: number, agedTo?: number])[]
  /** Log format 11 (reached.ts). A group that is absent has reached nothing. */
  readonly reached?: readonly (readonly [group: number, to: number])[]
}
