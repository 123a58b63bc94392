// Compressed bodies: all of one is taken, or nothing.

import { deflateRawSync, deflateSync, gzipSync, zstdCompressSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { unpacked } from '../../../node/http/codings.ts'
import { startNode } from '../harness.ts'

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
