// Converts the data of the first release when a node starts for the first time with a newer one.
//
// The data directory changes in three steps, and each start continues where the last one was killed:
//
//   1. `log` and `state` are written anew in first-release.new. The next start begins this again.
//   2. That directory is renamed to first-release.done.
//   3. The old `log` and `state` are moved to first-release, and the new ones take their places.
//
// Each node does the same to the same entries, so all nodes have the same events and the same digest
// again. The first release can go on with what is in first-release.

import { existsSync } from 'node:fs'
import { readdir, rename, rm, stat, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import type { Checkpoint } from '../../raft/core/types.ts'
import { type FileSystem, realFiles, syncDirectory } from '../../raft/log/files.ts'
import { LogOnDisk } from '../../raft/log/log-on-disk.ts'
import type { LoadedLog, LogWrite } from '../../raft/ports.ts'
import { StoreUnusableError } from '../leveldb/store-errors.ts'
import type { Log } from '../util/log.ts'
import { isOfFirstRelease } from './detect.ts'
import { newCommand } from './format.ts'
import { convertStore, openOldStore } from './store.ts'

export interface Files extends FileSystem {
  rename(from: string, to: string): Promise<void>
  /** Deletes a directory with all its files, if it is there. */
  remove(path: string): Promise<void>
  freeBytes(path: string): Promise<number>
}

export interface Settings {
  readonly dataDir: string
  readonly nodeId: string
  readonly peers: readonly { readonly id: string }[]
  readonly fsync: boolean
  readonly limits: { readonly logKeepBytes: number }
}

const PARTS = ['log', 'state'] as const
/** The usual segments are larger. The node begins one at its start, and these need less time. */
const SEGMENT_BYTES = 4 * 1024 * 1024
/** Some values become longer, and LevelDB needs room for files that it merges. */
const STORE_GROWTH = 1.3
/** Both logs begin a new segment when they are opened, and prepare the one after it. */
const NEW_SEGMENTS = 4

const NOTHING: LogWrite = {
  ...{ hardState: null, identity: null, checkpoint: null, base: false },
  entries: [],
}

export const realDisk: Files = {
  ...realFiles,
  rename,
  remove: (path) => rm(path, { recursive: true, force: true }),
  async freeBytes(path) {
    const { bsize, bavail } = await statfs(path)
    return bsize * bavail
  },
}

export async function upgradeFromFirstRelease(
  settings: Settings,
  log: Pick<Log, 'info' | 'warn'>,
  disk: Files = realDisk,
): Promise<void> {
  const { dataDir } = settings
  const converted = join(dataDir, 'first-release.done')
  if (!existsSync(converted)) {
    if (!(await isOfFirstRelease(disk, join(dataDir, 'log')))) return
    const unfinished = join(dataDir, 'first-release.new')
    await disk.remove(unfinished)
    await checkSpace(settings, disk)
    await convert(settings, unfinished, log, disk)
    await disk.rename(unfinished, converted)
    await syncDirectory(disk, dataDir)
  }
  const old = join(dataDir, 'first-release')
  await disk.mkdir(old, { recursive: true, mode: 0o700 })
  for (const part of PARTS) {
    if (!existsSync(join(converted, part))) continue
    if (existsSync(join(dataDir, part))) await disk.rename(join(dataDir, part), join(old, part))
    await disk.rename(join(converted, part), join(dataDir, part))
  }
  await syncDirectory(disk, dataDir)
  await disk.remove(converted)
  log.info('the data of the first release are converted', { oldData: old })
}

async function checkSpace({ dataDir }: Settings, disk: Files): Promise<void> {
  const [logBytes, storeBytes] = await Promise.all(
    PARTS.map((part) => bytesIn(join(dataDir, part))),
  )
  const needed = logBytes! + STORE_GROWTH * storeBytes! + NEW_SEGMENTS * SEGMENT_BYTES
  const free = await disk.freeBytes(dataDir)
  if (free >= needed) return
  const message =
    `${dataDir} has data of the first release. To convert them, ${inMegabytes(needed)} must be ` +
    `free, and ${inMegabytes(free)} are. Nothing was changed.`
  throw new StoreUnusableError(message)
}

async function convert(
  settings: Settings,
  directory: string,
  log: Pick<Log, 'info' | 'warn'>,
  disk: Files,
): Promise<void> {
  const { dataDir } = settings
  // This also makes sure that no other process uses the data.
  const oldStore = await openOldStore(join(dataDir, 'state'))
  const oldLog = openLog(settings, join(dataDir, 'log'), null, disk)
  try {
    const loaded = await oldLog.load()
    await disk.mkdir(directory, { recursive: true, mode: 0o700 })
    const state = await convertStore(oldStore, loaded.checkpoint, join(directory, 'state'), log)
    const checkpoint = loaded.checkpoint && { ...loaded.checkpoint, state }
    const newLog = openLog(settings, join(directory, 'log'), loaded.identity.store, disk)
    try {
      await newLog.load()
      await copyLog(oldLog, loaded, checkpoint, newLog)
    } finally {
      await newLog.close()
    }
  } finally {
    await oldLog.close()
    await oldStore?.close()
  }
}

function openLog(
  { nodeId, peers, fsync, limits }: Settings,
  directory: string,
  store: string | null,
  disk: Files,
): LogOnDisk {
  return new LogOnDisk({
    directory,
    nodeId,
    members: peers.map(({ id }) => id),
    drawStoreId() {
      if (store === null) throw new Error(`the log in ${directory} has vanished`)
      return store
    },
    fsync,
    segmentBytes: SEGMENT_BYTES,
    keepBytes: limits.logKeepBytes,
    files: disk,
  })
}

/**
 * If the old log has all entries since the first one, so has the new log. Otherwise, the new log
 * begins behind the checkpoint.
 */
async function copyLog(
  from: LogOnDisk,
  { identity, hardState, base, entries }: LoadedLog,
  checkpoint: Checkpoint | null,
  to: LogOnDisk,
): Promise<void> {
  const covered = checkpoint?.index ?? 0
  const last = entries.at(-1)?.index ?? covered
  const start = base.index === 0 ? {} : { checkpoint, base: true }
  await to.append({ ...NOTHING, identity, hardState, ...start })
  for (let next = base.index === 0 ? 1 : covered + 1; next <= last; ) {
    const read = await from.read(next, last, SEGMENT_BYTES)
    if (read === 'compacted') throw new Error('the log lost entries while it was read')
    const converted = read.map((entry) => {
      return entry.type === 'normal' ? { ...entry, data: newCommand(entry.data) } : entry
    })
    await to.append({ ...NOTHING, entries: converted })
    next += read.length
  }
  await to.append({ ...NOTHING, checkpoint })
}

async function bytesIn(directory: string): Promise<number> {
  const names = await readdir(directory).catch(() => [])
  const sizes = await Promise.all(names.map((name) => stat(join(directory, name))))
  return sizes.reduce((sum, { size }) => sum + size, 0)
}

const inMegabytes = (bytes: number): string => `${Math.ceil(bytes / 1e6).toLocaleString('en')} MB`
