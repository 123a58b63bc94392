// Sends and receives messages on a TCP connection between two nodes. Both nodes use this class.

import { Socket } from 'node:net'
import type { Duplex } from 'node:stream'

import type { NodeId } from '../core/types.ts'
import { BadFrameError, type FrameBounds, FrameDecoder, type FrameKind } from './frame.ts'
import type { Self } from './handshake.ts'
import type { TransportLimits } from './limits.ts'
import type { Notes } from './notes.ts'

export interface LinkSettings {
  readonly id: NodeId
  readonly self: (socket: Duplex) => Self
  readonly limits: TransportLimits
  readonly notes: Notes
  /** A proven peer has refused this node, because it was removed from the cluster. */
  readonly onRemoved: (by: NodeId, store: string | null) => void
}

export interface ConnectionHandler {
  onFrame(kind: FrameKind, payload: Buffer): void
  onClosed(reason: string, detail: string): void
  onDrain(): void
}

export class Connection {
  readonly #socket: Duplex
  readonly #decoder: FrameDecoder
  readonly #handler: ConnectionHandler
  #closed = false
  #silentMs = 0

  constructor(socket: Duplex, bounds: FrameBounds, handler: ConnectionHandler) {
    this.#socket = socket
    this.#decoder = new FrameDecoder(bounds)
    this.#handler = handler
    if (socket instanceof Socket) socket.setNoDelay(true).setTimeout(0)
    socket.on('data', (chunk: Buffer) => this.#receive(chunk))
    socket.on('drain', () => {
      this.#silentMs = 0
      if (!this.#closed) handler.onDrain()
    })
    socket.on('error', (error: NodeJS.ErrnoException) => this.close(error.code ?? 'error'))
    socket.on('end', () => this.close('ended'))
    socket.on('close', () => this.close('closed'))
    socket.resume()
  }

  get ready(): boolean {
    return !this.#closed && !this.#socket.writableNeedDrain
  }

  expect(bounds: FrameBounds): void {
    this.#decoder.expect(bounds)
  }

  write(frame: Buffer): void {
    if (this.#closed) return
    this.#socket.write(frame)
  }

  writeAll(next: () => Buffer | undefined): void {
    this.#socket.cork()
    while (this.ready) {
      const frame = next()
      if (frame === undefined) break
      this.write(frame)
    }
    this.#socket.uncork()
  }

  get silentMs(): number {
    return this.#silentMs
  }

  sweep({ keepaliveMs, linkSilenceMs }: TransportLimits): void {
    // A timer calls this method every `keepaliveMs`. If this process hangs for a while, the timer
    // waits, too, so the connection stays open.
    this.#silentMs += keepaliveMs
    if (this.#silentMs > linkSilenceMs) this.close('silent')
  }

  close(reason: string, detail = '', lastFrame?: Buffer): void {
    if (this.#closed) return
    this.#closed = true
    if (lastFrame === undefined) this.#socket.destroy()
    else this.#socket.end(lastFrame, () => this.#socket.destroy())
    this.#handler.onClosed(reason, detail)
  }

  #receive(chunk: Buffer): void {
    if (this.#closed) return
    this.#silentMs = 0
    try {
      this.#decoder.push(chunk, (kind, payload) => {
        this.#handler.onFrame(kind, payload)
        return !this.#closed
      })
    } catch (error) {
      if (!(error instanceof BadFrameError)) throw error
      this.close('badFrame', `${error.reason}: ${error.message}`)
    }
  }
}
