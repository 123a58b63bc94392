// The command over two shards, and their restore. `orders` belongs to shard 0, and `mails` to shard 1.

import { execFile } from 'node:child_process'
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { folderOf } from '../../../../cluster/commands/backup/layout.ts'
import { restored } from '../../../node/data-dir/restore/tools.ts'
import {
  backup,
  backupOfFormat1,
  DAMAGE,
  fileIn,
  newFolder,
  publish,
  servedNode,
  shown,
} from './tools.ts'

const COMMAND = path.join(import.meta.dirname, '../../../../cluster/commands/backup.ts')
const [ZERO, ONE] = [0, 1].map((number) => ({ number, of: 2 })) as [Shard, Shard]

interface Shard {
  readonly number: number
  readonly of: number
}

async function twoShards() {
  const places = { orders: 0, mails: 1 }
  const zero = await servedNode({ shard: { ...ZERO, places } })
  const one = await servedNode({ shard: { ...ONE, places } })
  await publish(zero, 'orders')
  await publish(one, 'mails')
  return { zero, one, all: `${zero.url};${one.url}`, folder: newFolder() }
}

function run(...words: string[]) {
  return new Promise<{ code: unknown; stdout: string; stderr: string }>((resolve) => {
    execFile(process.execPath, [COMMAND, ...words], (error, stdout, stderr) => {
      resolve({ code: error?.code ?? 0, stdout, stderr })
    })
  })
}

const shownOf = async (folder: string, shard: Shard | null) =>
  shown(await restored(folder, { shard }))

test('the metrics of a shard show its backup, unless that was local or could not be saved', async () => {
  const { zero, one, all, folder } = await twoShards()
  const areSaved = () =>
    Promise.all(
      [zero, one].map(async ({ url }) => {
        const text = await (await fetch(`${url}/metrics`)).text()
        return Number(/^sekali_backup_saved_timestamp_seconds (.+)/m.exec(text)![1]) > 0
      }),
    )

  await (await fetch(`${one.url}/backup`)).arrayBuffer()
  expect(await run(folder, '--nodes', all, '--local')).toMatchObject({ code: 0 })
  expect(await areSaved()).toEqual([false, false])

  rmSync(path.join(folder, 'shard-1'), { recursive: true })
  writeFileSync(path.join(folder, 'shard-1'), '')
  expect(await run(folder, '--nodes', all)).toMatchObject({ code: 1 })
  expect(await areSaved()).toEqual([true, false])
})

test('all shards are saved, also after damage in one, and each node restores its own', async () => {
  const { one, all, folder } = await twoShards()

  const first = await run(folder, '--nodes', all)
  DAMAGE.cut!(fileIn(path.join(folder, 'shard-0'), 'events-'))
  await publish(one, 'mails')
  const second = await run(folder, '--nodes', all)
  const listed = await run(folder, '--list')

  expect(first).toMatchObject({ code: 0, stderr: '' })
  expect(first.stdout).toMatch(/^shard 0 of 2: .*complete up to position 1 .*\nshard 1 of 2: /)
  expect(second).toMatchObject({ code: 1, stderr: expect.stringContaining('is damaged') })
  expect(listed.stdout).toMatch(/shard-1:\nname .*\nstate-1-\S+ +\S+Z +1\nstate-2-\S+ +\S+Z +2\n$/)
  expect(await shownOf(folder, ZERO)).toEqual(['1 orders'])
  expect(await shownOf(folder, ONE)).toEqual(['1 mails', '2 mails'])
  await expect(shownOf(path.join(folder, 'shard-0'), ONE)).rejects.toThrow('backup of shard 0 of 2')
  await expect(shownOf(folder, { number: 0, of: 1 })).rejects.toThrow('set SHARD=0/2')
  await expect(shownOf(folder, { number: 2, of: 3 })).rejects.toThrow('no backup of shard 2')
  await expect(shownOf(folder, null)).rejects.toThrow('SHARD is not set')
})

test('one shard of two is saved, but that is a success only if it was asked for', async () => {
  const { zero, one, folder } = await twoShards()

  const unasked = await run(folder, '--nodes', zero.url)
  const [asked, swapped] = await Promise.all([
    run(folder, '--nodes', one.url, '--shard', '1'),
    run(newFolder(), '--nodes', `${one.url};${zero.url}`),
  ])

  expect(unasked).toMatchObject({ code: 1, stderr: expect.stringContaining('only shard 0 of 2') })
  expect(asked).toMatchObject({ code: 0, stdout: expect.stringMatching(/^shard 1 of 2: /) })
  expect(swapped).toMatchObject({ code: 2, stderr: expect.stringContaining('in their order') })
  expect(readdirSync(folder).sort()).toEqual(['shard-0', 'shard-1'])
  expect(await shownOf(folder, ZERO)).toEqual(['1 orders'])
})

test('a folder of an older release stays that of its shard', async () => {
  const { one, folder } = await twoShards()
  mkdirSync(folder)
  await backupOfFormat1(one, folder)
  const own = (shard: Shard) => path.join(folder, `shard-${shard.number}`)

  expect(await shownOf(folder, ONE)).toEqual(['1 mails'])
  expect(await folderOf(folder, ZERO, false)).toBe(folder)
  expect(await folderOf(folder, ONE, false)).toBe(own(ONE))
  expect(await folderOf(folder, ONE, true)).toBe(folder)
  expect(await backup(one, folder, { shard: ONE })).toMatchObject({ newEvents: 0 })

  expect(await folderOf(folder, ONE, false)).toBe(folder)
  expect(await folderOf(folder, ZERO, true)).toBe(own(ZERO))
  await expect(restored(folder, { shard: ZERO, to: 'state-1' })).rejects.toThrow('of shard 1 of 2')
})

test('the backup from before the shards is that of shard 0', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  await publish(node, 'orders')
  await backup(node, folder)

  expect(await folderOf(folder, ZERO, false)).toBe(folder)
  expect(await shownOf(folder, ZERO)).toEqual(['1 orders'])
  await expect(shownOf(folder, ONE)).rejects.toThrow('a cluster without shards')
})
