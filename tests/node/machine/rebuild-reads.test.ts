// A read shows only a store that was whole from its start to its end.

import { expect, test } from 'vitest'
import { ForgettingNode } from './events/forgetting-node.ts'

test('a read that began during a rebuild fails, although the rebuild ends first', async () => {
  let isWhole = false
  const { machine } = await ForgettingNode.open(undefined, null, [], { isReadable: () => isWhole })

  const reading = machine.positionsOf([{ topic: 'orders', event_id: 'not copied yet' }])
  isWhole = true

  await expect(reading).rejects.toMatchObject({ code: 'rebuilding' })
})

test('a snapshot that was offered before a rebuild is outdated, and the new store is not blamed', async () => {
  const node = await ForgettingNode.open()
  await node.publish(...['a', 'b'].map((event_id) => [{ topic: 'orders', event_id }]))
  const offer = node.machine.offer()

  await node.machine.empty()

  expect(await node.machine.readChunk(offer, 1, 1_000)).toEqual({
    next: 1,
    data: new Uint8Array(0),
  })
})
