// The compressions that a body may have (RFC 9110, section 8.4.1). Either every byte of a body is
// accounted for, or it is refused: zlib alone stops in silence at what it does not understand.

import type { Transform } from 'node:stream'
import zlib from 'node:zlib'
import { SekaliError } from '../../../client/errors.ts'
import { firstFrameOf, withWindowFor } from './zstd-frame.ts'

export const CODINGS = ['gzip', 'deflate', 'zstd'] as const
export type Coding = (typeof CODINGS)[number]

/** `zlib` is the name that the OpenTelemetry Collector can give to deflate. */
const BY_HEADER = new Map<string, Coding | null>([
  ...CODINGS.map((coding) => [coding, coding] as const),
  ['x-gzip', 'gzip'],
  ['zlib', 'deflate'],
  ...['', 'identity', 'none'].map((name) => [name, null] as const),
])

const DECODERS = {
  gzip: [zlib.createGunzip, zlib.gunzipSync],
  deflate: [zlib.createInflate, zlib.inflateSync],
  rawDeflate: [zlib.createInflateRaw, zlib.inflateRawSync],
  zstd: [zlib.createZstdDecompress, zlib.zstdDecompressSync],
} as const

/** Null for a plain body, and undefined for a coding that is not known. */
export const codingOf = (header = ''): Coding | null | undefined =>
  BY_HEADER.get(header.trim().toLowerCase())

/**
 * Unpacks beside the event loop. Read at most `bytesMax`, and after its end, call checkEnd() with its
 * `bytesWritten`. Null if the body says that it has more.
 */
export function unpacking(
  bytes: Uint8Array,
  coding: Coding,
  bytesMax: number,
): (Transform & zlib.Zlib) | null {
  const [create] = decoderOf(bytes, coding)
  const input = coding === 'zstd' ? withWindowFor(firstFrameOf(bytes), bytesMax) : bytes
  return input && create().end(input)
}

/** Unpacks in this thread. Null if the result has more than `bytesMax`. */
export function unpacked(bytes: Uint8Array, coding: Coding, bytesMax: number): Buffer | null {
  const [, decode] = decoderOf(bytes, coding)
  const input = coding === 'zstd' ? withWindowFor(firstFrameOf(bytes), bytesMax) : bytes
  if (input === null) return null
  let done: { buffer: Buffer; engine: zlib.Zlib }
  try {
    // The types of Node.js do not know what `info` does to the result.
    done = decode(input, { info: true, maxOutputLength: bytesMax }) as never
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE') return null
    throw undecodable(coding)
  }
  checkEnd(bytes, coding, done.engine.bytesWritten)
  return done.buffer
}

/** Zeros at the end are padding. */
export function checkEnd(bytes: Uint8Array, coding: Coding, consumed: number): void {
  const rest = bytes.subarray(consumed)
  if (!Buffer.alloc(rest.length).equals(rest)) {
    throw undecodable(coding, ': other bytes follow its end')
  }
}

export const undecodable = (coding: Coding, cause = ''): SekaliError =>
  new SekaliError('malformed_body', `the body is not valid ${coding}${cause}`, {
    field: 'content-encoding',
  })

/** Some senders leave out the zlib header of deflate (RFC 1950, section 2.2). */
function decoderOf([method = 0, flags = 0]: Uint8Array, coding: Coding) {
  const hasHeader = (method & 0x0f) === 8 && (256 * method + flags) % 31 === 0
  return DECODERS[coding === 'deflate' && !hasHeader ? 'rawDeflate' : coding]
}
