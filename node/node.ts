// Creates all parts of a node, connects them, and starts and stops them in the right order.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { filesOf } from '../raft/log/files.ts'
import { LogOnDisk } from '../raft/log/log-on-disk.ts'
import { QuickWrites } from '../raft/log/quick-writes.ts'
import type { TransportNote } from '../raft/transport/notes.ts'
import { TcpTransport } from '../raft/transport/tcp-transport.ts'
import { nextTurn } from './admission/turns.ts'
import { makeDirectory, watchDirectory } from './background/data-directory.ts'
import { type DiskReserve, watchDiskSpace } from './background/disk-space.ts'
import { Purging } from './background/purging.ts'
import { openScrubMark } from './background/scrub-mark.ts'
import { Upkeep } from './background/upkeep.ts'
import { watchWrites } from './background/write-watch.ts'
import { CAPABILITIES } from './capabilities.ts'
import type { Config } from './config/settings.ts'
import { refuseMovedTopics } from './config/stored-places.ts'
import { upgradeFromFirstRelease } from './first-release/upgrade.ts'
import { openFront } from './front.ts'
import { openGroup } from './group/group.ts'
import { NODE_ENDS_AFTER_STALL_MS, raftSettings } from './group/raft-settings.ts'
import { logStep } from './group/raft-steps.ts'
import { Ticker } from './group/ticker.ts'
import { answerWhileStarting, type StartingProbe } from './http/starting-probe.ts'
import { lockDirectory } from './leveldb/directory-lock.ts'
import { fileWith, openStore } from './leveldb/open-store.ts'
import { quarantineOf } from './leveldb/quarantine.ts'
import { forgetStarts } from './leveldb/starts.ts'
import { DamagedValueError, StoreDamagedError } from './leveldb/store-errors.ts'
import { FIRST_LOG_FORMAT, NEWEST_LOG_FORMAT } from './machine/log-format.ts'
import { tenantsOf } from './machine/records/replicated-records.ts'
import { diskUsageOf } from './metrics/disk-usage.ts'
import { EventLoopDelay } from './metrics/event-loop-delay.ts'
import { Meters } from './metrics/meters.ts'
import { observedFiles, observedLog, observedStateMachine } from './operate/metrics/observed.ts'
import { ClusterView } from './operate/overview/cluster-view.ts'
import { copyForRescue, dropRescueCopy } from './restore/rescue.ts'
import { restoreIfEmpty } from './restore/restore.ts'
import type { Log } from './util/log.ts'

const PAUSE_WITHIN_CHECKPOINT_MS = 10

const HANDOVER_MS_MAX = 1_500
const DRAIN_MS_MAX = 2_500

export interface Surroundings {
  readonly log: Log
  readonly wallMs: () => number
  readonly monotonicMs: () => number
  readonly random: () => number
  readonly drawStoreId: () => string
  readonly drawLife: () => number
  readonly drawSalt: () => Uint8Array
  readonly version: string
  /** After a serious error, such as a failed write, this must end the process immediately. */
  readonly onFatal: (error: unknown) => void
}

export interface RunningNode {
  readonly port: number
  stop(): Promise<void>
}

export async function startNode(config: Config, around: Surroundings): Promise<RunningNode> {
  await makeDirectory(config.dataDir)
  const lock = await lockDirectory(config.dataDir)
  const release = async (): Promise<void> => {
    if (config.isRescue) await dropRescueCopy(config.dataDir)
    await lock.release()
  }
  let probe: StartingProbe | undefined
  try {
    probe = await answerWhileStarting(config.ops)
    const dataDir = config.isRescue ? await copyForRescue(config.dataDir) : config.dataDir
    const { port, stop } = await startLocked({ ...config, dataDir }, around, probe)
    return { port, stop: () => stop().then(release) }
  } catch (error) {
    await probe?.close()
    await release()
    throw error
  }
}

async function startLocked(
  config: Config,
  around: Surroundings,
  probe: StartingProbe,
): Promise<RunningNode> {
  const { log } = around
  await upgradeFromFirstRelease(config, log)
  const stateDirectory = join(config.dataDir, 'state')
  const logDirectory = join(config.dataDir, 'log')
  const meters = new Meters()
  const { monotonicMs } = around
  const members = config.peers.map((peer) => peer.id)
  const quickWrites = new QuickWrites(monotonicMs)
  const logOptions = {
    directory: logDirectory,
    nodeId: config.nodeId,
    members,
    drawStoreId: around.drawStoreId,
    fsync: config.fsync,
    segmentBytes: config.limits.segmentBytes,
    keepBytes: config.limits.logKeepBytes,
    files: observedFiles(filesOf(process.platform, quickWrites), meters, monotonicMs),
  }
  const life = around.drawLife()
  const urls = new Map<string, string>()
  let view: ClusterView | null = null
  let ticker: Ticker | null = null
  const scheme = config.certificates === null ? 'http' : 'https'
  const advertised = () => config.advertiseUrl ?? `${scheme}://${config.host}:${config.port}`
  const links = {
    id: config.nodeId,
    peers: Object.fromEntries(config.peers.map((peer) => [peer.id, peer.url])),
    listenHost: config.peerHost,
    secret: config.clusterSecret ?? '',
    alsoSecret: config.clusterSecretAlso,
    tls: config.peerTls,
    life,
    random: around.random,
    about: advertised(),
    limits: { frameBytesMax: config.limits.frameBytesMax },
    onNote: (note: TransportNote) => {
      const usual = note.type === 'linkUp' || note.type === 'linkDown'
      log[usual ? 'info' : 'warn']('peer link', { ...note })
      if (note.type === 'linkUp') view?.reportSoon()
    },
  }
  await restoreIfEmpty({
    ...{ dataDir: config.dataDir, stateDirectory, logOptions, log, ...config.restore },
    openLinks: (store, onReport) =>
      new TcpTransport({ ...links, store, onReport, formats: knownFormats }),
  })
  const found = await openStore(stateDirectory, logDirectory, around.wallMs())
  const diskLog = new LogOnDisk(logOptions)
  const transport = new TcpTransport({
    ...links,
    store: '',
    formats: () => backend.formats.own,
    onAbout: (peer, about) => urls.set(peer, about),
    onReport: (peer, report) => view?.hear(peer, report),
  })

  const settings = raftSettings(config)
  const quarantine = quarantineOf(stateDirectory)
  let roleChanged = false
  const { replica, machine, backend, tick } = await openGroup({
    ...around,
    ...config.limits,
    nodeId: config.nodeId,
    peerUrls: new Map(config.peers.map((peer) => [peer.id, peer.url])),
    database: found,
    hadData: existsSync(quarantine),
    isRescue: config.isRescue,
    tenants: tenantsOf(CAPABILITIES),
    onFault: (error) => log.error('a capability met a fault', { error: String(error) }),
    log: observedLog(diskLog, meters, monotonicMs),
    transport,
    ...settings,
    raft: {
      ...settings.raft,
      life,
      seed: Math.floor(around.random() * Number.MAX_SAFE_INTEGER),
      spareStore: around.drawStoreId(),
    },
    logFormatMax: config.logFormatMax,
    shard: config.shard?.number ?? null,
    isReady: (peer) => view?.isReady(peer) ?? false,
    onHandOver: (to) => log.info('handing over to the preferred leader of this shard', { to }),
    newestFormatOf: (peer) => transport.newestFormatOf(peer),
    fsync: config.fsync,
    schedule: setImmediate,
    sleep,
    nextTurn,
    pause: () => sleep(PAUSE_WITHIN_CHECKPOINT_MS),
    watched: (stateMachine) => observedStateMachine(stateMachine, meters, monotonicMs),
    clientUrl: (id) => (id === config.nodeId ? advertised() : (urls.get(id) ?? null)),
    onLeader: () => {
      meters.leaderChanges += 1
    },
    onTrace: (event) => {
      meters.trace(event)
      logStep(log, event)
      if (ROLE_CHANGES.has(event.type)) roleChanged = true
    },
    onTurn: () => {
      if (roleChanged) view?.look()
      roleChanged = false
      ticker?.look()
    },
    onStateDamaged: (error) => {
      meters.damageFound += 1
      void reportDamage(error, stateDirectory, log)
    },
    onSnapshotRefused: (peer) => {
      log.error('a peer has refused a snapshot of this node, which now checks its store', { peer })
      upkeep.hurry()
    },
    onLogRepair: (note) => log.info('log on disk', { note }),
  })
  const upkeep = new Upkeep({
    ...around,
    store: found.store,
    machine,
    days: config.scrubDays,
    mark: await openScrubMark(stateDirectory, around.wallMs()),
    onDamage: (error) => replica.stateDamaged(error),
    clientsWait: () => backend.pending > 0,
    sleep: (ms) => sleep(ms),
  })
  const purging = new Purging({
    log,
    machine,
    checkpoint: () => replica.checkpoint(),
    monotonicMs,
    sleep: (ms) => sleep(ms),
  })
  const reportDisk = ({ isLow, bytes: reserveBytes }: DiskReserve, freeBytes: number) => {
    const said = isLow ? 'the disk has too little room' : 'the disk has room again'
    const hint = isLow && existsSync(quarantine) && { hint: `move ${quarantine} to another disk` }
    log[isLow ? 'error' : 'info'](said, { freeBytes, reserveBytes, ...hint })
    replica.setDiskLow(isLow)
  }
  const disk = await watchDiskSpace(logDirectory, config.diskReserveBytes, reportDisk)
  view = new ClusterView({
    backend,
    monotonicMs,
    linked: (peer) => transport.stats().peers[peer]?.in ?? false,
    tell: (report) => transport.tell(report),
    redoneAt: replica.redoneAt,
    log,
    onOutvoted: () =>
      replica.stateDamaged(new StoreDamagedError('most nodes store other events than this one')),
  })
  view.attach('clock', backend.quorumClock)
  const delay = new EventLoopDelay(monotonicMs())
  const front = openFront(config, around, {
    backend,
    view,
    meters,
    instruments: {
      eventLoopDelayMs: () => delay.read(),
      diskUsage: diskUsageOf({ log: logDirectory, store: stateDirectory }, monotonicMs),
      diskReserveBytes: disk.reserve.bytes,
      scrub: () => upkeep.report(),
      jobs: [upkeep.health, purging.purge, purging.sweep],
      peerNotes: () => transport.stats().notes,
    },
  })
  let commitAtLastTick = 0
  const isCalm = (): boolean => {
    const { role, leader, commit } = replica.glance()
    if (backend.pending > 0) return false
    // A leader that has committed something tells it to its followers with one of the next ticks.
    return role === 'leader' ? commit === commitAtLastTick : role === 'follower' && leader !== null
  }
  ticker = new Ticker({
    ...{ tickMs: settings.tickMs, calmTicks: settings.raft.heartbeatTicks },
    ...{ isCalm, monotonicMs, tick },
    ticked: (lateMs, nowMs) => {
      commitAtLastTick = replica.glance().commit
      view.tick()
      delay.record(lateMs, nowMs)
    },
  })
  const watch = await watchDirectory(logDirectory, around.onFatal)
  const closeAll = async (): Promise<void> => {
    front.stopWatchingFiles()
    ticker.stop()
    clearInterval(watch)
    disk.stop()
    upkeep.stop()
    purging.stop()
    await replica.stop()
    await diskLog.close()
    await machine.close()
    await forgetStarts(stateDirectory)
  }
  const until = async (holds: () => boolean, msMax: number): Promise<void> => {
    const deadlineMs = monotonicMs() + msMax
    while (!holds() && monotonicMs() < deadlineMs) await sleep(5)
  }
  const stop = async (): Promise<void> => {
    log.info('stopping')
    backend.stopTaking()
    const leads = () => replica.status().role === 'leader'
    if (leads() && replica.transferLeadership()) await until(() => !leads(), HANDOVER_MS_MAX)
    await until(() => backend.pending === 0, DRAIN_MS_MAX)
    await front.close(DRAIN_MS_MAX)
    await replica.checkpoint()
    const checkpointIsInLog = () => replica.idle
    await until(checkpointIsInLog, DRAIN_MS_MAX)
    await closeAll()
    log.info('stopped')
    log.flush()
  }
  try {
    await replica.join()
    await replica.whenApplied(replica.redoneAt, new AbortController().signal)
    if (config.shard !== null && !replica.rebuilding) await refuseMovedTopics(machine, config.shard)
    await probe.close()
    const port = await front.listen()
    if (config.isRescue) log.warn('RESCUE=on: this node only reads, from a copy of its files')
    else {
      upkeep.run().catch(around.onFatal)
      void purging.run()
    }
    // Nothing can end process 1 of a container from inside while its main thread hangs.
    if (process.pid !== 1) quickWrites.start(watchWrites(NODE_ENDS_AFTER_STALL_MS))
    return { port, stop }
  } catch (error) {
    await closeAll()
    throw error
  }
}

const knownFormats = () => ({ min: FIRST_LOG_FORMAT, max: NEWEST_LOG_FORMAT })

async function reportDamage(error: unknown, directory: string, log: Log): Promise<void> {
  const stored = error instanceof DamagedValueError ? error.stored : null
  const file = stored && (await fileWith(directory, stored))
  log.error('the store is damaged and is built again', { file, error: String(error) })
}

const ROLE_CHANGES = new Set(['leader', 'follower', 'candidate', 'preCandidate'])
