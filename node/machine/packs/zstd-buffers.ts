// A stream of zstd keeps its input and output until a major collection. In a burst, such as a snapshot,
// these dead buffers cause several of those in a second, and enlarge glibc's heap for good.

import { isMarkedAsUntransferable } from 'node:worker_threads'

const DETACHED_BYTES_MIN = 16 * 1024

/** Node.js marks the pool that small Buffers share. Its size differs between releases. */
function isWorthDetaching(buffer: ArrayBufferLike): buffer is ArrayBuffer {
  return buffer.byteLength > DETACHED_BYTES_MIN && !isMarkedAsUntransferable(buffer)
}

/** Frees the whole buffer of this view. No view of it may be used again. */
export function release({ buffer }: Uint8Array): void {
  if (isWorthDetaching(buffer)) buffer.transfer(0)
}

/** The same memory in a new buffer, which the stream does not know, so a scavenge can free it. */
export function takenOver(output: Uint8Array): Uint8Array {
  const { buffer, byteOffset, length } = output
  return isWorthDetaching(buffer) ? Buffer.from(buffer.transfer(), byteOffset, length) : output
}
