// Up to which position rules would forget now, by the clock of this node. For votes and for previews.

import type { Node } from '../../front/api.ts'
import type { Expired, Survey } from '../events/index.ts'
import type { ScopedRule } from './rules.ts'

export type Surveyor = Pick<Node, 'backend' | 'monotonicMs' | 'wallMs'>

export interface Verdict extends Expired {
  /** All its events up to here are forgotten already. */
  readonly from: number
}

/**
 * In the order of `rules`. Each search goes on for at least `searchMs`, and longer than it took to begin.
 *
 * All ages come first, then the sizes from small to large. So a size limit does not count the bytes that
 * a stricter rule is about to forget.
 *
 * `searched`, by scope: it has no event between its watermark and this position.
 */
export async function verdictsOf(
  around: Surveyor,
  rules: readonly ScopedRule[],
  searchMs: number,
  searched: ReadonlyMap<string, number> = new Map(),
): Promise<Verdict[]> {
  const { events } = around.backend
  const survey = events.survey()
  const verdicts = new Map<ScopedRule, Verdict>()
  for (const rule of rules) {
    const from = await events.forgottenTo(rule.scope)
    const start = { to: from, reached: Math.max(from, searched.get(rule.scope.text) ?? 0) }
    verdicts.set(rule, { ...(await byAge(around, survey, rule, start, searchMs)), from })
  }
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
    verdicts.set(rule, { ...aged, ...found })
    survey.assume(rule.scope.text, found.to)
  }
  return [...verdicts.values()]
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
