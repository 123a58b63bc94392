// Reads a binary format field by field from a stream, wherever its chunks happen to end.

/** The input breaks its format. The message says how. */
export class DamagedError extends Error {}

const TRUNCATED = 'it ends too early'

export class ByteReader {
  readonly #chunks: AsyncIterator<Buffer>
  #buffered: Buffer = Buffer.alloc(0)

  constructor(chunks: AsyncIterator<Buffer>) {
    this.#chunks = chunks
  }

  /** Whatever has arrived. Null at the end. */
  async next(): Promise<Buffer | null> {
    await this.peek(1)
    return this.#buffered.length === 0 ? null : this.read(this.#buffered.length)
  }

  /** The next bytes, without consuming them. Fewer than asked for only at the end. */
  async peek(bytes: number): Promise<Buffer> {
    while (this.#buffered.length < bytes) {
      const { done, value } = await this.#chunks.next()
      if (done) break
      this.#buffered = Buffer.concat([this.#buffered, value])
    }
    return this.#buffered.subarray(0, bytes)
  }

  async read(bytes: number): Promise<Buffer> {
    const field = await this.peek(bytes)
    if (field.length < bytes) throw new DamagedError(TRUNCATED)
    this.#buffered = this.#buffered.subarray(bytes)
    return field
  }

  /** Unlike read(), it needs no memory for the bytes. */
  async skip(bytes: number): Promise<void> {
    for (let left = bytes; left > 0;) {
      const chunk = await this.next()
      if (chunk === null) throw new DamagedError(TRUNCATED)
      this.unread(chunk.subarray(left))
      left -= chunk.length
    }
  }

  unread(bytes: Buffer): void {
    this.#buffered = Buffer.concat([bytes, this.#buffered])
  }
}
