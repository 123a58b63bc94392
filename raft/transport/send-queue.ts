// The messages that wait to be sent to one other node. Votes, heartbeats and other small messages
// have a queue of their own, so that they need not wait for many entries.

import type { WireMessage } from '../core/types.ts'

export type Lane = 'urgent' | 'ordered'

/** A Commit says that a follower may apply entries. So it must not arrive before the entries. */
export function laneOf(message: WireMessage): Lane {
  switch (message.type) {
    case 'Append':
    case 'Commit':
    case 'Propose':
    case 'Piece':
      return 'ordered'
    default:
      return 'urgent'
  }
}

export class SendQueue {
  readonly #lanes: { readonly [Name in Lane]: FrameQueue } = {
    urgent: new FrameQueue(),
    ordered: new FrameQueue(),
  }
  readonly #bytesMax: number
  readonly #messagesMax: number

  constructor(bytesMax: number, messagesMax: number) {
    this.#bytesMax = bytesMax
    this.#messagesMax = messagesMax
  }

  get bytes(): number {
    return this.#lanes.urgent.bytes + this.#lanes.ordered.bytes
  }

  get messages(): number {
    return this.#lanes.urgent.length + this.#lanes.ordered.length
  }

  offer(lane: Lane, frame: Buffer): boolean {
    const queue = this.#lanes[lane]
    if (queue.length >= this.#messagesMax || queue.bytes + frame.length > this.#bytesMax)
      return false
    queue.push(frame)
    return true
  }

  next(): Buffer | undefined {
    return this.#lanes.urgent.shift() ?? this.#lanes.ordered.shift()
  }

  clear(): void {
    this.#lanes.urgent.clear()
    this.#lanes.ordered.clear()
  }
}

/** This queue is faster than an array, because shift() does not move the other messages. */
class FrameQueue {
  #frames: (Buffer | undefined)[] = []
  #first = 0
  bytes = 0

  get length(): number {
    return this.#frames.length - this.#first
  }

  push(frame: Buffer): void {
    this.#frames.push(frame)
    this.bytes += frame.length
  }

  shift(): Buffer | undefined {
    const frame = this.#frames[this.#first]
    if (frame === undefined) return undefined
    this.#frames[this.#first++] = undefined
    this.bytes -= frame.length
    if (this.#first === this.#frames.length) this.clear()
    else if (this.#first >= 1024 && this.#first * 2 >= this.#frames.length) {
      this.#frames.splice(0, this.#first)
      this.#first = 0
    }
    return frame
  }

  clear(): void {
    this.#frames = []
    this.#first = 0
    this.bytes = 0
  }
}
