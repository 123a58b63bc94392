// Converts the data of the first release when a node starts for the first time with a newer one.
//
// It writes `log` and `state` anew, and data-dir/plan.ts puts them in the places of the old ones.
// Each node does the same to the same entries, so all nodes have the same events and the same digest
// again.

import { readdir, stat, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import type { Checkpoint } from '../../../raft/core/types.ts'
import { LogOnDisk, type LogOnDiskOptions } from '../../../raft/log/log-on-disk.ts'
import type { LoadedLog, LogWrite } from '../../../raft/ports.ts'
import { ENTRY } from '../../data-dir/entries.ts'
import { StoreUnusableError } from '../../leveldb/store-errors.ts'
import { spaceIn } from '../../util/file-system.ts'
import type { Log } from '../../util/log.ts'
import { newCommand } from './format.ts'
import { convertStore, openOldStore } from './store.ts'

interface Options {
  readonly dataDir: string
  readonly logOptions: LogOnDiskOptions
  readonly log: Pick<Log, 'info' | 'warn'>
}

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

const freeBytesIn = async (path: string): Promise<number> => spaceIn(await statfs(path)).freeBytes

export async function convertFirstRelease(
  { dataDir, logOptions, log }: Options,
  freeBytes = freeBytesIn,
): Promise<void> {
  await checkSpace(dataDir, await freeBytes(dataDir))
  const directory = join(dataDir, ENTRY.converting)
  // This also makes sure that no other process uses the data.
  const oldStore = await openOldStore(join(dataDir, ENTRY.store))
  const oldLog = openLog(logOptions, join(dataDir, ENTRY.log), null)
  try {
    const loaded = await oldLog.load()
    await logOptions.files.mkdir(directory, { recursive: true, mode: 0o700 })
    const state = await convertStore(oldStore, loaded.checkpoint, join(directory, ENTRY.store), log)
    const checkpoint = loaded.checkpoint && { ...loaded.checkpoint, state }
    const newLog = openLog(logOptions, join(directory, ENTRY.log), loaded.identity.store)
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

async function checkSpace(dataDir: string, free: number): Promise<void> {
  const logBytes = await bytesIn(join(dataDir, ENTRY.log))
  const storeBytes = await bytesIn(join(dataDir, ENTRY.store))
  const needed = logBytes + STORE_GROWTH * storeBytes + NEW_SEGMENTS * SEGMENT_BYTES
  if (free >= needed) return
  const message =
    `${dataDir} has data of the first release. To convert them, ${inMegabytes(needed)} must be ` +
    `free, and ${inMegabytes(free)} are. Nothing was changed.`
  throw new StoreUnusableError(message)
}

function openLog(options: LogOnDiskOptions, directory: string, store: string | null): LogOnDisk {
  const drawStoreId = (): string => {
    if (store === null) throw new Error(`the log in ${directory} has vanished`)
    return store
  }
  return new LogOnDisk({ ...options, directory, drawStoreId, segmentBytes: SEGMENT_BYTES })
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
  for (let next = base.index === 0 ? 1 : covered + 1; next <= last;) {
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
