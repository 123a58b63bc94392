// Derives the state of an event in a consumer group from the group's records and cursors.

import {
  type MessageStatus,
  PREVIEW_BYTES_MAX,
} from '../../../../client/contract/api/queue-states.ts'
import { type EventCursor, receivedAtMsOf } from '../../../machine/formats/command.ts'
import { eventKey } from '../../events/index.ts'
import { type GroupRecord, SHOWN_STATES } from '../replicated/bundle.ts'
import type { Group } from '../replicated/group.ts'
import type { Match } from '../replicated/ops.ts'
import { isDiscarded, unfinishedStateOf } from '../replicated/steering.ts'
import { isPassed } from '../replicated/stock.ts'
import { matchOf, sourceOf } from './due-events.ts'
import type { QueueApi } from './queue-service.ts'

/** What the statuses of an event have in common. */
export interface Subject
  extends Pick<
    MessageStatus,
    'position' | 'topic' | 'id' | 'key' | 'received_at' | 'source' | 'payload_start'
  > {
  readonly match: Match
}

type Progress = Pick<
  MessageStatus,
  'state' | 'failures' | 'reason' | 'due_at' | 'replay' | 'discarded' | 'maybe_discarded'
>

const timeOf = (ms: number): string => new Date(ms).toISOString()

export function subjectOf(event: EventCursor, position: number): Subject {
  return {
    position,
    topic: event.text(event.topicAt, event.eventIdAt),
    id: event.text(event.eventIdAt, event.sourceAt),
    key: eventKey(event),
    received_at: timeOf(receivedAtMsOf(event.bytes)),
    match: matchOf(event, position, 'none'),
  }
}

export function previewOf(event: EventCursor, position: number): Subject {
  const end = Math.min(event.end, event.payloadAt + PREVIEW_BYTES_MAX)
  // As a stream, so that half a character at the end is left out.
  const start = new TextDecoder().decode(event.bytes.subarray(event.payloadAt, end), {
    stream: true,
  })
  return {
    ...subjectOf(event, position),
    source: sourceOf(event),
    payload_start: end < event.end ? `${start}…` : start,
  }
}

export function statusOf({ match, ...event }: Subject, group: Group, api: QueueApi): MessageStatus {
  const { state, ...details } = progressOf(match, group, api)
  return { group: group.record.group, group_topic: group.record.topic, state, ...event, ...details }
}

/** Null if a group from before log format 8 has not noted it. */
export function startOf({ after, start }: GroupRecord): number | null {
  if (after !== undefined) return after
  if (start === 'first') return 0
  return typeof start === 'number' ? start : null
}

export function progressOf(match: Match, group: Group, { service, wallMs }: QueueApi): Progress {
  const { bundles, dueToMs } = service.machine
  const [position, , runAtMs = 0] = match
  const message = group.messages.get(position)
  if (message !== undefined) {
    const remainingMs = bundles.remainingMsOf(message.bundle)
    return {
      state: SHOWN_STATES[message.state],
      failures: message.failures || undefined,
      reason: bundles.of(message).reason || undefined,
      due_at: remainingMs === undefined ? undefined : timeOf(wallMs() + remainingMs),
      replay: message.tag?.replay?.name,
    }
  }
  const letter = group.deadLetters.get(position)
  if (letter !== undefined)
    return {
      state: 'dead',
      failures: letter.failures,
      reason: letter.reason,
      replay: letter.replay?.name,
    }
  const state = unfinishedStateOf(match, group, dueToMs)
  if (state === 'scheduled') return { state, due_at: timeOf(runAtMs) }
  return state === null ? endOf(match, group) : { state }
}

function endOf(match: Match, group: Group): Progress {
  const [position] = match
  const { record } = group
  if (isDiscarded(position, group)) return { state: 'done', discarded: true }
  const { startedBy = record.frontier, notedAfter, notesLostTo = 0 } = record
  const start = startOf(record)
  if (position <= (start ?? startedBy)) return { state: start === null ? 'unknown' : 'skipped' }
  if (position <= notesLostTo) return { state: 'unknown', maybe_discarded: true }
  // These stay `done`, because a program may be waiting for that during the upgrade.
  const isUnnoted = notedAfter === undefined || isPassed(match, notedAfter)
  return isUnnoted ? { state: 'done', maybe_discarded: true } : { state: 'done' }
}
