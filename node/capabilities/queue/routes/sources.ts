// Counts the unfinished messages of a group by source. Where the source is their key, they are counted in
// memory. The others have to be read, so only the first ones are counted.

import type { SourcesAnswer } from '../../../../client/contract/api/queue-states.ts'
import { readEach, sourceOf } from '../local/due-events.ts'
import type { QueueApi } from '../local/queue-service.ts'
import { SHOWN_STATES } from '../replicated/bundle.ts'
import type { Group } from '../replicated/group.ts'
import { keyingOf, tenantOf } from '../replicated/keys.ts'
import { candidatesOf } from './state-list.ts'

/** For each state. */
export const SOURCES_READ_MAX = 20_000
const STATES = ['waiting', 'held', 'retrying'] as const

type Unfinished = (typeof STATES)[number]
type Source = SourcesAnswer['sources'][number]

class Tally {
  /** With the position of one message. */
  readonly bySource = new Map<string, { counts: Source; example: number }>()

  add(source: string, state: Unfinished, example: number, count = 1): void {
    const known = this.bySource.get(source) ?? {
      counts: { source, waiting: 0, held: 0, retrying: 0 },
      example,
    }
    known.counts[state] += count
    this.bySource.set(source, known)
  }
}

export async function sourcesOf(
  api: QueueApi,
  group: Group,
  limit: number,
): Promise<SourcesAnswer> {
  const tally = new Tally()
  const read = (positions: readonly number[]) => readEach(api.backend.events, positions, sourceOf)
  const hasSources = group.readsAhead && keyingOf(group.record) !== 'topic'
  const after = [0, hasSources ? group.frontier : 0] as const
  if (hasSources) countLoaded(group, tally)
  // Copies, because the group may load more, and drop their marks, during the reads below.
  const loaded = new Set(group.messages.keys())
  const marked = new Set(group.marks.positions.keys())
  let isCutShort = false
  for (const state of hasSources ? (['waiting'] as const) : STATES) {
    const listing = { group, state, after, limit: SOURCES_READ_MAX }
    const { positions, next } = await candidatesOf(api, listing)
    isCutShort ||= next !== null
    const uncounted = positions.filter((at) => !(loaded.has(at) ? hasSources : marked.has(at)))
    for (const [position, source] of await read(uncounted)) tally.add(source, state, position)
  }
  const all = [...tally.bySource.values()].sort((a, b) => totalOf(b.counts) - totalOf(a.counts))
  const largest = all.slice(0, limit)
  // A key may be from another order of the group, or quote a source that was erased just now.
  const stored = await read(largest.map(({ example }) => example))
  const sources = largest
    .filter(({ counts, example }) => stored.get(example) === counts.source)
    .map(({ counts }) => counts)
  const others = sumOf(all.slice(limit))
  const counted = sources.reduce((sum, counts) => sum + totalOf(counts), others)
  // The group's figures are of another moment than the tally, so they serve only if that is incomplete.
  const total = isCutShort ? totalOf(await api.figures.of(group)) : sumOf(all)
  return { sources, others, uncounted: Math.max(0, total - counted) }
}

function countLoaded({ messages, parked, record }: Group, tally: Tally): void {
  for (const { key, state, position } of messages.values()) {
    if (state !== 'dead')
      tally.add(tenantOf(key, record.order), SHOWN_STATES[state] as Unfinished, position)
  }
  for (const { key, head, count } of parked.lanes)
    tally.add(tenantOf(key, record.order), 'waiting', head, count - 1)
}

const totalOf = ({ waiting, held, retrying }: Pick<Source, Unfinished>): number =>
  waiting + held + retrying

const sumOf = (tallied: readonly { counts: Source }[]): number =>
  tallied.reduce((sum, { counts }) => sum + totalOf(counts), 0)
