// When the main thread collects its dead buffers itself. tests/hostile/memory.slow.test.ts measures the effect.

import { expect, test } from 'vitest'
import { DeadBuffers } from '../../../../node/front/admission/dead-buffers.ts'

const MIB = 1024 * 1024

/** `sizes`: the MiB of all buffers at each tick. Returns those at which it has collected. */
function collectedAt(sizes, { pendingMib = 50, heapMib = 20 } = {}) {
  const collected = []
  let mib = 0
  const buffers = new DeadBuffers({
    statistics: () => ({ external_memory: mib * MIB, used_heap_size: heapMib * MIB }),
    collect: () => collected.push(mib),
  })
  for (mib of sizes) buffers.tick(pendingMib * MIB)
  return collected
}

test('it collects after 32 MiB, counted from what the last collection has left', () => {
  expect(collectedAt([100, 131, 132, 132, 90, 121, 122])).toEqual([132, 122])
})

test('live buffers cost one collection, not one in each tick', () => {
  expect(collectedAt([100, 200, 200, 201, 200])).toEqual([200])
})

test('a large heap is collected less often', () => {
  expect(collectedAt([100, 150, 199, 200], { heapMib: 100 })).toEqual([200])
})

test('with few pending bytes, it leaves the buffers to V8', () => {
  expect(collectedAt([100, 200, 300], { pendingMib: 11 })).toEqual([])
})
