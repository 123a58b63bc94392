// RESTORE_FROM: a node with an empty DATA_DIR begins with a backup. It installs the files in the same
// way as a snapshot of a leader. Then its log begins behind the last entry of the backup.
//
// All nodes of a new cluster do this with the same files. The number and the names of the nodes may
// differ from those of the old cluster.

import { BrokenBackupError } from '../../../client/contract/files/backup.ts'
import { LogOnDisk, type LogOnDiskOptions } from '../../../raft/log/log-on-disk.ts'
import { CAPABILITIES } from '../../capabilities/index.ts'
import { openLevel } from '../../leveldb/open-level.ts'
import { DedupStateMachine } from '../../machine/dedup-state-machine.ts'
import { ZSTD_IN_THREADS } from '../../machine/packs/zstd.ts'
import { tenantsOf } from '../../machine/records/replicated-records.ts'
import type { Log } from '../../util/log.ts'
import { agreeWithPeers, type Links, type OnReport } from './agreement.ts'
import { type Backup, chunksOfLines, type SavedState } from './backup.ts'
import type { Wanted } from './choice.ts'
import { logProgress } from './progress.ts'
import { purgedEvents } from './purged-events.ts'
import { watchArrivals } from './redelivery.ts'

export interface RestoreOptions extends Omit<Wanted, 'from'> {
  readonly dataDir: string
  readonly stateDirectory: string
  readonly logOptions: LogOnDiskOptions
  readonly openLinks: (store: string, onReport: OnReport) => Links
  readonly log: Pick<Log, 'info' | 'warn' | 'error'>
}

export async function restore(
  backup: Backup,
  store: string,
  options: RestoreOptions & Pick<Wanted, 'from'>,
): Promise<void> {
  const { logOptions, from, openLinks, log } = options
  await agreeWithPeers(
    {
      peers: logOptions.members.filter((id) => id !== logOptions.nodeId),
      own: backup.report,
      openLinks: (onReport) => openLinks(store, onReport),
      log,
    },
    async (agreement) => {
      if (agreement === 'join') {
        log.warn('RESTORE_FROM is not used: the cluster runs, and this node copies its data')
        return
      }
      const { watched, redeliverFrom } = watchArrivals(backup)
      await installState(watched, options)
      await beginLog(backup, { ...logOptions, drawStoreId: () => store })
      log.info('restored a backup', {
        ...{ from, position: backup.report.last_position },
        redeliver_from: redeliverFrom().toISOString(),
      })
    },
  )
}

interface InstallOptions extends Pick<RestoreOptions, 'stateDirectory' | 'log'> {
  /** The message with which the progress is logged. */
  readonly task?: string
}

export async function installState(
  backup: SavedState,
  { stateDirectory, log, task = 'restoring a backup' }: InstallOptions,
  whenVerified?: (machine: DedupStateMachine) => Promise<void>,
): Promise<void> {
  const { store, makeDurable } = await openLevel(stateDirectory)
  const tenants = tenantsOf(CAPABILITIES)
  const machine = await DedupStateMachine.open(store, makeDurable, {
    tenants,
    zstd: ZSTD_IN_THREADS,
  })
  try {
    machine.records.mustKnow(backup.logFormat)
    await machine.beginInstall(backup.checkpoint)
    for await (const chunk of purgedEvents(backup, logProgress(log, task)))
      await machine.installChunk(chunk)
    for (const chunk of chunksOfLines(backup)) await machine.installChunk(chunk)
    if (!machine.installComplete() || !(await machine.verifyInstall())) {
      throw new BrokenBackupError('the files do not have the events of their summary')
    }
    await whenVerified?.(machine)
  } finally {
    await machine.close()
  }
}

async function beginLog({ checkpoint }: Backup, options: LogOnDiskOptions): Promise<void> {
  const log = new LogOnDisk(options)
  await log.load()
  const hardState = { term: checkpoint.term, vote: null }
  await log.append({ hardState, identity: null, checkpoint, base: true, entries: [] })
  await log.close()
}
