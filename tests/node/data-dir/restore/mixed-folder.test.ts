// A folder into which the backups of several clusters or histories were copied.

import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { FRAME, framesIn, readLabel, sealFrame } from '../../../../client/contract/files/backup.ts'
import { listBackups } from '../../../../cluster/commands/backup/list.ts'
import {
  backup,
  joined,
  newFolder,
  post,
  publish,
  served,
  servedNode,
  shown,
} from '../../../cluster/commands/backup/tools.ts'
import { restored } from './tools.ts'

async function abandoned() {
  const node = await servedNode()
  const folder = newFolder()
  await publish(node, 'good')
  const first = await backup(node, folder)
  await publish(node, 'bad', 3)
  const last = await backup(node, folder)
  return { folder, first, last }
}

const historiesIn = async (folder) =>
  (await listBackups(folder, true)).map(({ history }) => history)

test.each([
  ['was restored from it', async (folder) => served(await restored(folder, { to: 1 }))],
  ['is another one', () => servedNode()],
])('with backups of a cluster that %s, only a name chooses', async (_, successorOf) => {
  const { folder, first, last } = await abandoned()
  expect(await historiesIn(folder)).toEqual([null, null])
  const successor = await successorOf(folder)
  await publish(successor, 'newest', 2)
  const own = newFolder()
  const { name, position } = await backup(successor, own)

  cpSync(own, folder, { recursive: true })

  expect(await historiesIn(folder)).toEqual([1, 2, 1])
  for (const to of [null, position])
    await expect(restored(folder, { to })).rejects.toThrow(
      new RegExp(`${last.name}.*${name}.*RESTORE_TO`),
    )
  expect(await shown(await restored(folder, { to: name }))).toEqual(await shown(successor))
  expect(await shown(await restored(folder, { to: first.name }))).toEqual(['1 good'])
})

test('a lower position that was saved later shows that the disks were rolled back', async () => {
  const node = await servedNode()
  const rolledBack = newFolder()
  const folder = newFolder()
  await publish(node, 'orders')
  const { name } = await backup(node, rolledBack)
  await publish(node, 'orders')
  await backup(node, folder)
  cpSync(rolledBack, folder, { recursive: true })
  expect(await historiesIn(folder)).toEqual([null, null])
  const file = path.join(folder, name)
  const [first, ...rest] = await Array.fromAsync(framesIn([readFileSync(file)], crc32))
  const label = { ...readLabel(first.content), saved_at: '2099-01-01T00:00:00.000Z' }
  const head = sealFrame(FRAME.label, Buffer.from(JSON.stringify(label)), crc32)

  writeFileSync(file, Buffer.concat([head, joined(rest)]))

  await expect(restored(folder)).rejects.toThrow('2 clusters or histories')
})

test.each([
  ['has other events', true, ['1 paid', '2 paid']],
  ['has the same events in other files', false, ['1 paid']],
])('a later backup of the same cluster that %s', async (_, isFork, due) => {
  const node = await servedNode()
  const folder = newFolder()
  await publish(node, 'paid', 2)
  const { name } = await backup(node, folder)
  const later = isFork ? await servedNode() : node
  if (isFork) await publish(later, 'paid', 2)
  await publish(later, 'later')
  const { events } = (await later.request('/events?after=1')).body
  await post(later, '/forget', { ids: [{ topic: 'paid', event_id: events[0].event_id }] })
  const own = newFolder()
  const newest = await backup(later, own)
  await claimCluster(path.join(own, newest.name), path.join(folder, name))

  cpSync(own, folder, { recursive: true })

  expect(await historiesIn(folder)).toEqual([null, null])
  expect(await shown(await restored(folder, { to: name }))).toEqual(due)
})

/** Gives a backup the cluster id of another, as a rollback of disks does. */
async function claimCluster(file, other) {
  const framesOf = (name) => Array.fromAsync(framesIn([readFileSync(name)], crc32))
  const summaryOf = (frames) => JSON.parse(Buffer.from(frames.at(-1).content).toString())
  const frames = await framesOf(file)
  const { cluster, history } = summaryOf(await framesOf(other))
  const summary = Buffer.from(JSON.stringify({ ...summaryOf(frames), cluster, history }))
  writeFileSync(
    file,
    Buffer.concat([joined(frames.slice(0, -1)), sealFrame(FRAME.summary, summary, crc32)]),
  )
}
