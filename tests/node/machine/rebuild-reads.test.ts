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
