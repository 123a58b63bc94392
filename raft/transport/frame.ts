// Cuts the bytes of a connection between two nodes into frames:
//
//   length u32 | crc32 u32 | kind u8 | payload
//
// `length` is the size of `kind` and `payload` together, in bytes. `crc32` is their checksum. All
// numbers are big-endian.
//
// The length is checked before memory is reserved. Otherwise an attacker could fill the memory.

import { crc32 } from 'node:zlib'

export const FRAME = {
  hello: 1,
  challenge: 2,
  proof: 3,
  welcome: 4,
  refused: 5,
  keepalive: 6,
  message: 7,
  entries: 8,
  report: 9,
} as const

export type FrameKind = (typeof FRAME)[keyof typeof FRAME]

/** How many bytes a payload of each kind may have. A kind that is missing here is refused. */
export type FrameBounds = { readonly [Kind in FrameKind]?: number }

export type BadFrameReason = 'length' | 'kind' | 'checksum' | 'encoding' | 'field'

export class BadFrameError extends Error {
  override name = 'BadFrameError'
  readonly reason: BadFrameReason

  constructor(reason: BadFrameReason, message: string, options?: ErrorOptions) {
    super(message, options)
    this.reason = reason
  }
}

export const FRAME_HEAD_BYTES = 9

/** The payload must already be in `frame`, after FRAME_HEAD_BYTES free bytes. */
export function sealFrame(kind: FrameKind, frame: Buffer): Buffer {
  frame.writeUInt32BE(frame.length - FRAME_HEAD_BYTES + 1, 0)
  frame[8] = kind
  frame.writeUInt32BE(crc32(frame.subarray(8)), 4)
  return frame
}

export const KEEPALIVE_FRAME = sealFrame(FRAME.keepalive, Buffer.alloc(FRAME_HEAD_BYTES))
export const WELCOME_FRAME = sealFrame(FRAME.welcome, Buffer.alloc(FRAME_HEAD_BYTES))
export const STRANGER_WELCOME_FRAME = sealFrame(FRAME.welcome, Buffer.alloc(FRAME_HEAD_BYTES + 1))

const EMPTY: Buffer = Buffer.alloc(0)

export class FrameDecoder {
  #bounds: FrameBounds
  readonly #head = Buffer.alloc(FRAME_HEAD_BYTES)
  #headFilled = 0
  #payloadBytes = 0
  #payload: Buffer = EMPTY
  #payloadFilled = 0

  constructor(bounds: FrameBounds) {
    this.#bounds = bounds
  }

  expect(bounds: FrameBounds): void {
    this.#bounds = bounds
  }

  /** `onFrame` returns false if it has closed the connection. */
  push(chunk: Buffer, onFrame: (kind: FrameKind, payload: Buffer) => boolean): void {
    let at = 0
    for (;;) {
      if (this.#headFilled < FRAME_HEAD_BYTES) {
        at += this.#fillHead(chunk, at)
        if (this.#headFilled < FRAME_HEAD_BYTES) return
        this.#readHead()
      }

      const missing = this.#payloadBytes - this.#payloadFilled
      const available = Math.min(missing, chunk.length - at)
      const whole = this.#payloadFilled === 0 && available === missing
      if (whole) {
        this.#payload = chunk.subarray(at, at + available)
      } else {
        if (this.#payloadFilled === 0) this.#payload = Buffer.allocUnsafe(this.#payloadBytes)
        chunk.copy(this.#payload, this.#payloadFilled, at, at + available)
      }
      at += available
      this.#payloadFilled += available
      if (this.#payloadFilled < this.#payloadBytes) return

      const payload = this.#payload
      this.#payload = EMPTY
      this.#payloadFilled = 0
      this.#headFilled = 0
      if (crc32(payload, crc32(this.#head.subarray(8))) !== this.#head.readUInt32BE(4)) {
        throw new BadFrameError('checksum', 'frame checksum differs')
      }
      if (!onFrame(this.#head[8] as FrameKind, payload)) return
    }
  }

  #fillHead(chunk: Buffer, at: number): number {
    const taken = chunk.copy(this.#head, this.#headFilled, at)
    this.#headFilled += taken
    return taken
  }

  #readHead(): void {
    const length = this.#head.readUInt32BE(0)
    const kind = this.#head[8]!
    const bound = this.#bounds[kind as FrameKind]
    if (bound === undefined) throw new BadFrameError('kind', `frame kind ${kind} may not come now`)
    if (length === 0 || length - 1 > bound) {
      throw new BadFrameError('length', `frame length ${length} is not within 1 and ${bound + 1}`)
    }
    this.#payloadBytes = length - 1
  }
}
