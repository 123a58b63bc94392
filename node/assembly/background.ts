// Creates the background jobs of a node, and the watches over its disk.

import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { watchDirectory } from '../background/data-directory.ts'
import { type DiskReserve, watchDiskSpace } from '../background/disk-space.ts'
import { Load } from '../background/pace.ts'
import { Packing } from '../background/packing.ts'
import { Purging } from '../background/purging.ts'
import { openScrubMark } from '../background/scrub-mark.ts'
import { Summarizing } from '../background/summarizing.ts'
import { Upkeep } from '../background/upkeep.ts'
import type { Group } from '../group/group.ts'
import { quarantineOf } from '../leveldb/quarantine.ts'
import type { Assembly } from './assembly.ts'
import type { Storage } from './storage.ts'

export interface Background {
  readonly upkeep: Upkeep
  readonly purging: Purging
  readonly summarizing: Summarizing
  readonly packing: Packing
  readonly diskReserveBytes: number
}

/** The watches begin at once, the jobs with their run(). */
export async function openBackground(
  { config, around, defer }: Assembly,
  { directories, database }: Storage,
  { replica, machine }: Group,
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
  defer(() => upkeep.stop())
  const purging = new Purging({ ...shared, checkpoint: () => replica.checkpoint() })
  defer(() => purging.stop())

  const quarantine = quarantineOf(directories.store)
  const reportDisk = ({ isLow, bytes: reserveBytes }: DiskReserve, freeBytes: number) => {
    const said = isLow ? 'the disk has too little room' : 'the disk has room again'
    const hint = isLow && existsSync(quarantine) && { hint: `move ${quarantine} to another disk` }
    log[isLow ? 'error' : 'info'](said, { freeBytes, reserveBytes, ...hint })
    replica.setDiskLow(isLow)
  }
  const disk = await watchDiskSpace(directories.log, config.diskReserveBytes, reportDisk)
  defer(() => disk.stop())
  const watch = await watchDirectory(directories.log, around.onFatal)
  defer(() => clearInterval(watch))
  const summarizing = new Summarizing({ ...shared, isDiskLow: () => disk.reserve.isLow })
  defer(() => summarizing.stop())
  const packing = new Packing({ ...shared, disk: disk.reserve, pendingBytes })
  defer(() => packing.stop())
  return { upkeep, purging, summarizing, packing, diskReserveBytes: disk.reserve.bytes }
}
