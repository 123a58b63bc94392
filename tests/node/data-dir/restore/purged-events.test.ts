// A restore writes only what the purge would have left, however much the folder has.

import { expect, test } from 'vitest'
import { openBackup } from '../../../../node/data-dir/restore/backup.ts'
import { logProgress } from '../../../../node/data-dir/restore/progress.ts'
import { purgedEvents } from '../../../../node/data-dir/restore/purged-events.ts'
import { chunkGroups } from '../../../../node/machine/events/snapshot-chunk.ts'
import {
  backup,
  expire,
  newFolder,
  post,
  publish,
  purge,
  servedNode,
  shown,
} from '../../../cluster/commands/backup/tools.ts'
import type { TestNode } from '../../harness.ts'
import { into, restored } from './tools.ts'

const storedIn = async ({ machine }: TestNode): Promise<string> =>
  Buffer.from((await machine.readChunk(machine.offer(), 0, 1e6)).data).toString('latin1')

test('before its first purge, a restored node has the very values of a purged one', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  const payload = { text: 'GONE' }
  await publish(node, 'logs.a', 3, payload)
  await expire(node, 'logs.*', 2)
  await purge(node)
  await backup(node, folder)
  await publish(node, 'logs.b', 2, payload)
  await node.publish(['logs.a', 'erased', 'kept'].map((topic) => ({ topic, event_id: 'x' })))
  await node.publish([
    { topic: 'logs.b', event_id: 'y', payload },
    { topic: 'logs.b', event_id: 'z' },
  ])
  await backup(node, folder)
  await expire(node, 'logs.*', 9)
  await post(node, '/forget', { topic: 'erased' })
  await backup(node, folder)

  const copy = await restored(folder)

  await purge(node)
  expect(await storedIn(copy)).not.toContain('GONE')
  expect(await storedIn(copy)).toBe(await storedIn(node))
  expect(await shown(copy)).toEqual(['8 kept', '10 logs.b'])
  expect(await copy.machine.topics(null, 9)).toEqual(await node.machine.topics(null, 9))
})

test('beyond the limit of topics, expired events lose only their content', async () => {
  const [node, from] = [await servedNode(), newFolder()]
  for (const topic of ['a', 'b']) await publish(node, topic, 3, { text: 'GONE' })
  await backup(node, from)
  await expire(node, '**', 6)
  await backup(node, from)
  const options = { ...into('', from), from }

  const chunks = await Array.fromAsync(
    purgedEvents(await openBackup(options, options.log), () => {}, 1),
  )

  expect(chunks.flatMap(chunkGroups).map(({ cursor }) => cursor.count)).toEqual([2, 1, 1, 1, 1])
  expect(Buffer.concat(chunks).includes('GONE')).toBe(false)
})

test('a restore logs its progress every ten seconds', () => {
  const lines: unknown[] = []
  let seconds = 0
  const onPass = logProgress(
    { info: (_, facts) => lines.push(facts) },
    'restoring',
    () => 1_000 * seconds,
  )

  for (; seconds < 25; seconds++) onPass('events', 10 * seconds, 1_000)

  expect(lines).toMatchObject([
    { percent: 10, seconds_left: 90 },
    { percent: 20, seconds_left: 80 },
  ])
})
