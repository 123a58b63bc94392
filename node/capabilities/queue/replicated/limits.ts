// The limits of the queue. All nodes must use the same limits, also during an upgrade. Otherwise,
// their data would differ.

import { NAME_CODE_POINTS_MAX } from '../../../../client/contract/api/limits.ts'

const KIB = 1024
const MIB = 1024 * KIB

export const GROUPS_MAX = 1_000
export const UNFINISHED_PER_GROUP_MAX = 100_000
/** In a fair group, so that the retries of one source cannot fill it. */
export const BEGUN_PER_SOURCE_MAX = 25_000
/** Of all groups together, and shared like QUEUE_BYTES_MAX. */
export const PARKED_MAX = 12_000_000
export const PARKED_PER_GROUP_MIN = 10_000
/** Few, because each take writes the whole record again. */
export const PARKED_PER_RECORD_MAX = 256
/**
 * A group may take as much as is still free, so even a group that takes all it
 * can leaves half of the room to the others. If many groups are full, each still has its own room.
 */
export const QUEUE_BYTES_MAX = 32 * MIB
export const GROUP_BYTES_MIN = 64 * KIB
/** Shared in the same way. Beyond it, dead messages lose their reasons. */
export const REASONS_BYTES_MAX = 16 * MIB
/** Of all groups together. Beyond it, those with many dead messages get no new ones. */
export const DEAD_BYTES_MAX = 32 * MIB
/** Shared like QUEUE_BYTES_MAX. Beyond it, a group no longer knows how its oldest messages have ended. */
export const DISCARDS_BYTES_MAX = 8 * MIB
export const MESSAGE_BYTES_WITHOUT_KEY = 160
const EMOJI_LENGTH = 2
const KEY_LENGTH_MAX = NAME_CODE_POINTS_MAX * EMOJI_LENGTH
export const MESSAGE_BYTES_MAX = MESSAGE_BYTES_WITHOUT_KEY + KEY_LENGTH_MAX
/** The figures of a group read so many events after its frontier. */
export const BACKLOG_READ_MAX = 2_000
/** And so many keys of deferred events, for each of two counts. The next request goes on there. */
export const SCHEDULE_READ_MAX = 50_000
export const WAITING_BUNDLE_MAX = 100
export const CHANGED_PER_ENTRY_MAX = 1_000
/** Of all groups together: events that were discarded or run early, until a cursor passes them. */
export const QUEUE_MARKS_MAX = 100_000
/** Of all groups together: the newest positions of replays, by which a retry is recognised. */
export const REPLAYED_POSITIONS_MAX = 200_000
