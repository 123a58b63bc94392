// What an operator does to the messages of a group: run them now, discard them, or replay them.

import type { MessageState } from '../../../../client/contract/api/queue-states.ts'
import { limitReached, Refusal } from '../../../machine/records/contract.ts'
import { keyOf, positionOf, type Row, rowOf, SHOWN_STATES, type Tag } from './bundle.ts'
import type { Group } from './group.ts'
import type { Groups } from './groups.ts'
import { CHANGED_PER_ENTRY_MAX, QUEUE_MARKS_MAX } from './limits.ts'
import type {
  Discard,
  Ended,
  Match,
  Redrive,
  Redriven,
  Replay,
  RetryNow,
  RunNow,
  Timed,
} from './ops.ts'
import { countFitting } from './room.ts'
import { isPassed } from './stock.ts'

const MARKS_REMEDY =
  'a job that was cancelled or run early counts against this limit until its original time has come and its group has read that far. To discard more waiting jobs, make the group fair. Erase the events of cancelled scheduled jobs, resume paused groups whose waiting jobs were discarded, or remove groups that have no workers'

export function redrive(groups: Groups, group: Group, op: Redrive): Redriven {
  const chosen = op.positions && new Set(op.positions)
  const dead = group.in('dead').filter(({ position }) => chosen?.has(position) ?? true)
  const rows = groups.bundles.remove(group, dead.slice(0, CHANGED_PER_ENTRY_MAX))
  const fresh = rows.map((row) => rowOf(row[0], 0, keyOf(row), false, timeTag(groups, op)))
  groups.addWaiting(group, fresh)
  if (rows.length < dead.length || group.deadLetters.count === 0) {
    return { redriven: rows.length, isMore: rows.length < dead.length }
  }
  const letters = redriveLetters(groups, group, op, CHANGED_PER_ENTRY_MAX - rows.length)
  const redriven = rows.length + letters
  return { redriven, isMore: letters > 0 && redriven === CHANGED_PER_ENTRY_MAX }
}

/** As many as the group has room for. The others stay dead. */
function redriveLetters(groups: Groups, group: Group, op: Redrive, max: number): number {
  const { positions, matches } = op
  const newKeys =
    !groups.old.heavyDeadLetters &&
    matches &&
    new Map(matches.map(([at, key]) => [at, key ?? undefined]))
  const since = timeTag(groups, op)
  const { deadLetters } = group
  const chosen = positions && [...new Set(positions)].sort((one, other) => one - other)
  const letters = chosen?.flatMap((position) => deadLetters.get(position) ?? [])
  const rows: Row[] = []
  for (const { position, key, replay } of letters ?? deadLetters.after(0)) {
    if (rows.length === max) break
    const tag = replay ? { replay, ...since } : since
    rows.push(rowOf(position, 0, newKeys ? newKeys.get(position) : key, false, tag))
  }
  const keys = rows.map(([position, , key]): Match => [position, key!])
  const fitting = rows.slice(0, countFitting(keys, groups.roomOf(group)))
  deadLetters.remove(fitting.map(positionOf))
  groups.addWaiting(group, fitting)
  return fitting.length
}

/** The messages keep their failures, and their last worker its token. */
export function retryNow(groups: Groups, group: Group, { positions, nowMs }: RetryNow): number {
  const { bundles, records } = groups
  const retrying = positions
    .flatMap((position) => group.messages.get(position) ?? [])
    .filter(({ state }) => state === 'later')
  for (const [number, ofBundle] of Map.groupBy(retrying, ({ bundle }) => bundle)) {
    const bundle = bundles.get(number)!
    const messages = bundles.remove(group, ofBundle)
    groups.addRetries(group, records.nextNumber(), { ...bundle, messages }, nowMs)
  }
  return retrying.length
}

/** As many as the group has room for. */
export function runNow(groups: Groups, group: Group, op: RunNow): number | Refusal {
  const since = timeTag(groups, op)
  const ahead = op.matches.filter((match) => isAhead(match, group))
  const fitting = ahead.slice(0, countFitting(ahead, groups.roomOf(group)))
  if (fitting.length === 0 && ahead.length > 0) return noRoom(group)
  const refusal = mark(groups, group, fitting)
  if (refusal !== null) return refusal
  const rows = fitting.map(([position, key]) =>
    rowOf(position, 0, key ?? undefined, false, {
      turn: groups.turnAfter(group),
      ...since,
    }),
  )
  groups.addWaiting(group, rows)
  return rows.length
}

export function discard(
  groups: Groups,
  group: Group,
  op: Discard,
  dueToMs: number,
): Ended | Refusal {
  const matches = expectedBy(op, group, dueToMs)
  const positions = matches.map(positionOf)
  const messages = positions.flatMap((position) => group.messages.get(position) ?? [])
  const held = messages.filter(({ state }) => state === 'held').map(({ position }) => position)
  if (held.length > 0) return wrongState('are held by a worker, so they cannot be discarded', held)
  const parked = group.parked.among(positions)
  const dead = positions.filter((position) => group.deadLetters.get(position) !== undefined)
  const known = new Set([...messages.map(({ position }) => position), ...parked, ...dead])
  const ended = matches.filter((match) => known.has(match[0]) || isAhead(match, group))
  const refusal = mark(
    groups,
    group,
    ended.filter(([position]) => !known.has(position)),
  )
  if (refusal !== null) return refusal
  const noted = ended.map(positionOf).filter((position) => countsAsDiscard(position, group))
  group.parked.remove(parked)
  groups.bundles.remove(group, messages)
  group.deadLetters.remove(dead)
  if (!groups.old.unmarkedDiscards && !groups.notesDiscards)
    for (const [position] of ended) group.marks.setDiscarded(position, true)
  groups.setDiscarded(group, noted, true)
  return { acked: ended.map(positionOf) }
}

/** False for the replay of a job that has run. Call it before the message is removed. */
export function countsAsDiscard(position: number, { messages, deadLetters }: Group): boolean {
  const replay = (messages.get(position)?.tag ?? deadLetters.get(position))?.replay
  return replay === undefined || replay.wasDiscarded === true
}

/** The matches that are in one of the states of a discard. */
export function expectedBy(
  { matches, states }: Discard,
  group: Group,
  dueToMs: number,
): readonly Match[] {
  if (states === undefined) return matches
  return matches.filter((match) => {
    const state = unfinishedStateOf(match, group, dueToMs)
    return states.some((expected) => expected === state)
  })
}

/** Null if the group has ended or skipped the event. */
export function unfinishedStateOf(
  match: Match,
  group: Group,
  dueToMs: number,
): MessageState | null {
  const [position, , runAtMs = 0] = match
  const message = group.messages.get(position)
  if (message !== undefined) return SHOWN_STATES[message.state]
  if (group.deadLetters.get(position) !== undefined) return 'dead'
  if (isAhead(match, group)) return runAtMs > dueToMs ? 'scheduled' : 'waiting'
  return group.parked.has(position) ? 'waiting' : null
}

export function replay(groups: Groups, group: Group, op: Replay): number | Refusal {
  const { matches, replay: asked } = op
  const fresh = matches.filter(
    ([position]) => !groups.replays.has(group.number, asked.name, position),
  )
  const undone = fresh.filter(
    (match) => group.isBeforeStart(match[0]) || group.has(match[0]) || isAhead(match, group),
  )
  if (undone.length > 0) return wrongState('are not done in this group', undone.map(positionOf))
  if (countFitting(fresh, groups.roomOf(group)) < fresh.length) return noRoom(group)
  if (fresh.length === 0) return 0
  const replay = { ...asked, since: groups.records.nextNumber() }
  const ofDiscarded = { ...replay, wasDiscarded: true } as const
  const tags = fresh.map(([position]) => ({
    replay: groups.notesDiscards && isDiscarded(position, group) ? ofDiscarded : replay,
    ...timeTag(groups, op),
  }))
  groups.replays.add(group.number, replay.name, fresh.map(positionOf))
  if (!groups.old.unmarkedDiscards)
    for (const [position] of fresh) group.marks.setDiscarded(position, false)
  groups.setDiscarded(group, fresh.map(positionOf), false)
  const rows = fresh.map(([position, key], at) =>
    rowOf(position, 0, key ?? undefined, false, { turn: groups.turnAfter(group), ...tags[at] }),
  )
  groups.addWaiting(group, rows)
  return rows.length
}

export function isDiscarded(position: number, { discards, marks }: Group): boolean {
  return discards.has(position) || marks.discarded.has(position)
}

/** True for an event that is yet to become a message of the group. */
export function isAhead(match: Match, group: Group): boolean {
  const [position] = match
  return (
    !isPassed(match, group) &&
    !group.isBeforeStart(position) &&
    !group.marks.positions.has(position)
  )
}

function timeTag({ old }: Groups, { nowMs }: Timed): Tag | undefined {
  return !old.untimedRetries && nowMs !== undefined ? { sinceMs: nowMs } : undefined
}

function mark(groups: Groups, group: Group, matches: readonly Match[]): Refusal | null {
  if (groups.usage.marks + matches.length > QUEUE_MARKS_MAX)
    return limitReached('queueMarksMax', QUEUE_MARKS_MAX, MARKS_REMEDY)
  for (const [position, , runAtMs = 0] of matches) group.marks.add([runAtMs, position])
  const { stocked = 0, released = 0 } = group.record
  const plain = matches.filter(([, , runAtMs]) => runAtMs === undefined).length
  groups.change(group, { stocked: stocked + plain, released: released + matches.length - plain })
  return null
}

function noRoom({ record, messages }: Group): Refusal {
  const detail = `the group ${record.group} has no room for these messages until workers finish others`
  return new Refusal('limit_reached', detail, {
    limit: { name: 'unfinishedMessagesMax', value: messages.size },
  })
}

function wrongState(fault: string, positions: number[]): Refusal {
  return new Refusal('invalid_request', `these positions ${fault}`, {
    field: 'positions',
    positions,
  })
}
