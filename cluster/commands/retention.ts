// `sekali retention`: shows the rules that say how long events are kept, or changes one. Without --yes, it
// shows the rule before and after, what it would forget, and which other rules it overrides.

import { SekaliError } from '../../client/errors.ts'
import type {
  ChangedRule,
  RuleChange,
  StandingRule,
} from '../../client/sdk/retention/retention-types.ts'
import { CommandError, runCommand, UsageError, type ValuesOf } from './common/args.ts'
import { inEachShard, type ShardCall } from './common/one-call.ts'
import {
  bytesIn,
  limitsText,
  secondsIn,
  sizeText,
  standingText,
  waitsOf,
  warningsOf,
} from './common/rule-text.ts'

await runCommand('retention', main)

async function main(values: ValuesOf<'retention'>): Promise<number> {
  const { topic, remove, resume, yes } = values
  const terms = termsOf(values)
  const hasTerms = Object.values(terms).some((term) => term !== undefined)
  const changes = hasTerms || remove || resume
  if (topic === undefined && (changes || yes)) throw new UsageError('say which topic')
  if (remove && (hasTerms || resume)) throw new UsageError('use either --remove or limits')
  if (topic === undefined || !changes)
    return inEachShard(values, async (call) =>
      show(topic, await call.sekali.retention.rules(), call),
    )
  const wanted = { topic, ...(remove ? { remove } : terms) }
  // If one shard refuses the change, no other may have made it.
  const previews = new Map<number, ChangedRule>()
  await inEachShard(values, async ({ sekali, shard }) => {
    const [preview] = await sekali.retention.changeRule(wanted, { dryRun: true }).catch(explained)
    previews.set(shard, preview!)
    return 0
  })
  return inEachShard(values, (call) => change(wanted, previews.get(call.shard)!, yes, call))
}

function termsOf(values: ValuesOf<'retention'>): Omit<RuleChange, 'topic'> {
  if (values.except?.some((pattern) => pattern.includes(','))) {
    throw new UsageError('--except takes one pattern, without a comma; repeat the option for more')
  }
  const { 'also-unfinished': also, 'spare-unfinished': spare } = values
  if (also && spare) throw new UsageError('use either --also-unfinished or --spare-unfinished')
  return {
    also_unfinished: also || spare ? also : undefined,
    max_age_sec: secondsIn('--max-age', values['max-age']),
    max_bytes: bytesIn('--max-size', values['max-size']),
    max_id_age_sec: secondsIn('--max-id-age', values['max-id-age']),
    add_except: values.except,
    remove_except: values['remove-except'],
  }
}

async function change(
  wanted: RuleChange,
  preview: ChangedRule,
  yes: boolean,
  { sekali, print }: ShardCall,
): Promise<number> {
  const [changed] = !yes
    ? [preview]
    : await sekali.retention.changeRule(wanted, { dryRun: false }).catch(explained)
  const { before, after } = changed!
  print(`before: ${wanted.topic}: ${limitsText(before)}`)
  print(`${yes ? 'now:   ' : 'after: '} ${wanted.topic}: ${limitsText(after)}`)
  if (after?.would_forget !== undefined) {
    const { events, bytes, more, freed_bytes, id_bytes = 0 } = after.would_forget
    const count = `${more ? 'more than ' : ''}${events.toLocaleString('en')} events`
    print(`this rule would forget ${count} (${sizeText(bytes)}) now`)
    const until = after.max_id_age_sec
      ? 'until they expire'
      : 'for ever, unless you add --max-id-age'
    if (freed_bytes !== undefined)
      print(
        `on each node, that frees about ${sizeText(freed_bytes)} of disk; their ids keep about ${sizeText(id_bytes)} ${until}`,
      )
  }
  if (preview.after !== null) for (const line of jobLinesOf(preview.after, yes)) print(line)
  for (const warning of after === null ? [] : warningsOf(after)) print(warning)
  if (!yes) print('nothing was changed; add --yes to change the rule')
  return 0
}

function jobLinesOf(preview: StandingRule, yes: boolean): string[] {
  const { dead, unfinished, scheduled } = preview.would_forget ?? {}
  const it = yes ? 'it will' : 'it would'
  const counts = {
    'dead letters': dead,
    'jobs that have not finished': unfinished,
    'scheduled events before they run': scheduled,
  }
  return [
    ...Object.entries(counts).flatMap(([what, count]) =>
      count ? `${it} forget ${count.toLocaleString('en')} ${what}` : [],
    ),
    ...waitsOf(preview, `${it} wait`),
  ]
}

function explained(error: unknown): never {
  if (!(error instanceof SekaliError) || error.code !== 'not_found') throw error
  throw new CommandError(
    'this node cannot change a single rule: upgrade it, or use the command of its release',
  )
}

function show(topic: string | undefined, all: readonly StandingRule[], call: ShardCall): number {
  const rules = all.filter((rule) => topic === undefined || rule.topic === topic)
  if (all.length === 0) call.print('no rule: these events are kept for ever')
  else if (rules.length === 0) call.print(`no rule for exactly ${topic}; others may apply:`)
  for (const rule of rules.length === 0 ? all : rules) {
    const home = call.elsewhere(rule.topic)
    const note = home === null ? '' : `, without effect, because the topic belongs to shard ${home}`
    call.print(`${rule.topic}: ${standingText(rule)}${note}`)
    for (const line of waitsOf(rule, 'waits')) call.print(`  ${line}`)
  }
  return 0
}
