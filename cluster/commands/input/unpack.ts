// Decompresses gzip and zstd. Either every byte of the input is accounted for, or the reading fails.

import type { Transform } from 'node:stream'
import { createGunzip, createZstdDecompress, type Gunzip } from 'node:zlib'
import type { Packing } from './encoding.ts'

/** The input breaks its format. The message says how. */
export class DamagedError extends Error {}

/** Throws a DamagedError, or an error of zlib. It accepts what `gzip -t` and `zstd -t` accept. */
export async function* unpacked(
  chunks: AsyncIterable<Buffer>,
  packing: Packing,
): AsyncGenerator<Buffer> {
  try {
    if (packing === 'zstd') {
      yield* through(createZstdDecompress({ rejectGarbageAfterEnd: true }), chunks)
    } else {
      const gunzip = createGunzip()
      yield* through(gunzip, members(chunks, gunzip))
    }
  } catch (error) {
    const isFollowed =
      (error as NodeJS.ErrnoException).code === 'ERR_TRAILING_JUNK_AFTER_STREAM_END'
    throw isFollowed ? followedByOtherBytes(packing) : error
  }
}

/**
 * Zeros after the last member are padding, as on a tape. With `rejectGarbageAfterEnd`, zlib refuses
 * them, and also a second member. Without it, zlib ignores whatever follows a zero.
 */
async function* members(chunks: AsyncIterable<Buffer>, gunzip: Gunzip): AsyncGenerator<Buffer> {
  let hasEnded = false
  for await (const chunk of chunks) {
    const before = gunzip.bytesWritten
    if (!hasEnded) yield chunk
    const left = chunk.subarray(gunzip.bytesWritten - before)
    if (left.some((byte) => byte !== 0)) throw followedByOtherBytes('gzip')
    hasEnded ||= left.length > 0
  }
}

const followedByOtherBytes = (packing: Packing): DamagedError =>
  new DamagedError(`other bytes follow its ${packing} data`)

/** Asks `pieces` for the next one only after the decompressor has processed the one before. */
async function* through(
  decompressor: Transform,
  pieces: AsyncIterable<Buffer>,
): AsyncGenerator<Buffer> {
  const feed = async (): Promise<void> => {
    try {
      for await (const piece of pieces) {
        await new Promise((resolve) => decompressor.write(piece, resolve))
      }
    } finally {
      decompressor.end()
    }
  }
  const fed = feed()
  // Its error is thrown below, after the output that was complete.
  fed.catch(() => {})
  yield* decompressor
  await fed
}
