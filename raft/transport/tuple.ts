// Turns an array of simple values into bytes and back, in the format MessagePack. The bytes may
// come from an attacker, so checkPlain() refuses all other values, such as objects.

import { Packr, RESERVE_START_SPACE } from 'msgpackr/pack'

import type { Bytes } from '../core/types.ts'
import { BadFrameError, FRAME_HEAD_BYTES, type FrameKind, sealFrame } from './frame.ts'

const packr = new Packr({ useRecords: false })

export function packFrame(kind: FrameKind, tuple: readonly unknown[]): Buffer {
  return sealFrame(kind, packr.pack(tuple, RESERVE_START_SPACE + FRAME_HEAD_BYTES))
}

/** A copy: a link keeps its hello, and the packer's buffer is four times its largest frame. */
export function packTuple(tuple: readonly unknown[]): Buffer {
  return Buffer.from(packr.pack(tuple))
}

/** The result shares memory with `payload`. So do not change `payload` later. */
export function unpackTuple(payload: Buffer): Fields {
  checkPlain(payload)
  let value: unknown
  try {
    value = packr.unpack(payload)
  } catch (error) {
    throw new BadFrameError('encoding', 'the payload cannot be decoded', { cause: error })
  }
  return new Fields(value)
}

export class Fields {
  readonly #values: readonly unknown[]
  #next = 0

  constructor(value: unknown) {
    if (!Array.isArray(value)) throw new BadFrameError('field', 'a tuple is expected')
    this.#values = value
  }

  count(): number {
    const value = this.#values[this.#next++]
    if (!Number.isSafeInteger(value) || (value as number) < 0)
      this.#fail('a safe, non-negative integer')
    return (value as number) + 0 // -0 has passed the check above, and becomes a normal 0 here
  }

  flag(): boolean {
    const value = this.#values[this.#next++]
    if (typeof value !== 'boolean') this.#fail('a boolean')
    return value
  }

  text(lengthMax: number): string {
    const value = this.#values[this.#next++]
    if (typeof value !== 'string' || value.length === 0 || value.length > lengthMax) {
      this.#fail(`a string of 1 to ${lengthMax} units`)
    }
    return value
  }

  matching(pattern: RegExp): string {
    const value = this.#values[this.#next++]
    if (typeof value !== 'string' || !pattern.test(value)) this.#fail(`a string like ${pattern}`)
    return value
  }

  bytes(length?: number): Bytes {
    const value = this.#values[this.#next++]
    if (!(value instanceof Uint8Array)) this.#fail('bytes')
    if (length !== undefined && value.length !== length) this.#fail(`${length} bytes`)
    return value
  }

  one<Name>(names: readonly Name[]): Name {
    const index = this.count()
    if (index >= names.length) this.#fail(`below ${names.length}`)
    return names[index]!
  }

  none(): boolean {
    if (this.#values[this.#next] !== null) return false
    this.#next++
    return true
  }

  list<Item>(countMax: number, read: (fields: Fields) => Item): Item[] {
    const value = this.#values[this.#next++]
    if (!Array.isArray(value) || value.length > countMax) this.#fail(`at most ${countMax} tuples`)
    return value.map((item) => {
      const fields = new Fields(item)
      const result = read(fields)
      fields.end()
      return result
    })
  }

  end(): void {
    if (this.#next !== this.#values.length) {
      throw new BadFrameError('field', `${this.#values.length} fields where ${this.#next} belong`)
    }
  }

  #fail(expected: string): never {
    throw new BadFrameError('field', `field ${this.#next - 1} is not ${expected}`)
  }
}

const DEPTH_MAX = 3
/** Two bytes can take a hundred in memory. The largest Append has 65,536 entries of 8 values. */
const VALUES_MAX = 9 * 65_536

function checkPlain(bytes: Buffer): void {
  const end = bytes.length
  const valuesLeftAtDepth = [1]
  let [at, values] = [0, 0]
  const open = (count: number): void => {
    if (valuesLeftAtDepth.length > DEPTH_MAX) throw new BadFrameError('encoding', 'nested too deep')
    if (count > end - at) throw new BadFrameError('encoding', 'more values than bytes')
    values += count
    if (values > VALUES_MAX) throw new BadFrameError('encoding', 'too many values')
    valuesLeftAtDepth.push(count)
  }

  while (valuesLeftAtDepth.length > 0) {
    const depth = valuesLeftAtDepth.length - 1
    if (valuesLeftAtDepth[depth] === 0) {
      valuesLeftAtDepth.pop()
      continue
    }
    valuesLeftAtDepth[depth]!--
    if (at >= end) throw new BadFrameError('encoding', 'the payload ends in mid-value')

    const token = bytes[at++]!
    if (token < 0x80) continue
    if (token >= 0x90 && token < 0xa0) open(token & 0x0f)
    else if (token >= 0xa0 && token < 0xc0) at += token & 0x1f
    else {
      switch (token) {
        case 0xc0: // null
        case 0xc2: // false
        case 0xc3: // true
          break
        case 0xc4: // bytes
        case 0xd9: // string
          at += 1 + uint(bytes, at, 1)
          break
        case 0xc5:
        case 0xda:
          at += 2 + uint(bytes, at, 2)
          break
        case 0xc6:
        case 0xdb:
          at += 4 + uint(bytes, at, 4)
          break
        case 0xcb: // a number of more than 32 bits
          at += 8
          break
        case 0xcc: // numbers of 8, 16, 32 bits
          at += 1
          break
        case 0xcd:
          at += 2
          break
        case 0xce:
          at += 4
          break
        case 0xdc: // arrays
          at += 2
          open(uint(bytes, at - 2, 2))
          break
        case 0xdd:
          at += 4
          open(uint(bytes, at - 4, 4))
          break
        default:
          throw new BadFrameError('encoding', `token 0x${token.toString(16)} is none of ours`)
      }
    }
  }
  if (at !== end) throw new BadFrameError('encoding', 'the payload does not end with its value')
}

function uint(bytes: Buffer, at: number, width: 1 | 2 | 4): number {
  if (width === 1) return bytes[at]! | 0
  if (width === 2) return (bytes[at]! << 8) | bytes[at + 1]!
  return (
    ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0
  )
}
