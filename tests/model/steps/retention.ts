// Steps that forget events, set rules, and let time pass.

import * as fc from 'fast-check'
import { checkRest, DAY_SEC, idOf } from '../checks.ts'
import {
  type Limits,
  type Model,
  matches,
  must,
  type Rule,
  type Shard,
  TOPICS,
  voidsLimit,
} from '../model.ts'
import { DAY_MS, type World } from '../world.ts'
import { setMachines } from './faults.ts'
import { type Kinds, kind, oneOf, pattern, pick, picked, topic, wildcard } from './step.ts'

const days = oneOf(10, 30)
const bytes = oneOf(10_000, 50_000, 400_000)
const limits: fc.Arbitrary<Limits> = fc.oneof(
  fc.record({ days }),
  fc.record({ bytes }),
  fc.record({ days, idDays: oneOf(30, 45) }),
  fc.record({ bytes, idDays: oneOf(10, 45) }),
  fc.record({ days, alsoUnfinished: fc.boolean() }),
)

function optionsOf({ alsoUnfinished, ...limits }: Limits): string[] {
  const forms = {
    days: ['--max-age', 'd', 1],
    idDays: ['--max-id-age', 'd', 1],
    bytes: ['--max-size', 'kB', 1_000],
  } as const
  const options = Object.entries(limits).flatMap(([name, value]) => {
    const [option, unit, factor] = forms[name as keyof typeof limits]
    return [option, value === undefined ? 'none' : `${value / factor}${unit}`]
  })
  if (alsoUnfinished === undefined) return options
  return [...options, alsoUnfinished ? '--also-unfinished' : '--spare-unfinished']
}

/** Runs a command that must succeed unless `isRefused`. */
async function run(
  world: World,
  name: 'forget' | 'retention',
  parameters: string[],
  isRefused = false,
): Promise<void> {
  const ran = await world.command(name, parameters)
  must((ran.code !== 0) === isRefused, `${name} has a true exit code`, ran)
}

async function changeRule(
  model: Model,
  world: World,
  pattern: string,
  limits: Limits,
  except: string[] = [],
): Promise<void> {
  const shards = model.shardsOf(pattern)
  const rules = shards.map((shard) => shard.changed(pattern, limits, except))
  const options = [...optionsOf(limits), ...except.flatMap((topic) => ['--except', topic])]
  await run(
    world,
    'retention',
    [pattern, ...(options.length > 0 ? options : ['--resume']), '--yes'],
    rules.includes(null),
  )
  if (rules.includes(null)) return
  for (const [place, rule] of rules.entries()) shards[place]!.state.rules.set(pattern, rule!)
}

/** False if one of the changes is refused in some of their orders, and not in others. */
function areIndependent(
  shard: Shard,
  patterns: readonly string[],
  limits: Limits,
  rules: ReadonlyMap<string, Rule> = shard.state.rules,
): boolean {
  return patterns.every((pattern) => {
    const rule = shard.changed(pattern, limits, [], rules)
    if ((rule === null) !== (shard.changed(pattern, limits) === null)) return false
    const others = patterns.filter((other) => other !== pattern)
    return areIndependent(shard, others, limits, rule ? new Map(rules).set(pattern, rule) : rules)
  })
}

/** The rules of a shard after `PUT /retention`, or null if that must be refused. */
function replaced({ state }: Shard, given: readonly [string, Limits][]): Map<string, Rule> | null {
  const rules = given.map(([pattern, limits]): [string, Rule] => {
    const old = state.rules.get(pattern)
    const { alsoUnfinished = old?.alsoUnfinished } = limits
    const isSame =
      old?.days === limits.days &&
      old?.bytes === limits.bytes &&
      old?.idDays === limits.idDays &&
      !old?.alsoUnfinished === !alsoUnfinished
    const rule = { ...limits, alsoUnfinished, except: old?.except ?? [], isPaused: false }
    return [pattern, old && isSame ? old : rule]
  })
  return voidsLimit(state.rules, new Map(rules)) ? null : new Map(rules)
}

const patternsIn = (model: Model): string[] => [
  ...new Set(model.shards.flatMap(({ state }) => [...state.rules.keys()])),
]
const hasRules = (_: unknown, model: Model): boolean => patternsIn(model).length > 0
const ownersIn = (shard: Shard, topic: string) =>
  shard.owners().filter((event) => event.topic === topic && event.identity === 'kept')
const hasIds = ({ topic }: { topic: string }, model: Model): boolean =>
  ownersIn(model.shardsOf(topic)[0]!, topic).length > 0

const hasHadEvents = (model: Model, pattern: string): boolean =>
  model.shards.some((shard) => shard.matching(pattern).length > 0)

export const RETENTION_STEPS: Kinds = {
  forget: kind({ pattern }, async ({ pattern }, model, world) => {
    await run(world, 'forget', [pattern, '--yes'], !hasHadEvents(model, pattern))
    for (const shard of model.shards) shard.forget(shard.matching(pattern), false)
  }),

  /** The preview counts what a reader gets. */
  previewForget: kind({ pattern }, async ({ pattern }, model, world) => {
    const { topics } = await world.sekali.retention.previewForget(pattern)
    const count = topics.reduce((sum, { events }) => sum + events, 0)
    const events = model.shards.flatMap((shard) => shard.readable(pattern))
    const least = events.filter(({ content }) => content === 'kept').length
    must(least <= count && count <= events.length, 'a preview counts the kept events', {
      topics,
      least,
      most: events.length,
    })
  }),

  forgetIds: kind(
    { topic, pick, count: oneOf(1, 3, 400) },
    async ({ topic, pick, count }, model, world) => {
      const number = model.homes(topic)[0]!
      const shard = model.shards[number]!
      const owners = ownersIn(shard, topic)
      const events = owners
        .slice(pick % owners.length)
        .filter((_, place) => place % 2 === 0)
        .slice(0, count)
      const { results } = await world.sekali.shards[number]!.retention.forget({
        ids: events.map(idOf),
      })
      must(
        events.every(({ position }, place) => results![place]!.position === position),
        'an id is known until it expires',
        results,
      )
      shard.forget(events, true)
    },
    hasIds,
  ),

  /** A job that knows the nodes of one shard only. */
  forgetAtShard: kind(
    { pattern, shard: oneOf(0, 1) },
    async ({ pattern, shard }, model, world) => {
      const { code, output } = await world.command('forget', [pattern, '--yes'], {
        shards: [shard],
      })
      const isDone = code === 0
      must(
        isDone || model.homes(pattern).join() !== String(shard) || !hasHadEvents(model, pattern),
        'forget has a true exit code',
        output,
      )
      if (isDone) for (const each of model.shards) each.forget(each.matching(pattern), false)
    },
    (_, model) => model.shards.length > 1,
  ),

  rule: kind({ pattern, limits }, ({ pattern, limits }, model, world) =>
    changeRule(model, world, pattern, limits),
  ),

  rulesAtOnce: kind(
    { patterns: fc.uniqueArray(pattern, { minLength: 2, maxLength: 3 }), limits },
    async ({ patterns, limits }, model, world) => {
      await Promise.all(patterns.map((pattern) => changeRule(model, world, pattern, limits)))
    },
    ({ patterns, limits }, model) =>
      model.shards.every((shard) => {
        const own = patterns.filter((pattern) => model.shardsOf(pattern).includes(shard))
        return areIndependent(shard, own, limits)
      }),
  ),

  /** Without limits, it resumes a paused rule. */
  changeRule: kind(
    {
      pick,
      limits: fc.oneof(
        limits,
        oneOf<Limits>({}, { days: undefined }, { bytes: undefined }, { idDays: undefined }),
      ),
    },
    ({ pick, limits }, model, world) =>
      changeRule(model, world, picked(patternsIn(model), pick), limits),
    hasRules,
  ),

  except: kind({ wildcard, limits, pick }, ({ wildcard, limits, pick }, model, world) => {
    return changeRule(model, world, wildcard, limits, [
      picked(
        TOPICS.filter((topic) => matches(wildcard, topic)),
        pick,
      ),
    ])
  }),

  removeRule: kind(
    { pick },
    async ({ pick }, model, world) => {
      const pattern = picked(patternsIn(model), pick)
      await run(world, 'retention', [pattern, '--remove', '--yes'])
      for (const { state } of model.shards) state.rules.delete(pattern)
    },
    hasRules,
  ),

  replaceRules: kind(
    {
      rules: fc.uniqueArray(fc.tuple(pattern, limits), {
        maxLength: 3,
        selector: ([pattern]) => pattern,
      }),
    },
    async ({ rules }, model, world) => {
      const seconds = (days?: number) => days && days * DAY_SEC
      const lists = model.shards.map((shard) =>
        replaced(
          shard,
          rules.filter(([pattern]) => model.shardsOf(pattern).includes(shard)),
        ),
      )
      const given = rules.map(([topic, { days, bytes, idDays, alsoUnfinished }]) => ({
        topic,
        max_age_sec: seconds(days),
        max_bytes: bytes,
        max_id_age_sec: seconds(idDays),
        also_unfinished: alsoUnfinished,
      }))
      const error = await world.sekali.retention.setRules(given).then(
        () => null,
        (cause) => cause,
      )
      const isRight = lists.includes(null) ? error?.code === 'invalid_request' : error === null
      must(isRight, 'a limit without effect is refused, and no other', String(error))
      for (const [number, list] of lists.entries())
        if (list) model.shards[number]!.state = { ...model.shards[number]!.state, rules: list }
    },
  ),

  /** Changes nothing, which the checks after the step see. */
  preview: kind({ pattern, days }, ({ pattern, days }, model, world) => {
    const isRefused = model.shardsOf(pattern).some((shard) => !shard.changed(pattern, { days }))
    return run(world, 'retention', [pattern, ...optionsOf({ days })], isRefused)
  }),

  timePasses: kind({ days: oneOf(7, 24, 50) }, async ({ days }, model, world) => {
    world.offsetMs += days * DAY_MS
    for (const shard of model.shards) shard.day += days
    await setMachines(model, world)
  }),

  rest: kind({}, (_, model, world) => checkRest(model, world)),
}
