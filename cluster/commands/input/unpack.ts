// Decompresses gzip and zstd. Either every byte of the input is accounted for, or the reading fails.
//
// Node.js alone does not guarantee that. It ignores the first bytes of a truncated zstd frame, and what
// follows a zero byte after a gzip member. So the framing is checked here.

import type { Transform } from 'node:stream'
import { createGunzip, createZstdDecompress, type Gunzip } from 'node:zlib'
import { ByteReader, DamagedError } from './byte-reader.ts'
import type { Packing } from './encoding.ts'

/** RFC 8878, section 3.1. The lowest four bits of a skippable frame's magic number are free. */
const FRAME_MAGIC = 0xfd2fb528
const SKIPPABLE_MAGIC = 0x184d2a50
const RLE_BLOCK = 1

/** Throws a DamagedError, or an error of zlib. Zeros at the end are padding, as on a tape. */
export async function* unpacked(
  chunks: AsyncGenerator<Buffer>,
  packing: Packing,
): AsyncGenerator<Buffer> {
  const input = new ByteReader(chunks)
  yield* packing === 'gzip' ? gunzipped(input) : unzstd(input)
  for (let rest = await input.next(); rest !== null; rest = await input.next()) {
    if (rest.some((byte) => byte !== 0)) {
      throw new DamagedError(`other bytes follow its ${packing} data`)
    }
  }
}

function gunzipped(input: ByteReader): AsyncGenerator<Buffer> {
  const gunzip = createGunzip()
  return through(gunzip, members(input, gunzip))
}

/** Only zlib can tell where the last member ends. What it does not consume stays in `input`. */
async function* members(input: ByteReader, gunzip: Gunzip): AsyncGenerator<Buffer> {
  for (let chunk = await input.next(); chunk !== null; chunk = await input.next()) {
    const before = gunzip.bytesWritten
    yield chunk
    const left = chunk.subarray(gunzip.bytesWritten - before)
    if (left.length > 0) return input.unread(left)
  }
}

async function* unzstd(input: ByteReader): AsyncGenerator<Buffer> {
  for (;;) {
    const head = await input.peek(4)
    const magic = head.length === 4 ? head.readUInt32LE() : 0
    if (magic === FRAME_MAGIC) yield* through(createZstdDecompress(), frame(input))
    else if ((magic & ~0xf) === SKIPPABLE_MAGIC) {
      await input.skip((await input.read(8)).readUInt32LE(4))
    } else return
  }
}

/** The bytes of one zstd frame, block by block. Their content is for the decompressor to check. */
async function* frame(input: ByteReader): AsyncGenerator<Buffer> {
  const start = await input.read(5)
  const descriptor = start[4]!
  const checksumBytes = descriptor & 0x04 ? 4 : 0
  let header = [start, await input.read(headerFieldBytes(descriptor))]
  for (let isLast = false; !isLast; header = []) {
    const blockHeader = await input.read(3)
    const bits = blockHeader.readUIntLE(0, 3)
    isLast = (bits & 1) === 1
    const contentBytes = ((bits >> 1) & 3) === RLE_BLOCK ? 1 : bits >> 3
    const content = await input.read(contentBytes + (isLast ? checksumBytes : 0))
    yield Buffer.concat([...header, blockHeader, content])
  }
}

/** The window descriptor, the dictionary id and the content size. */
function headerFieldBytes(descriptor: number): number {
  const isSingleSegment = (descriptor & 0x20) !== 0
  const dictionaryIdBytes = [0, 1, 2, 4][descriptor & 3]!
  const contentSizeBytes = [isSingleSegment ? 1 : 0, 2, 4, 8][descriptor >> 6]!
  return (isSingleSegment ? 0 : 1) + dictionaryIdBytes + contentSizeBytes
}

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
