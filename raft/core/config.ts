// What the Raft algorithm of one node needs when it starts: the settings of the cluster, and what
// the node has found on its disk. Times are counted in ticks. A tick is usually 10 ms.

import type {
  Checkpoint,
  Entry,
  EntryId,
  HardState,
  Identity,
  Index,
  NodeId,
  StoreId,
} from './types.ts'

export interface RaftConfig {
  readonly id: NodeId
  /** A new number at each start of the node, so that no two proposals get the same id. */
  readonly life: number
  readonly seed: number
  readonly heartbeatTicks: number
  readonly electionTicks: number
  readonly messageBytesMax: number
  readonly inflightMessagesMax: number
  readonly inflightBytesMax: number
  readonly uncommittedBytesMax: number
  /**
   * A follower that the last majority did not need gets entries every other tick, or when so many
   * bytes wait for it. With 0, every follower gets each entry at once.
   */
  readonly heldBackBytesMax: number
  readonly startTicks: number
  /** How long the only voter waits for other nodes after its start, before it elects itself. */
  readonly listenTicks?: number
  /** With an empty log, this node founds no cluster until found() is called at some founder. */
  readonly awaitsFounding?: boolean
  readonly diskStallTicks: number
  /** After so long without a write, a new commit index gets a write of its own. */
  readonly commitSaveTicks: number
  readonly applyBytesMax: number
  readonly memoryBytesMax: number
  readonly spareStore: StoreId
}

export interface RaftStart {
  readonly identity: Identity
  readonly hardState: HardState
  readonly checkpoint: Checkpoint | null
  readonly base: EntryId
  readonly terms: readonly EntryId[]
  readonly entries: readonly Entry[]
  readonly commit: Index
  /** What the log says. `commit` is higher if the state machine knows more. */
  readonly savedCommit: Index
  readonly lostEnd: boolean
  readonly rebuilding: boolean
}
