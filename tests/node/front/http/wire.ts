// A plain connection to a node, for tests that look at the bytes of HTTP.

import { connect, type Socket } from 'node:net'
import { onTestFinished } from 'vitest'

export const LOOPBACK = '127.0.0.1'

/** A connection that keeps all it receives. */
export class Wire {
  received = ''
  closed = false
  readonly #socket: Socket

  constructor(port: number, localAddress = LOOPBACK) {
    this.#socket = connect({ port, host: LOOPBACK, localAddress })
    this.#socket.setNoDelay(true)
    this.#socket.setEncoding('utf8')
    this.#socket.on('data', (text: string) => {
      this.received += text
    })
    this.#socket.on('close', () => {
      this.closed = true
    })
    this.#socket.on('error', () => {})
    onTestFinished(() => void this.#socket.destroy())
  }

  send(bytes: string | Uint8Array): void {
    this.#socket.write(bytes)
  }

  stopReading(): void {
    this.#socket.pause()
  }

  hangUp(): void {
    this.#socket.destroy()
  }

  until(text: string): Promise<void> {
    return this.#when(() => this.received.includes(text))
  }

  untilClosed(): Promise<void> {
    return this.#when(() => this.closed)
  }

  /** Looks again whenever something happens on the connection. */
  async #when(holds: () => boolean): Promise<void> {
    while (!holds()) {
      if (this.closed) throw new Error(`closed after: ${this.received}`)
      await new Promise<void>((resolve) => {
        const done = (): void => {
          this.#socket.off('data', done)
          this.#socket.off('close', done)
          resolve()
        }
        this.#socket.once('data', done)
        this.#socket.once('close', done)
      })
    }
  }
}
