// Reads the variable-length integers of LevelDB's files: seven bits in each byte, the lowest first.

export class Varints {
  readonly #bytes: Buffer
  at: number

  constructor(bytes: Buffer, at: number) {
    this.#bytes = bytes
    this.at = at
  }

  /** Throws a RangeError at the end of the bytes. */
  next(): number {
    let value = 0
    for (let factor = 1; ; factor *= 0x80) {
      const byte = this.#bytes.readUInt8(this.at)
      this.at += 1
      value += (byte & 0x7f) * factor
      if (byte < 0x80) return value
    }
  }

  /** A length-prefixed string. */
  nextBytes(): Buffer {
    const length = this.next()
    this.at += length
    return this.#bytes.subarray(this.at - length, this.at)
  }
}
