// The parts of a segment consist of frames, whose contents are varints and bytes:
//
//   frame: size of the content · stored size · the content, in zstd unless both sizes are equal

import zlib from 'node:zlib'
import { release } from '../packs/zstd-buffers.ts'

const PARAMS = { [zlib.constants.ZSTD_c_compressionLevel]: 1 }
const COMPRESSED_BYTES_MIN = 96
const VARINT_BYTES_MAX = 8
/** Below it, a loop is faster than a native copy. */
const COPY_BYTES_MIN = 96

export class Writer {
  bytes: Buffer = Buffer.allocUnsafe(256)
  length = 0

  get written(): Buffer {
    return this.bytes.subarray(0, this.length)
  }

  /** A safe integer that is not negative. */
  varint(number: number): void {
    this.#reserve(VARINT_BYTES_MAX)
    let rest = number
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) this.bytes[this.length++] = rest | 0x80
    this.bytes[this.length++] = rest
  }

  copy(source: Uint8Array, from = 0, to = source.length): void {
    this.#reserve(to - from)
    const { bytes, length } = this
    if (to - from >= COPY_BYTES_MIN) bytes.set(source.subarray(from, to), length)
    else for (let at = from; at < to; at++) bytes[length + at - from] = source[at]!
    this.length += to - from
  }

  /** Returns all that was written as a frame, and begins again. */
  takeFrame(): Uint8Array {
    const { written: content, length } = this
    const options = { params: PARAMS, pledgedSrcSize: length }
    const packed = length < COMPRESSED_BYTES_MIN ? content : zlib.zstdCompressSync(content, options)
    const stored = packed.length < length ? packed : content
    const frame = new Writer()
    frame.varint(length)
    frame.varint(stored.length)
    frame.copy(stored)
    this.length = 0
    return frame.written
  }

  #reserve(bytes: number): void {
    if (this.length + bytes <= this.bytes.length) return
    const larger = Buffer.allocUnsafe(Math.max(2 * this.bytes.length, this.length + bytes))
    larger.set(this.written)
    this.bytes = larger
  }
}

export class Reader {
  readonly bytes: Buffer
  at = 0

  constructor({ buffer, byteOffset, length }: Uint8Array) {
    this.bytes = Buffer.from(buffer, byteOffset, length)
  }

  varint(): number {
    let byte = this.bytes[this.at++]!
    if (byte < 0x80) return byte
    let number = byte & 0x7f
    for (let factor = 0x80; byte >= 0x80; factor *= 0x80) {
      byte = this.bytes[this.at++]!
      number += (byte & 0x7f) * factor
    }
    return number
  }

  take(bytes: number): Buffer {
    this.at += bytes
    return this.bytes.subarray(this.at - bytes, this.at)
  }
}

/** Unpacks frames, and frees them together. */
export class Frames {
  /** All that it has unpacked. */
  bytes = 0
  readonly #contents: Uint8Array[] = []

  /** `place`: of the frame in its part, from 0. */
  open(part: Uint8Array, place = 0): Reader {
    const reader = new Reader(part)
    const size = reader.varint()
    const stored = reader.take(reader.varint())
    if (place > 0) return this.open(part.subarray(reader.at), place - 1)
    this.bytes += size
    if (stored.length === size) return new Reader(stored)
    const content = zlib.zstdDecompressSync(stored, {
      chunkSize: size + zlib.constants.Z_MIN_CHUNK,
    })
    this.#contents.push(content)
    return new Reader(content)
  }

  release(): void {
    for (const content of this.#contents.splice(0)) release(content)
  }
}
