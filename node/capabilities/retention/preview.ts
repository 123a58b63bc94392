// What one rule would forget now, by itself, and what that means for the jobs of consumer groups.

import type { ShownRule } from '../../../client/contract/api/retention.ts'
import type { Node } from '../../front/api.ts'
import { TopicCuts } from '../../machine/erasures/topic-cuts.ts'
import { placeAfter, type SchedulePlace } from '../../machine/formats/schedule-keys.ts'
import type { Visitor } from '../../machine/queries/types.ts'
import type { Consumer } from '../../machine/records/contract.ts'
import { estimateDisk } from './disk-estimate.ts'
import { ReachedSearch } from './reached.ts'
import type { RetentionMachine } from './retention-machine.ts'
import type { ScopedRule } from './rules.ts'
import { type Plan, planOf, spares } from './sparing.ts'
import { type Verdict, verdictsOf } from './verdicts.ts'

const SCHEDULE_STEP_KEYS = 5_000
const STEP_EVENTS = 2_000
const TOPICS_REMEMBERED_MAX = 20_000

type Tally = Record<'events' | 'bytes' | 'dead' | 'unfinished', number> & { isAll: boolean }

export async function previewOf(
  node: Node,
  machine: RetentionMachine,
  rule: ScopedRule,
  untilMs: number,
): Promise<Pick<ShownRule, 'would_forget' | 'waits_for'>> {
  const { scope } = rule
  const leftMs = (): number => untilMs - node.monotonicMs()
  const verdict = (await verdictsOf(node, [rule], leftMs()))[0]!
  const { from, to, agedTo } = verdict
  const groups = machine.consumers.filter(({ pattern }) => scope.pattern.overlaps(pattern))
  const spared = machine.spared.filter(({ pattern }) => spares(rule, pattern))
  const wanted = new Map(spared.map((consumer) => [consumer, to]))
  const reached = await new ReachedSearch(node).upTo(wanted, leftMs())
  const holds = machine.holds(reached.byGroup)
  const plan = planOf({ ...rule, cut: from }, { to, agedTo, idsTo: 0 }, holds)
  const { events, bytes, dead, unfinished, isAll }: Tally =
    groups.length === 0
      ? { ...verdict, dead: 0, unfinished: 0 }
      : await tallyOf(node, plan, groups, verdict, untilMs)
  const { scheduled, isCounted } = await scheduledIn(node, rule, spared, to, untilMs)
  const forgotten = { scope, after: from, to, events, bytes }
  return {
    waits_for: machine.named(plan.waiting),
    would_forget: {
      ...{ to, events, bytes },
      ...(events > 0 && (await estimateDisk(node.backend.events, forgotten))),
      ...(dead > 0 && { dead }),
      ...(unfinished > 0 && { unfinished }),
      ...(scheduled > 0 && { scheduled }),
      more: !(verdict.isAll && reached.isAll && isAll && isCounted),
    },
  }
}

/** The events that the plan would delete. A job counts once for each group that has it. */
async function tallyOf(
  { backend, monotonicMs }: Node,
  { whole, parts }: Plan,
  groups: readonly Consumer[],
  { from, to }: Verdict,
  untilMs: number,
): Promise<Tally> {
  const cuts = new TopicCuts()
  for (const { scope, cut } of [whole, ...parts]) cuts.move(scope.text, cut)
  const tally = { events: 0, bytes: 0, dead: 0, unfinished: 0 }
  const groupsByTopic = new Map<string, Consumer[]>()
  const groupsOf = (topic: string) => groups.filter(({ pattern }) => pattern.matches(topic))
  const event: Visitor['event'] = (cursor, position) => {
    const topic = cursor.text(cursor.topicAt, cursor.eventIdAt)
    if (position > cuts.upTo(topic)) return 'go on'
    tally.events += 1
    tally.bytes += cursor.size
    if (groupsByTopic.size === TOPICS_REMEMBERED_MAX) groupsByTopic.clear()
    for (const group of groupsByTopic.getOrInsertComputed(topic, groupsOf)) {
      const isAhead = group.isAhead(position, cursor.isDeferred ? cursor.runAtMs! : undefined)
      const state = isAhead ? 'unfinished' : group.stateOf(position)
      if (state !== null) tally[state] += 1
    }
    return 'go on'
  }
  const query = { topic: whole.scope.pattern.text, upTo: Math.min(to, cuts.highest) }
  let after: number | null = from
  do {
    const step = { ...query, after, order: 'asc', scanMax: STEP_EVENTS } as const
    after = await backend.events.scan(step, { event })
  } while (after !== null && monotonicMs() < untilMs)
  return { ...tally, isAll: after === null }
}

/** The events that the rule would forget before their time: now, up to `to`, or later by their age. */
async function scheduledIn(
  { backend, monotonicMs }: Node,
  { scope: topics, maxAgeSec = Infinity }: ScopedRule,
  spared: readonly Consumer[],
  to: number,
  untilMs: number,
): Promise<{ scheduled: number; isCounted: boolean }> {
  let scheduled = 0
  let after: SchedulePlace | null = placeAfter(backend.events.dueToMs)
  do {
    const page = await backend.events.schedule({ topics, after, scanMax: SCHEDULE_STEP_KEYS })
    for (const { place, topic, receivedAtMs } of page.events) {
      const [runAtMs, position] = place
      const isDueBefore = position <= to || receivedAtMs + 1_000 * maxAgeSec <= runAtMs
      if (isDueBefore && !spared.some(({ pattern }) => pattern.matches(topic))) scheduled += 1
    }
    after = page.next
  } while (after !== null && monotonicMs() < untilMs)
  return { scheduled, isCounted: after === null }
}
