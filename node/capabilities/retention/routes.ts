// The HTTP routes of the rules. retention-machine.ts decides what is forgotten.

import { Hono } from 'hono'
import {
  type ChangeRuleRequest,
  type ChangeRuleResponse,
  changeRuleRequestSchema,
  changeRuleResponseSchema,
  type RetentionAnswer,
  retentionAnswerSchema,
  type SetRetentionRequest,
  setRetentionQuerySchema,
  setRetentionRequestSchema,
} from '../../../client/contract/api/retention.ts'
import { topicLevels } from '../../../client/contract/api/topic.ts'
import { SekaliError } from '../../../client/errors.ts'
import { Audit } from '../../front/access/audit.ts'
import { nextTurn } from '../../front/admission/turns.ts'
import type { Node } from '../../front/api.ts'
import type { Env } from '../../front/http/env.ts'
import { WRITES } from '../../front/http/openapi/operation.ts'
import { json, query, route } from '../../front/http/route.ts'
import { waitUntilFresh } from '../../front/http/wait.ts'
import { Listing, RULES_PER_TURN } from './listing.ts'
import type { Loan } from './loan.ts'
import type { ChangeRule, Terms } from './ops.ts'
import { type RetentionService, refuseFault } from './retention-service.ts'
import { needToChange, patternsToForget } from './rights.ts'
import { splitBy } from './within.ts'

export function retentionRoutes(node: Node, service: RetentionService, loan: Loan) {
  const { machine } = service
  const listing = new Listing(node, machine)
  return new Hono<Env>()
    .put(
      '/retention',
      route('forget', {
        id: 'setRetention',
        isFenced: true,
        summary: 'Say how long events are kept',
        description:
          'The list replaces the old one. Events that a rule no longer allows are forgotten: nobody can read them, ' +
          'but their ids stay, so publishing them again gives `duplicate`, unless the rule has `max_id_age_sec`. This ' +
          'cannot be undone. An age counts from ' +
          '`received_at`. Events go only when more than half of the nodes agree, so one wrong clock deletes nothing. ' +
          'A rule spares the jobs that a consumer group has yet to run, unless it has `also_unfinished`. ' +
          'A client that has the right for only some topics replaces, and gets back, only the rules within those.',
        answer: retentionAnswerSchema,
        problems: [...WRITES, 'limit_reached', 'other_shard'],
      }),
      query(setRetentionQuerySchema, { dry_run: '1' }),
      json(setRetentionRequestSchema, { rules: [{ topic: 'logs.**', max_age_sec: 2_592_000 }] }),
      async (c) => {
        const rules = c.req.valid('json').rules.map(termsIn)
        const caller = c.get('caller')
        const within = patternsToForget(caller)
        refuseTooManyLevels(rules)
        for (const [index, rule] of rules.entries()) {
          caller.need('forget', rule.topic, 'topic', index)
          refuseFault(rule)
          if (index % RULES_PER_TURN === RULES_PER_TURN - 1) await nextTurn()
        }
        if (c.req.valid('query').dry_run !== undefined) {
          const foreseen = rules.map((rule) => machine.withStandingTerms(rule))
          const all = within && [...foreseen, ...splitBy(within, machine.rules).outside]
          service.refuseVoidLimit(all ?? foreseen)
          return c.json<RetentionAnswer>({ rules: await listing.previews(foreseen, all) })
        }
        const audit = new Audit(node, caller, 'set_rules', { ...c.req.valid('json'), within })
        await audit.run(() => service.set(rules, c.get('guard'), within))
        const all = machine.rules
        const { inside } = splitBy(within, all)
        return c.json<RetentionAnswer>({ rules: await listing.shown(inside, all) })
      },
    )
    .post(
      '/retention/change',
      route('forget', {
        id: 'changeRetentionRule',
        isFenced: true,
        summary: 'Set, change or remove one rule',
        description:
          'Limits that the request does not name stay, and `null` removes one. Other rules are untouched, also under ' +
          'concurrent requests. All rules that match a topic apply, so a change is refused if it would leave a limit ' +
          'of a rule without effect. Any change resumes a paused rule. You can safely repeat the request.',
        answer: changeRuleResponseSchema,
        problems: [...WRITES, 'limit_reached', 'other_shard'],
      }),
      query(setRetentionQuerySchema, { dry_run: '1' }),
      json(changeRuleRequestSchema, { topic: 'logs.**', max_bytes: 50_000_000_000 }),
      async (c) => {
        const change = changeIn(c.req.valid('json'))
        needToChange(c.get('caller'), change, machine)
        const audit = new Audit(node, c.get('caller'), 'change_rule', c.req.valid('json'))
        const isDry = c.req.valid('query').dry_run !== undefined
        const { before, after, all } = await (isDry
          ? service.foresee(change)
          : audit.run(() => service.change(change, c.get('guard'))))
        const [shownBefore = null] = await listing.shown(before ? [before] : [], all)
        const [shownAfter = null] = await listing[isDry ? 'previews' : 'shown'](
          after ? [after] : [],
          all,
        )
        return c.json<ChangeRuleResponse>({ before: shownBefore, after: shownAfter })
      },
    )
    .get(
      '/retention',
      route('observe', {
        id: 'getRetention',
        summary: 'How long events are kept',
        answer: retentionAnswerSchema,
        problems: ['rebuilding'],
      }),
      async (c) => {
        await waitUntilFresh(node, { consistency: 'local' })
        const rules = new Map([...machine.rules, ...loan.rules].map((rule) => [rule.topic, rule]))
        return c.json<RetentionAnswer>({ rules: await listing.withSizes([...rules.values()]) })
      },
    )
}

/** A level takes ten times its text in memory, and the rules are compared level by level. */
const EXCEPTION_LEVELS_MAX = 250_000

function refuseTooManyLevels(rules: readonly Terms[]): void {
  let levels = 0
  for (const pattern of rules.flatMap(({ except = [] }) => except)) {
    levels += topicLevels(pattern).length
    if (levels <= EXCEPTION_LEVELS_MAX) continue
    const limit = { name: 'exceptionLevelsMax', value: EXCEPTION_LEVELS_MAX }
    const detail = `the exceptions have more than ${limit.value} levels together`
    throw new SekaliError('invalid_request', detail, { field: 'except', limit })
  }
}

function termsIn(rule: SetRetentionRequest['rules'][number]): Terms {
  const { topic, except, max_age_sec, max_bytes, max_id_age_sec } = rule
  const limits = { maxAgeSec: max_age_sec, maxBytes: max_bytes, maxIdAgeSec: max_id_age_sec }
  return { topic, ...limits, except, alsoUnfinished: rule.also_unfinished }
}

function changeIn(request: ChangeRuleRequest): ChangeRule {
  const { topic, remove, max_age_sec, max_bytes, max_id_age_sec } = request
  return {
    type: 'change',
    ...{ topic, remove, alsoUnfinished: request.also_unfinished },
    ...{ maxAgeSec: max_age_sec, maxBytes: max_bytes, maxIdAgeSec: max_id_age_sec },
    ...{ addExcept: request.add_except, removeExcept: request.remove_except },
  }
}
