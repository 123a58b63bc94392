// Creates the background jobs of a node, and the watches over its disk.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { watchDirectory } from '../background/data-directory.ts'
import { type DiskReserve, watchDiskSpace } from '../background/disk-space.ts'
import type { JobReport } from '../background/job-health.ts'
import { jobsOf } from '../background/jobs.ts'
import { LogErasing } from '../background/log-erasing.ts'
import { Load } from '../background/pace.ts'
import { Scheduler } from '../background/scheduler.ts'
import { openScrubMark } from '../background/scrub-mark.ts'
import { Upkeep } from '../background/upkeep.ts'
import { ENTRY } from '../data-dir/entries.ts'
import type { PurgeControl } from '../front/api.ts'
import { afterRealTime } from '../group/ticker.ts'
import type { Assembly } from './assembly.ts'
import type { Member } from './member.ts'
import { purgeControl } from './purge-control.ts'
import type { Storage } from './storage.ts'

export interface Background {
  readonly upkeep: Upkeep
  readonly reports: JobReport[]
  readonly purge: PurgeControl
  readonly start: () => void
  readonly diskReserveBytes: number
}

/** The watches begin at once, the jobs with start(). */
export async function openBackground(
  { config, around, defer }: Assembly,
  { directory, directories, database }: Storage,
  { replica, machine, backend, view }: Member,
  pendingBytes: () => number,
): Promise<Background> {
  const { log, monotonicMs, wallMs } = around
  const load = new Load(machine, monotonicMs)
  const shared = {
    log,
    monotonicMs,
    machine: machine.maintenance,
    load,
    sleep: (ms: number) => sleep(ms),
  }
  const upkeep = new Upkeep({
    ...shared,
    wallMs,
    store: database.store,
    days: config.scrubDays,
    mark: await openScrubMark(directories.store, wallMs()),
    onDamage: (error) => replica.stateDamaged(error),
  })

  const quarantine = join(directory, ENTRY.damaged)
  const reportDisk = async (reserve: DiskReserve, freeBytes: number): Promise<void> => {
    const { isLow, bytes: reserveBytes } = reserve
    // LevelDB keeps the error of a compaction for the next write. That ends the process, and should do so
    // before clients come back. A store that is being replaced rejects this, too, which is harmless.
    if (!isLow) await database.makeDurable().catch(() => {})
    if (reserve.isLow !== isLow) return
    const said = isLow ? 'the disk has too little room' : 'the disk has room again'
    const hint = isLow && existsSync(quarantine) && { hint: `move ${quarantine} to another disk` }
    log[isLow ? 'error' : 'info'](said, { freeBytes, reserveBytes, ...hint })
    replica.setDiskLow(isLow)
  }
  const disk = await watchDiskSpace(directories.log, config.diskReserveBytes, reportDisk)
  defer(() => disk.stop())
  view.disk = disk.reserve
  const watch = await watchDirectory(directories.log, around.onFatal)
  defer(() => clearInterval(watch))
  const checkpoint = () => replica.checkpoint()
  const lastPosition = (): number => machine.stats().lastPosition
  const options = { ...shared, checkpoint, disk: disk.reserve, pendingBytes, lastPosition }
  const logErasing = new LogErasing({ ...options, replica })
  const jobs = [upkeep, ...jobsOf(options), logErasing]
  const scheduler = new Scheduler(jobs, { load, lastPosition, monotonicMs, after: afterRealTime })
  defer(() => scheduler.stop())
  backend.throttle.ownPressure = () => scheduler.pressure
  const start = (): void => {
    upkeep.convert().catch(around.onFatal)
    scheduler.start()
  }
  const reports = jobs.map(({ health }) => health)
  const purge = purgeControl({ machine, logErasing, directory, monotonicMs })
  return { upkeep, reports, purge, start, diskReserveBytes: disk.reserve.bytes }
}
