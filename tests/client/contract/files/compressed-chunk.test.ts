// Compressed chunks give back any bytes, and damaged ones are refused without an exception.

import { expect, test } from 'vitest'
import {
  compressedChunk,
  expandedChunk,
} from '../../../../client/contract/files/compressed-chunk.ts'
import { ZSTD_IN_PLACE } from '../../../../node/machine/packs/zstd.ts'
import fc from '../../../properties.ts'

const { compress, decompress } = ZSTD_IN_PLACE
const sized = (size: number, content: Uint8Array): Buffer =>
  Buffer.concat([Buffer.of(0, 0, size >> 8, size & 255), content])

/** Shaped like a chunk of events, with some sizes that are wrong. */
const error = fc.constantFrom(0, 0, 0, -4, -1, 1, 300)
const item = fc
  .tuple(fc.uint8Array({ maxLength: 40, size: 'max' }), error)
  .map(([rest, more]) => sized(4 + rest.length + more, rest))
const value = fc.tuple(fc.array(item), error).map(([items, more]) => {
  const content = Buffer.concat([Buffer.alloc(27, 1), ...items])
  return sized(content.length + more, content)
})
const chunk = fc.array(value).map((values) => Buffer.concat([Buffer.alloc(6), ...values]))

test('any bytes come back, and neither input changes', async () => {
  await fc.assert(
    fc.property(fc.oneof(chunk, fc.uint8Array({ minLength: 1 })), async (bytes) => {
      const whole = await compressedChunk(bytes, compress)
      for (const _ of ['once', 'again'])
        expect(Buffer.compare((await expandedChunk(whole, decompress))!, bytes)).toBe(0)
    }),
  )
})

test('a chunk that is cut, or has a wrong head, is refused', async () => {
  const content = Buffer.concat([Buffer.alloc(27), sized(30, Buffer.alloc(26, 7))])
  const whole = await compressedChunk(
    Buffer.concat([Buffer.alloc(6), sized(57, content)]),
    compress,
  )
  expect([...whole.subarray(4, 24)]).toEqual([0, 0, 0, 1, ...Array(16).fill(7)])

  for (let end = 0; end < whole.length; end++)
    expect(await expandedChunk(whole.subarray(0, end), decompress)).toBeNull()
  for (let at = 0; at < 8; at++)
    expect(await expandedChunk(whole.with(at, whole[at]! ^ 0x21), decompress)).toBeNull()
})
