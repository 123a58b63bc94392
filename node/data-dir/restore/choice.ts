// Finds the backup that RESTORE_FROM, RESTORE_TO and SHARD name.

import { createReadStream, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import type { Label } from '../../../client/contract/files/backup.ts'
import {
  type Backup,
  Catalog,
  SHARD_FOLDER,
  shardFolder,
} from '../../../client/contract/files/backup-folder.ts'
import { ConfigError } from '../../config/config.ts'
import { ZSTD_IN_THREADS } from '../../machine/packs/zstd.ts'
import type { Log } from '../../util/log.ts'
import { forksAfter } from './forks.ts'

const POSITIONS_NAMED_MAX = 10
const SETTING = 'RESTORE_FROM'
const OTHERS_IGNORED =
  'this restore ignores the other histories in its folder: repeat their erasures'

export interface Wanted {
  readonly from: string
  /** The name of `from` in messages. By default RESTORE_FROM. */
  readonly setting?: string
  /** A position, or the name of a backup. Null for the newest. */
  readonly to: number | string | null
  /** Also restores what was forgotten after this backup. */
  readonly forgotten: boolean
  readonly shard: Label['shard'] | null
  readonly logFormatMax?: number | undefined
}

export interface Chosen {
  readonly catalog: Catalog
  readonly backup: Backup
}

export async function choose(wanted: Wanted, log: Pick<Log, 'warn'>): Promise<Chosen> {
  const { from, to, shard, setting = SETTING } = wanted
  const folder = folderOf(wanted)
  const catalog = new Catalog({
    names: namesIn(folder, setting),
    read: (name) => createReadStream(join(folder, name)),
    checksumOf: crc32,
    decompress: ZSTD_IN_THREADS.decompress,
  })
  await catalog.settleOrder()
  const { backups } = catalog
  if (backups.length === 0) {
    const whose = shard === null ? '' : ` of shard ${shard.number}`
    throw new ConfigError([`${setting}=${from}: has no backup${whose}`])
  }
  const backup = backups.find(({ name, position }) => to === null || to === name || to === position)
  if (backup === undefined) {
    const positions = [...new Set(backups.map(({ position }) => position))]
    throw new ConfigError([
      `RESTORE_TO=${to}: there is no such backup. The newest are at the positions ` +
        `${positions.slice(0, POSITIONS_NAMED_MAX).join(', ')}; sekali backup ${from} --list shows all`,
    ])
  }
  await keepOneHistory(wanted, { catalog, backup }, log)
  // Erasures name positions, so those of a fork would hit other events.
  const forks = await forksAfter(catalog, backup)
  if (forks.length > 0) log.warn(OTHERS_IGNORED, { from })
  catalog.leaveOut(forks)
  await checkShard(wanted, catalog, log)
  return { catalog, backup }
}

/** Positions order only the backups of one history: an abandoned cluster may have the highest. */
async function keepOneHistory(
  { from, to, setting = SETTING }: Wanted,
  { catalog, backup }: Chosen,
  log: Pick<Log, 'warn'>,
): Promise<void> {
  const histories = await catalog.histories()
  if (histories.length <= 1) return
  const others = histories.filter((history) => !history.includes(backup))
  if (to === backup.name && others.length < histories.length) {
    log.warn(OTHERS_IGNORED, { from })
    return catalog.leaveOut(others.flat())
  }
  const newest: string[] = []
  for (const [last] of histories) {
    const label = await catalog.labelOf(last!)
    newest.push(label === null ? last!.name : `${last!.name} (saved ${label.saved_at})`)
  }
  const remedy =
    setting === SETTING
      ? 'Set RESTORE_TO to the name of an intact backup, on all nodes'
      : 'Move the state files of the other histories out of the folder'
  throw new ConfigError([
    `${setting}=${from}: has backups of ${histories.length} clusters or histories, which end with ` +
      `${newest.join(' and ')}. ${remedy}; sekali backup ${from} --list --check shows all`,
  ])
}

function folderOf({ from, shard, setting = SETTING }: Wanted): string {
  const shards = namesIn(from, setting).filter((name) => SHARD_FOLDER.test(name))
  if (shard === null && shards.length > 0) {
    throw new ConfigError([
      `${setting}=${from}: has the backups of shards (${shards.join(', ')}), but SHARD is not set`,
    ])
  }
  const own = shard && shardFolder(shard.number)
  if (own !== null && shards.includes(own)) return join(from, own)
  return from
}

/** Backups of format 1 do not say their shard. The count may be higher than the backup's: shards can be added. */
async function checkShard(
  { from, shard, setting = SETTING }: Wanted,
  catalog: Catalog,
  log: Pick<Log, 'warn'>,
) {
  const saved = await catalog.shard()
  if (saved === null) return
  const whose = saved.of === 1 ? 'a cluster without shards' : `shard ${saved.number} of ${saved.of}`
  if (shard === null) {
    if (saved.of > 1) log.warn(`SHARD is not set, and this backup has only ${whose}`, { from })
  } else if (shard.number !== saved.number) {
    throw new ConfigError([
      `${setting}=${from}: has the backup of ${whose}, but this node is shard ${shard.number} of ${shard.of}`,
    ])
  } else if (shard.of < saved.of) {
    throw new ConfigError([
      `${setting}=${from}: has the backup of ${whose}. With ${shard.of} shards, the events of the others would be missing: set SHARD=${saved.number}/${saved.of}`,
    ])
  }
}

function namesIn(folder: string, setting: string): string[] {
  try {
    return readdirSync(folder)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    throw new ConfigError([`${setting}=${folder}: cannot be read (${code})`])
  }
}
