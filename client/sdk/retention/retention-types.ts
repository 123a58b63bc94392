// What the calls of retention take and return, for one cluster and for several shards.

import type { PurgeAnswer } from '../../contract/api/purge.ts'
import type {
  ChangeRuleRequest,
  ChangeRuleResponse,
  ForgetAnswer,
  ForgetPreviewPage,
  RetentionAnswer,
  SetRetentionRequest,
} from '../../contract/api/retention.ts'
import type { CallOptions } from '../call/connection.ts'

export type RetentionRule = SetRetentionRequest['rules'][number]
/** With several shards, a rule is listed once for each `shard` that has it. */
export type StandingRule = RetentionAnswer['rules'][number] & { readonly shard?: number }

export type RuleChange = ChangeRuleRequest
/** A rule before and after a change, in one `shard` if there are several. Null means no rule. */
export type ChangedRule = ChangeRuleResponse & { readonly shard?: number }

/** With several shards, `shards` has the cut of each, and `forgotten_to` only that of a single one. */
export type Forgotten = ForgetAnswer & {
  readonly shards?: readonly { readonly shard: number; readonly forgotten_to: number }[]
}

/** The topics that an erasure would cover, and those below them, with the events that they have. */
export type ForgetPreview = Omit<ForgetPreviewPage, 'next'>

/** How far the members have deleted erased content from their files, in one `shard` if there are several. */
export type PurgeProgress = PurgeAnswer & { readonly shard?: number }

export interface SetRulesOptions extends CallOptions {
  /** Changes nothing. `would_forget` says what each rule would forget now. */
  readonly dryRun?: boolean
}
