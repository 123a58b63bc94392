// Says how many more messages a group may have. All groups share the memory of the queue, but no
// group can take it all.

import { type OldRules, SHARED_ROOM_BYTES } from '../../../legacy/replay-rules.ts'
import type { SharedUsage } from './dead-letters.ts'
import { bytesOf, type Group } from './group.ts'
import {
  DEAD_BYTES_MAX,
  GROUP_BYTES_MIN,
  PARKED_MAX,
  PARKED_PER_GROUP_MIN,
  QUEUE_BYTES_MAX,
  REASONS_BYTES_MAX,
  UNFINISHED_PER_GROUP_MAX,
} from './limits.ts'
import type { Match } from './ops.ts'

export interface Room {
  readonly count: number
  readonly bytes: number
}

export function roomOf(group: Group, all: SharedUsage, old: OldRules): Room {
  const { messages, counts, liveBytes, deadLetters, parked } = group
  const bytes = old.heavyDeadLetters ? liveBytes + deadLetters.bytes : liveBytes
  if (old.sharedRoom)
    return { count: UNFINISHED_PER_GROUP_MAX - messages.size, bytes: SHARED_ROOM_BYTES - all.bytes }
  return {
    count: UNFINISHED_PER_GROUP_MAX - messages.size + counts.dead + parked.heads,
    bytes: Math.max(GROUP_BYTES_MIN, QUEUE_BYTES_MAX - all.bytes) - bytes,
  }
}

export function parkingRoomOf({ parked }: Group, all: SharedUsage): number {
  return Math.max(PARKED_PER_GROUP_MIN, PARKED_MAX - all.parked) - parked.weight
}

/**
 * A parked message needs room only when it begins, so failing ones could fill the memory. Waiting
 * messages may fill the room by themselves, and must then still begin, so they do not count here.
 */
export function hasTooManyBegun({ counts, parked }: Group, { count, bytes }: Room): boolean {
  const { held, back, later } = counts
  const waiting = counts.waiting - parked.heads
  const isFull = count + waiting <= 0 || bytes + waiting * bytesOf(undefined) <= 0
  return isFull && held + back + later >= waiting
}

export function keepsReasons({ deadLetters }: Group, all: SharedUsage): boolean {
  return deadLetters.bytes < Math.max(GROUP_BYTES_MIN, REASONS_BYTES_MAX - all.deadBytes)
}

/** Even without reasons, dead messages must not grow for ever. It takes millions that are no neighbours. */
export function hasTooManyDead({ deadLetters }: Group, all: SharedUsage): boolean {
  return all.deadBytes >= DEAD_BYTES_MAX && deadLetters.bytes > GROUP_BYTES_MIN
}

/** How many of the first matches fit. Those that `parks` marks need `parkingRoom` instead of `room`. */
export function countFitting(
  matches: readonly Match[],
  room: Room,
  parks: readonly boolean[] = [],
  parkingRoom = 0,
): number {
  let { count, bytes } = room
  let places = parkingRoom
  const unfit = matches.findIndex((match, at) => {
    if (parks[at]) return --places < 0
    count -= 1
    bytes -= bytesOf(match[1] ?? undefined)
    return count < 0 || bytes < 0
  })
  return unfit === -1 ? matches.length : unfit
}
