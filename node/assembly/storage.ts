// Opens what a node has in DATA_DIR: the Raft log and the store, after an upgrade or a restore if one is due.

import { join } from 'node:path'
import { filesOf } from '../../raft/log/files.ts'
import { LogOnDisk } from '../../raft/log/log-on-disk.ts'
import { QuickWrites } from '../../raft/log/quick-writes.ts'
import { reserveOf } from '../background/disk-space.ts'
import { observedFiles } from '../capabilities/operate/metrics/observed.ts'
import { ENTRY } from '../data-dir/entries.ts'
import { dropRescueCopy } from '../data-dir/marks.ts'
import { type FoundStore, openStore } from '../data-dir/open-store.ts'
import { type Prepared, prepare } from '../data-dir/prepare.ts'
import { jobRunner } from '../data-dir/restore/jobs.ts'
import type { RestoreOptions } from '../data-dir/restore/restore.ts'
import type { Purpose } from '../data-dir/steps.ts'
import type { Assembly } from './assembly.ts'
import { flushSizes } from './flush-sizes.ts'
import type { Links } from './links.ts'

export interface Storage extends Prepared {
  readonly directories: { readonly log: string; readonly store: string }
  readonly log: LogOnDisk
  readonly database: FoundStore
  readonly quickWrites: QuickWrites
  readonly checkpointBytes: number
}

export async function openStorage(assembly: Assembly, links: Links): Promise<Storage> {
  const { config, around, meters, defer } = assembly
  const { limits } = config
  const { log, monotonicMs } = around
  const quickWrites = new QuickWrites(monotonicMs)
  const optionsIn = (dataDir: string): RestoreOptions => ({
    ...{ ...config.restore, dataDir, log },
    stateDirectory: join(dataDir, ENTRY.store),
    logOptions: {
      directory: join(dataDir, ENTRY.log),
      nodeId: config.nodeId,
      members: config.peers.map((peer) => peer.id),
      drawStoreId: around.drawStoreId,
      fsync: config.fsync,
      segmentBytes: limits.segmentBytes,
      keepBytes: limits.logKeepBytes,
      files: observedFiles(filesOf(process.platform, quickWrites), meters, monotonicMs),
    },
    openLinks: (store, onReport) => links.forRestore(store, onReport),
  })
  const purpose = purposeOf(assembly)
  if (purpose.type === 'repair') meters.damageFound += 1
  if (purpose.type === 'rescue') defer(() => dropRescueCopy(config.dataDir))
  const prepared = await prepare(config.dataDir, purpose, { log, run: jobRunner(optionsIn) })
  const { dataDir, stateDirectory, logOptions } = optionsIn(prepared.directory)
  const reserveBytes = await reserveOf(dataDir, config.diskReserveBytes)
  const { writeBufferBytes, checkpointBytes } = flushSizes(reserveBytes, limits.checkpointBytes)
  const database = await openStore(dataDir, around.wallMs(), {
    isRescue: config.isRescue,
    onWriteFailure: around.onFatal,
    writeBufferBytes,
    log,
  })
  return {
    ...prepared,
    directories: { log: logOptions.directory, store: stateDirectory },
    log: new LogOnDisk(logOptions),
    database,
    quickWrites,
    checkpointBytes,
  }
}

function purposeOf({ config, around: { damage, drawStoreId } }: Assembly): Purpose {
  if (config.isRescue)
    return { type: 'rescue', from: config.rescueFrom, hasFailed: damage !== undefined }
  if (damage !== undefined) return { type: 'repair', damage }
  return { type: 'serve', restoreFrom: config.restore.from, storeId: drawStoreId() }
}
