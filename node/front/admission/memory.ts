// Limits the memory that a node uses for requests and for answers that clients have not received
// yet. For a request, only the bytes that have arrived count. So a client cannot reserve memory
// with a large Content-Length.

import type { ServerResponse } from 'node:http'
import { SekaliError } from '../../../client/errors.ts'

export class Memory {
  readonly bytesMax: number
  #bytes = 0
  readonly #requests = new WeakMap<ServerResponse, RequestMemory>()
  readonly #whole: Memory | undefined

  /** With `whole`, this is a share of it: its bytes count against both limits. */
  constructor(bytesMax: number, whole?: Memory) {
    this.bytesMax = bytesMax
    this.#whole = whole
  }

  get bytes(): number {
    return this.#bytes
  }

  get full(): boolean {
    return this.#bytes >= this.bytesMax
  }

  /** What this request holds is given back when its answer is sent or the connection ends, unless it is in work. */
  of(outgoing: ServerResponse): RequestMemory {
    const known = this.#requests.get(outgoing)
    if (known !== undefined) return known
    const held = new RequestMemory(this)
    this.#requests.set(outgoing, held)
    outgoing.once('close', () => held.isInWork || held.giveBack())
    return held
  }

  refuseIfFull(): void {
    if (this.full) this.refuse()
  }

  take(bytes: number): void {
    if (this.#bytes + bytes > this.bytesMax) this.refuse()
    this.#whole?.take(bytes)
    this.#bytes += bytes
  }

  owe(bytes: number): void {
    this.#whole?.owe(bytes)
    this.#bytes += bytes
  }

  giveBack(bytes: number): void {
    this.#whole?.giveBack(bytes)
    this.#bytes -= bytes
  }

  refuse(): never {
    throw new SekaliError('overloaded', 'this node has no room for more requests at the moment', {
      limit: { name: 'pendingBytesMax', value: this.bytesMax },
    })
  }
}

export class RequestMemory {
  /** A body stays in memory while it is decoded or proposed, also if its client has left. */
  isInWork = false
  readonly #memory: Memory
  #bytes = 0

  constructor(memory: Memory) {
    this.#memory = memory
  }

  get bytes(): number {
    return this.#bytes
  }

  take(bytes: number): void {
    this.#memory.take(bytes)
    this.#bytes += bytes
  }

  owe(bytes: number): void {
    this.#memory.owe(bytes)
    this.#bytes += bytes
  }

  giveBack(): void {
    this.#memory.giveBack(this.#bytes)
    this.#bytes = 0
  }
}

/** Smaller buffers may be slices of a pool, and are collected soon enough. */
const FREED_BYTES_MIN = 1024 * 1024

/**
 * Frees a large buffer now. The collector hardly notices memory outside its heap, and would let
 * several of them pile up. Nobody may use the buffer afterwards, through whatever view.
 */
export function free({ buffer }: Uint8Array): void {
  if (buffer.byteLength >= FREED_BYTES_MIN) (buffer as ArrayBuffer).transfer(0)
}

const POOL_BYTES = 8 * 1024

/** The main thread and the reading threads call this at their start. */
export function prepareBuffers(): void {
  // A small Buffer that lives long, such as a recent entry of the Raft log, keeps its whole pool alive.
  // Some releases of Node.js have pools of 64 KiB.
  Buffer.poolSize = POOL_BYTES
  // V8 optimizes code on the assumption that no buffer is ever detached, and discards all that code when
  // a thread first frees or moves one. Under load, that would be a second warm-up.
  new ArrayBuffer(1).transfer(0)
}
