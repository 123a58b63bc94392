// Makes a real node a member of the Raft group: the replica with its storage, links, clock, log and metrics.

import { setTimeout as sleep } from 'node:timers/promises'
import type { TcpTransport } from '../../raft/transport/tcp-transport.ts'
import { CAPABILITIES } from '../capabilities/index.ts'
import { observedLog, observedStateMachine } from '../capabilities/operate/metrics/observed.ts'
import { ClusterView } from '../capabilities/operate/overview/cluster-view.ts'
import { ENTRY } from '../data-dir/entries.ts'
import {
  keepLogWithStore,
  markCaughtUp,
  markedFork,
  markFork,
  tracesIn,
} from '../data-dir/marks.ts'
import { DeadBuffers } from '../front/admission/dead-buffers.ts'
import { nextTurn } from '../front/admission/turns.ts'
import { EventLoopDelay } from '../front/metrics/event-loop-delay.ts'
import { type Group, type GroupOptions, openGroup } from '../group/group.ts'
import { raftSettings } from '../group/raft-settings.ts'
import { logStep } from '../group/raft-steps.ts'
import { divergedText } from '../group/readiness.ts'
import { Sleeps } from '../group/sleeps.ts'
import { afterRealTime } from '../group/ticker.ts'
import type { Verifier } from '../leveldb/sorted-store.ts'
import { forgetStarts } from '../leveldb/starts.ts'
import { DamagedTableError, DamagedValueError } from '../leveldb/store-errors.ts'
import { ZSTD_IN_THREADS } from '../machine/packs/zstd.ts'
import { tenantsOf } from '../machine/records/replicated-records.ts'
import type { Log } from '../util/log.ts'
import type { Assembly } from './assembly.ts'
import type { Links } from './links.ts'
import type { Storage } from './storage.ts'
import { StoreThreads } from './store-threads.ts'

const PAUSE_WITHIN_CHECKPOINT_MS = 10
const ROLE_CHANGES = new Set(['leader', 'follower', 'candidate', 'preCandidate'])

export interface Member extends Group {
  readonly transport: TcpTransport
  readonly view: ClusterView
  readonly delay: EventLoopDelay
}

interface Around {
  readonly storage: Storage
  readonly links: Links
  /** A peer has refused a snapshot of this store. */
  readonly onDoubt: () => void
  readonly pendingBytes: () => number
}

export async function openMember(assembly: Assembly, parts: Around): Promise<Member> {
  const { config, around, meters, defer } = assembly
  const { storage, links } = parts
  const transport = links.forRaft(() => group.backend.formats.own)
  const traces = (): string[] => tracesIn(storage.directory)
  const settings = { ...raftSettings(config, traces()), checkpointBytes: storage.checkpointBytes }
  const onFirstCatchUp = (): void =>
    void endCatchUp(storage, group).catch((error) =>
      around.log.error('DATA_DIR still has the mark of a new node', { error: String(error) }),
    )
  const seed = Math.floor(around.random() * Number.MAX_SAFE_INTEGER)
  const sleeps = new Sleeps({ ...settings, monotonicMs: around.monotonicMs, after: afterRealTime })
  const threads = new StoreThreads()
  defer(() => threads.close())
  const group: Group = await openGroup({
    ...{ ...around, ...config.limits, ...settings },
    ...observers(assembly, parts, () => sleeps.afterTurn()),
    beforeMessage: () => sleeps.beforeMessage(),
    beforeTurn: () => sleeps.beforeTurn(),
    nodeId: config.nodeId,
    peerUrls: new Map(config.peers.map((peer) => [peer.id, peer.url])),
    database: storage.database,
    ...{ hadData: storage.hadData, traces },
    isRescue: config.isRescue,
    divergedFrom: config.isRescue ? null : markedFork(storage.directory),
    onFirstCatchUp: storage.isCatchingUp ? onFirstCatchUp : undefined,
    tenants: tenantsOf(CAPABILITIES),
    log: observedLog(storage.log, meters, around.monotonicMs),
    transport,
    raft: { ...settings.raft, life: links.life, seed, spareStore: around.drawStoreId() },
    logFormatMax: config.logFormatMax,
    shard: config.shard?.number ?? null,
    ...fromLinks(links, transport),
    fsync: config.fsync,
    schedule: setImmediate,
    sleep,
    nextTurn,
    passInThread: threads.pass,
    selectInThread: threads.select,
    zstd: ZSTD_IN_THREADS,
    pause: () => sleep(PAUSE_WITHIN_CHECKPOINT_MS),
  })
  const { replica, machine, backend } = group
  defer(() => forgetStarts(storage.directories.store))
  defer(() => machine.close())
  defer(() => storage.log.close())
  defer(() => replica.stop())

  const view = new ClusterView({
    ...{ backend, monotonicMs: around.monotonicMs, log: around.log, redoneAt: replica.redoneAt },
    linked: (peer) => transport.isCalledBy(peer),
    copiedTo: () => (replica.isDownloading ? machine.copiedTo : null),
    newcomers: () => links.addresses.newcomers(),
    tell: (report) => transport.tell(report),
  })
  attachAnnexes(group, view)
  links.serve(group, view)
  const delay = new EventLoopDelay(around.monotonicMs())
  const deadBuffers = new DeadBuffers()
  sleeps.start(group, (lateMs, nowMs) => {
    links.tick(nowMs)
    view.tick()
    deadBuffers.tick(parts.pendingBytes())
    delay.record(lateMs, nowMs)
  })
  defer(() => sleeps.stop())
  return { ...group, transport, view, delay }
}

function attachAnnexes({ backend, compareDigests }: Group, { gossip }: ClusterView): void {
  gossip.attach('clock', backend.quorumClock)
  gossip.attach('trips', backend.roundTrips)
  gossip.attach('health', backend.health)
  gossip.attach('founding', backend.founding)
  compareDigests(gossip)
}

function fromLinks(links: Links, transport: TcpTransport) {
  const { addresses } = links
  return {
    reaches: (peer) => transport.reaches(peer),
    linked: (peer) => transport.isCalledBy(peer),
    newestFormatOf: (peer) => transport.newestFormatOf(peer),
    isReady: (peer) => links.view?.gossip.isReady(peer) ?? false,
    toldPeerUrlOf: (id) => addresses.urlOf(id),
    isWaitingAt: (id, url) =>
      addresses.newcomers().some((one) => one.node_id === id && one.peer_url === url),
    hasStrangers: () => addresses.hasNewcomers,
    clientUrl: (id) => links.clientUrl(id),
  } satisfies Partial<GroupOptions>
}

function observers(
  { around, meters }: Assembly,
  { storage, links, onDoubt }: Around,
  afterTurn: () => void,
) {
  const { log, monotonicMs } = around
  let roleChanged = false
  return {
    watched: (stateMachine) => observedStateMachine(stateMachine, meters, monotonicMs),
    onFault: (error) => log.error('a capability met a fault', { error: String(error) }),
    onHandOver: (to) => log.info('handing over to the preferred leader of this shard', { to }),
    onLeader: () => {
      meters.leaderChanges += 1
    },
    onTrace: (event) => {
      meters.trace(event)
      logStep(log, event)
      if (ROLE_CHANGES.has(event.type)) roleChanged = true
    },
    onTurn: () => {
      if (roleChanged) links.view?.look()
      roleChanged = false
      afterTurn()
    },
    onStateDamaged: (error) => {
      meters.damageFound += 1
      void reportDamage(error, storage.database.verifier, log)
    },
    onStoreOutdated: () => reportOutdatedStore(storage, log),
    onRebuildPutOff: () =>
      log.error('the rebuild must wait: no other node can lead, so the damaged store stays', {
        remedy:
          'start a node with an intact store, or else run `sekali backup --local` here and restore',
      }),
    onSnapshotRefused: (peer) => {
      log.error('a peer has refused a snapshot of this node, which now checks its store', { peer })
      onDoubt()
    },
    onSnapshotDiverged: (peer) =>
      log.error(divergedText(peer), { peer, found: 'its snapshot does not continue this store' }),
    onDiverged: (peer) => {
      log.error(divergedText(peer), { peer, found: 'the digests differ, and no store is damaged' })
      markFork(storage.directory, peer).catch(around.onFatal)
    },
    onFilterDamaged: (error) => {
      meters.damageFound += 1
      log.error('the saved filter of ids is damaged and is built again', { error: String(error) })
    },
    onLostEnd: (last, applied) =>
      log.error(
        'the log has lost its tail: those events are missing, and those erasures must be repeated',
        { last, applied },
      ),
    onRescueHalted: (index, error) =>
      log.error(
        'damage stops the rescue before the end of the log: newer events and erasures are missing',
        {
          ...{ index, error: String(error) },
          remedy:
            'run `sekali backup --local`, restart with RESCUE_FROM set to that folder, and back up again',
        },
      ),
    onLogRepair: (note) => log.info('log on disk', { note }),
  } satisfies Partial<GroupOptions>
}

async function endCatchUp({ directory }: Storage, { replica, machine }: Group): Promise<void> {
  // Otherwise a power cut could take the store back to a past with erased events.
  if (machine.hasForgotten) await replica.checkpoint()
  await markCaughtUp(directory)
}

async function reportOutdatedStore({ directory }: Storage, log: Log): Promise<void> {
  await keepLogWithStore(directory)
  log.error('the store is an old copy, so this node copies the data of the leader', {
    remedy: `if other nodes were started on old copies too, ${ENTRY.damaged} may have the last copy of acknowledged events: follow "When the history has forked" in docs/operations/repair.md`,
  })
}

async function reportDamage(error: unknown, verifier: Verifier, log: Log): Promise<void> {
  // Only the tables that can have the key are read.
  const span = error instanceof DamagedValueError ? { gte: error.key, lte: error.key } : null
  const found = span === null ? error : await verifier.verifySpan(span).catch((cause) => cause)
  const file = found instanceof DamagedTableError ? found.file : null
  log.error('the store is damaged and is built again', { file, error: String(error) })
}
