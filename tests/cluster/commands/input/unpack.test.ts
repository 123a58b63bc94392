// Compressed input is read to its last byte, or the reading fails, wherever its chunks end.

import { hash } from 'node:crypto'
import { setImmediate as turn } from 'node:timers/promises'
import { constants, gzipSync, zstdCompressSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import type { Packing } from '../../../../cluster/commands/input/encoding.ts'
import { unpacked } from '../../../../cluster/commands/input/unpack.ts'

const PACK = {
  gzip: (text: string) => gzipSync(text),
  zstd: (text: string) =>
    zstdCompressSync(text, { params: { [constants.ZSTD_c_checksumFlag]: 1 } }),
}
const PADDING = Buffer.alloc(20)
/** Several blocks of zstd, and more than a decompressor buffers. */
const LONG = Array.from({ length: 5_000 }, (_, line) => `${hash('sha256', `${line}`)}\n`).join('')

async function textOf(packing: Packing, parts: Buffer[], chunkBytes = 65_536): Promise<string> {
  const bytes = Buffer.concat(parts)
  async function* chunks(): AsyncGenerator<Buffer> {
    for (let at = 0; at < bytes.length; at += chunkBytes) yield bytes.subarray(at, at + chunkBytes)
  }
  let text = ''
  for await (const piece of unpacked(chunks(), packing)) {
    text += piece
    await turn() // a slow reader, so that the decompressor meets backpressure
  }
  return text
}

describe.each(['gzip', 'zstd'] as const)('%s', (packing) => {
  const pack = PACK[packing]
  const [a, b, empty, long] = [pack('a\n'), pack('b\n'), pack(''), pack(LONG)]

  describe.each([1, 7, a.length, 65_536])('in chunks of %i bytes', (chunkBytes) => {
    const read = (...parts: Buffer[]) => textOf(packing, parts, chunkBytes)

    test('concatenated files are all read', async () => {
      expect(await read(a, empty, b, a)).toBe('a\nb\na\n')
    })

    test('zeros at the end are padding for gzip alone, as for the programs of these names', async () => {
      const reading = read(a, b, PADDING)

      if (packing === 'gzip') expect(await reading).toBe('a\nb\n')
      else await expect(reading).rejects.toThrow('other bytes follow its zstd data')
    })

    test.each([
      ['text', [Buffer.from('hello\n')]],
      ['one byte', [Buffer.from('x')]],
      ['a zero and text', [Buffer.from('\0hello\n')]],
      ['zeros and another file', [PADDING, b]],
    ])('%s at the end is an error', async (_, rest) => {
      await expect(read(a, ...rest)).rejects.toThrow()
    })
  })

  test('long files are read whole, and what follows them is not overlooked', async () => {
    expect(await textOf(packing, [long, b, long])).toBe(`${LONG}b\n${LONG}`)
    await expect(textOf(packing, [long, PADDING, long])).rejects.toThrow(/other bytes follow/)
  })

  test('a file that is cut at any byte is an error', async () => {
    for (let length = 1; length < b.length; length += 1) {
      await expect(textOf(packing, [a, b.subarray(0, length)]), `${length}`).rejects.toThrow()
    }
    await expect(textOf(packing, [long.subarray(0, -3_000)])).rejects.toThrow()
  })

  test('a wrong checksum is an error', async () => {
    const damaged = Buffer.from(a)
    damaged[damaged.length - (packing === 'gzip' ? 5 : 1)]! ^= 1

    await expect(textOf(packing, [damaged, b])).rejects.toThrow(/check/)
  })
})

describe('frames of zstd', () => {
  const a = PACK.zstd('a\n')
  const skippable = Buffer.from('5f2a4d18' + '05000000' + '28b52ffd00', 'hex')

  test.each([1, 65_536])('are skipped if skippable, in chunks of %i bytes', async (chunkBytes) => {
    expect(await textOf('zstd', [skippable, a, skippable, a, skippable], chunkBytes)).toBe('a\na\n')
    await expect(textOf('zstd', [a, skippable.subarray(0, -1)], chunkBytes)).rejects.toThrow(
      /unexpected end of file/,
    )
  })

  // The descriptor, the rest of the header, and one block that repeats `x` 256 times.
  test.each([
    ['no content size', '00' + '00'],
    ['a content size of 2 bytes', '60' + '0000'],
    ['a content size of 4 bytes', '80' + '00' + '00010000'],
    ['a content size of 8 bytes', 'e0' + '0001000000000000'],
    ['a dictionary id of 1 byte', '01' + '00' + '00'],
    ['a dictionary id of 4 bytes', '03' + '00' + '00000000'],
  ])('may have %s', async (_, header) => {
    const frame = Buffer.from(`28b52ffd${header}03080078`, 'hex')

    expect(await textOf('zstd', [frame, a])).toBe(`${'x'.repeat(256)}a\n`)
  })
})
