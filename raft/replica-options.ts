// What a member of a Raft cluster (replica.ts) needs to run.

import type { RaftConfig } from './core/config.ts'
import type { Checkpoint, Index, NodeId, ReadTask, TraceEvent } from './core/types.ts'
import type { LogStorage, StateMachine, Transport } from './ports.ts'
import type { Chunk, StreamOptions } from './snapshot-stream.ts'

export interface ReplicaOptions<Result> {
  readonly config: RaftConfig
  readonly log: LogStorage
  readonly transport: Transport
  readonly stateMachine: StateMachine<Result>
  readonly checkpointBytes: number
  readonly stream: StreamOptions
  /** Delays a chunk that was read for a follower or a backup. */
  readonly beforeChunk?: (offer: Checkpoint, after: number, chunk: Chunk) => Promise<void>
  /** While this is false, the peer gets no chunk of the snapshot at `index`, and asks again. */
  readonly maySendSnapshot?: (peer: NodeId, index: Index) => boolean
  /** Delays entries that were read from the disk for a learner. No commit waits for them. */
  readonly beforeOldEntries?: (task: ReadTask) => Promise<void>
  readonly diskHangTicks: number
  /** How long applied entries may wait for their write, unless a read needs them. By default 1. */
  readonly storeTicks?: number
  readonly clientsWait: () => boolean
  /** Calls `work` once, a little later, like setImmediate(). */
  readonly schedule: (work: () => void) => void
  /** The node has given up a store before, so an empty log is a lost one. */
  readonly hadData?: boolean
  /** The files are a disposable copy, and nothing is proposed: the log may have lost its end. */
  readonly isRescue?: boolean
  /** While this is true, the node is as if partitioned (rule 14). */
  readonly hasWithdrawn?: () => boolean
  /** While this is true, the state may be wrong or of another history, so its log is not erased. */
  readonly isStateDisputed?: () => boolean
  /** At a start, before a store that is older than the checkpoint gives way to a snapshot. */
  readonly onStoreOutdated?: () => Promise<void>
  /** A rescue goes on without the entries after `last` that the store had applied. */
  readonly onLostEnd?: (last: Index, applied: Index) => void
  /** A rescue goes on without the entries from `index` on, because that one has met damage. */
  readonly onRescueHalted?: (index: Index, error: unknown) => void
  /** The state machine has met damage, and is built again now. */
  readonly onStateDamaged?: (error: unknown) => void
  /** No other node can lead and send a snapshot, so the damaged state stays for now. */
  readonly onRebuildPutOff?: () => void
  /**
   * `peer` has refused a whole snapshot of this node, and asks for it again. So the data of this
   * node may be wrong, although each checksum is right.
   */
  readonly onSnapshotRefused?: (peer: NodeId) => void
  /** The snapshot of `peer` does not continue the state of this node, which keeps its own. */
  readonly onSnapshotDiverged?: (peer: NodeId) => void
  /** Called once, after an error such as a failed write to the disk. The process must then end. */
  readonly onFatal: (error: unknown) => void
  readonly onTrace?: (event: TraceEvent) => void
  readonly onLogRepair?: (note: string) => void
  readonly beforeMessage?: () => void
  /** Called at the start of each turn. What it proposes takes part in this turn. */
  readonly beforeTurn?: () => void
  readonly onTurn?: () => void
}
