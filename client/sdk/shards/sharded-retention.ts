// Retention over several shards. An exact first level goes to its shard; a pattern that begins with a
// wildcard, and the id of a CloudEvent, go to all. Shards cannot change in one step: after an error,
// some may have done their part, and repeating the call completes it.

import type { ForgetAnswer, ForgetRequest } from '../../contract/api/retention.ts'
import type { Shards } from '../../contract/api/shards.ts'
import { SekaliError } from '../../errors.ts'
import { checked } from '../base/options.ts'
import { CALL_OPTIONS, type CallOptions } from '../call/connection.ts'
import { isElsewhere } from '../call/failures.ts'
import { inPart } from '../queue/homes.ts'
import { type RetentionCalls, SET_RULES_OPTIONS } from '../retention/retention.ts'
import type {
  ChangedRule,
  ForgetPreview,
  Forgotten,
  PurgeProgress,
  RetentionRule,
  RuleChange,
  SetRulesOptions,
  StandingRule,
} from '../retention/retention-types.ts'
import type { ShardList } from './shard-list.ts'

type Found = NonNullable<ForgetAnswer['results']>[number]

export function shardedRetention(shards: ShardList): RetentionCalls {
  return {
    rules: async (given = {}) => rulesOfShards(shards, checked('rules()', given, CALL_OPTIONS)),
    setRules: async (rules, given = {}) =>
      setRulesInShards(shards, rules, checked('setRules()', given, SET_RULES_OPTIONS)),
    changeRule: async (change, given = {}) =>
      changeRuleInShards(shards, change, checked('changeRule()', given, SET_RULES_OPTIONS)),
    forget: async (what, given = {}) =>
      forgetInShards(shards, what, checked('forget()', given, CALL_OPTIONS)),
    previewForget: async (topic, given = {}) =>
      previewInShards(shards, topic, checked('previewForget()', given, CALL_OPTIONS)),
    purgeProgress: async (earlier = [], given = {}) =>
      progressOfShards(shards, earlier, checked('purgeProgress()', given, CALL_OPTIONS)),
  }
}

/** Leaves out a rule that is stored in a shard where its topic cannot be: it has no effect. */
async function rulesOfShards(shards: ShardList, options: CallOptions): Promise<StandingRule[]> {
  const lists = await inEach(shards, options, async (retention, shard, map) => {
    const rules = await retention.rules(options)
    return rules.filter(({ topic }) => isIn(map, shard, topic)).map((rule) => ({ ...rule, shard }))
  })
  return lists.flat()
}

async function setRulesInShards(
  shards: ShardList,
  rules: readonly RetentionRule[],
  options: SetRulesOptions,
): Promise<StandingRule[]> {
  // rules() lists a rule once for each shard, and programs send that list back.
  const distinct = [...new Map(rules.map((rule) => [JSON.stringify(rule), rule])).values()]
  const lists = await changeInEach(shards, options, async (retention, shard, map) => {
    const own = distinct.filter(({ topic }) => isIn(map, shard, topic))
    return (await retention.setRules(own, options)).map((rule) => ({ ...rule, shard }))
  })
  return lists.flat()
}

async function changeRuleInShards(
  shards: ShardList,
  change: RuleChange,
  options: SetRulesOptions,
): Promise<ChangedRule[]> {
  const lists = await changeInEach(shards, options, async (retention, shard, map) => {
    if (!isIn(map, shard, change.topic)) return null
    return (await retention.changeRule(change, options)).map((rule) => ({ ...rule, shard }))
  })
  return lists.flat()
}

async function forgetInShards(
  shards: ShardList,
  what: ForgetRequest,
  options: CallOptions,
): Promise<Forgotten> {
  const { ids, topic } = what
  if (topic !== undefined && ids === undefined) return forgetTopic(shards, topic, options)
  if (topic === undefined && ids?.length) return forgetIds(shards, ids, options)
  return shards.all[0]!.client.retention.forget(what, options) // The node names the mistake.
}

async function forgetTopic(
  shards: ShardList,
  topic: string,
  options: CallOptions,
): Promise<Forgotten> {
  const parts = await changeInEach(shards, options, async (retention, shard, map) => {
    if (!isIn(map, shard, topic)) return null
    const { forgotten_to = 0 } = await retention.forget({ topic }, options)
    return [{ shard, forgotten_to }]
  })
  const cuts = parts.flat()
  return { topic, ...(cuts.length === 1 && { forgotten_to: cuts[0]!.forgotten_to }), shards: cuts }
}

async function forgetIds(
  shards: ShardList,
  ids: NonNullable<ForgetRequest['ids']>,
  options: CallOptions,
): Promise<Forgotten> {
  const results: Found[] = ids.map((id) => ({ ...id, position: null }))
  await changeInEach(shards, options, async (retention, shard, map) => {
    const own = [...ids.entries()].filter(([, id]) => 'source' in id || isIn(map, shard, id.topic))
    if (own.length === 0) return null
    const answer = await retention.forget({ ids: own.map(([, id]) => id) }, options)
    for (const [i, found] of answer.results!.entries()) {
      if (found.position !== null) results[own[i]![0]] = found
    }
    return answer
  })
  return { results }
}

async function previewInShards(
  shards: ShardList,
  topic: string,
  options: CallOptions,
): Promise<ForgetPreview> {
  const parts = await inEach(shards, options, async (retention, shard, map) =>
    isIn(map, shard, topic) ? retention.previewForget(topic, options) : { topics: [], below: [] },
  )
  return {
    topics: parts.flatMap(({ topics }) => topics),
    below: parts.flatMap(({ below }) => below),
  }
}

async function progressOfShards(
  shards: ShardList,
  earlier: readonly PurgeProgress[],
  options: CallOptions,
): Promise<PurgeProgress[]> {
  const lists = await inEach(shards, options, async (retention, shard) => {
    const own = earlier.filter((one) => one.shard === shard)
    return (await retention.purgeProgress(own, options)).map((one) => ({ ...one, shard }))
  })
  return lists.flat()
}

function isIn(map: Shards, shard: number, topic: string): boolean {
  return (map.of(topic) ?? shard) === shard
}

/** `call` returns null for a shard that it does not concern. */
async function changeInEach<Result>(
  shards: ShardList,
  options: CallOptions & Pick<SetRulesOptions, 'dryRun'>,
  call: (retention: RetentionCalls, shard: number, map: Shards) => Promise<Result | null>,
): Promise<Result[]> {
  let hasChanged = false
  const results = await inEach(shards, options, async (...where) => {
    const result = await call(...where)
    hasChanged ||= result !== null && !options.dryRun
    return result
  }).catch((error) => {
    throw hasChanged ? inPart(error, 'the call has succeeded in other shards') : error
  })
  return results.filter((result) => result !== null)
}

/** Waits for all shards, also if one fails. The error names that shard. */
async function inEach<Result>(
  shards: ShardList,
  options: CallOptions,
  call: (retention: RetentionCalls, shard: number, map: Shards) => Promise<Result>,
): Promise<Result[]> {
  const map = await shards.map(options)
  const calls = shards.all.map(({ client }, shard) => call(client.retention, shard, map))
  return (await Promise.allSettled(calls)).map((outcome, shard) => {
    if (outcome.status === 'fulfilled') return outcome.value
    const error: unknown = outcome.reason
    if (isElsewhere(error)) shards.forget() // An operator has changed SHARD_PLACES.
    if (!(error instanceof SekaliError)) throw error
    const detail = `shard ${shard}: ${error.message}`
    throw new SekaliError(error.code, detail, error.facts, { cause: error })
  })
}
