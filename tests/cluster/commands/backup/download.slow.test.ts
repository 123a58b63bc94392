// Which node a backup is read from, and what happens if a node fails or purges in the middle.

import { expect, test, vi } from 'vitest'
import { FRAME, type Frame } from '../../../../client/contract/files/backup.ts'
import { restored } from '../../../node/data-dir/restore/tools.ts'
import type { TestNode } from '../../../node/harness.ts'
import {
  backup,
  expire,
  filesIn,
  joined,
  newFolder,
  publish,
  purge,
  servedNode,
  servedNodes,
  shown,
  through,
} from './tools.ts'

/** Each chunk has one stored value. `before` runs before the node reads one. */
function inSmallChunks({ replica, machine }: TestNode, before?: (after: number) => Promise<void>) {
  vi.spyOn(replica, 'readChunk').mockImplementation(async (offer, after) => {
    await before?.(after)
    return machine.readChunk(offer, after, 1)
  })
}

const topicsOf = async (node: TestNode) => (await node.request('/topics')).body.topics

const CUTS: Readonly<Record<string, (frames: readonly Frame[]) => Uint8Array>> = {
  'at once': () => new Uint8Array(0),
  'in a frame': (frames) => joined(frames).subarray(0, frames[0]!.bytes.length + 5),
  'in the summary': (frames) => joined(frames).subarray(0, -1),
}

test.each(Object.keys(CUTS))('a node that fails %s is followed by another one', async (when) => {
  const [node, folder] = [await servedNode(), newFolder()]
  await publish(node, 'a', 3)
  inSmallChunks(node)
  const second = await through(node, {})

  await backup([await through(node, { bytes: CUTS[when]! }), second], folder)

  const after = { 'at once': 0, 'in a frame': 1, 'in the summary': 3 }[when]
  expect(second.asked).toEqual([`/backup?after=${after}&consistency=linearizable`])
  expect(await shown(await restored(folder))).toHaveLength(3)
})

test('progress counts the events that the folder lacks', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  await publish(node, 'a')
  await backup(node, folder)
  await publish(node, 'a', 2)
  inSmallChunks(node)
  const told: string[] = []

  await backup(node, folder, {
    onProgress: (one) => told.push(`${one.position}/${one.last_position}`),
  })

  expect(told).toEqual(['1/2', '2/2'])
})

test('if no node gets further, all of them are named, and the folder stays empty', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  await publish(node, 'a', 3)
  const bytes = CUTS['in the summary']!
  const nodes = [await through(node, { bytes }), await through(node, { bytes })]

  for (const consistency of ['linearizable', 'local'] as const) {
    const { message } = await backup(nodes, folder, { consistency }).catch((error) => error)
    for (const { url } of nodes) expect(message).toContain(url)
  }

  expect(filesIn(folder)).toEqual([])
})

test('the counts of topics are right if the next node has purged less', async () => {
  const [[purged, other], folder] = [await servedNodes(2), newFolder()]
  for (const id of ['1', '2', '3']) {
    await purged!.publish(['a', 'kept'].map((topic) => ({ topic, event_id: id })))
  }
  await expire(purged!, 'a', 6)
  await purge(purged!)
  inSmallChunks(purged!)

  await backup([await through(purged!, { bytes: ([first]) => first!.bytes }), other!], folder)

  expect(await topicsOf(await restored(folder))).toEqual(await topicsOf(other!))
})

test('a backup takes only the rest of a gap whose first events it has', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  await publish(node, 'a', 5)
  await backup(node, folder)
  await publish(node, 'a', 4)
  await expire(node, 'a', 8)
  await purge(node)

  expect(await backup(node, folder)).toMatchObject({ newEvents: 4 })

  const copy = await restored(folder)
  expect(copy.machine.stats().digest).toBe(node.machine.stats().digest)
  expect([await shown(copy), await topicsOf(copy)]).toEqual([['9 a'], await topicsOf(node)])
})

test('a purge that overtakes the backup does not end it', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  await publish(node, 'a', 9)
  let hasPurged = false
  inSmallChunks(node, async (after) => {
    if (after !== 3 || hasPurged) return
    hasPurged = true
    await expire(node, 'a', 8)
    await purge(node)
  })
  const summaries: number[] = []
  const watched = await through(node, {
    bytes(frames) {
      summaries.push(frames.filter(({ kind }) => kind === FRAME.summary).length)
      return joined(frames)
    },
  })

  await backup(watched, folder)

  const copy = await restored(folder)
  expect([hasPurged, summaries]).toEqual([true, [1]])
  expect([await shown(copy), await topicsOf(copy)]).toEqual([['9 a'], await topicsOf(node)])
})
