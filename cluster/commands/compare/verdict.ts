// Decides whether all nodes store the same events. While clients publish, one node may be a little
// behind the others. So this file compares only answers that belong to the same index of the Raft
// log.
//
// Each node is asked again and again, and all its answers are kept. Sooner or later, there is an
// index for which every node has given an answer.

import type { Stats } from '../../../client/contract/api/state.ts'
import { grouped, table } from '../common/format.ts'

/** These values of /stats must be equal on all nodes with the same applied_index. */
const REPLICATED = [
  'received',
  'unique_processed',
  'duplicate_dropped',
  'conflicts',
  'topics_total',
  'last_position',
  'digest',
  'state_digest',
] as const satisfies readonly (keyof Stats)[]

const FIELDS = ['node_id', 'role', 'term', 'applied_index', ...REPLICATED] as const

/** How many answers of each node are kept. Even a very slow node finds a common index with them. */
const LOOKS_KEPT = 256

export interface Verdict {
  readonly equal: boolean
  /** One sentence each. */
  readonly findings: readonly string[]
}

/** The answers of one node. */
export class NodeHistory {
  readonly url: string
  /** applied_index → the answer. */
  readonly looks = new Map<number, Stats>()
  /** Null if the node did not answer the last time. */
  latest: Stats | null = null
  /** Why the node did not answer. Null if it did. */
  failure: string | null = null

  constructor(url: string) {
    this.url = url
  }

  add(stats: Stats): void {
    this.latest = stats
    this.failure = null
    this.looks.set(stats.applied_index, replicatedOf(stats))
    const oldest = this.looks.keys().next().value
    if (this.looks.size > LOOKS_KEPT && oldest !== undefined) this.looks.delete(oldest)
  }

  fail(reason: string): void {
    this.latest = null
    this.failure = reason
  }
}

/** Without the duplicates that only this node has counted so far. */
function replicatedOf(stats: Stats): Stats {
  const unlogged = stats.node?.unlogged_duplicates
  if (!unlogged) return stats
  return {
    ...stats,
    received: stats.received - unlogged,
    duplicate_dropped: stats.duplicate_dropped - unlogged,
    node: { ...stats.node, unlogged_duplicates: 0 },
  }
}

/** The result of looking for a common index. */
export interface Meeting {
  /** The latest index for which all nodes have given an answer. Null if there was none in time. */
  readonly index: number | null
  /** The highest index that any node had at the beginning. All nodes must reach it. */
  readonly target: number
}

/**
 * The digests of the nodes that answer, at one index. Null if a node no longer knows its digest.
 */
export interface DigestLook {
  readonly index: number
  readonly digests: readonly (string | null)[]
}

/** `digests` is used if there is no index for which all nodes have shown their counters. */
export function judge(
  views: readonly NodeHistory[],
  meeting: Meeting,
  digests: DigestLook | null,
  allowMissing: boolean,
): Verdict {
  const answering = views.filter((view) => view.latest !== null)
  const notes: string[] = []
  const forks = answering.flatMap(forkOf)
  const faults = [
    ...forks,
    ...sameNodeTwice(answering),
    ...answering.flatMap(contradictions),
    ...answering.flatMap(differingFiles),
  ]

  for (const { url, latest, failure } of views) {
    if (latest !== null) continue
    const findings = allowMissing ? notes : faults
    findings.push(`${url} does not answer (${failure})`)
  }
  if (answering.length < 2) faults.push('fewer than two nodes answer: nothing can be compared')
  else if (meeting.index !== null) {
    const names = differences(answering, meeting.index)
    const at = `at index ${grouped(meeting.index)}`
    if (names.length > 0) faults.push(`DIFFERENT ${at}: ${names.join(', ')}`)
    else notes.push(`equal ${at}: all counters and the digest of ${answering.length} nodes`)
  } else if (forks.length === 0) {
    for (const { latest } of answering) {
      const { node_id: id, applied_index: index } = latest!
      if (index >= meeting.target) continue
      faults.push(`${id} is at index ${grouped(index)}, not yet at ${grouped(meeting.target)}`)
    }
    if (digests !== null) {
      const at = `at index ${grouped(digests.index)}`
      const silent = answering.filter((_, place) => digests.digests[place] === null)
      if (silent.length > 0) {
        const names = silent.map(({ latest }) => latest!.node_id).join(', ')
        faults.push(`${names} could not show a digest ${at}: too far apart to compare`)
      } else if (new Set(digests.digests).size > 1) faults.push(`DIFFERENT ${at}: digests`)
      else {
        notes.push(
          `equal ${at}: the digests; counters were not compared, the nodes were never seen at one index`,
        )
      }
    }
  }
  return { equal: faults.length === 0, findings: [...notes, ...faults] }
}

/** The latest index for which every node has given an answer. Null if there is none. */
export function commonIndex(views: readonly NodeHistory[]): number | null {
  const [first, ...others] = views
  if (first === undefined) return null
  const shared = [...first.looks.keys()].filter((index) =>
    others.every((view) => view.looks.has(index)),
  )
  return shared.length === 0 ? null : Math.max(...shared)
}

/** The highest applied index of these nodes. Null if none has answered. */
export function furthest(views: readonly NodeHistory[]): number | null {
  const indexes = views.flatMap((view) => view.latest?.applied_index ?? [])
  return indexes.length === 0 ? null : Math.max(...indexes)
}

/** The names of the values that differ between the nodes at this index. */
function differences(views: readonly NodeHistory[], index: number): string[] {
  const looks = views.map((view) => view.looks.get(index)!)
  return REPLICATED.filter((name) => looks.some((look) => look[name] !== looks[0]![name]))
}

function forkOf({ url, latest }: NodeHistory): string[] {
  const { node_id: id, applied_index: index, node } = latest!
  if (node?.diverged_from === undefined) return []
  const remedy =
    index === 0
      ? 'Its store is empty, so keep its DATA_DIR with state.damaged, and follow "When the history has forked" in docs/operations/repair.md'
      : `Keep its DATA_DIR, and save it: sekali backup NEW_FOLDER --local --nodes ${url}`
  return [
    `FORKED: ${id} has another history than ${node.diverged_from}, and may have the last copy of acknowledged events. ${remedy}`,
  ]
}

function differingFiles({ latest }: NodeHistory): string[] {
  const { node_id: id, node } = latest!
  return (node?.differing_files ?? []).map(
    (variable) => `DIFFERENT: the ${variable} of ${id} is not that of most voters`,
  )
}

/** Finds counters of one node that do not fit together. */
function contradictions(view: NodeHistory): string[] {
  const stats = view.latest
  if (stats === null) return []
  const { node_id: id, received, unique_processed: unique, duplicate_dropped: dropped } = stats
  const found: string[] = []
  if (received !== unique + dropped) {
    found.push(`${id}: received ${received} is not unique ${unique} + duplicates ${dropped}`)
  }
  if (unique !== stats.last_position) {
    found.push(`${id}: unique ${unique} is not last_position ${stats.last_position}`)
  }
  return found
}

/** If two URLs lead to the same node, comparing them proves nothing. */
function sameNodeTwice(views: readonly NodeHistory[]): string[] {
  const ids = views.flatMap((view) => view.latest?.node_id ?? [])
  const twice = ids.filter((id, place) => ids.indexOf(id) !== place)
  return [...new Set(twice)].map((id) => `${id} answers at more than one of the URLs`)
}

/** Shows the nodes side by side. If they have a common index, it shows their values there. */
export function sideBySide(views: readonly NodeHistory[], index: number | null): string {
  const shown = views.map((view) => (index === null ? null : view.looks.get(index)) ?? view.latest)
  const missing = views.map((view) => view.failure ?? 'no answer')
  return table([
    ['', ...views.map(({ url }) => url)],
    ...FIELDS.map((name, row) => [
      name,
      ...shown.map((stats, place) => {
        const value = stats?.[name] ?? (row === 0 ? missing[place]! : '')
        return typeof value === 'number' ? grouped(value) : value
      }),
    ]),
  ])
}
