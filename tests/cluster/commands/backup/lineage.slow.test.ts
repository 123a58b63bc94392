// Which clusters and nodes may continue a folder.

import { mkdirSync } from 'node:fs'
import { expect, test, vi } from 'vitest'
import { restored } from '../../../node/data-dir/restore/tools.ts'
import { turnsUntil } from '../../../node/harness.ts'
import {
  backup,
  backupOfFormat1,
  expire,
  filesIn,
  newFolder,
  post,
  publish,
  purge,
  served,
  servedNode,
  servedNodes,
  shown,
} from './tools.ts'

const REFUSAL = 'begin a new folder'

test.each([0, 2])('a folder at position %i refuses every other cluster', async (count) => {
  const [node, other, folder] = [await servedNode(), await servedNode(), newFolder()]
  await publish(node, 'a', count)
  await backup(node, folder)
  const files = filesIn(folder)

  await expect(backup(other, folder)).rejects.toThrow(REFUSAL)
  await publish(other, 'a', 5)
  await expect(backup(other, folder)).rejects.toThrow(REFUSAL)
  await expire(other, 'a', 5) // one gap, with which any checksum fits
  await purge(other)
  await expect(backup(other, folder)).rejects.toThrow(REFUSAL)
  await expect(backup(other, folder, { consistency: 'local' })).rejects.toThrow(REFUSAL)

  expect(filesIn(folder)).toEqual(files)
})

test.each([0, 2])('a folder of format 1 at position %i goes on, and gets the id', async (count) => {
  const [node, other, folder] = [await servedNode(), await servedNode(), newFolder()]
  mkdirSync(folder)
  await publish(node, 'a', count)
  await backupOfFormat1(node, folder)
  await publish(other, 'a', 5)
  await expire(other, 'a', 5)
  await purge(other)

  expect(await backup(node, folder)).toMatchObject({ newEvents: 0 })
  await expect(backup(other, folder)).rejects.toThrow(REFUSAL)
  await publish(node, 'b')
  expect(await backup(node, folder)).toMatchObject({ newEvents: 1 })
  expect(await shown(await restored(folder))).toEqual(await shown(node))
})

test('if neither id nor checksum proves the cluster, the backup uses no older file', async () => {
  const [node, other, folder] = [await servedNode(), await servedNode(), newFolder()]
  mkdirSync(folder)
  await publish(node, 'foreign', 2)
  await backupOfFormat1(node, folder)
  await publish(other, 'a', 6)
  await expire(other, 'a', 5)
  await purge(other)

  await backup(other, folder)

  expect(await shown(await restored(folder))).toEqual(['6 a'])
})

test('a restored cluster needs a new folder, which it gets once its history has a name', async () => {
  const [node, folder, next] = [await servedNode(), newFolder(), newFolder()]
  await publish(node, 'a')
  await backup(node, folder)
  const copy = await served(await restored(folder, {}, { isLeaderless: true }))

  await expect(backup(copy, next, { consistency: 'local' })).rejects.toThrow('no leader since')
  copy.sequencer.heal()
  await turnsUntil(() => copy.backend.standing().history !== '')

  await expect(backup(copy, folder)).rejects.toThrow(REFUSAL)
  expect(await backup(copy, next)).toMatchObject({ position: 1 })
})

test.each([0, 1])(
  '--local passes over a node that lacks an erasure and %i events',
  async (more) => {
    const [[ahead, behind], folder] = [await servedNodes(2), newFolder()]
    await publish(ahead!, 'secret')
    await behind!.replica.settle()
    behind!.replica.pauseApply()
    vi.spyOn(behind!.replica, 'offer').mockImplementation(async () => behind!.machine.offer())
    await post(ahead!, '/forget', { topic: 'secret' })
    await publish(ahead!, 'b', more)
    const local = { consistency: 'local' } as const
    await backup(ahead!, folder, local)

    await expect(backup(behind!, folder, local)).rejects.toThrow('it is behind the newest backup')
    expect(await backup([behind!, ahead!], folder, local)).toMatchObject({ url: ahead!.url })
    expect(await shown(await restored(folder))).toHaveLength(more)
  },
)
