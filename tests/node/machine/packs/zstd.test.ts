// The streams of zstd keep no large buffers alive, and the pool of small Buffers is never freed.

import zlib from 'node:zlib'
import { expect, onTestFinished, test, vi } from 'vitest'
import { ZSTD_IN_PLACE, ZSTD_IN_THREADS } from '../../../../node/machine/packs/zstd.ts'

const textOf = (bytes) => Buffer.allocUnsafe(bytes).fill('payment failed ')

test.for([40_000, 65_536, 128 * 1024, 600_000])(
  'a content of %i bytes is freed, and comes back from its frame',
  async (bytes) => {
    for (const zstd of [ZSTD_IN_PLACE, ZSTD_IN_THREADS]) {
      const content = textOf(bytes)

      const frame = await zstd.compress(content)

      expect(content.buffer.detached).toBe(true)
      expect(textOf(bytes).equals(await zstd.decompress(frame, bytes))).toBe(true)
    }
  },
)

test('the stream loses the buffer of what it has unpacked', async () => {
  const frame = await ZSTD_IN_THREADS.compress(textOf(100_000))
  const unpack = vi.spyOn(zlib, 'zstdDecompressSync')
  onTestFinished(() => unpack.mockRestore())

  expect(await ZSTD_IN_THREADS.decompress(frame, 100_000)).toHaveLength(100_000)

  expect(unpack.mock.results[0].value.buffer.detached).toBe(true)
})

test('a content in the pool leaves its neighbours intact', async () => {
  const before = Buffer.from('before')
  const content = textOf(100)
  const after = Buffer.from('after')

  const again = await ZSTD_IN_PLACE.decompress(await ZSTD_IN_PLACE.compress(content), 100)

  expect(`${before} ${after} ${again}`).toBe(`before after ${textOf(100)}`)
})
