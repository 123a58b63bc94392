// The data types of the Raft algorithm: log entries, messages between nodes, and tasks such as
// writing to the disk.

export type NodeId = string
export type Term = number
export type Index = number
export type Bytes = Uint8Array
/** The random id of a data directory. A node that comes back with another id has lost its data. */
export type StoreId = string
/** The number of a connection to a follower. The leader ignores answers from older connections. */
export type Session = number

export interface EntryId {
  readonly index: Index
  readonly term: Term
}

export const ORIGIN: EntryId = { index: 0, term: 0 }

export interface ProposalId {
  readonly node: NodeId
  /** A new number at each start of the node, so that ids do not repeat when `count` is 0 again. */
  readonly life: number
  readonly count: number
}

export interface Entry extends EntryId {
  readonly type: 'normal' | 'noop' | 'config'
  /** Null for the types 'noop' and 'config'. */
  readonly proposal: ProposalId | null
  readonly data: Bytes
}

export interface HardState {
  readonly term: Term
  readonly vote: NodeId | null
}

export interface Pin {
  readonly node: NodeId
  readonly store: StoreId
}

/** The log files contain this object as JSON, so the names of its fields must not change. */
export interface Identity {
  readonly store: StoreId
  /** The founders: the voters before the first config entry. They also name the cluster. */
  readonly members: readonly NodeId[]
  /** See originOf(). Absent while it is `store`, or null. */
  readonly origin?: StoreId
  /** As of `configIndex`. Absent while they have always been the founders. */
  readonly voters?: readonly NodeId[]
  /**
   * The cluster runs already, so this node must not take part in founding it. Set by an `Invite`,
   * and for a suspect whose compacted log would pass for a backup.
   */
  readonly invited?: true
  /** The config entry of which an `Invite` has told, until this node applies one with its store. */
  readonly awaitedConfig?: Index
  /** At the only voter: see unheard.ts. */
  readonly unheard?: { readonly term: Term; readonly since: readonly (readonly [NodeId, Index])[] }
  readonly pins: readonly Pin[]
  /** True if this node may vote. */
  readonly member: boolean
  readonly configIndex: Index
}

/** The state machine has everything up to this entry on its disk. */
export interface Checkpoint extends EntryId {
  readonly state: Bytes
}

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader'

export type Refusal = 'noLeader' | 'otherTerm' | 'transferring' | 'uncommittedLimit'

/**
 * The newest term and log entry on the disk of a node. Other nodes remember both, so they notice
 * if the node loses data.
 */
export interface Seen {
  readonly term: Term
  readonly match: EntryId
}

export interface Envelope {
  readonly from: NodeId
  readonly to: NodeId
  readonly term: Term
}

export type PeerMessage = Envelope &
  (
    | { readonly type: 'PreVoteResp'; readonly granted: boolean }
    | { readonly type: 'VoteResp'; readonly granted: boolean }
    | { readonly type: 'PreVote'; readonly last: EntryId; readonly force: boolean }
    | { readonly type: 'Vote'; readonly last: EntryId; readonly force: boolean }
    | {
        readonly type: 'Append'
        readonly session: Session
        readonly prev: EntryId
        readonly entries: readonly Entry[]
        readonly commit: Index
      }
    | { readonly type: 'AppendOk'; readonly session: Session; readonly match: Index }
    | {
        readonly type: 'AppendConflict'
        readonly session: Session
        readonly prev: EntryId
        readonly hint: EntryId
      }
    | { readonly type: 'Commit'; readonly session: Session; readonly commit: Index }
    | {
        readonly type: 'Heartbeat'
        readonly session: Session
        readonly commit: Index
        readonly readSequence: number
        // The last entry that each node has on its disk.
        readonly matches: readonly (EntryId & { readonly node: NodeId })[]
        readonly clusterFull: boolean
      }
    | {
        readonly type: 'HeartbeatResp'
        readonly session: Session
        readonly readSequence: number
        readonly diskLow: boolean
        readonly clientsWait: boolean
      }
    | {
        readonly type: 'SnapshotOffer'
        readonly session: Session
        readonly checkpoint: Checkpoint
        readonly pins: readonly Pin[]
        readonly configIndex: Index
      }
    | { readonly type: 'NeedSnapshot' }
    | { readonly type: 'StaleTerm' }
    // The leader asks a follower to become the new leader (§3.10 of Ongaro's thesis about Raft).
    | { readonly type: 'TimeoutNow' }
    // A node asks the leader for the commit index, to answer a read of its client.
    | { readonly type: 'ReadIndex'; readonly readId: number }
    | { readonly type: 'ReadIndexResp'; readonly readId: number; readonly index: Index | null }
    | {
        readonly type: 'Propose'
        readonly id: ProposalId
        readonly oldestPending: number
        readonly data: Bytes
      }
    | { readonly type: 'ProposeRefused'; readonly id: ProposalId; readonly reason: Refusal }
    | { readonly type: 'Introduce' }
    // The receiver belongs to the cluster of these founders. With `store`, the sender's config
    // entry at `configIndex` makes that store a voter.
    | {
        readonly type: 'Invite'
        readonly founders: readonly NodeId[]
        readonly origin: StoreId | null
        readonly leads: boolean
        readonly store: StoreId | null
        readonly configIndex: Index
      }
    | {
        readonly type: 'Remembered'
        readonly pinned: StoreId | null
        readonly seen: Seen | null
        readonly commit: Index
      }
  )

export type BulkMessage = Envelope &
  (
    | {
        readonly type: 'PiecesAsk'
        readonly session: Session
        /** Of the offer. */
        readonly index: Index
        /** A higher number begins a new stream at `after`. */
        readonly stream: number
        /** The items that are installed. */
        readonly after: number
        /** The window: the first piece that is missing, and the first that may not be sent yet. */
        readonly received: number
        readonly upTo: number
        /** Nothing has arrived for an election timeout. */
        readonly again: boolean
        /** The last snapshot of this sender had a wrong digest. */
        readonly refused: boolean
      }
    | {
        readonly type: 'Piece'
        readonly session: Session
        readonly stream: number
        readonly number: number
        /** As in `Chunk`. Null unless this piece ends its chunk. */
        readonly next: number | null
        readonly data: Bytes
      }
  )

export type WireMessage = PeerMessage | BulkMessage

export type LocalMessage =
  | { readonly type: 'AppendDone'; readonly seq: number }
  | { readonly type: 'ApplyDone'; readonly seq: number }
  | {
      readonly type: 'ReadDone'
      readonly peer: NodeId
      readonly session: Session
      readonly from: Index
      readonly entries: readonly Entry[] | 'compacted'
    }
  | { readonly type: 'PeerMet'; readonly peer: NodeId; readonly store: StoreId }
  | { readonly type: 'PeerLost'; readonly peer: NodeId }
  /** Who gets the log without being a voter. It may name voters, too. */
  | { readonly type: 'Learners'; readonly nodes: readonly NodeId[] }
  /** The state machine is empty now, and needs a snapshot of another node. Not for a leader. */
  | { readonly type: 'StateLost' }
  | { readonly type: 'CheckpointTaken'; readonly checkpoint: Checkpoint }
  | { readonly type: 'DiskSpace'; readonly low: boolean }
  | { readonly type: 'ClientsWait'; readonly clientsWait: boolean }
  | { readonly type: 'LogTrimmed'; readonly first: Index }
  | {
      readonly type: 'OfferReady'
      readonly peer: NodeId
      readonly session: Session
      readonly checkpoint: Checkpoint
    }
  /** If the transfer of the snapshot did not finish, `checkpoint` is null. */
  | { readonly type: 'SnapshotVerified'; readonly checkpoint: Checkpoint | null }

export interface AppendTask {
  readonly seq: number
  readonly hardState: HardState | null
  readonly identity: Identity | null
  readonly checkpoint: Checkpoint | null
  /** True if a snapshot replaces the whole log. The new log begins after `checkpoint`. */
  readonly base: boolean
  /** These entries replace all old entries with the same or a higher index. */
  readonly entries: readonly Entry[]
  /** The commit index. Never beyond the last entry that the log has after this write. */
  readonly commit: Index
  /** These messages must wait until the write is durable. */
  readonly thenSend: readonly PeerMessage[]
}

export interface ApplyTask {
  readonly seq: number
  readonly entries: readonly Entry[]
}

export interface ReadTask {
  readonly peer: NodeId
  readonly session: Session
  readonly from: Index
  readonly to: Index
  readonly bytesMax: number
}

/** The read `readId` must wait until this node has applied the entry `index`. */
export interface ReadState {
  readonly readId: number
  readonly index: Index
}

export interface TraceEvent {
  readonly type: string
  readonly term: Term
  readonly detail: Readonly<Record<string, string | number | boolean | null>>
}

/** The tasks that replica.ts must do now, such as sending `messages`. */
export interface Ready {
  readonly role: Role
  readonly leader: NodeId | null
  readonly messages: readonly PeerMessage[]
  readonly append: AppendTask | null
  /** This snapshot has arrived. Now the state machine must use it. */
  readonly restore: Checkpoint | null
  readonly apply: ApplyTask | null
  readonly reads: readonly ReadTask[]
  readonly offers: readonly { readonly peer: NodeId; readonly session: Session }[]
  readonly install: {
    readonly from: NodeId
    readonly session: Session
    readonly checkpoint: Checkpoint
  } | null
  readonly removeBefore: Index | null
  readonly readStates: readonly ReadState[]
  readonly unknownProposals: readonly ProposalId[]
  readonly trace: readonly TraceEvent[]
}

export interface PeerStatus {
  readonly node: NodeId
  readonly state: 'probe' | 'replicate' | 'snapshot' | 'unknown'
  readonly match: Index
  readonly counts: boolean
  readonly recentlyActive: boolean
  /** Known only to the leader: it takes entries, and keeps up with the quorum. */
  readonly stores: boolean
  readonly seen: Seen | null
}

export interface Glance {
  readonly id: NodeId
  readonly role: Role
  readonly term: Term
  readonly leader: NodeId | null
  readonly vote: NodeId | null
  readonly standing: 'member' | 'forming' | 'suspect'
  readonly store: StoreId
  readonly last: EntryId
  readonly firstIndex: Index
  readonly commit: Index
  /** The highest commit index that a leader has sent. It can be beyond the end of this log. */
  readonly leaderCommit: Index
  readonly applied: Index
  readonly pendingProposals: number
  readonly transferringTo: NodeId | null
  readonly founders: readonly NodeId[]
  readonly pins: readonly Pin[]
  /** Of the last config entry that is applied. */
  readonly configIndex: Index
  /** The names of the last config entry in the log, committed or not. */
  readonly voters: readonly NodeId[]
  /** This node leads, and has applied an entry of its term and all config entries. */
  readonly mayChangeVoters: boolean
  readonly diskLow: boolean
  /** Its disk is slow, and a quorum of the others is measurably faster. */
  readonly isOutpaced: boolean
  /** This node has founded a cluster alone, but that peer has it as a member of another one. */
  readonly contestedBy: NodeId | null
  /** Its log is empty, it has met no cluster, and nobody has told a founder to found one. */
  readonly awaitsFounding: boolean
  readonly clusterFull: boolean
}

export interface Status extends Glance {
  readonly peers: readonly PeerStatus[]
}
