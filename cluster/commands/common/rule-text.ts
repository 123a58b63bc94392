// Reads the limits of `sekali retention`, and describes rules in words. Units are spelled out, because `6m`
// can be read as minutes or as months.

import type { StandingRule } from '../../../client/sdk/retention/retention-types.ts'
import { UsageError } from './args.ts'

const AGE_UNITS = new Map(Object.entries({ m: 60, h: 3_600, d: 86_400 }))
const SIZE_UNITS = new Map(Object.entries({ kB: 1e3, MB: 1e6, GB: 1e9, TB: 1e12 }))
const AGE_WORDS = Object.entries({ second: 1, minute: 60, hour: 3_600, day: 86_400 })

/** Null for `none`, which removes the limit. */
export const secondsIn = (option: string, text: string | undefined): number | null | undefined =>
  amount(option, text, AGE_UNITS, '90m (minutes), 24h or 30d')

export const bytesIn = (option: string, text: string | undefined): number | null | undefined =>
  amount(option, text, SIZE_UNITS, '5000kB, 500MB, 50GB or 1TB')

function amount(
  option: string,
  text: string | undefined,
  units: ReadonlyMap<string, number>,
  examples: string,
): number | null | undefined {
  if (text === undefined) return undefined
  if (text === 'none') return null
  const [, number, unit = ''] = /^(\d+(?:\.\d+)?) ?([A-Za-z]+)$/.exec(text) ?? []
  const factor = units.get(unit)
  if (factor !== undefined) return Math.round(Number(number) * factor)
  throw new UsageError(`${option} must be a number with a unit, such as ${examples}, or none`)
}

export function limitsText(rule: StandingRule | null): string {
  if (rule === null) return 'no rule'
  const { max_age_sec, max_bytes, max_id_age_sec, except, also_unfinished, paused } = rule
  return [
    max_age_sec && `at most ${ageText(max_age_sec)}`,
    max_bytes && `at most ${sizeText(max_bytes)}`,
    max_id_age_sec && `ids for ${ageText(max_id_age_sec)}`,
    except && `except ${except.join(' and ')}`,
    also_unfinished && 'also unfinished jobs',
    paused && 'paused since a restore',
  ]
    .filter(Boolean)
    .join(', ')
}

export function standingText(rule: StandingRule): string {
  const { kept_bytes, forgotten_to, ids_forgotten_to, overrides, overridden_by } = rule
  return [
    limitsText(rule),
    kept_bytes !== undefined && `now ${sizeText(kept_bytes)}`,
    `forgotten up to position ${forgotten_to}`,
    rule.due_to !== undefined && `and up to ${rule.due_to} where no group is waited for`,
    ids_forgotten_to !== undefined && `ids up to position ${ids_forgotten_to}`,
    overrides && `overrides ${overrides.join(' and ')}`,
    overridden_by && `overridden by ${overridden_by.join(' and ')}`,
  ]
    .filter(Boolean)
    .join(', ')
}

/** A line for each group that the rule waits for. */
export function waitsOf({ waits_for = [], spared_bytes }: StandingRule, verb: string): string[] {
  const lines = waits_for.map(
    ({ topic, group, position }) =>
      `${verb} for the job at position ${position} of the group ${group} of ${topic}`,
  )
  if (lines.length === 0 || spared_bytes === undefined) return lines
  const remedy = 'run or discard those jobs, or remove a group that nobody needs (sekali queue)'
  return [...lines, `keeps ${sizeText(spared_bytes)} beyond its limits for that; ${remedy}`]
}

export function warningsOf({ overrides = [], overridden_by = [] }: StandingRule): string[] {
  return [
    ...overrides.map(
      (other) => `it overrides the rule for ${other}: it can forget what that rule keeps`,
    ),
    ...overridden_by.map(
      (other) => `the rule for ${other} overrides it: that rule can forget what this one keeps`,
    ),
    ...(overrides.length + overridden_by.length === 0
      ? []
      : [
          'all rules that match a topic apply; to leave a topic to its own rule, name it with --except in the wider one',
        ]),
  ].map((warning, place, all) => (place < all.length - 1 ? `warning: ${warning}` : warning))
}

/** In the largest unit that needs no rounding. */
function ageText(seconds: number): string {
  const [word, factor] = AGE_WORDS.findLast(([, each]) => seconds % each === 0)!
  const count = seconds / factor
  return `${count.toLocaleString('en')} ${word}${count === 1 ? '' : 's'}`
}

export function sizeText(bytes: number): string {
  const found = [...SIZE_UNITS].findLast(([, each]) => bytes >= each)
  if (found === undefined) return `${bytes} bytes`
  const [unit, factor] = found
  return `${Number((bytes / factor).toFixed(1))} ${unit}`
}
