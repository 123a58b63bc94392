// Lists the backups of a folder, so that an operator can choose one for RESTORE_TO.

import { statSync } from 'node:fs'
import path from 'node:path'
import { BrokenBackupError } from '../../../client/contract/files/backup.ts'
import { type Backup, orDamage } from '../../../client/contract/files/backup-folder.ts'
import { catalogOf } from './folder.ts'

export interface Listed extends Pick<Backup, 'name' | 'position'> {
  readonly savedAt: string
  readonly isLocal: boolean
  readonly damage: string | null
  /** Counted from 1, if the check has found several histories in the folder. */
  readonly history: number | null
}

/** The oldest first. Without `checkAll`, it reads only the label of each backup. */
export async function listBackups(dir: string, checkAll: boolean): Promise<Listed[]> {
  const catalog = catalogOf(dir)
  await catalog.settleOrder()
  const histories = checkAll ? await catalog.histories() : []
  const numbers = new Map(
    histories.flatMap((backups, place) => backups.map((backup) => [backup, place + 1] as const)),
  )
  const listed: Listed[] = []
  for (const backup of catalog.backups.toReversed()) {
    const { name, position } = backup
    const found = await orDamage(catalog.labelOf(backup))
    const [label, broken] = found instanceof BrokenBackupError ? [null, found] : [found, null]
    const damage = broken ?? (checkAll ? await catalog.damageOf(backup) : null)
    const savedAt = label?.saved_at ?? statSync(path.join(dir, name)).mtime.toISOString()
    const isLocal = label?.local ?? false
    const history = histories.length > 1 ? (numbers.get(backup) ?? null) : null
    listed.push({ name, position, savedAt, isLocal, history, damage: damage?.message ?? null })
  }
  return listed
}
