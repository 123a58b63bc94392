// The arithmetic of what clients make a node hold: nothing taken is kept, nothing refused is taken.

import { expect, test } from 'vitest'
import { Memory, prepareBuffers } from '../../../../node/front/admission/memory.ts'

const REFUSAL = expect.objectContaining({
  code: 'overloaded',
  facts: { limit: { name: 'pendingBytesMax', value: 100 } },
})

test('bytes are counted as they arrive, and a refused chunk is not counted', () => {
  const memory = new Memory(100)

  memory.take(60)

  expect(() => memory.take(41)).toThrow(REFUSAL)
  expect(() => memory.refuseIfFull()).not.toThrow()
  memory.take(40)
  expect(() => memory.refuseIfFull()).toThrow(REFUSAL)
  memory.giveBack(100)
  expect(() => memory.take(100)).not.toThrow()
})

test('an answer is counted whatever its size, and keeps others out until it is taken', () => {
  const memory = new Memory(100)

  memory.owe(1_000)

  expect(memory.full).toBe(true)
  expect(() => memory.take(1)).toThrow(REFUSAL)
  memory.giveBack(1_000)
  expect(memory.bytes).toBe(0)
})

test('a small Buffer keeps little more than 8 KiB alive, whatever the default of Node.js is', () => {
  Buffer.poolSize = 64 * 1024

  prepareBuffers()

  // The first of them use up the pool that was already there.
  const small = Array.from({ length: 200 }, () => Buffer.allocUnsafe(1_000))
  expect(small.at(-1).buffer.byteLength).toBeLessThan(9 * 1024)
})
