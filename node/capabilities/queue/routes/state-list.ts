// Finds a page of the positions that may be in one state in a group. The caller reads their events, and keeps
// those that are. A page ends at a place of the schedule, whose time is 0 while the list goes by position.

import type { MessageState } from '../../../../client/contract/api/queue-states.ts'
import { firstLineOf, Masker } from '../../../../client/contract/query/patterns.mjs'
import { Scope } from '../../../machine/erasures/scope.ts'
import {
  laterPlace,
  placeAfter,
  type SchedulePlace,
} from '../../../machine/formats/schedule-keys.ts'
import type { RenderEvent } from '../../../machine/queries/types.ts'
import { parseTopicPattern } from '../../../util/topic-pattern.ts'
import { deadAfter } from '../local/dead-list.ts'
import type { QueueApi } from '../local/queue-service.ts'
import { startOf } from '../local/statuses.ts'
import { SHOWN_STATES } from '../replicated/bundle.ts'
import type { Group } from '../replicated/group.ts'
import { mayHaveSource } from '../replicated/keys.ts'
import { PARKED } from '../replicated/message.ts'

const STATE_SCAN_MAX = 20_000
const SCHEDULE_SCAN_MAX = 2_000
const SEEN = Uint8Array.of(1)

export interface Listing {
  readonly group: Group
  readonly state: MessageState
  readonly reason?: string | undefined
  /** Leaves out the parked messages that cannot have it. */
  readonly source?: string | undefined
  readonly discarded?: boolean | undefined
  readonly after: SchedulePlace
  readonly limit: number
  readonly dueSinceMs?: number | undefined
}

interface Candidates {
  readonly positions: readonly number[]
  readonly next: SchedulePlace | null
}

export async function candidatesOf(api: QueueApi, listing: Listing): Promise<Candidates> {
  const { group, state, dueSinceMs } = listing
  if (dueSinceMs !== undefined)
    return deferred(api, listing, [Math.floor(dueSinceMs), 0], group.cursor)
  const start = startOf(group.record)
  switch (state) {
    case 'scheduled':
      return deferred(api, listing, placeAfter(api.backend.events.dueToMs))
    case 'waiting':
      return waiting(api, listing)
    case 'held':
    case 'retrying':
      return pageOf(recorded(listing), listing)
    case 'dead':
      return dead(api, listing)
    case 'skipped':
      return stored(api, listing, 0, start ?? 0)
    case 'unknown': {
      const { startedBy = group.frontier, notesLostTo = 0 } = group.record
      return stored(api, listing, start ?? 0, Math.max(start ?? startedBy, notesLostTo))
    }
    case 'done': {
      if (listing.discarded) return discarded(listing)
      const last = group.marks.positions
        .keys()
        .reduce((one, other) => Math.max(one, other), group.frontier)
      return stored(api, listing, start ?? group.record.startedBy ?? group.frontier, last)
    }
  }
}

function pageOf(ascending: readonly number[], { limit }: Listing): Candidates {
  const positions = ascending.slice(0, limit)
  return { positions, next: ascending.length > limit ? [0, positions.at(-1)!] : null }
}

function recorded({ group, state, after }: Listing): number[] {
  return [...group.messages.values()]
    .filter(({ bundle }) => bundle !== PARKED)
    .filter((message) => SHOWN_STATES[message.state] === state && message.position > after[1])
    .map(({ position }) => position)
    .sort((one, other) => one - other)
}

function discarded(listing: Listing): Candidates {
  const { group, after, limit } = listing
  const noted = group.discards.after(after[1]).take(limit + 1)
  const marked = [...group.marks.discarded].filter((position) => position > after[1])
  return pageOf(
    [...new Set([...noted, ...marked])].sort((one, other) => one - other),
    listing,
  )
}

function dead({ service }: QueueApi, listing: Listing): Candidates {
  const masker = new Masker()
  const positions: number[] = []
  let scanned = 0
  for (const { position, reason } of deadAfter(
    listing.after[1],
    listing.group,
    service.machine.bundles,
  )) {
    if (listing.reason === undefined || listing.reason === masker.patternOf(firstLineOf(reason)))
      positions.push(position)
    if (positions.length > listing.limit) break
    if (++scanned === STATE_SCAN_MAX) return { positions, next: [0, position] }
  }
  return pageOf(positions, listing)
}

/** First by position those with a record or beyond the frontier, and then by time those beyond the cursor. */
async function waiting(api: QueueApi, listing: Listing): Promise<Candidates> {
  const { group, after, limit, source } = listing
  const { frontier, cursor, record } = group
  const dueTo = placeAfter(api.backend.events.dueToMs)
  if (after[0] > 0) return deferred(api, listing, cursor, dueTo)
  const topics = parseTopicPattern(record.topic)
  const isWanted =
    source === undefined ? undefined : (key = '') => mayHaveSource(key, source, topics)
  const known = [...recorded(listing), ...group.parked.after(after[1], limit + 1, isWanted)]
  const from = await api.backlog.skipDeferred(record.topic, Math.max(frontier, after[1]))
  const unread = await stored(api, listing, from, Number.MAX_SAFE_INTEGER)
  const reached = unread.next?.[1] ?? Number.MAX_SAFE_INTEGER
  const both = new Set([...known.filter((at) => at <= reached), ...unread.positions])
  const { positions, next } = pageOf(
    [...both].sort((one, other) => one - other),
    listing,
  )
  if (next ?? unread.next) return { positions, next: next ?? unread.next }
  if (positions.length === limit) return { positions, next: placeAfter(0) }
  const due = await deferred(api, { ...listing, limit: limit - positions.length }, cursor, dueTo)
  return { positions: [...positions, ...due.positions], next: due.next }
}

async function stored(
  api: QueueApi,
  { group, state, after, limit }: Listing,
  from: number,
  upTo: number,
): Promise<Candidates> {
  const positions: number[] = []
  const render: RenderEvent = ({ isDeferred }, position) => {
    if (position <= upTo && !(isDeferred && state === 'waiting')) positions.push(position)
    return SEEN
  }
  const { next } = await api.backend.events.page({
    topic: group.record.topic,
    order: 'asc',
    after: Math.max(from, after[1]),
    limit,
    scanMax: STATE_SCAN_MAX,
    endsWhenFull: true,
    render,
  })
  return { positions, next: next === null || next >= upTo ? null : [0, next] }
}

async function deferred(
  api: QueueApi,
  { group, after, limit }: Listing,
  from: SchedulePlace,
  upTo?: SchedulePlace,
): Promise<Candidates> {
  const { events, next } = await api.backend.events.schedule({
    topics: new Scope(group.record.topic),
    after: laterPlace(from, after),
    scanMax: SCHEDULE_SCAN_MAX,
    ...(upTo && { upTo }),
  })
  const places = events
    .map(({ place }) => place)
    .filter(([, at]) => !group.marks.positions.has(at) && !group.isBeforeStart(at))
  return {
    positions: places.slice(0, limit).map(([, at]) => at),
    next: places.length > limit ? places[limit - 1]! : next,
  }
}
