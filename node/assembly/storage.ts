// Opens what a node has in DATA_DIR: the Raft log and the store, after an upgrade or a restore if one is due.

import { join } from 'node:path'
import { filesOf } from '../../raft/log/files.ts'
import { LogOnDisk } from '../../raft/log/log-on-disk.ts'
import { QuickWrites } from '../../raft/log/quick-writes.ts'
import { reserveOf } from '../background/disk-space.ts'
import { upgradeFromFirstRelease } from '../first-release/upgrade.ts'
import { type FoundStore, openStore } from '../leveldb/open-store.ts'
import { observedFiles } from '../operate/metrics/observed.ts'
import { repairStore } from '../restore/repair.ts'
import { storeFromBackup } from '../restore/rescue-from.ts'
import { storeFromFiles } from '../restore/rescue-store.ts'
import { restoreIfEmpty } from '../restore/restore.ts'
import type { Assembly } from './assembly.ts'
import { markIfEmpty } from './catch-up-mark.ts'
import { flushSizes } from './flush-sizes.ts'
import type { Links } from './links.ts'

export interface Storage {
  readonly directories: { readonly log: string; readonly store: string }
  readonly log: LogOnDisk
  readonly database: FoundStore
  readonly quickWrites: QuickWrites
  readonly checkpointBytes: number
  /** It began with an empty disk, and has not caught up since. */
  readonly isCatchingUp: boolean
}

export async function openStorage(
  { config, around, meters, rescuedStores }: Assembly,
  links: Links,
): Promise<Storage> {
  const { dataDir, limits } = config
  const { log, monotonicMs } = around
  await upgradeFromFirstRelease(config, log)
  const directories = { log: join(dataDir, 'log'), store: join(dataDir, 'state') }
  const quickWrites = new QuickWrites(monotonicMs)
  const logOptions = {
    directory: directories.log,
    nodeId: config.nodeId,
    members: config.peers.map((peer) => peer.id),
    drawStoreId: around.drawStoreId,
    fsync: config.fsync,
    segmentBytes: limits.segmentBytes,
    keepBytes: limits.logKeepBytes,
    files: observedFiles(filesOf(process.platform, quickWrites), meters, monotonicMs),
  }
  const target = { dataDir, stateDirectory: directories.store, logOptions, log, ...config.restore }
  if (rescuedStores.length > 0) await storeFromFiles(rescuedStores, target)
  else if (config.rescueFrom !== null) await storeFromBackup(config.rescueFrom, target)
  else if (around.damage !== undefined && !config.isRescue) {
    meters.damageFound += 1
    await repairStore(around.damage, target)
  }
  const isCatchingUp = await markIfEmpty(dataDir, directories.log)
  await restoreIfEmpty({
    ...target,
    openLinks: (store, onReport) => links.forRestore(store, onReport),
  })
  const reserveBytes = await reserveOf(dataDir, config.diskReserveBytes)
  const { writeBufferBytes, checkpointBytes } = flushSizes(reserveBytes, limits.checkpointBytes)
  const database = await openStore(directories.store, directories.log, around.wallMs(), {
    isRescue: config.isRescue,
    onWriteFailure: around.onFatal,
    writeBufferBytes,
  })
  return {
    directories,
    log: new LogOnDisk(logOptions),
    database,
    quickWrites,
    checkpointBytes,
    isCatchingUp,
  }
}
