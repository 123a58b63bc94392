// `sekali backup DIR`: saves everything that the cluster stores into a folder: the first time all of
// it, then only what is new. The nodes continue to work.
//
// If a killed run was in another container or on another machine, the next one waits 10 seconds for its lease.
// Each run checks that all files of events exist, reads those written since the last run, and reads others for a
// quarter of a second. If the cluster has not changed, it only updates the modification time of the newest
// state.

import type { Label } from '../../client/contract/files/backup.ts'
import { reportSaved } from './backup/download.ts'
import { folderOf, shardFoldersIn } from './backup/layout.ts'
import { type Listed, listBackups } from './backup/list.ts'
import { explained, type Saved, saveInto } from './backup/save.ts'
import { CommandError, runCommand, UsageError, type ValuesOf } from './common/args.ts'
import { CopyDisplay } from './common/copy-display.ts'
import { grouped, table } from './common/format.ts'
import { prefixOf, scopeOf } from './common/shards.ts'
import { linesOf, print, say } from './common/terminal.ts'

type Values = ValuesOf<'backup'>

interface Target {
  readonly nodes: readonly string[]
  readonly shard: Label['shard']
  readonly prefix: string
  readonly isAlone: boolean
}

const display = new CopyDisplay()

await runCommand('backup', async (values) => {
  const { dir } = values
  if (dir === undefined || dir === '') {
    throw new UsageError('DIR is missing: where should the backup be?')
  }
  try {
    return await (values.list ? list(dir, values) : saveAll(dir, values))
  } catch (error) {
    throw explained(error, dir)
  }
})

async function saveAll(dir: string, values: Values): Promise<number> {
  // A job from the time before the shards must keep saving what it can.
  const { shards, of } = await scopeOf(values, { takesPart: true })
  const isAlone = shards.length === 1
  let isWhole = true
  for (const chosen of shards) {
    const shard = { number: chosen.number, of }
    const target = { nodes: chosen.urls, shard, prefix: prefixOf(chosen), isAlone }
    isWhole = (await save(dir, target, values)) && isWhole
  }
  if (shards.length === of || values.shard !== undefined) return isWhole ? 0 : 1
  const { name, number } = shards[0]!
  throw new CommandError(
    `these nodes are only ${name}, and the other shards are not in this backup. Give the nodes of all ` +
      `shards, with a semicolon between two shards, or ask for this one alone with --shard ${number}`,
  )
}

/** False if anything was wrong, which does not keep the other shards from being saved. */
async function save(dir: string, target: Target, { local, check }: Values): Promise<boolean> {
  const { nodes, shard, prefix, isAlone } = target
  let wasDamaged = false
  try {
    const folder = await folderOf(dir, shard, isAlone)
    const saved = await saveInto(folder, {
      ...{ nodes, shard, consistency: local ? 'local' : 'linearizable', checkAll: check },
      onProgress: (progress) => display.show(`${prefix}backup`, progress),
      onDamage(damage, intact) {
        wasDamaged = true
        const good =
          intact === null
            ? 'No backup there is intact'
            : `The last good backup is ${intact}; RESTORE_TO=${intact} restores it`
        warn(`${prefix}${folder}: ${damage}. ${good}. Saving the rest again now`)
      },
    }).finally(() => display.clear())
    print(`${prefix}${folder}: ${described(saved, local)}`)
    // A backup with --local may lack acknowledged events, so it must not silence the alert.
    if (!local) {
      await reportSaved(saved.url, saved.position).catch(({ message }: Error) =>
        warn(`${prefix}the backup is saved, but the metrics of ${saved.url} lack it: ${message}`),
      )
    }
    if (wasDamaged)
      warn(`${prefix}the new backup needs no damaged file, and the next one builds on it`)
    return !wasDamaged
  } catch (error) {
    const failure = explained(error, dir)
    if (!(failure instanceof CommandError)) throw failure
    warn(prefix + failure.message)
    return false
  }
}

function described({ name, newEvents, position, url, unread }: Saved, isLocal: boolean): string {
  const reach = isLocal
    ? `up to position ${position}, as far as ${url} knows`
    : `complete up to position ${position}`
  const rest = unread === 0 ? '' : `; older files that only --check reads again: ${grouped(unread)}`
  return `${grouped(newEvents)} new events, ${reach} (${name})${rest}`
}

async function list(dir: string, { check }: Values): Promise<number> {
  let count = 0
  let isFaulty = false
  for (const folder of [dir, ...shardFoldersIn(dir)]) {
    const backups = await listBackups(folder, check)
    if (backups.length === 0) continue
    count += backups.length
    const isMixed = backups.some(({ history }) => history !== null)
    isFaulty ||= isMixed || backups.some(({ damage }) => damage !== null)
    print(`${folder}:`, ...linesOf(tableOf(backups)))
    if (isMixed) {
      warn(
        `${folder} has backups of several clusters or histories. Keep the state files of only one ` +
          'in it, or name a backup in RESTORE_TO when you restore',
      )
    }
  }
  if (count === 0) throw new CommandError(`${dir} has no backup`)
  return isFaulty ? 1 : 0
}

function tableOf(backups: readonly Listed[]): string {
  const rows = backups.map(({ name, savedAt, position }) => [name, savedAt, String(position)])
  const notes = backups.map(({ damage, isLocal, history }) => {
    const state = damage === null ? (isLocal ? '  --local' : '') : `  broken: ${damage}`
    return history === null ? state : `  history ${history}${state}`
  })
  const [head, ...lines] = table([['name', 'saved', 'position'], ...rows])
    .trimEnd()
    .split('\n')
  return [head, ...lines.map((line, place) => line + notes[place]), ''].join('\n')
}

function warn(text: string): void {
  say(`sekali backup: ${text}`)
}
