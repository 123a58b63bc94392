// All limits that an operator can change with environment variables, such as BODY_BYTES_MAX for
// `bodyBytesMax`. Each has a default, a smallest and a largest value.

import { REQUEST_LIMITS } from '../../client/contract/api/limits.ts'
import { LOGS_BODY_BYTES_DEFAULT } from '../../client/contract/api/logs.ts'
import { ID_FILTER_BYTES_DEFAULT } from '../machine/ids/key-filter.ts'

const KIB = 1024
const MIB = 1024 * KIB

export const LIMITS = {
  bodyBytesMax: [REQUEST_LIMITS.bodyBytesMax, KIB, 32 * MIB],
  batchEventsMax: [REQUEST_LIMITS.batchEventsMax, 1, 100_000],
  eventBytesMax: [REQUEST_LIMITS.eventBytesMax, 256, 32 * MIB],
  logsBodyBytesMax: [LOGS_BODY_BYTES_DEFAULT, KIB, 64 * MIB],
  pendingRequestsMax: [4_096, 1, 1_000_000],
  pendingBytesMax: [64 * MIB, MIB, 4_096 * MIB],
  connectionsMax: [4_096, 8, 1_000_000],
  subscribersMax: [2_000, 1, 1_000_000],
  /** Several publish requests are put into one log entry, up to about this size. */
  entryBytesTarget: [256 * KIB, KIB, 16 * MIB],
  /** The largest log entry that this node proposes, with its frame. */
  frameBytesMax: [16 * MIB, 256 * KIB, 32 * MIB],
  /** The size of one file of the log. */
  segmentBytes: [16 * MIB, MIB, 1_024 * MIB],
  /** How much of the old log the node keeps for followers that are behind. */
  logKeepBytes: [64 * MIB, 0, 65_536 * MIB],
  /** The node makes a checkpoint after this many bytes of new log entries. */
  checkpointBytes: [24 * MIB, MIB, 4_096 * MIB],
  /** The Bloom filter of ids needs 2.5 bytes for each id that is in no run. */
  idFilterBytesMax: [ID_FILTER_BYTES_DEFAULT, MIB, 2_048 * MIB],
  /** If a node must still apply more log entries than this, it reports that it is not ready. */
  readyLagEntriesMax: [1_000, 1, 1e9],
  heartbeatMs: [50, 1, 60_000],
  electionTimeoutMs: [500, 10, 600_000],
  /**
   * How long a client may keep an idle connection. It must be longer than the load balancer in front
   * of the node keeps one. Otherwise, a request can meet a connection that the node just closes.
   */
  idleConnectionMs: [65_000, 1_000, 3_600_000],
  readyGraceMs: [5_000, 0, 600_000],
  /**
   * The only voter of a cluster with a secret waits so long for peers before it elects itself.
   * A peer whose dial hangs needs 3.5 s for the next: the handshake's timeout and the longest pause.
   */
  peerWaitMs: [4_000, 0, 600_000],
  publishDeadlineMs: [10_000, 1, 600_000],
} as const satisfies Record<string, readonly [value: number, min: number, max: number]>

export type Limits = Readonly<Record<keyof typeof LIMITS, number>>

/**
 * A link carries the largest frame that any setting allows: a peer may have a higher FRAME_BYTES_MAX, and
 * what was stored under one must still fit a snapshot.
 */
export function linkLimits(limits: Limits): { frameBytesMax: number; queueBytesMax: number } {
  const [, , highest] = LIMITS.frameBytesMax
  return { frameBytesMax: highest, queueBytesMax: Math.max(highest, 2 * limits.frameBytesMax) }
}

/** The node adds at most this many bytes of its own to each event and each log entry. */
export const EVENT_OVERHEAD_BYTES_MAX = 64
export const ENTRY_OVERHEAD_BYTES_MAX = 4_096

export const TARGET_EVENTS_PER_SECOND = 60_000
export const TARGET_EVENT_BYTES = 342
