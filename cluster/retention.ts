// `sekali retention`: shows the rules that say how long events are kept, or changes one. Before a
// change, it shows what the new rule would forget.

import type { RetentionRule, StandingRule } from '../client/sdk/retention-types.ts'
import { runCommand, UsageError, type ValuesOf } from './args.ts'
import { inEachShard, type ShardCall } from './one-call.ts'

const AGE_UNITS = { m: 60, h: 3_600, d: 86_400 }
const SIZE_UNITS = { kB: 1e3, MB: 1e6, GB: 1e9, TB: 1e12 }

await runCommand('retention', main)

async function main(values: ValuesOf<'retention'>): Promise<number> {
  const { topic, remove, yes } = values
  const rule = ruleOf(values)
  if (topic === undefined) {
    if (rule !== null || remove || yes) throw new UsageError('say which topic')
    return inEachShard(values, async (call) => show(await call.sekali.retention.rules(), call))
  }
  if (remove && rule !== null) throw new UsageError('use either --remove or limits')
  return inEachShard(values, async (call) => {
    const { retention } = call.sekali
    const rules = await retention.rules()
    if (rule === null && !remove)
      return show(
        rules.filter((one) => one.topic === topic),
        call,
      )
    // A node refuses the rules of other shards, which older releases have stored.
    const others = rules
      .filter((one) => one.topic !== topic && call.elsewhere(one.topic) === null)
      .map(limitsOf)
    const wanted = rule === null ? others : [...others, rule]
    if (yes) return show(await retention.setRules(wanted), call)
    if (rule !== null) {
      const [checked] = await retention.setRules([rule], { dryRun: true })
      const { events, bytes, more } = checked!.would_forget!
      const count = `${more ? 'more than ' : ''}${events.toLocaleString('en')} events`
      call.print(`this rule would forget ${count} (${sizeText(bytes)}) now`)
    }
    call.print('nothing was changed; add --yes to change the rule')
    return 0
  })
}

function ruleOf({ topic = '', ...values }: ValuesOf<'retention'>): RetentionRule | null {
  const age = values['max-age']
  const size = values['max-size']
  const idAge = values['max-id-age']
  if (age === undefined && size === undefined && idAge === undefined) return null
  return {
    topic,
    ...(age !== undefined && { max_age_sec: amount('--max-age', age, AGE_UNITS) }),
    ...(size !== undefined && { max_bytes: amount('--max-size', size, SIZE_UNITS) }),
    ...(idAge !== undefined && { max_id_age_sec: amount('--max-id-age', idAge, AGE_UNITS) }),
  }
}

function amount(option: string, text: string, units: Readonly<Record<string, number>>): number {
  const [, number, unit = ''] = /^(\d+(?:\.\d+)?) ?([A-Za-z]+)$/.exec(text) ?? []
  const factor = units[unit]
  if (factor !== undefined) return Math.round(Number(number) * factor)
  const examples = Object.keys(units).map((name) => `5${name}`)
  throw new UsageError(`${option} must be a number with a unit, such as ${examples.join(' or ')}`)
}

function limitsOf(rule: StandingRule): RetentionRule {
  const { topic, max_age_sec, max_bytes, max_id_age_sec } = rule
  return { topic, max_age_sec, max_bytes, max_id_age_sec }
}

function show(rules: readonly StandingRule[], { print, elsewhere }: ShardCall): number {
  if (rules.length === 0) print('no rule: these events are kept for ever')
  for (const rule of rules) {
    const { topic, max_age_sec, max_bytes, max_id_age_sec, kept_bytes, forgotten_to } = rule
    const parts = [
      ...(max_age_sec === undefined ? [] : [`at most ${ageText(max_age_sec)}`]),
      ...(max_bytes === undefined ? [] : [`at most ${sizeText(max_bytes)}`]),
      ...(kept_bytes === undefined ? [] : [`now ${sizeText(kept_bytes)}`]),
      `forgotten up to position ${forgotten_to}`,
      ...(max_id_age_sec === undefined
        ? []
        : [`ids after ${ageText(max_id_age_sec)}, up to position ${rule.ids_forgotten_to}`]),
    ]
    const home = elsewhere(topic)
    if (home !== null) parts.push(`without effect, because the topic belongs to shard ${home}`)
    print(`${topic}: ${parts.join(', ')}`)
  }
  return 0
}

function ageText(seconds: number): string {
  const [unit, factor] = Object.entries(AGE_UNITS).findLast(([, each]) => seconds >= each)!
  return `${Number((seconds / factor).toFixed(1))}${unit}`
}

function sizeText(bytes: number): string {
  const found = Object.entries(SIZE_UNITS).findLast(([, each]) => bytes >= each)
  if (found === undefined) return `${bytes} bytes`
  const [unit, factor] = found
  return `${Number((bytes / factor).toFixed(1))}${unit}`
}
