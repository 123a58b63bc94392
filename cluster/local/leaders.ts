// Finds the leader of a cluster in the statistics of its nodes.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Stats } from '../../client/contract/api/state.ts'
import { CommandError } from '../commands/common/args.ts'
import type { NodeClient } from '../commands/common/node-client.ts'

const POLL_MS = 20

export type NodeStats = ReadonlyMap<string, Stats | null>
export type Look = (stats: NodeStats) => string | null | Promise<string | null>

/** The statistics of each node. Null for a node that does not answer in time. */
export async function statsOf(
  clients: Iterable<readonly [id: string, client: NodeClient | null]>,
  onError: (error: Error) => null = () => null,
): Promise<Map<string, Stats | null>> {
  const answers = [...clients].map(async ([id, client]) => {
    return [id, (await client?.stats().catch(onError)) ?? null] as const
  })
  return new Map(await Promise.all(answers))
}

/** To wait would not help. */
export function throwIfRefused({ message, cause: status }: Error): null {
  if (status !== 401 && status !== 403) return null
  throw new CommandError(`${message}; set SEKALI_TOKEN to the token of a client that may observe`)
}

/** Asks again and again until `look` finds a node. Rejects at the deadline. */
export async function poll(
  ask: () => Promise<NodeStats>,
  timeoutMs: number,
  look: Look,
  complaint: string,
  more = '',
): Promise<string> {
  for (const deadlineMs = performance.now() + timeoutMs; ; await sleep(POLL_MS)) {
    const found = await look(await ask())
    if (found !== null) return found
    if (performance.now() > deadlineMs) {
      throw new CommandError(`${complaint} after ${timeoutMs / 1000} s${more}`)
    }
  }
}

/**
 * The leader, if every node answers and follows it. A new node must also have met all others: until
 * then it does not vote, and the cluster would not survive the end of this leader.
 */
export function leaderOfAll(stats: NodeStats, learners: readonly string[] = []): string | null {
  const leader = agreedLeader(stats, stats.size)
  const follows = (view: Stats | null) =>
    view?.leader_id === leader &&
    (view.node.standing !== 'forming' || learners.includes(view.node_id))
  return [...stats.values()].every(follows) ? leader : null
}

/**
 * The node that a majority of `count` nodes name as leader in the same term. It must name itself,
 * too.
 */
export function agreedLeader(
  stats: ReadonlyMap<string, Pick<Stats, 'role' | 'term' | 'leader_id'> | null>,
  count: number,
): string | null {
  for (const [id, view] of stats) {
    if (view?.role !== 'leader') continue
    const followers = [...stats.values()].filter(
      (other) => other !== null && other.term === view.term && other.leader_id === id,
    )
    if (followers.length * 2 > count) return id
  }
  return null
}

/** A leader that is none of `ours`, such as a node that was added by hand, if most of `count` name it. */
export function foreignLeader(
  stats: NodeStats,
  count: number,
  ours: readonly string[],
): string | null {
  const named = [...stats.values()].flatMap((view) => view?.leader_id ?? [])
  const isAgreed = (id: string) => named.filter((other) => other === id).length * 2 > count
  return named.find((id) => !ours.includes(id) && isAgreed(id)) ?? null
}
