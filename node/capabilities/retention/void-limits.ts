// All rules that match a topic apply. So a limit is void if another rule has a lower one of the same kind for
// all its topics, and a change that leads to that is refused. A stored pair stays while both limits do.

import { Refusal } from '../../machine/records/contract.ts'
import type { Limits, Terms } from './ops.ts'
import { type ScopedRule, scopeOf } from './rules.ts'

type LimitName = keyof Limits

const TIME_UNITS = { m: 60, h: 3_600, d: 86_400 }
const LIMITS = {
  maxAgeSec: { word: 'age limit', option: '--max-age', units: TIME_UNITS },
  maxBytes: { word: 'size limit', option: '--max-size', units: { kB: 1e3, MB: 1e6, GB: 1e9 } },
  maxIdAgeSec: { word: 'age limit for ids', option: '--max-id-age', units: TIME_UNITS },
} as const satisfies Record<LimitName, unknown>
const NAMES = Object.keys(LIMITS) as LimitName[]

/** `before`: the rules in force. `after`: all rules after the change. */
export function voidLimitRefusal(
  before: readonly ScopedRule[],
  after: readonly (Terms | ScopedRule)[],
): Refusal | null {
  const standing = new Map(before.map((rule) => [rule.topic, rule]))
  const rules = after.map((rule) => ('scope' in rule ? rule : { ...rule, scope: scopeOf(rule) }))
  const isNewlyVoid = (strict: ScopedRule, lax: ScopedRule, name: LimitName): boolean => {
    if (!voids(strict, lax, name)) return false
    const [oldStrict, oldLax] = [standing.get(strict.topic), standing.get(lax.topic)]
    const hasStayed = oldStrict?.[name] === strict[name] && oldLax?.[name] === lax[name]
    return !(hasStayed && voids(oldStrict!, oldLax!, name))
  }
  const changed = rules.filter((rule) => !hasSameLimits(rule, standing.get(rule.topic)))
  for (const strict of rules) {
    const isChanged = changed.includes(strict)
    const pairs = (isChanged ? rules : changed).flatMap((lax) => {
      const name = NAMES.find((name) => isNewlyVoid(strict, lax, name))
      return name === undefined ? [] : [{ lax, name }]
    })
    if (pairs.length > 0) return refusalOf(strict, pairs, isChanged)
  }
  return null
}

function voids(strict: ScopedRule, lax: ScopedRule, name: LimitName): boolean {
  return (strict[name] ?? Infinity) < (lax[name] ?? 0) && strict.scope.covers(lax.scope)
}

function hasSameLimits(rule: ScopedRule, other: ScopedRule | undefined): boolean {
  return rule.scope.text === other?.scope.text && NAMES.every((name) => rule[name] === other[name])
}

function refusalOf(
  strict: ScopedRule,
  pairs: readonly { lax: ScopedRule; name: LimitName }[],
  isChanged: boolean,
): Refusal {
  const { lax, name } = pairs[0]!
  const fault = `the ${LIMITS[name].word} of ${amountOf(lax, name)} for ${lax.topic} would have no effect, because the rule for ${strict.topic} has ${amountOf(strict, name)}, and all rules that match a topic apply`
  const exception = `An exception lifts all limits of the rule for ${strict.topic}, so give ${lax.topic} those that should stay. To make one`
  const remedy = lax.scope.pattern.covers(strict.scope.pattern)
    ? 'Both are for the same topics, so keep only one of them'
    : `${exception}, run this ${isChanged ? 'instead' : 'and then repeat your change'}: ${commandOf(strict, pairs, isChanged)}`
  return new Refusal('invalid_request', `${fault}. ${remedy}`, { field: 'except' })
}

function commandOf(
  strict: ScopedRule,
  pairs: readonly { lax: ScopedRule }[],
  isChanged: boolean,
): string {
  const names = isChanged ? NAMES.filter((name) => strict[name] !== undefined) : []
  const except = [...((isChanged && strict.except) || []), ...pairs.map(({ lax }) => lax.topic)]
  return [
    `sekali retention ${quoted(strict.topic)}`,
    ...names.map((name) => `${LIMITS[name].option} ${amountOf(strict, name)}`),
    ...(isChanged && strict.alsoUnfinished ? ['--also-unfinished'] : []),
    ...except.map((pattern) => `--except ${quoted(pattern)}`),
    '--yes',
  ].join(' ')
}

/** In the largest unit that needs no fraction, or else in the smallest. */
function amountOf(rule: Limits, name: LimitName): string {
  const units = Object.entries(LIMITS[name].units)
  const [unit, factor] = units.findLast(([, each]) => rule[name]! % each === 0) ?? units[0]!
  return `${Number((rule[name]! / factor).toFixed(3))}${unit}`
}

/** For a POSIX shell. */
const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`
