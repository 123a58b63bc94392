// Says where in DIR the backups of a shard are. Each shard has a folder of its own, except the one whose
// backups are in DIR itself: from the time before the shards, or from an older release.

import { existsSync, readdirSync } from 'node:fs'
import path from 'node:path'
import type { Label } from '../../../client/contract/files/backup.ts'
import { SHARD_FOLDER, shardFolder } from '../../../client/contract/files/backup-folder.ts'
import { CommandError } from '../common/args.ts'
import { catalogOf } from './folder.ts'

/** `isAlone`: this run saves no other shard. */
export async function folderOf(
  dir: string,
  shard: Label['shard'],
  isAlone: boolean,
): Promise<string> {
  const own = path.join(dir, shardFolder(shard.number))
  if (shard.of === 1) {
    if (!existsSync(dir) || shardFoldersIn(dir).length === 0) return dir
    throw new CommandError(
      `${dir} has backups of shards, and this cluster has none: begin a new folder`,
    )
  }
  if (existsSync(own)) return own
  if (isAlone && path.basename(dir) === path.basename(own)) return dir
  const catalog = existsSync(dir) ? catalogOf(dir) : null
  if (catalog === null || catalog.backups.length === 0) return own
  // A cluster that gets shards becomes shard 0.
  const owner = (await catalog.shard())?.number ?? (isAlone ? shard.number : 0)
  return owner === shard.number ? dir : own
}

export function shardFoldersIn(dir: string): string[] {
  const names = readdirSync(dir).filter((name) => SHARD_FOLDER.test(name))
  names.sort((one, other) => one.localeCompare(other, 'en', { numeric: true }))
  return names.map((name) => path.join(dir, name))
}
