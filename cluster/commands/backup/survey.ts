// Finds the backup of a folder on which the next one can build, and any damage on the way.
//
// To read all events again each time would make every run as slow as the first. So a run reads what was
// written to since the last one, and a random part of the rest.

import { statSync } from 'node:fs'
import path from 'node:path'
import { BrokenBackupError, type Summary } from '../../../client/contract/files/backup.ts'
import {
  type Backup,
  type Catalog,
  type EventsFile,
  orDamage,
  type State,
} from '../../../client/contract/files/backup-folder.ts'
import type { BackupFolder } from './folder.ts'

const SAMPLE_MS = 250

export interface Base extends Omit<State, 'records'> {
  readonly backup: Backup
  readonly chain: readonly EventsFile[]
}

export interface Survey {
  /** The newest backup, or after damage the last intact one. */
  readonly base: Base | null
  /** Of the newest state that can be read. It says whose folder this is. */
  readonly known: Summary | null
  /** What is wrong with the newest backup. */
  readonly damage: string | null
  /** Files of events that were not read again. */
  readonly unread: number
}

export async function survey(folder: BackupFolder, checkAll: boolean): Promise<Survey> {
  const { catalog } = folder
  await catalog.settleOrder()
  const [newest] = catalog.backups
  if (newest === undefined) return { base: null, known: null, damage: null, unread: 0 }
  const found = await orDamage(surveyNewest(folder, newest, checkAll))
  if (!(found instanceof BrokenBackupError)) return found
  const intact = await catalog.lastIntact()
  return {
    base: intact && (await baseOf(catalog, intact)),
    known: (await catalog.newestState())?.summary ?? null,
    damage: found.message,
    unread: 0,
  }
}

async function surveyNewest(folder: BackupFolder, newest: Backup, checkAll: boolean) {
  const base = await baseOf(folder.catalog, newest)
  const writtenMs = ({ name }: { name: string }) =>
    statSync(path.join(folder.path, name), { throwIfNoEntry: false })?.mtimeMs ?? Infinity
  // Concurrent runs of format 1 could ruin a file without noticing.
  const sinceMs = checkAll || base.label === null ? -Infinity : writtenMs(newest)
  const older: EventsFile[] = []
  for (const file of base.chain) {
    if (writtenMs(file) < sinceMs) older.push(file)
    else for await (const _ of folder.catalog.eventsIn(file));
  }
  const unread = older.length - (await sample(folder.catalog, older))
  return { base, known: base.summary, damage: null, unread }
}

/** Returns how many files it has read to their end. */
async function sample(catalog: Catalog, files: readonly EventsFile[]): Promise<number> {
  const untilMs = performance.now() + SAMPLE_MS
  const start = Math.floor(Math.random() * files.length)
  for (let count = 0; count < files.length; count += 1) {
    for await (const _ of catalog.eventsIn(files[(start + count) % files.length]!)) {
      if (performance.now() > untilMs) return count
    }
  }
  return files.length
}

async function baseOf(catalog: Catalog, backup: Backup): Promise<Base> {
  const { label, summary } = await catalog.stateOf(backup)
  return { backup, label, summary, chain: catalog.chainOf(backup, label) }
}
