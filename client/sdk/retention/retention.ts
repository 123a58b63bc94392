// Says how long the cluster keeps events, and lets it forget some at once. All calls can be repeated
// safely, so the client repeats them until a node answers.

import { purgeAnswerSchema } from '../../contract/api/purge.ts'
import {
  changeRuleResponseSchema,
  type ForgetRequest,
  forgetAnswerSchema,
  forgetPreviewSchema,
  retentionAnswerSchema,
} from '../../contract/api/retention.ts'
import { checked, flag, type Rules } from '../base/options.ts'
import { CALL_OPTIONS, type CallOptions, type Connection, type Query } from '../call/connection.ts'
import type {
  ChangedRule,
  ForgetPreview,
  Forgotten,
  PurgeProgress,
  RetentionRule,
  RuleChange,
  SetRulesOptions,
  StandingRule,
} from './retention-types.ts'

export const SET_RULES_OPTIONS: Rules<SetRulesOptions> = { ...CALL_OPTIONS, dryRun: flag }

export class Retention {
  readonly #connection: Connection

  constructor(connection: Connection) {
    this.#connection = connection
  }

  /**
   * @example
   * ```ts
   * const rules = await sekali.retention.rules()
   * ```
   */
  async rules(given: CallOptions = {}): Promise<StandingRule[]> {
    const options = checked('rules()', given, CALL_OPTIONS)
    const wanted = { span: this.#connection.span(options), scope: '**' }
    return (await this.#connection.ask('GET /retention', retentionAnswerSchema, wanted)).rules
  }

  /**
   * Replaces all rules. Events that a rule no longer allows are forgotten for good.
   *
   * @example
   * ```ts
   * await sekali.retention.setRules([{ topic: 'logs.**', max_age_sec: 30 * 86_400 }])
   * ```
   */
  async setRules(
    rules: readonly RetentionRule[],
    given: SetRulesOptions = {},
  ): Promise<StandingRule[]> {
    const { dryRun, ...options } = checked('setRules()', given, SET_RULES_OPTIONS)
    const wanted = {
      query: { dry_run: dryRun === true ? 1 : undefined },
      body: { rules },
      scope: '**',
      span: this.#connection.span(options),
    }
    return (await this.#connection.ask('PUT /retention', retentionAnswerSchema, wanted)).rules
  }

  /**
   * Sets, changes or removes one rule. Limits that are not named stay, and `null` removes one. Other
   * rules are untouched, also if somebody changes them at the same time. Returns one item for each shard.
   *
   * @example
   * ```ts
   * await sekali.retention.changeRule({ topic: '**', max_age_sec: 86_400, add_except: ['audit.**'] })
   * ```
   */
  async changeRule(change: RuleChange, given: SetRulesOptions = {}): Promise<ChangedRule[]> {
    const { dryRun, ...options } = checked('changeRule()', given, SET_RULES_OPTIONS)
    const wanted = {
      query: { dry_run: dryRun === true ? 1 : undefined },
      body: change,
      scope: change.topic,
      span: this.#connection.span(options),
    }
    return [await this.#connection.ask('POST /retention/change', changeRuleResponseSchema, wanted)]
  }

  /**
   * Forgets single events, or all events that a topic or pattern has now. Their ids stay, so
   * publishing them again gives `duplicate`.
   *
   * @example
   * ```ts
   * await sekali.retention.forget({ ids: [{ topic: 'orders', event_id: 'o-1' }] })
   * await sekali.retention.forget({ topic: 'customers.4711' })
   * ```
   */
  async forget(what: ForgetRequest, given: CallOptions = {}): Promise<Forgotten> {
    const options = checked('forget()', given, CALL_OPTIONS)
    const span = this.#connection.span(options)
    // The id of a CloudEvent has no topic, so the event can be in any shard.
    const hasCloudEvents = what.ids?.some((id) => 'source' in id) ?? false
    const scope = hasCloudEvents ? '**' : what.topic
    const wanted = { body: what, span, scope }
    return this.#connection.ask('POST /forget', forgetAnswerSchema, wanted)
  }

  /**
   * Counts what `forget({ topic })` would forget, by topic, and what it would leave in the topics below.
   *
   * @example
   * ```ts
   * const { topics, below } = await sekali.retention.previewForget('customers.4711')
   * ```
   */
  async previewForget(topic: string, given: CallOptions = {}): Promise<ForgetPreview> {
    const options = checked('previewForget()', given, CALL_OPTIONS)
    const preview: ForgetPreview = { topics: [], below: [] }
    let after: string | null | undefined
    do {
      const query: Query = { topic, after }
      const wanted = { query, scope: topic, span: this.#connection.span(options) }
      const page = await this.#connection.ask('GET /forget/preview', forgetPreviewSchema, wanted)
      preview.topics.push(...page.topics)
      preview.below.push(...page.below)
      after = page.next
    } while (after !== null)
    return preview
  }

  /**
   * Hurries the members, and says how far each has deleted erased content from its files. Returns one item for
   * each shard. Pass the last result to ask about the same erasures again.
   *
   * @example
   * ```ts
   * const first = await sekali.retention.purgeProgress()
   * const later = await sekali.retention.purgeProgress(first)
   * ```
   */
  async purgeProgress(
    earlier: readonly PurgeProgress[] = [],
    given: CallOptions = {},
  ): Promise<PurgeProgress[]> {
    const options = checked('purgeProgress()', given, CALL_OPTIONS)
    const body = { index: earlier[0]?.index }
    const wanted = { body, scope: '**', span: this.#connection.span(options) }
    return [await this.#connection.ask('POST /purge', purgeAnswerSchema, wanted)]
  }
}

export type RetentionCalls = Pick<Retention, keyof Retention>
