// Says how far a fair or ordered group may load events that no worker needs yet.
//
// Keeps: such messages take at most half of the queue's memory, and in each group no more than they leave
// free. The rest is for what an operator redrives, replays or runs now, and for the other groups.

import type { Group } from '../replicated/group.ts'
import { GROUP_BYTES_MIN } from '../replicated/limits.ts'

/** Of all groups together. Each may take as much as is still free, so one alone gets half of it. */
const READ_AHEAD_BYTES_MAX = 16 * 1024 * 1024
/** Whatever the others have, so that a few sources can still take turns. */
const READ_AHEAD_BYTES_MIN = GROUP_BYTES_MIN / 2

/** For one op. `roomBytes` is the room that the group has left. */
export function readAheadBytesOf(group: Group, all: Iterable<Group>, roomBytes: number): number {
  let freeBytes = READ_AHEAD_BYTES_MAX
  // All groups may be proposing at this moment, and the bytes of this one count twice.
  let shares = 1
  for (const { readsAhead, waitingBytes } of all) {
    if (!readsAhead) continue
    freeBytes -= waitingBytes
    shares += 1
  }
  const sharedBytes = (Math.min(freeBytes, roomBytes) - group.waitingBytes) / shares
  return Math.max(0, sharedBytes, READ_AHEAD_BYTES_MIN - group.waitingBytes)
}
