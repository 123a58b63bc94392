// Carries the chunks of one offer as a stream of numbered pieces, with a sliding window.
//
// A chunk has no upper size, because a state machine may be unable to split an item. A piece has
// one, so the receiver sees progress on any link, and a retry repeats little. Pieces share their
// connection with heartbeats. So the window is what arrives in a quarter of an election timeout,
// which bounds their delay.

import type { BulkMessage, Bytes } from './core/types.ts'

/** Pieces that are in flight, or wait for the state machine. */
export const WINDOW_PIECES_MAX = 64
const WINDOW_PIECES_MIN = 2
const WINDOWS_PER_TIMEOUT = 4
/** With fewer unsent pieces, the sender reads the next chunk. */
const READ_AHEAD_PIECES = 4

export interface StreamOptions {
  readonly chunkBytesMax: number
  readonly pieceBytesMax: number
  readonly compress: (chunk: Bytes) => Promise<Bytes>
  /** Null for bytes that `compress` has not made. */
  readonly expand: (compressed: Bytes) => Promise<Bytes | null>
}

export interface Chunk {
  readonly next: number
  readonly data: Bytes
}

type Piece = Pick<BulkMessage & { type: 'Piece' }, 'number' | 'next' | 'data'>
type Ask = Pick<BulkMessage & { type: 'PiecesAsk' }, 'after' | 'received' | 'upTo' | 'again'>

interface SenderOptions {
  readonly pieceBytesMax: number
  /** `later`: the chunk may not leave yet. */
  readonly read: (after: number) => Promise<Chunk | 'later' | 'outdated'>
  readonly send: (piece: Piece) => void
  readonly offerAgain: () => Promise<void>
}

export class PieceSender {
  readonly #options: SenderOptions
  /** From the number `#received` on. */
  readonly #pieces: Piece[] = []
  #received = 0
  #sent = 0
  #upTo = 0
  /** Items that were read here, and that the receiver has installed. */
  #read: number
  #installed: number
  #state: 'idle' | 'reading' | 'outdated' | 'ended' = 'idle'

  constructor(options: SenderOptions, after: number) {
    this.#options = options
    this.#read = after
    this.#installed = after
  }

  asked({ after, received, upTo, again }: Ask): void {
    if (received < this.#received || received > this.#count) return
    this.#pieces.splice(0, received - this.#received)
    this.#received = received
    this.#installed = Math.max(this.#installed, after)
    this.#upTo = again ? upTo : Math.max(this.#upTo, upTo)
    this.#sent = again ? received : Math.max(this.#sent, received)
    // An empty piece keeps the receiver from giving up on a slow read.
    if (again && this.#state === 'reading' && this.#pieces.length === 0)
      this.#pieces.push({ number: this.#count, next: null, data: new Uint8Array(0) })
  }

  /** Sends and reads as much as the window allows. After a read has failed, it reads no more. */
  async pump(): Promise<void> {
    this.#flush()
    while (this.#state === 'idle' && this.#count - this.#sent < READ_AHEAD_PIECES) {
      this.#state = 'reading'
      const chunk = await this.#options.read(this.#read).catch((error) => {
        this.#state = 'ended'
        throw error
      })
      this.#state = chunk === 'outdated' ? 'outdated' : 'idle'
      if (typeof chunk === 'string') break
      this.#cut(chunk)
      this.#flush()
    }
    // A new offer ends this stream. Unless what is in flight counts, a slow link gets nowhere.
    if (this.#state !== 'outdated' || this.#installed < this.#read) return
    this.#state = 'ended'
    await this.#options.offerAgain()
  }

  get #count(): number {
    return this.#received + this.#pieces.length
  }

  #cut({ next, data }: Chunk): void {
    for (let at = 0; at < data.length;) {
      const part = data.subarray(at, at + this.#options.pieceBytesMax)
      at += part.length
      this.#pieces.push({ number: this.#count, next: at === data.length ? next : null, data: part })
    }
    if (next === this.#read) this.#state = 'ended'
    this.#read = next
  }

  #flush(): void {
    while (this.#sent < Math.min(this.#upTo, this.#count))
      this.#options.send(this.#pieces[this.#sent++ - this.#received]!)
  }
}

export class PieceReceiver {
  readonly stream: number
  readonly #windowTicks: number
  /** Those that have overtaken an earlier one. */
  readonly #early = new Map<number, Piece>()
  /** Of the chunk that is not whole yet. */
  #parts: Bytes[] = []
  readonly #whole: { readonly next: number; readonly parts: readonly Bytes[] }[] = []
  #received = 0
  #ticks = 0
  /** Pieces in the last period of `#windowTicks`, and in this one. */
  #arrived = { before: 0, now: 0 }

  constructor(stream: number, timeoutTicks: number) {
    this.stream = stream
    this.#windowTicks = Math.ceil(timeoutTicks / WINDOWS_PER_TIMEOUT)
  }

  get window(): Pick<Ask, 'received' | 'upTo'> {
    const { before, now } = this.#arrived
    const room = this.#whole.reduce((rest, { parts }) => rest - parts.length, WINDOW_PIECES_MAX)
    const size = Math.min(Math.max(0, room), WINDOW_PIECES_MIN + Math.max(before, now))
    return { received: this.#received, upTo: this.#received + size }
  }

  /** Returns how many chunks have become whole, or null if the stream has got no further. */
  add(piece: Piece): number | null {
    const ahead = piece.number - this.#received
    if (ahead >= 0 && ahead < WINDOW_PIECES_MAX) this.#early.set(piece.number, piece)
    if (ahead !== 0) return null
    const before = this.#whole.length
    for (; this.#early.has(this.#received); this.#early.delete(this.#received++)) {
      const { next, data } = this.#early.get(this.#received)!
      this.#arrived.now += 1
      this.#parts.push(data)
      if (next === null) continue
      this.#whole.push({ next, parts: this.#parts })
      this.#parts = []
    }
    return this.#whole.length - before
  }

  /** The oldest whole chunk. */
  take(): Chunk {
    const { next, parts } = this.#whole.shift()!
    return { next, data: Buffer.concat(parts) }
  }

  tick(): void {
    if (++this.#ticks % this.#windowTicks === 0)
      this.#arrived = { before: this.#arrived.now, now: 0 }
  }
}
