// Says how many more messages a group may have. All groups share the memory of the queue, but no
// group can take it all.

import type { SharedUsage } from './dead-letters.ts'
import { bytesOf, type Group } from './group.ts'
import {
  GROUP_BYTES_MIN,
  QUEUE_BYTES_MAX,
  QUEUE_BYTES_MAX_1,
  UNFINISHED_PER_GROUP_MAX,
} from './limits.ts'
import type { Match } from './ops.ts'

/** From this log format on, groups have rooms of their own, and dead messages their own records. */
export const FORMAT_OF_ROOMS = 2

export interface Room {
  readonly count: number
  readonly bytes: number
}

export function roomOf({ messages, counts, bytes }: Group, all: SharedUsage, format: number): Room {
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
