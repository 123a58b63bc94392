// Turns the next events of a group into messages, and moves its two cursors past them (README.md).
//
// Each node reads ahead by itself, so an op may begin behind the cursors, or after events that are missing.

import { comparePlaces, laterPlace } from '../../../machine/formats/schedule-keys.ts'
import { positionOf, type Row, rowOf } from './bundle.ts'
import type { Group } from './group.ts'
import type { Groups } from './groups.ts'
import { keyingOf } from './keys.ts'
import { CHANGED_PER_ENTRY_MAX } from './limits.ts'
import type { Match, Point, Stock } from './ops.ts'
import { countFitting } from './room.ts'

export function stock(groups: Groups, group: Group, op: Stock): void {
  const { after, to, matches, cursors, order = group.record.order } = op
  if (order !== keyingOf(group.record)) return
  const [cursorAfter, cursorTo] = cursors ?? [group.cursor, group.cursor]
  const wouldSkipEvents = after > group.frontier || comparePlaces(cursorAfter, group.cursor) > 0
  if (wouldSkipEvents) return
  const fresh = matches.filter((match) => !isPassed(match, group))
  const parks = group.readsAhead ? whichPark(fresh, group) : []
  const room = groups.roomForNew(group)
  const taken = fresh.slice(0, countFitting(fresh, room, parks, groups.parkingRoomOf(group)))
  const rows: Row[] = []
  const parked: Row[] = []
  let point: Point = group
  let { stocked = 0, released = 0 } = group.record
  for (const [place, match] of taken.entries()) {
    const [position, key, runAtMs] = match
    point = pointAfter(match, point)
    if (group.marks.positions.has(position)) continue
    if (runAtMs === undefined) stocked += 1
    else released += 1
    const tag =
      runAtMs === undefined ? undefined : { turn: groups.turnAfter(group, point.frontier) }
    const target = parks[place] ? parked : rows
    target.push(rowOf(position, 0, key ?? undefined, false, tag))
  }
  const isAll = taken.length === fresh.length
  const frontier = isAll ? Math.max(point.frontier, to) : point.frontier
  const cursor = isAll ? laterPlace(point.cursor, cursorTo) : point.cursor
  const hasCursorMoved = comparePlaces(cursor, group.cursor) > 0
  if (frontier === group.frontier && !hasCursorMoved) return
  const lacksStart = (group.record.after ?? group.record.startedBy) === undefined
  groups.change(group, {
    frontier,
    ...(lacksStart && !groups.old.noSchedule && { startedBy: group.frontier }),
    ...(!groups.old.uncountedLosses && { stocked }),
    ...(hasCursorMoved && { cursor, released }),
  })
  groups.addWaiting(group, rows)
  group.parked.add(parked)
  // A mark from an older log format is the only note of its discard.
  const cancelled = taken.map(positionOf).filter((at) => group.marks.discarded.has(at))
  groups.setDiscarded(group, cancelled, true)
  group.marks.removeUpTo(group, taken.length + CHANGED_PER_ENTRY_MAX)
}

/** A message is parked if another one of its key waits. So a key with a single message needs no lane. */
function whichPark(matches: readonly Match[], { ready }: Group): boolean[] {
  const seen = new Set<string | undefined>()
  return matches.map((match) => {
    const key = match[1] ?? undefined
    const parks = seen.has(key) || ready.hasWaitingOf(key)
    seen.add(key)
    return parks
  })
}

export function isPassed(match: Match, point: Point): boolean {
  const runAtMs = match[2]
  return runAtMs === undefined
    ? match[0] <= point.frontier
    : comparePlaces([runAtMs, match[0]], point.cursor) <= 0
}

export function pointAfter(match: Match, before: Point): Point {
  const position = match[0]
  const runAtMs = match[2]
  const reached = match[3] ?? position
  const cursor =
    runAtMs === undefined ? before.cursor : laterPlace(before.cursor, [runAtMs, position])
  return { frontier: Math.max(before.frontier, reached), cursor }
}
