// An HTTP connection that sends one request at a time.
//
// The benchmark shares the processors with the nodes that it measures. A full HTTP client would
// need several times as much processor time. So this one knows only the part of HTTP/1.1 that the
// nodes use: an answer without a content-length is a failure.

import { connect, type Socket } from 'node:net'

export interface Answer {
  readonly status: number
  /** The bytes of the answer. Each character is one byte (latin1). */
  readonly body: string
}

/** A node gives up a request after 10 s. This is longer, so that its answer still arrives. */
const TIMEOUT_MS = 12_000
const HEAD_END = '\r\n\r\n'
/** The answer begins with `HTTP/1.1 200 OK`. */
const STATUS_START = 'HTTP/1.1 '.length
const CONTENT_LENGTH = /\r\ncontent-length: *(\d+)\r\n/i

export class Connection {
  readonly #url: string
  readonly #timeoutMs: number
  #socket: Socket | null = null
  /** The request that waits for its answer. */
  #asked: PromiseWithResolvers<Answer> | null = null
  #received = ''

  /** A request fails if no bytes arrive for `timeoutMs`. */
  constructor(url: string, timeoutMs = TIMEOUT_MS) {
    this.#url = url
    this.#timeoutMs = timeoutMs
  }

  /**
   * Sends a whole request, with one character for each byte. If the promise rejects, nobody knows
   * whether the node has received the request.
   */
  send(request: string): Promise<Answer> {
    if (this.#asked !== null) throw new TypeError('a connection has one request at a time')
    this.#asked = Promise.withResolvers()
    this.#socket ??= this.#open()
    this.#socket.write(request, 'latin1')
    return this.#asked.promise
  }

  /** Closes the connection. A request without an answer is forgotten. */
  close(): void {
    this.#asked = null
    this.#socket?.destroy()
    this.#socket = null
  }

  #open(): Socket {
    const { hostname: host, port } = new URL(this.#url)
    const socket = connect({ host, port: Number(port), noDelay: true })
    this.#received = ''
    socket.setEncoding('latin1')
    socket.setTimeout(this.#timeoutMs)
    socket.on('data', (text: string) => this.#read(socket, text))
    socket.on('timeout', () => {
      if (this.#asked !== null) socket.destroy(new Error('no answer in time'))
    })
    socket.on('error', (error) => this.#lost(socket, error))
    socket.on('close', () => this.#lost(socket, new Error('connection lost')))
    return socket
  }

  #lost(socket: Socket, error: Error): void {
    if (this.#socket !== socket) return
    this.#socket = null
    this.#asked?.reject(error)
    this.#asked = null
  }

  #read(socket: Socket, text: string): void {
    this.#received += text
    const headEnd = this.#received.indexOf(HEAD_END)
    if (headEnd === -1) return
    const status = Number(this.#received.slice(STATUS_START, STATUS_START + 3))
    const length =
      status === 204 ? 0 : CONTENT_LENGTH.exec(this.#received.slice(0, headEnd + 2))?.[1]
    if (length === undefined) {
      socket.destroy(new Error('an answer without a content-length'))
      return
    }
    const body = this.#received.slice(headEnd + HEAD_END.length)
    if (body.length < Number(length)) return
    if (body.length > Number(length) || this.#asked === null) {
      socket.destroy(new Error('bytes that nobody asked for'))
      return
    }
    this.#received = ''
    this.#asked.resolve({ status, body })
    this.#asked = null
  }
}
