// The three parts that a member of a Raft cluster needs: a log on disk, connections to the other
// nodes, and a state machine. This file describes what each part must do. The tests in
// tests/raft/*-contract.ts check this for every log and every transport.

import type {
  AppendTask,
  Bytes,
  Checkpoint,
  Entry,
  EntryId,
  HardState,
  Identity,
  Index,
  NodeId,
  StoreId,
  WireMessage,
} from './core/types.ts'

export interface LogWrite extends Omit<AppendTask, 'seq' | 'thenSend' | 'commit'> {
  /** Saved only if it is higher than the saved one. */
  readonly commit?: Index
}

export interface LoadedLog {
  readonly identity: Identity
  readonly hardState: HardState
  /** The last commit index that was saved. 0 after a release that saves none has used the log. */
  readonly savedCommit: Index
  readonly checkpoint: Checkpoint | null
  /** The last entry that was deleted from the log, or ORIGIN (index 0) if none was deleted. */
  readonly base: EntryId
  /** The first entry of each term, oldest first. */
  readonly terms: readonly EntryId[]
  /** All entries after the checkpoint. read() returns older ones. */
  readonly entries: readonly Entry[]
  readonly notes: readonly string[]
}

export interface LogStorage {
  /**
   * Reads the log. If a crash has interrupted the last write, removes this write. Throws a
   * LogDamageError if there is any other damage.
   */
  load(): Promise<LoadedLog>
  /**
   * Resolves when everything is durable. If append() fails, nobody knows what is on the disk. So
   * the process must end.
   */
  append(write: LogWrite): Promise<void>
  /**
   * Returns the entries from `from` to `to`, including both. Stops after about `bytesMax` bytes,
   * but returns at least one entry. Returns 'compacted' if the entry `from` was deleted.
   */
  read(from: Index, to: Index, bytesMax: number): Promise<readonly Entry[] | 'compacted'>
  /**
   * May delete entries before `index`, but only up to the last checkpoint. Returns the index
   * of the first remaining entry.
   */
  removeBefore(index: Index): Promise<Index>
  /**
   * Deletes the entries up to `index`, so that no file has their data, and keeps all later ones.
   * Deletes none if the last checkpoint does not cover them. Returns the index of the first
   * remaining entry. If it fails, the process must end.
   */
  eraseThrough(index: Index): Promise<Index>
  bytesSinceCheckpoint(): number
  close(): Promise<void>
}

export class LogDamageError extends Error {
  override name = 'LogDamageError'
}

export interface TransportEvents {
  message(message: WireMessage): void
  /**
   * Called when `peer` has connected, before its first message. `store` is the id of its data. If
   * this id has changed, `peer` has lost data, and its vote must not count.
   */
  met(peer: NodeId, store: StoreId): void
  lost(peer: NodeId): void
}

/**
 * Sends messages to the other nodes. Messages may get lost, come late, come twice, or come in
 * another order. But their content and their sender are always correct.
 */
export interface Transport {
  start(events: TransportEvents): Promise<void>
  send(message: WireMessage): void
  /**
   * Tells the other nodes the id of this node's data, before they get any later message. The id
   * changes when the node loses data. `founders` name its cluster (clusterNameOf()), and change
   * when an empty node is invited. Of a node with another name, only `Invite` arrives, and neither
   * `met` nor `lost`.
   */
  announce(store: StoreId, founders: readonly NodeId[]): void
  close(): Promise<void>
}

export interface StateMachine<Result> {
  /** Returns the last entry whose changes are in the database, or ORIGIN if there is none. */
  shownApplied(): EntryId
  /**
   * Goes back to the state at `checkpoint`, or to an empty state for null. The caller must then
   * apply all later entries again. Throws a StoreBehindError if the database has lost that state.
   */
  redoFrom(checkpoint: Checkpoint | null): Promise<void>
  /**
   * In the place of empty() at a start. True if the state is empty already, and has a part of the
   * snapshot that is to replace it.
   */
  resumeRebuild?(): Promise<boolean>
  /** `isAheadOfLog`: the state has applied entries that the log has lost. */
  empty(options?: { isAheadOfLog: boolean }): Promise<void>
  /** Returns one result for each entry. It is null for entries of Raft itself. */
  apply(entries: readonly Entry[]): Promise<readonly (Result | null)[]>
  /**
   * Writes the changes of all earlier apply() calls to the database. Until then they may wait in
   * memory, but reads and all other methods see them. A power cut may still remove them; only
   * checkpoint() makes them durable.
   */
  stored(): Promise<void>
  /**
   * Makes the changes of all earlier apply() calls durable. The checkpoint must not include later
   * changes. Returns null if empty() was called meanwhile.
   */
  checkpoint(): Promise<Checkpoint | null>
  /**
   * Called when the log has stored the checkpoint at `index`. The next start of the node begins
   * with this checkpoint, so the state machine may delete older ones.
   */
  recorded(index: Index): Promise<void>
  /** Begins a snapshot for a follower. Later apply() calls must not change this snapshot. */
  offer(): Checkpoint
  /**
   * Returns the next part of a snapshot. `after` is the number of items, such as events, that the
   * follower already has. `next` is the number that it has after this part. `data` is empty if the
   * state machine no longer has this snapshot. Then the follower needs a new one.
   */
  readChunk(
    offer: Checkpoint,
    after: number,
    bytesMax: number,
  ): Promise<{ next: number; data: Bytes }>
  /**
   * Begins to receive a snapshot, or continues an interrupted transfer. Like installChunk(),
   * returns how many items, such as events, this node already has.
   */
  beginInstall(offer: Checkpoint, sender?: NodeId): Promise<number>
  installChunk(data: Bytes): Promise<number>
  /** Frees the room of a part that arrived before the start, unless its transfer has resumed. */
  dropSavedInstall?(): Promise<void>
  /** Deletes what has arrived of a snapshot, and keeps what this node has applied itself. */
  dropInstall?(): Promise<void>
  installComplete(): boolean
  /**
   * The complete snapshot does not continue the data of this node, which may be their last copy.
   */
  installDiverges?(): boolean
  /**
   * Checks the received snapshot, and makes it durable. Returns false if the checksum is wrong.
   * Then the caller must delete all data with empty().
   */
  verifyInstall(): Promise<boolean>
  restore(checkpoint: Checkpoint): Promise<void>
  close(): Promise<void>
}

/**
 * Any method of the state machine may throw this error, at any time. The replica then builds the
 * state again: from its log, or from another node.
 */
export class StateDamagedError extends Error {
  override name = 'StateDamagedError'
  /** An apply() that throws this may have carried out a part of an entry. */
  readonly leavesPartialState: boolean = false
}

export class StoreBehindError extends Error {
  override name = 'StoreBehindError'
}

/** The state is unusable, and neither the log nor a peer can replace it (rule 9). */
export class LastCopyError extends Error {
  override name = 'LastCopyError'

  /** `others`: nodes that have had this log. Only a leader sends snapshots, so they cannot help. */
  constructor(cause: unknown, others: readonly NodeId[] = []) {
    const what = 'this node has no other voter and no complete log to rebuild its store from'
    const save = `if ${others.join(' or ')} is still its learner, it has a copy: save that with`
    super(others.length === 0 ? what : `${what} (${save} \`sekali backup --local\`)`, { cause })
  }
}
