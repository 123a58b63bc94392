// Starts the parts of a node in their order (links, storage, Raft group, background, front), and stops them.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Assembly, Surroundings } from './assembly/assembly.ts'
import { type Background, openBackground } from './assembly/background.ts'
import { remindOfFounding, remindOfSkippedRestore } from './assembly/founding-reminder.ts'
import { type Front, openFront } from './assembly/front.ts'
import { Links } from './assembly/links.ts'
import { type Member, openMember } from './assembly/member.ts'
import { acceptRemoval } from './assembly/removal.ts'
import { openStorage } from './assembly/storage.ts'
import { makeDirectory } from './background/data-directory.ts'
import { watchWrites } from './background/write-watch.ts'
import type { Config } from './config/settings.ts'
import { refuseMovedTopics } from './config/stored-places.ts'
import { refuseIfRemoved } from './data-dir/marks.ts'
import type { RemovedError } from './data-dir/removed-error.ts'
import { answerWhileStarting, type StartingProbe } from './front/http/starting-probe.ts'
import { diskUsageOf } from './front/metrics/disk-usage.ts'
import { Meters } from './front/metrics/meters.ts'
import { NODE_ENDS_AFTER_STALL_MS } from './group/raft-settings.ts'
import { lockDirectory } from './leveldb/directory-lock.ts'

const HANDOVER_MS_MAX = 1_500
const DRAIN_MS_MAX = 2_500
/** A node that has heard no voter by then is alone, and must serve its operator. */
const VOTERS_WAIT_MS_MAX = 3_000

export interface RunningNode {
  readonly port: number
  /** Resolves when the cluster has removed this node. The caller must then stop it. */
  readonly removed: Promise<RemovedError>
  /** Fails `/readyz`, and serves on for SHUTDOWN_DELAY_MS, so that load balancers turn away first. */
  drain(): Promise<void>
  stop(): Promise<void>
}

export async function startNode(config: Config, around: Surroundings): Promise<RunningNode> {
  const closers: (() => unknown)[] = []
  const defer = (close: () => unknown): void => void closers.push(close)
  const closeAll = async (): Promise<void> => {
    for (const close of closers.splice(0).reverse()) await close()
  }
  try {
    await makeDirectory(config.dataDir)
    const lock = await lockDirectory(config.dataDir)
    defer(() => lock.release())
    refuseIfRemoved(config.dataDir)
    const probe = await answerWhileStarting(config.ops)
    defer(() => probe.close())
    const assembly = { config, around, meters: new Meters(), defer }
    const { port, member, front, removed } = await startParts(assembly, probe)
    const stop = async (): Promise<void> => {
      around.log.info('stopping')
      await finish(member, front, around.monotonicMs)
      await closeAll()
      around.log.info('stopped')
      around.log.flush()
    }
    const drain = async (): Promise<void> => {
      const { shutdownDelayMs } = config
      if (shutdownDelayMs === 0) return
      around.log.info('draining', { shutdownDelayMs })
      member.backend.drain()
      front.drain()
      await sleep(shutdownDelayMs)
    }
    return { port, removed, drain, stop }
  } catch (error) {
    await closeAll()
    throw error
  }
}

async function startParts(assembly: Assembly, probe: StartingProbe) {
  const { config, around, meters, defer } = assembly
  const links = new Links(assembly)
  const removed = links.removed.then((removal) => acceptRemoval(assembly, removal))
  // A restore waits for the peers, which a removed node never hears.
  const refused = removed.then((error) => Promise.reject(error))
  const storage = await Promise.race([openStorage(assembly, links), refused])
  const onDoubt = (): void => background.upkeep.hurry()
  // The member ticks before the front exists.
  let memory = { bytes: 0 }
  const pendingBytes = (): number => memory.bytes
  const member = await openMember(assembly, { storage, links, onDoubt, pendingBytes })
  const background: Background = await openBackground(assembly, storage, member, pendingBytes)
  const { replica, machine, backend, view } = member
  const { upkeep, reports, diskReserveBytes, purge } = background
  const front = openFront(config, around, {
    ...{ backend, view, meters, purge },
    instruments: {
      eventLoopDelayMs: () => member.delay.read(),
      diskUsage: diskUsageOf(storage.directories, around.monotonicMs),
      diskReserveBytes,
      scrub: () => upkeep.report(),
      jobs: reports,
      pressure: () => backend.throttle.pressure,
      peerNotes: () => member.transport.stats().notes,
    },
  })
  memory = front.memory
  defer(() => front.stopWatchingFiles())

  await replica.join()
  await replica.whenRedone()
  links.checkPeers()
  // A rescue takes no events, and this check could meet its damage.
  if (config.shard !== null && !replica.rebuilding && !config.isRescue)
    await refuseMovedTopics(machine, config.shard)
  // Its file may have a token that the voters have removed.
  if (config.clients !== null && !config.isRescue)
    await waitUntil(() => front.isInformed(), VOTERS_WAIT_MS_MAX, around.monotonicMs)
  await probe.close()
  const port = await front.listen()
  if (config.isRescue) around.log.warn('RESCUE=on: this node only reads, from a copy of its files')
  else {
    storage.database.onDamage((error) => replica.stateDamaged(error))
    background.start()
  }
  defer(remindOfFounding(member.backend, around.log))
  if (config.restore.from !== null && !config.isRescue)
    defer(remindOfSkippedRestore(backend, around.log))
  // Nothing can end process 1 of a container from inside while its main thread hangs.
  if (process.pid !== 1) {
    const isInBackground = () => replica.glance().role === 'follower' && backend.pending === 0
    storage.quickWrites.start(watchWrites(NODE_ENDS_AFTER_STALL_MS), isInBackground)
  }
  return { port, member, front, removed }
}

/** Hands over the leadership, finishes pending requests, and logs a checkpoint for a quick start. */
export async function finish(
  { replica, backend }: Member,
  front: Front,
  monotonicMs: () => number,
): Promise<void> {
  const until = (holds: () => boolean, msMax: number) => waitUntil(holds, msMax, monotonicMs)
  backend.stopTaking()
  // Before the handover: if all nodes stop together, there may be no leader after it.
  await backend.quickDuplicates?.report()
  const leads = () => replica.status().role === 'leader'
  if (leads() && replica.transferLeadership()) await until(() => !leads(), HANDOVER_MS_MAX)
  await until(() => backend.pending === 0, DRAIN_MS_MAX)
  await front.close(DRAIN_MS_MAX)
  await replica.checkpoint()
  const checkpointIsInLog = () => replica.idle
  await until(checkpointIsInLog, DRAIN_MS_MAX)
}

async function waitUntil(holds: () => boolean, msMax: number, monotonicMs: () => number) {
  const deadlineMs = monotonicMs() + msMax
  while (!holds() && monotonicMs() < deadlineMs) await sleep(5)
}
