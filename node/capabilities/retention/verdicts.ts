// Up to which position rules would forget now, by the clock of this node. For votes and for previews.

import type { Node } from '../../front/api.ts'
import type { Expired, Survey } from '../events/index.ts'
import type { ScopedRule } from './rules.ts'
import type { Due } from './sparing.ts'

export type Surveyor = Pick<Node, 'backend' | 'monotonicMs' | 'wallMs'>

/** For each limit: the scope has no event between what is due by it and this position. */
export interface Searched {
  readonly age: number
  readonly size: number
}

export interface Verdict extends Expired {
  /** All its events up to here are forgotten or due already. */
  readonly from: number
  /** By the age limit alone. */
  readonly agedTo: number
  readonly searched: Searched
}

/** A rule that is in force goes on where its last look has ended. */
export interface SurveyedRule extends ScopedRule {
  readonly due?: Due
  readonly searched?: Searched | undefined
}

/**
 * In the order of `rules`. Each search goes on for at least `searchMs`, and longer than it took to begin.
 *
 * All ages come first, then the sizes from small to large. So a size limit does not count the bytes that
 * a stricter rule is about to forget. Nor does it count those that are due, and spared for a group.
 */
export async function verdictsOf(
  around: Surveyor,
  rules: readonly SurveyedRule[],
  searchMs: number,
): Promise<Verdict[]> {
  const survey = around.backend.events.survey()
  const verdicts = new Map<SurveyedRule, Verdict>()
  for (const rule of rules) verdicts.set(rule, await agedVerdict(around, survey, rule, searchMs))
  for (const [{ scope }, { to }] of verdicts) survey.assume(scope.text, to)
  const sized = rules.filter(({ maxBytes }) => maxBytes !== undefined)
  for (const rule of sized.sort((one, other) => one.maxBytes! - other.maxBytes!)) {
    const aged = verdicts.get(rule)!
    const mustWait = [...verdicts].some(
      ([{ scope }, { isAll }]) => !isAll && scope.overlaps(rule.scope),
    )
    const found = mustWait
      ? { ...aged, isAll: false }
      : await bySize(around, survey, rule, aged, searchMs)
    const searched = { ...aged.searched, size: found.to === aged.from ? found.reached : 0 }
    verdicts.set(rule, { ...aged, ...found, searched })
    survey.assume(rule.scope.text, found.to)
  }
  return [...verdicts.values()]
}

/** Dead letters that a size limit has spared grow old later, so the search by age can begin before what is due. */
async function agedVerdict(
  around: Surveyor,
  survey: Survey,
  rule: SurveyedRule,
  searchMs: number,
): Promise<Verdict> {
  const { due, searched: { age, size } = { age: 0, size: 0 } } = rule
  const forgottenTo = await around.backend.events.forgottenTo(rule.scope)
  const agedFrom = Math.max(forgottenTo, due?.agedTo ?? 0)
  const from = Math.max(forgottenTo, due?.to ?? 0)
  const start = { to: agedFrom, reached: Math.max(agedFrom, age) }
  const aged = await byAge(around, survey, rule, start, searchMs)
  const to = Math.max(from, aged.to)
  return {
    ...aged,
    ...{ from, to, agedTo: aged.to, reached: Math.max(to, aged.reached, size) },
    searched: { age: aged.to === agedFrom ? aged.reached : 0, size },
  }
}

export function byAge(
  around: Surveyor,
  survey: Survey,
  { scope, maxAgeSec }: Pick<ScopedRule, 'scope' | 'maxAgeSec'>,
  { to, reached }: Pick<Expired, 'to' | 'reached'>,
  searchMs: number,
): Promise<Expired> {
  const nothing = { to, reached, events: 0, bytes: 0, isAll: true }
  if (maxAgeSec === undefined) return Promise.resolve(nothing)
  const step = ({ reached }: Expired) =>
    survey.tooOld(scope, reached, 1_000 * maxAgeSec, around.wallMs())
  return inSteps(around, nothing, step, searchMs)
}

async function bySize(
  around: Surveyor,
  survey: Survey,
  { scope, maxBytes }: ScopedRule,
  aged: Expired,
  searchMs: number,
): Promise<Expired> {
  const startMs = around.monotonicMs()
  const excess = (await survey.keptBytes(scope, aged.to, maxBytes)) - maxBytes!
  if (excess <= 0) return aged
  const step = ({ reached, bytes }: Expired) =>
    survey.oldest(scope, reached, excess - (bytes - aged.bytes))
  return inSteps(around, aged, step, Math.max(searchMs, around.monotonicMs() - startMs))
}

async function inSteps(
  { monotonicMs }: Surveyor,
  start: Expired,
  step: (soFar: Expired) => Promise<Expired>,
  searchMs: number,
): Promise<Expired> {
  const untilMs = monotonicMs() + searchMs
  let soFar = start
  do {
    const found = await step(soFar)
    soFar = {
      ...found,
      to: Math.max(soFar.to, found.to),
      events: soFar.events + found.events,
      bytes: soFar.bytes + found.bytes,
    }
  } while (!soFar.isAll && monotonicMs() < untilMs)
  return soFar
}
