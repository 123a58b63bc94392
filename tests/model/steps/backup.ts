// Steps that back up and restore.

import { existsSync, globSync, mkdirSync, readdirSync, renameSync, watch } from 'node:fs'
import path from 'node:path'
import * as fc from 'fast-check'
import { traceIn } from '../checks.ts'
import { type Model, must } from '../model.ts'
import type { World } from '../world.ts'
import { type Kinds, kind, oneOf, pick, picked } from './step.ts'

const CONTENT_OR_REASON = /(?:<<|\[\[)(\d+)(?:>>|\]\])/g

const folderOf = (world: World, shard: number): string =>
  world.nodes.length > 1 ? path.join(world.backups, `shard-${shard}`) : world.backups
const filesIn = (folder: string): string[] => globSync('{state,events}-*', { cwd: folder })

/** Runs `backups`, which says whether one of them has exited with 0, and notes what the folders got. */
async function backUp(model: Model, world: World, backups: () => Promise<boolean>): Promise<void> {
  const before = model.shards.map((_, number) => filesIn(folderOf(world, number)))
  const isComplete = await backups()
  for (const [number, shard] of model.shards.entries()) {
    const folder = folderOf(world, number)
    const added = filesIn(folder).filter((name) => !before[number]!.includes(name))
    const gone = shard.state.events.filter(({ content }) => content === 'gone')
    const trace = traceIn(
      added.map((name) => path.join(folder, name)),
      gone,
      CONTENT_OR_REASON,
    )
    must(trace === null, 'a new backup has nothing forgotten', trace)
    // A run that finds nothing changed adds no file, so the newest one must stand for the present state.
    const states = added
      .filter((name) => name.startsWith('state-'))
      .sort(new Intl.Collator('en', { numeric: true }).compare)
    const name = states.at(-1) ?? (isComplete ? shard.backups.at(-1)?.name : undefined)
    must(
      name !== undefined || !isComplete,
      'backup has a true exit code',
      `shard ${number} is in no backup`,
    )
    if (name !== undefined) shard.saved(name)
  }
}

const backup = (world: World, options = {}) => world.command('backup', [world.backups], options)

/** Without a rival and without a crash, a backup succeeds. */
async function backUpAlone(model: Model, world: World): Promise<void> {
  await world.disarm()
  await world.ready(world.nodes.flat().filter(({ run, machine }) => run && !machine.isDiskLow))
  await backUp(model, world, async () => {
    const { code, output } = await backup(world)
    must(code === 0, 'backup has a true exit code', output)
    return true
  })
}

export const BACKUP_STEPS: Kinds = {
  backup: kind({}, (_, model, world) => backUpAlone(model, world)),

  backupTwice: kind({}, (_, model, world) =>
    backUp(model, world, async () =>
      (await Promise.all([backup(world), backup(world)])).some(({ code }) => code === 0),
    ),
  ),

  /** Killed at one of its changes to the folder. */
  backupKilled: kind({ change: fc.integer({ min: 1, max: 12 }) }, ({ change }, model, world) =>
    backUp(model, world, async () => {
      const { promise: kill, resolve } = Promise.withResolvers<void>()
      const folder = folderOf(world, 0)
      let changes = 0
      const watcher = watch(
        existsSync(folder) ? folder : world.backups,
        () => ++changes === change && resolve(),
      )
      return (await backup(world, { kill }).finally(() => watcher.close())).code === 0
    }),
  ),

  /** A job that knows the nodes of one shard only. */
  backupAtShard: kind(
    { shard: oneOf(0, 1) },
    ({ shard }, model, world) =>
      backUp(model, world, async () => (await backup(world, { shards: [shard] })).code === 0),
    (_, model) => model.shards.length > 1,
  ),

  restore: kind(
    { shard: oneOf(0, 1), pick, size: oneOf(1, 1, 3), bringsBack: oneOf(false, false, true) },
    async ({ shard: choice, pick, size, bringsBack }, model, world) => {
      const number = choice % model.shards.length
      const shard = model.shards[number]!
      const chosen = picked(shard.backups, pick)
      await world.disarm()
      await Promise.all(world.nodes[number]!.map((node) => node.stop()))
      // The new cluster begins a new folder.
      const RESTORE_FROM = path.join(
        world.directory,
        `restored-${readdirSync(world.directory).length}`,
      )
      renameSync(folderOf(world, number), RESTORE_FROM)
      mkdirSync(world.backups, { recursive: true })
      // Releases that name a backup by its position take only that.
      const RESTORE_TO = chosen.name.replace(/^state-(\d+)$/, '$1')
      shard.restore(chosen, size, bringsBack)
      world.found(number, size, {
        RESTORE_FROM,
        RESTORE_TO,
        ...(bringsBack && { RESTORE_FORGOTTEN: 'on' }),
      })
      await world.connect()
    },
    ({ shard }, model) => picked(model.shards, shard).backups.length > 0,
  ),
}
