// Creates the parts of a node that make it a member of the cluster. The real node, the simulator
// and the tests all call openGroup(), so they run the same code.

import type { RaftConfig } from '../../raft/core/config.ts'
import type { StateMachine } from '../../raft/ports.ts'
import { Replica } from '../../raft/replica.ts'
import type { ReplicaOptions } from '../../raft/replica-options.ts'
import type { Database } from '../leveldb/sorted-store.ts'
import type { MachineOptions } from '../machine/dedup-state-machine.ts'
import { DedupStateMachine } from '../machine/dedup-state-machine.ts'
import type { EntryResult } from '../machine/formats/results.ts'
import { Dispute } from '../peers/dispute.ts'
import type { Gossip } from '../peers/gossip.ts'
import { Witnesses } from '../peers/witness.ts'
import { Backend, type BackendOptions } from './backend.ts'
import { ChunkPace } from './chunk-pace.ts'
import { type TransferOptions, transferOptions } from './transfer-options.ts'

type ForReplica = Omit<
  ReplicaOptions<EntryResult>,
  'config' | 'stateMachine' | keyof TransferOptions | 'clientsWait' | 'maySendSnapshot'
>
type ForBackend = Omit<BackendOptions, 'replica' | 'events' | 'records' | 'dispute' | 'witnesses'>

export interface GroupOptions extends ForReplica, ForBackend, Omit<MachineOptions, 'monotonicMs'> {
  readonly raft: Omit<RaftConfig, 'id'>
  readonly database: Database
  /** Of a snapshot, before it is compressed. */
  readonly chunkBytesMax: number
  readonly watched?: (machine: StateMachine<EntryResult>) => StateMachine<EntryResult>
  /** The store of this node is intact, and has other events than those of a majority with this peer. */
  readonly onDiverged?: (peer: string) => void
  readonly divergedFrom?: string | null
  readonly sleep?: (ms: number) => Promise<unknown>
}

export interface Group {
  readonly machine: DedupStateMachine
  readonly replica: Replica<EntryResult>
  readonly backend: Backend
  /** From now on, the node acts on the digests and backlogs that its peers report. */
  compareDigests(gossip: Gossip): void
  tick(ticks?: number): void
}

export async function openGroup(options: GroupOptions): Promise<Group> {
  const { database, raft, nodeId, monotonicMs, sleep } = options
  const { watched = (machine: StateMachine<EntryResult>) => machine } = options
  const machine = await DedupStateMachine.open(database.store, database.makeDurable, {
    ...options,
    replaceFiles: database.replaceFiles,
    dropOlderCopies: database.dropOlderCopies,
    compact: database.compact,
    verifier: database.verifier,
    isReadable: () => !replica.rebuilding,
    onDamage: (error) => replica.stateDamaged(error),
  })
  let backend: Backend | undefined
  const dispute: Dispute = new Dispute({
    ...{ nodeId, monotonicMs, store: machine.maintenance },
    members: () => backend!.roll.members,
    voters: () => backend!.voters(),
    generation: () => machine.generation,
    isRebuilding: () => replica.rebuilding,
    refusedLeader: () => replica.divergedFrom,
    onLost: (error) => replica.stateDamaged(error),
    onDiverged: (peer) => options.onDiverged?.(peer),
    divergedFrom: options.divergedFrom,
  })
  const witnesses = new Witnesses({
    ...{ nodeId, monotonicMs },
    voters: () => backend!.voters(),
    appliedIndex: () => machine.appliedIndex,
    digestAt: (index) => machine.digestsAt(index)?.events,
  })
  const isBusy = (): boolean => hasUncommitted(replica)
  const lastPosition = (): number => machine.stats().lastPosition
  const pace =
    sleep === undefined ? null : new ChunkPace({ isBusy, lastPosition, monotonicMs, sleep })
  const replica: Replica<EntryResult> = await Replica.open<EntryResult>({
    ...options,
    config: { ...raft, id: nodeId },
    stateMachine: watched(machine),
    ...transferOptions(options, pace),
    maySendSnapshot: (peer, index) =>
      !dispute.isContested() && witnesses.allowSnapshot(peer, index),
    hasWithdrawn: () => dispute.hasWithdrawn,
    isStateDisputed: () => dispute.isContested() || dispute.divergedFrom !== null,
    clientsWait: () => backend?.clientsWait ?? true,
    beforeTurn: () => {
      options.beforeTurn?.()
      backend?.gather()
    },
    onTurn: () => {
      backend?.moved()
      options.onTurn?.()
    },
  })
  backend = new Backend({
    ...options,
    ...{ replica, dispute, witnesses },
    events: machine,
    records: machine.records,
  })
  const tick = (ticks = 1) => {
    replica.tick(ticks)
    backend!.tick()
  }
  const compareDigests = (gossip: Gossip): void => {
    for (const part of [dispute, witnesses]) part.join(gossip)
    gossip.attach('pressure', backend!.throttle)
  }
  return { machine, replica, backend, compareDigests, tick }
}

function hasUncommitted(replica: Replica<EntryResult>): boolean {
  const { last, commit } = replica.glance()
  return last.index > commit
}
