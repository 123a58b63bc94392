// The text of `sekali start`: who leads, how many events per second there are, which node lags, and
// whether all nodes store the same. The text is made from the last two answers of the nodes.

import type { Stats } from '../../client/contract/api/state.ts'
import { grouped, percent, table } from '../commands/common/format.ts'

/** What the nodes have said at one moment. */
export interface Look {
  readonly atMs: number
  /** In the order of the ids. Null if the node did not answer. */
  readonly stats: ReadonlyMap<string, Stats | null>
  /** For each node, what to show if it did not answer: `restarting`, `refused` and so on. */
  readonly states: ReadonlyMap<string, string>
  /** Whether all nodes store the same events. */
  readonly comparison: string
}

/** One line, for logs and pipes. */
export function summaryLine(look: Look, before: Look | null): string {
  const lags = [...look.stats].map(([id, stats]) => `${id} ${lagText(look, id, stats)}`)
  return facts(look, before, `lag ${lags.join(', ')}`)
}

/** Several lines for a terminal, which are drawn again and again. */
export function summaryBlock(look: Look, before: Look | null): string {
  const rows = [...look.stats].map(([id, stats]) => {
    const lag = lagText(look, id, stats)
    if (stats === null) return [id, lag, '', '', '', '', '', '']
    const { applied_index, received, unique_processed, duplicate_dropped } = stats
    const counts = [received, unique_processed, duplicate_dropped].map(grouped)
    return [id, stats.role, String(stats.term), grouped(applied_index), lag, ...counts]
  })
  const head = ['node', 'role', 'term', 'applied', 'lag', 'received', 'unique', 'duplicates']
  return `${facts(look, before)}\n${table([head, ...rows])}`
}

function facts(look: Look, before: Look | null, ...more: string[]): string {
  const latest = mostApplied(look)
  if (latest === null) return 'no node answers'
  const { received, unique_processed: unique, duplicate_dropped: duplicates } = latest
  return [
    leaderText(look),
    `${grouped(eventsPerSecond(look, before))} events/s`,
    `${grouped(unique)} unique, ${grouped(duplicates)} duplicates (${percent(duplicates, received)})`,
    ...more,
    look.comparison,
  ].join(' · ')
}

/**
 * How many events the cluster has received since the last look. It is never negative, even if
 * another node has answered this time.
 */
export function eventsPerSecond(look: Look, before: Look | null): number {
  const now = mostApplied(look)
  const then = before === null ? null : mostApplied(before)
  if (now === null || then === null || before === null || look.atMs <= before.atMs) return 0
  return Math.max(0, now.received - then.received) / ((look.atMs - before.atMs) / 1000)
}

function leaderText({ stats }: Look): string {
  // If two nodes say that they lead, the one with the higher term is right.
  const [leader] = [...stats.values()]
    .filter((view) => view?.role === 'leader')
    .sort((one, other) => other!.term - one!.term)
  return leader ? `leader ${leader.node_id}, term ${leader.term}` : 'no leader'
}

/** How many log entries the node still has to apply until it is as far as the furthest node. */
function lagText({ stats: all, states }: Look, id: string, stats: Stats | null): string {
  if (stats === null) return states.get(id) ?? 'no answer'
  const commits = [...all.values()].map((view) => view?.commit_index ?? 0)
  return grouped(Math.max(0, Math.max(...commits) - stats.applied_index))
}

/** The answer of the node that has applied the most log entries. Null if no node answers. */
function mostApplied({ stats }: Look): Stats | null {
  const answers = [...stats.values()].filter((view) => view !== null)
  return answers.sort((one, other) => other.applied_index - one.applied_index)[0] ?? null
}

/**
 * Compares the nodes by their digests, which are hashes of all stored events. All digests are from
 * the moment when the node had applied the log entry `index`. Null means that the node no longer
 * knows it.
 */
export function comparisonText(index: number, digests: readonly (string | null)[]): string {
  const shown = digests.filter((digest) => digest !== null)
  if (shown.length < 2) return 'digests not compared'
  return new Set(shown).size === 1
    ? `digests of ${shown.length} nodes equal at index ${grouped(index)}`
    : `DIGESTS DIFFER at index ${grouped(index)}`
}
