// How long small entries wait for their write to the store.

import { expect, test, vi } from 'vitest'
import { Applying } from '../../raft/applying.ts'

test('the wait begins with the first entry, and later ones do not prolong it', async () => {
  const stored = vi.fn()
  const applying = new Applying({
    stateMachine: { stored },
    storeTicks: 10,
    isStopped: () => false,
  })
  await applying.tick(100)

  const writes = []
  for (const ticks of [5, 4, 1, 5, 5]) {
    await applying.storeIfMuch([{ data: new Uint8Array(1) }])
    await applying.tick(ticks)
    writes.push(stored.mock.calls.length)
  }

  expect(writes).toEqual([0, 0, 1, 1, 2])
})
