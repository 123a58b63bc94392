// RESTORE_FROM: a node with an empty DATA_DIR begins with a backup. It installs the files in the same
// way as a snapshot of a leader. Then its log begins behind the last entry of the backup.
//
// All nodes of a new cluster do this with the same files. The number and the names of the nodes may
// differ from those of the old cluster.

import { readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { BrokenBackupError } from '../../client/contract/files/backup.ts'
import { syncDirectory } from '../../raft/log/files.ts'
import { LogOnDisk, type LogOnDiskOptions } from '../../raft/log/log-on-disk.ts'
import { CAPABILITIES } from '../capabilities.ts'
import { openLevel } from '../leveldb/open-level.ts'
import { quarantineOf } from '../leveldb/quarantine.ts'
import { DedupStateMachine } from '../machine/dedup-state-machine.ts'
import { ZSTD_IN_THREADS } from '../machine/packs/zstd.ts'
import { tenantsOf } from '../machine/records/replicated-records.ts'
import type { Log } from '../util/log.ts'
import { agreeWithPeers, type Links, type OnReport } from './agreement.ts'
import { type Backup, chunksOfLines, openBackup, type SavedState } from './backup.ts'
import type { Wanted } from './choice.ts'
import { logProgress } from './progress.ts'
import { purgedEvents } from './purged-events.ts'

/** While DATA_DIR has this file, its data are incomplete. The file contains the store id. */
const MARK = 'restoring'
/** The mark after a failure. Unlike the mark, it does not condemn data that somebody puts beside it. */
const FAILED_MARK = '.restore-failed'
/** See assembly/catch-up-mark.ts. */
export const CATCH_UP_MARK = 'catching-up'

export interface RestoreOptions extends Omit<Wanted, 'from'> {
  readonly dataDir: string
  readonly stateDirectory: string
  readonly logOptions: LogOnDiskOptions
  /** RESTORE_FROM. */
  readonly from: string | null
  readonly openLinks: (store: string, onReport: OnReport) => Links
  readonly log: Pick<Log, 'info' | 'warn'>
}

export async function restoreIfEmpty(options: RestoreOptions): Promise<void> {
  const { dataDir, stateDirectory, logOptions, from, openLinks, log } = options
  const mark = join(dataDir, MARK)
  const failedMark = join(dataDir, FAILED_MARK)
  const allNames = await readdir(dataDir)
  const names = allNames.filter(
    (name) => !isNoData(name) && !join(dataDir, name).startsWith(quarantineOf(stateDirectory)),
  )
  const wasInterrupted = names.includes(MARK)
  if (!wasInterrupted && from === null) return
  if (!wasInterrupted && names.length > 0) {
    return log.info('RESTORE_FROM is not used: DATA_DIR has data', { found: names.join(', ') })
  }
  const dropData = async () => {
    await rm(stateDirectory, { recursive: true, force: true })
    await rm(logOptions.directory, { recursive: true, force: true })
  }
  const removeMark = async () => {
    await rm(mark, { force: true })
    // If a power cut brought the file back, the next start would delete the data of this node.
    await syncDirectory(logOptions.files, dataDir)
  }
  await dropData()
  if (from === null) return removeMark()

  const backup = await openBackup({ ...options, from }, log)
  // The other nodes remember the store id from the first connection on. So it must stay the same.
  const hasFailed = allNames.includes(FAILED_MARK)
  if (hasFailed) await rename(failedMark, mark)
  const known = wasInterrupted || hasFailed ? await readFile(mark, 'utf8') : ''
  const store = known || logOptions.drawStoreId()
  if (known === '') await writeFile(mark, store, { flush: true })
  await syncDirectory(logOptions.files, dataDir)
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
      try {
        await installState(backup, options)
        await beginLog(backup, { ...logOptions, drawStoreId: () => store })
      } catch (error) {
        await dropData()
        if (logOptions.members.length > 1) await rename(mark, failedMark)
        await removeMark()
        throw error
      }
      log.info('restored a backup', { from, position: backup.report.last_position })
    },
  )
  await removeMark()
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

function isNoData(name: string): boolean {
  return name === 'lost+found' || name === CATCH_UP_MARK || name.startsWith('.')
}
