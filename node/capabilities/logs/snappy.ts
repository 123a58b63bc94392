// Snappy's block format, in which Loki's clients send protobuf. A block begins with its unpacked size.

import { snappyUncompress, snappyUncompressor } from 'hysnappy'
import { SekaliError } from '../../../client/errors.ts'
import { hintFor } from './decoders/protobuf-reader.ts'

/** Three bytes can copy 64. */
const GROWTH_MAX = 22
/** WebAssembly never gives memory back, so a larger block gets an instance of its own. */
const SHARED_BYTES_MAX = 4 * 1024 * 1024

let shared: ReturnType<typeof snappyUncompressor> | undefined

/** What the block declares. */
export function unpackedBytesOf(block: Uint8Array): number {
  let bytes = 0
  for (const [place, byte] of block.subarray(0, 5).entries()) {
    bytes += (byte & 0x7f) * 2 ** (7 * place)
    if (byte < 0x80) return bytes
  }
  throw noSnappy(block)
}

export function unsnappy(block: Uint8Array): Uint8Array {
  const bytes = unpackedBytesOf(block)
  if (bytes > GROWTH_MAX * block.length) throw noSnappy(block)
  shared ??= snappyUncompressor()
  try {
    return (block.length + bytes > SHARED_BYTES_MAX ? snappyUncompress : shared)(block, bytes)
  } catch (error) {
    // After a trap, the state of the instance is not known.
    if ((error as Error).name === 'RuntimeError') shared = undefined
    throw noSnappy(block)
  }
}

const noSnappy = (block: Uint8Array): SekaliError =>
  new SekaliError('malformed_body', `the body is not a block of snappy${hintFor(block)}`)
