// Turns the bytes of a text file into UTF-8. A file that is UTF-8 stays exactly as it is, because the
// ids of its lines depend on each byte.

import { TextDecoder } from 'node:util'
import { CommandError } from '../cli/args.ts'
import { encodingOf } from './encoding.ts'

export class Recoder {
  readonly #name: string
  /** The first bytes, until they show the encoding. Null after that. */
  #head: Buffer | null = Buffer.alloc(0)
  /** Null for UTF-8. */
  #decoder: TextDecoder | null = null

  /** `name`: that of the file, for messages. */
  constructor(name: string) {
    this.#name = name
  }

  /** Throws a CommandError if this is no text. */
  push(chunk: Buffer): Buffer {
    return this.#head === null ? this.#recoded(chunk) : this.#begin(chunk, false)
  }

  /** What is left at the end of the file. */
  end(): Buffer {
    return this.#head === null
      ? Buffer.from(this.#decoder?.decode() ?? '')
      : this.#begin(null, true)
  }

  #begin(chunk: Buffer | null, isWhole: boolean): Buffer {
    const head = chunk === null ? this.#head! : Buffer.concat([this.#head!, chunk])
    this.#head = head
    const encoding = encodingOf(head, isWhole)
    if (encoding === null) return Buffer.alloc(0)
    this.#head = null
    if (typeof encoding === 'object') throw new CommandError(`${this.#name} ${encoding.unreadable}`)
    if (encoding === 'gzip' || encoding === 'zstd') {
      throw new CommandError(`${this.#name} is compressed, so it cannot be followed`)
    }
    if (encoding !== 'utf-8') this.#decoder = new TextDecoder(encoding)
    return this.#recoded(head)
  }

  #recoded(chunk: Buffer): Buffer {
    return this.#decoder === null
      ? chunk
      : Buffer.from(this.#decoder.decode(chunk, { stream: true }))
  }
}
