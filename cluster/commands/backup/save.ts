// Adds one backup of one cluster to a folder: the events that the folder lacks, and the state.

import { utimes } from 'node:fs/promises'
import path from 'node:path'
import { crc32 } from 'node:zlib'
import {
  BrokenBackupError,
  FRAME,
  type Label,
  type Summary,
  sealFrame,
} from '../../../client/contract/files/backup.ts'
import { eventsName } from '../../../client/contract/files/backup-folder.ts'
import { CommandError } from '../common/args.ts'
import { syncDirectory } from '../common/durable.ts'
import { LockedError } from '../common/file-lock.ts'
import { type Downloaded, download } from './download.ts'
import { BackupFolder, drawId } from './folder.ts'
import { Increment, type OnProgress } from './increment.ts'
import { type Consistency, OtherHistoryError } from './lineage.ts'
import { type Base, type Survey, survey } from './survey.ts'

/** In the checkpoint of a summary: the two clocks, which move in an idle cluster, too. */
const CLOCKS_FROM = 3
const CLOCKS_TO = 15

export interface SaveOptions {
  readonly nodes: readonly string[]
  readonly shard: Label['shard']
  readonly consistency: Consistency
  /** Reads all old files again, however long it takes. */
  readonly checkAll: boolean
  /** Called before the download if the newest backup is broken. `intact`: the last good one. */
  readonly onDamage: (damage: string, intact: string | null) => void
  readonly onProgress?: OnProgress
}

export interface Saved extends Pick<Downloaded, 'url'>, Pick<Survey, 'unread'> {
  /** Of the state file. */
  readonly name: string
  readonly newEvents: number
  readonly position: number
}

export async function saveInto(dir: string, options: SaveOptions): Promise<Saved> {
  try {
    const folder = BackupFolder.open(dir)
    return await save(folder, options).finally(() => folder.close())
  } catch (error) {
    throw explained(error, dir)
  }
}

async function save(folder: BackupFolder, options: SaveOptions): Promise<Saved> {
  const found = await survey(folder, options.checkAll)
  if (found.damage !== null) options.onDamage(found.damage, found.base?.backup.name ?? null)
  const increment = new Increment(folder, found, options.onProgress)
  const downloaded = await download(options.nodes, options.consistency, increment)
  const { url, summary } = downloaded
  const { base, after, position } = increment
  const isUnchanged = found.damage === null && base !== null && isSame(base, summary, options)
  const name = isUnchanged
    ? await confirm(folder, base)
    : await keep(folder, increment, downloaded, options)
  return { name, newEvents: position - after, position, url, unread: found.unread }
}

function isSame({ label, summary }: Base, now: Summary, { shard, consistency }: SaveOptions) {
  const withoutClocks = ({ state }: Summary) =>
    Buffer.from(state, 'base64').fill(0, CLOCKS_FROM, CLOCKS_TO)
  const hasSameLabel =
    label?.shard.number === shard.number &&
    label.shard.of === shard.of &&
    (!label.local || consistency === 'local')
  return hasSameLabel && withoutClocks(summary).equals(withoutClocks(now))
}

/** The time of the file says when the backup was last found to be current. */
async function confirm(folder: BackupFolder, { backup: { name } }: Base): Promise<string> {
  const now = new Date()
  await utimes(path.join(folder.path, name), now, now).catch((error) => {
    if (error.code === 'ENOENT') throw error // Other errors: the file system keeps no such times.
  })
  // The run that wrote it may have been killed before it did this.
  syncDirectory(folder.path)
  return name
}

async function keep(
  folder: BackupFolder,
  { base, draft: events, after, format }: Increment,
  { summary, frames }: Downloaded,
  { shard, consistency }: SaveOptions,
): Promise<string> {
  const id = drawId()
  const previousId = base?.label?.events_id ?? ''
  const label: Label = {
    ...{ version: format, saved_at: new Date().toISOString() },
    events_id: events === null ? previousId : id,
    shard: { number: shard.number, of: shard.of },
    local: consistency === 'local',
  }
  const state = await folder.draft()
  const head = sealFrame(FRAME.label, Buffer.from(JSON.stringify(label)), crc32)
  for (const frame of [head, ...frames]) await state.handle.writeFile(frame)
  const name = folder.catalog.nextStateName(summary, id)
  const first =
    events && ([events, eventsName(after + 1, summary.position, id, previousId)] as const)
  await folder.commit([...(first === null ? [] : [first]), [state, name]])
  return name
}

export function explained(error: unknown, dir: string): unknown {
  const { code, message } = error as NodeJS.ErrnoException
  if (error instanceof OtherHistoryError) {
    return new CommandError(
      `${dir} has backups of another cluster, or of this one before it was restored: begin a new folder`,
    )
  }
  if (error instanceof LockedError) {
    return new CommandError(`another backup writes to ${dir} now (${message})`)
  }
  if (error instanceof BrokenBackupError) return new CommandError(`${dir}: ${message}`)
  return code === undefined ? error : new CommandError(`${dir} cannot be used (${code})`)
}
