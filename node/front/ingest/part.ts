// A range of bytes that is used for one event after another. A subarray would be allocated for each.

export class Part {
  bytes: Uint8Array
  start = 0
  length: number

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
    this.length = bytes.length
  }

  get end(): number {
    return this.start + this.length
  }

  set(bytes: Uint8Array, start = 0, end = bytes.length): void {
    this.bytes = bytes
    this.start = start
    this.length = end - start
  }

  toString(): string {
    return Buffer.from(this.bytes.subarray(this.start, this.end)).toString()
  }
}

export type Parts = readonly [topic: Part, id: Part, source: Part, timestamp: Part, payload: Part]
