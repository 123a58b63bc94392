// Walks the wire format of protobuf. Decoders that are generated from a schema refuse the whole
// request for one string that is not UTF-8, or one value that is too deep.

import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'
import { SekaliError } from '../../../../client/errors.ts'
import { quoted, Unfit, type ValueLimits } from '../values.ts'

/** The wire types of the fields that we read, by field number. All others are skipped. */
export type Fields = Readonly<Record<number, WireType>>

export const END = 0

/** By byte: 1 if JSON has it as it is. */
const IS_PLAIN = Uint8Array.from({ length: 0x100 }, (_, byte) =>
  Number(byte < 0x80 && quoted(String.fromCharCode(byte)).length === 3),
)

export class ProtobufReader {
  readonly wire: BinaryReader
  readonly #bytes: Buffer
  readonly #latin1: string
  readonly #limits: ValueLimits

  constructor(body: Uint8Array, limits: ValueLimits) {
    this.wire = new BinaryReader(body)
    this.#bytes = Buffer.from(body.buffer, body.byteOffset, body.length)
    this.#latin1 = this.#bytes.toString('latin1')
    this.#limits = limits
  }

  /** Reads the outermost message. Throws `malformed_body`, which says that the body is not `what`. */
  whole<Message>(what: string, read: (end: number) => Message): Message {
    try {
      return read(this.#bytes.length)
    } catch (error) {
      // BinaryReader reports bad input with these two classes, and no subclass.
      const kind = (error as object).constructor
      if (kind !== Error && kind !== RangeError) throw error
      const offset = Math.min(this.wire.pos, this.#bytes.length)
      const fault = `at byte ${offset}: ${(error as Error).message}${hintFor(this.#bytes)}`
      throw new SekaliError('malformed_body', `the body is not ${what} in protobuf, ${fault}`, {
        offset,
      })
    }
  }

  /** Reads one embedded message, or skips the rest of it. */
  orUnfit<Message>(read: (end: number) => Message): Message | Unfit {
    const end = this.end()
    try {
      return read(end)
    } catch (error) {
      if (!(error instanceof Unfit)) throw error
      this.wire.pos = end
      return error
    }
  }

  /** The number of the next field that `fields` has, in the message that ends at `end`. */
  next(fields: Fields, end: number): number {
    const { wire } = this
    while (wire.pos < end) {
      const [field, type] = wire.tag()
      const expected = fields[field]
      if (type === expected) return field
      // Our protocols have no groups, and skipping them is recursive.
      if (expected !== undefined || type === WireType.StartGroup || type === WireType.EndGroup) {
        throw new RangeError(`field ${field} has the wire type ${type}`)
      }
      wire.skip(type)
    }
    if (wire.pos > end) throw new RangeError('a field is longer than its message')
    return END
  }

  /** Reads the length of a field, and returns where the field ends. */
  end(): number {
    const length = this.wire.uint32()
    const end = this.wire.pos + length
    if (end > this.#bytes.length) throw new RangeError('the body ends within a field')
    return end
  }

  /** A string as JSON. Most are short ASCII, and a slice of `#latin1` saves a native call. */
  quoted(): string {
    const { wire } = this
    const start = wire.pos + 1
    const length = this.#bytes[wire.pos]!
    if (length < 0x80) {
      const end = start + length
      let at = start
      while (at < end && IS_PLAIN[this.#bytes[at]!] === 1) at++
      if (at === end) {
        wire.pos = end
        return `"${this.#latin1.slice(start, end)}"`
      }
    }
    return quoted(this.text())
  }

  /** Bytes that are not UTF-8 become U+FFFD. */
  text(encoding: 'utf8' | 'hex' | 'base64' = 'utf8', end = this.end()): string {
    const text = this.#bytes.toString(encoding, this.wire.pos, end)
    this.wire.pos = end
    return this.#limits.fitting(text)
  }
}

export function hintFor(body: Uint8Array): string {
  if (body[0] === 0x1f && body[1] === 0x8b) return '; for gzip, add `content-encoding: gzip`'
  return body[0] === 0x7b ? '; for JSON, send `content-type: application/json`' : ''
}
