// The settings of the Raft replica of a node. Raft counts time in ticks, and the settings of a node are in
// milliseconds.

import type { RaftConfig } from '../../raft/core/config.ts'
import type { ReplicaOptions } from '../../raft/replica-options.ts'
import type { Config } from '../config/settings.ts'

const TICK_MS_MAX = 10
/** A disk that takes less for a write is never called slow. */
const DISK_STALL_MS = 500
const COMMIT_SAVE_MS = 500
export const NODE_ENDS_AFTER_STALL_MS = 20_000
const USUAL_NODES = 3
const MIB = 1024 * 1024
const INFLIGHT_MESSAGES_MAX = 64
const INFLIGHT_BYTES_MAX = 16 * MIB
const MESSAGE_BYTES_MAX = MIB
/** An Append must fit a frame. With their headers, the smallest entries are several times their data. */
const FRAME_PER_DATA = 16
const HELD_BACK_BYTES_MAX = 256 * 1024
/** A write to LevelDB in every tick would cost a lightly loaded node 4 % more CPU time. */
const STORE_MS = 200
const SMALL_ENTRIES_MAX = 2
/** An apply that changes records cannot yield. A longer entry is applied alone, so that it can. */
const APPLY_BYTES_MAX = MIB
const RECENT_ENTRIES_BYTES_MAX = 2 * MIB
const CHUNK_BYTES_MAX = 192 * 1024

export interface RaftSettings extends Pick<ReplicaOptions<never>, 'diskHangTicks' | 'storeTicks'> {
  readonly chunkBytesMax: number
  readonly tickMs: number
  readonly smallEntriesMax: number
  readonly quickDuplicates: boolean
  readonly raft: Omit<RaftConfig, 'id' | 'life' | 'seed' | 'spareStore'>
}

/** `traces`: the entries of DATA_DIR that show earlier data or an unfinished operation. */
export function raftSettings(config: Config, traces: readonly string[] = []): RaftSettings {
  const { limits, peers, clusterSecret, isRescue, quickDuplicates } = config
  const tickMs = Math.min(TICK_MS_MAX, limits.heartbeatMs)
  const ticks = (ms: number) => Math.max(1, Math.round(ms / tickMs))
  return {
    tickMs,
    raft: {
      heartbeatTicks: ticks(limits.heartbeatMs),
      startTicks: 2 * ticks(limits.heartbeatMs),
      electionTicks: ticks(limits.electionTimeoutMs),
      listenTicks: clusterSecret === null || isRescue ? 0 : Math.round(limits.peerWaitMs / tickMs),
      awaitsFounding: !isRescue && (!config.foundsByItself || traces.length > 0),
      diskStallTicks: ticks(DISK_STALL_MS),
      commitSaveTicks: ticks(COMMIT_SAVE_MS),
      messageBytesMax: Math.min(
        MESSAGE_BYTES_MAX,
        Math.floor(limits.frameBytesMax / FRAME_PER_DATA),
      ),
      inflightMessagesMax: INFLIGHT_MESSAGES_MAX,
      inflightBytesMax: INFLIGHT_BYTES_MAX,
      // What clients may send to all nodes together. PEERS may name fewer than the cluster has.
      uncommittedBytesMax: Math.max(peers.length, USUAL_NODES) * limits.pendingBytesMax,
      heldBackBytesMax: HELD_BACK_BYTES_MAX,
      applyBytesMax: APPLY_BYTES_MAX,
      memoryBytesMax: RECENT_ENTRIES_BYTES_MAX,
    },
    storeTicks: ticks(STORE_MS),
    smallEntriesMax: SMALL_ENTRIES_MAX,
    quickDuplicates,
    chunkBytesMax: CHUNK_BYTES_MAX,
    diskHangTicks: ticks(NODE_ENDS_AFTER_STALL_MS),
  }
}
