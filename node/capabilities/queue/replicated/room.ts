// Says how many more messages a group may have. All groups share the memory of the queue, but no
// group can take it all.

import { FAIR_QUEUE_LOG_FORMAT } from '../../../machine/formats/log-format.ts'
import type { SharedUsage } from './dead-letters.ts'
import { bytesOf, type Group } from './group.ts'
import {
  DEAD_BYTES_MAX,
  GROUP_BYTES_MIN,
  QUEUE_BYTES_MAX,
  QUEUE_BYTES_MAX_1,
  REASONS_BYTES_MAX,
  UNFINISHED_PER_GROUP_MAX,
} from './limits.ts'
import type { Match } from './ops.ts'

/** From this log format on, groups have rooms of their own, and dead messages their own records. */
export const FORMAT_OF_ROOMS = 2

export interface Room {
  readonly count: number
  readonly bytes: number
}

export function roomOf(group: Group, all: SharedUsage, format: number): Room {
  const { messages, counts, liveBytes, deadLetters } = group
  const bytes = format < FAIR_QUEUE_LOG_FORMAT ? liveBytes + deadLetters.bytes : liveBytes
  if (format < FORMAT_OF_ROOMS) {
    return {
      count: UNFINISHED_PER_GROUP_MAX - messages.size,
      bytes: QUEUE_BYTES_MAX_1 - all.bytes,
    }
  }
  return {
    count: UNFINISHED_PER_GROUP_MAX - messages.size + counts.dead,
    bytes: Math.max(GROUP_BYTES_MIN, QUEUE_BYTES_MAX - all.bytes) - bytes,
  }
}

export function keepsReasons({ deadLetters }: Group, all: SharedUsage): boolean {
  return deadLetters.bytes < Math.max(GROUP_BYTES_MIN, REASONS_BYTES_MAX - all.deadBytes)
}

/** Even without reasons, dead messages must not grow for ever. It takes millions that are no neighbours. */
export function hasTooManyDead({ deadLetters }: Group, all: SharedUsage): boolean {
  return all.deadBytes >= DEAD_BYTES_MAX && deadLetters.bytes > GROUP_BYTES_MIN
}

/** How many of the first matches fit. */
export function countFitting(matches: readonly Match[], room: Room): number {
  const countMax = Math.min(matches.length, room.count)
  let { bytes } = room
  let count = 0
  while (count < countMax) {
    bytes -= bytesOf(matches[count]![1] ?? undefined)
    if (bytes < 0) break
    count += 1
  }
  return count
}
