// Compressed bodies: all of one is taken, or nothing.

import { constants, deflateRawSync, deflateSync, gzipSync, zstdCompressSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { unpacked } from '../../../../node/front/http/codings.ts'
import { startNode } from '../../harness.ts'

/** Several blocks of zstd. */
const LINES = Array.from({ length: 300 }, (_, id) =>
  JSON.stringify({ topic: 'a', event_id: `${id}`, payload: { pad: 'x'.repeat(1_000) } }),
).join('\n')

describe.each([
  ['gzip', gzipSync],
  ['deflate', deflateSync],
  ['deflate', deflateRawSync],
  ['zstd', zstdCompressSync],
])('%s', (coding, pack) => {
  const packed = pack(LINES)
  const cut = [1, 20, packed.length - 5].map((bytes) => packed.subarray(0, -bytes))
  const damaged = [...cut, Buffer.concat([packed, Buffer.from([0, 1])])]

  test('is published whole, and refused if it is cut, has a tail or unpacks too far', async () => {
    const node = await startNode({ limits: { bodyBytesMax: LINES.length } })
    const headers = { 'content-type': 'application/x-ndjson', 'content-encoding': coding }
    const post = async (body) =>
      (await node.request('/publish', { method: 'POST', headers, body })).body

    for (const body of damaged) expect((await post(body)).code).toBe('malformed_body')
    expect((await post(pack(`${LINES}\n`))).code).toBe('body_too_large')
    expect((await post(packed)).accepted).toBe(300)
    expect(node.api.memory.bytes).toBe(0)
  })

  test('is judged alike in one step', () => {
    for (const body of damaged) expect(() => unpacked(body, coding, 1e6)).toThrow('is not valid')
    expect(unpacked(packed, coding, LINES.length - 1)).toBe(null)
    expect(String(unpacked(packed, coding, LINES.length))).toBe(LINES)
  })
})

test('a body of zstd is one frame', () => {
  const frame = zstdCompressSync('a')
  const skippable = Buffer.from([0x50, 0x2a, 0x4d, 0x18, 0, 0, 0, 0])

  for (const frames of [
    [frame, frame],
    [frame, frame.subarray(0, 3)],
    [frame, skippable],
    [skippable, frame],
  ])
    expect(() => unpacked(Buffer.concat(frames), 'zstd', 1e6)).toThrow('is not valid zstd')
})

describe('a frame of zstd gets no more memory than the limit of the body needs', () => {
  const frameOf = (...head) => Buffer.from([0x28, 0xb5, 0x2f, 0xfd, ...head, 11, 0, 0, 32])
  const post = async (body) => {
    const headers = { 'content-type': 'application/x-ndjson', 'content-encoding': 'zstd' }
    return (await startNode()).request('/publish', { method: 'POST', headers, body })
  }

  // The decoder would refuse to allocate this, so it cannot have been asked.
  test('if it asks for a window of a terabyte', async () => {
    expect(String(unpacked(frameOf(0, 30 << 3), 'zstd', 1_024))).toBe(' ')
    expect((await post(frameOf(0, 30 << 3))).body).toEqual((await post(zstdCompressSync(' '))).body)
  })

  test('if it states a size of 128 MiB', async () => {
    expect(unpacked(frameOf(0xa0, 0, 0, 0, 8), 'zstd', 1e6)).toBe(null)
    expect((await post(frameOf(0xa0, 0, 0, 0, 8))).body.code).toBe('body_too_large')
  })

  test.each([true, false])('and its far matches still work; size stated: %s', (hasSize) => {
    const half = Buffer.from(Array.from({ length: 80_000 }, (_, n) => n * n).join())
    const whole = Buffer.concat([half, half])
    const params = {
      [constants.ZSTD_c_windowLog]: 27,
      [constants.ZSTD_c_enableLongDistanceMatching]: 1,
      [constants.ZSTD_c_contentSizeFlag]: Number(hasSize),
    }
    const frame = zstdCompressSync(whole, { params })
    if (!hasSize) frame[5] = 17 << 3
    const sent = Buffer.from(frame)

    expect(unpacked(frame, 'zstd', whole.length)!.equals(whole)).toBe(true)
    for (const bytesMax of [whole.length - 1, half.length, 65_536, 1_024])
      expect(unpacked(frame, 'zstd', bytesMax)).toBe(null)
    expect(frame.equals(sent)).toBe(true)
  })
})
