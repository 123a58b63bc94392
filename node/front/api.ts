// The node as its routes and capabilities see it. A test that needs only a part passes that part.

import type { RequestLimits } from '../../client/contract/api/limits.ts'
import type { Overview } from '../../client/contract/api/overview.ts'
import type { Shard } from '../../client/contract/api/shards.ts'
import type { Member, Role, UnreadyReason } from '../../client/contract/api/state.ts'
import type { Hook } from '../../client/contract/files/hooks-file.ts'
import type { SekaliError } from '../../client/errors.ts'
import type { Checkpoint } from '../../raft/core/types.ts'
import type { TransportNoteType } from '../../raft/transport/notes.ts'
import type { JobReport } from '../background/job-health.ts'
import type { ScrubReport } from '../background/upkeep.ts'
import type { EncodedEvents } from '../machine/formats/command.ts'
import type { EntryOutcome } from '../machine/formats/results.ts'
import type { EventReader } from '../machine/queries/types.ts'
import type { AddressedOp } from '../machine/records/contract.ts'
import type { Gossip } from '../peers/gossip.ts'
import type { WaitingNode } from '../peers/peer-addresses.ts'
import type { Descriptors } from '../util/descriptors.ts'
import type { Log } from '../util/log.ts'
import type { Access } from './access/access.ts'
import type { Admission } from './admission/admission.ts'
import type { Memory } from './admission/memory.ts'
import type { Reading } from './admission/reading.ts'
import type { Turns } from './admission/turns.ts'
import type { DiskUsage } from './metrics/disk-usage.ts'
import type { EventLoopDelayMs } from './metrics/event-loop-delay.ts'
import type { Meters } from './metrics/meters.ts'
import type { RequestMeter } from './metrics/request-meter.ts'

export interface Node {
  readonly backend: Backend
  /** What this node knows of the others. */
  readonly view: {
    overview(): Omit<Overview, 'control_url'>
    readonly gossip: Pick<Gossip, 'attach'>
    /** Undefined unless this member receives a snapshot. */
    copyOf(id: string): Member['copy']
    waiting(): readonly WaitingNode[]
    /** Empty nodes with the id of a member, but another address. */
    duplicates(): readonly WaitingNode[]
  }
  readonly memberNews: MemberNews
  readonly limits: Omit<RequestLimits, 'jsonDepthMax'> & {
    readonly logRecordBytesMax: number
    readonly subscribersMax: number
    readonly logsBodyBytesMax: number
  }
  /** Unset for OPS_PORT, whose descriptors are reserved. */
  readonly descriptors?: Descriptors | undefined
  readonly access: Access
  /** Set for HOOKS_PORT, whose responses reach strangers: they omit the state of the cluster. */
  readonly isPublic?: true
  /** What HOOKS_FILE says now, by name. */
  readonly hooks: () => ReadonlyMap<string, Hook>
  readonly admission: Admission
  readonly memory: Memory
  readonly reading: Reading
  readonly turns: Turns
  readonly requests: RequestMeter
  readonly meters: Meters
  readonly instruments: Instruments
  readonly purge: PurgeControl
  readonly allowedHosts: readonly string[]
  readonly corsOrigins: readonly string[]
  readonly controlUrl: string | null
  /** After this time, a publish fails, and so does a read that waits for newer data. */
  readonly publishDeadlineMs: number
  readonly shard: Shard | null
  readonly wallMs: () => number
  readonly monotonicMs: () => number
  readonly random: () => number
  readonly log: Pick<Log, 'warn' | 'error' | 'audit'>
}

/** The list of members that responses and streams carry after a change (http/member-news.ts). */
interface MemberNews {
  readonly text: string | null
  listen(listener: (text: string) => void): () => void
}

/** The cluster, through this node. */
export interface Backend {
  standing(): Standing
  /** The clock `wall` of all nodes at this moment. Use it for times to live. */
  sharedMs(): number
  /** The latest time of day that the clocks of a majority have reached, or 0 while too few are known. */
  majorityMs(): number
  majorityAtMostMs(): number
  /** Returns the result of `work` only if it does not rest on events that the other voters lack. */
  witnessed<Result>(work: () => Promise<Result>): Promise<Result>

  /**
   * Waits until this node has everything that the cluster stored before this call. Resolves with
   * false if no leader confirms this in time.
   */
  linearize(deadlineMs: number): Promise<boolean>
  waitForPosition(position: number, deadlineMs: number): Promise<Reached>
  waitForApplied(index: number, deadlineMs: number): Promise<boolean>

  /** Calls `listener` at this time, or earlier if the node stops. Returns what cancels it. */
  at(deadlineMs: number, listener: () => void): () => void

  /** Calls `listener` several times a second, and also after each change, such as a new event. */
  onMoved(listener: () => void): void
  /** For clients that wait for events without a request in the log, such as streams. */
  countAsWaiting(count: () => number): void

  /** Everything that this node stores now, for a backup. `isLastCopy`: also if it has diverged. */
  snapshot(isLastCopy?: boolean): Promise<Snapshot>
  /** A peer with another history than this node, which then serves nothing but a local backup. */
  readonly divergedFrom: string | null
  /** Frees the room of a snapshot whose transfer has stopped. */
  discardDownload(): void

  process(): ProcessFacts
  /** The same object as long as no membership changes. */
  rollVersion(): object
  /** Voters and learners. */
  members(): readonly Member[]
  /** The names of the last config entry in this node's log. Leaving nodes may be among them. */
  voters(): readonly string[]
  /** `without`: a node that is to be removed, so that its links do not matter. */
  quorum(without?: string): Quorum
  unready(): readonly UnreadyReason[]
  /** Null if what this node has applied may be shown to clients. */
  readRefusal(): SekaliError | null
  /** This node's disk is low, and the cluster has gone on without it. So nobody should wait here. */
  readonly isStalled: boolean
  /** This node is empty and has met no cluster, so nobody should wait here. `readRefusal` says what to do. */
  readonly awaitsFounding: boolean
  /** `begin` returns why it has founded no cluster, or null. */
  readonly founding: { begin(): SekaliError | null }

  readonly events: EventReader
  /**
   * After the error `outcome_unknown`, the events may be stored or not. After any other error, no
   * event is stored.
   */
  publish(
    batch: EncodedEvents,
    deadlineMs: number,
    ops?: readonly AddressedOp[],
  ): Promise<{ readonly answers: readonly unknown[]; readonly outcome: EntryOutcome }>

  /** Null without QUICK_DUPLICATES (group/quick-duplicates.ts). */
  readonly quickDuplicates: { report(): Promise<() => number> } | null

  /** machine(LockMachine) returns the locks. This node may not know the newest changes yet. */
  machine<Kind extends object>(kind: new (...parts: never) => Kind): Kind
  /** Either all of these operations succeed, or nothing changes. */
  request(ops: readonly AddressedOp[], deadlineMs: number): Promise<readonly unknown[]>
  waitFor<Found>(
    capability: string,
    key: string,
    deadlineMs: number,
    look: () => Found | null,
  ): Promise<Found | null>
}

/**
 * - reached: this node has applied the position.
 * - ahead: the cluster has never given it out. So the client has it from another cluster, or from
 *   an earlier life of this one.
 * - late: neither was certain in time, because this node lags or there is no leader.
 */
export type Reached = 'reached' | 'ahead' | 'late'

export interface Quorum {
  readonly voters: readonly string[]
  /** See votersFor(). */
  readonly votersMin: number
  /** The disks that a commit needs. */
  readonly copies: number
  /** How many more voters may fail. */
  readonly mayFail: number
  /** The members that are not healthy. */
  readonly away: readonly string[]
}

export interface Standing {
  readonly nodeId: string
  readonly role: Role
  readonly term: number
  readonly leader: { readonly node_id: string; readonly url: string | null } | null
  readonly commitIndex: number
  readonly appliedIndex: number
  readonly lastPosition: number
  /** Null if the cluster was never restored. */
  readonly history: string | null
  /** Null until this node has applied it. */
  readonly identity: string | null
}

export interface Snapshot {
  /** The last event. */
  readonly position: number
  readonly digest: string
  readonly history: string
  readonly cluster: string | null
  /**
   * The next events, without the content that is forgotten up to `stripTo`. Null if the purge has
   * overtaken the snapshot.
   */
  events(after: number, stripTo?: number): Promise<SnapshotEvents | null>
  /** The records, without what they quote of forgotten events, and the erasures. Null as for `events`. */
  records(): Promise<{
    readonly chunks: AsyncIterable<Uint8Array>
    readonly checkpoint: Checkpoint
  } | null>
}

export interface SnapshotEvents {
  readonly next: number
  readonly data: Uint8Array
  /** If so, the cut that took the content may be newer than the snapshot. */
  readonly wasStripped: boolean
}

export interface ProcessFacts {
  readonly uptimeSeconds: number
  readonly fsync: boolean
  readonly forwarded: number
  /**
   * 'forming': this node is new and may not vote yet. 'suspect': it has lost data and may not vote.
   */
  readonly standing: 'member' | 'forming' | 'suspect'
  readonly diskLow: boolean
  readonly log_format: number
  /** This node's time of day minus the median of all nodes. */
  readonly clockOffsetMs: number
  readonly firstIndex: number
  readonly lastIndex: number
  readonly lastTerm: number
}

/** How far erased content has left the files of this node. */
export interface PurgeControl {
  /** Neither the store nor the Raft log has what was erased up to this log entry. */
  cleanIndex(): number
  /** Somebody waits for that to reach this entry. */
  hurry(index: number): void
  /** The folders in DATA_DIR that no purge reaches. */
  copies(): string[]
}

interface Instruments {
  readonly version: string
  eventLoopDelayMs(): EventLoopDelayMs
  diskUsage(): Promise<DiskUsage>
  certificateExpiryMs(): number | null
  clientCaExpiryMs(): number | null
  settingsFileIsCurrent(): ReadonlyMap<string, boolean>
  /** For CLIENTS_FILE and HOOKS_FILE: whether its content is not that of most voters. */
  settingsFileDiffers(): Readonly<Record<string, boolean>>
  readonly diskReserveBytes: number
  scrub(): ScrubReport
  /** A capability may add its own. */
  readonly jobs: JobReport[]
  /** How much publishers are slowed down, from 0 to 1. */
  readonly pressure: () => number
  peerNotes(): { readonly [Type in TransportNoteType]?: number }
}

/** Calls `listener` if the connection ends before the answer is sent. */
export type OnGone = (listener: () => void) => void
