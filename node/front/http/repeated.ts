// Makes small requests faster. If a client sends the same headers again on a connection, this file
// recognizes the bytes, so the node need not parse them. The HTTP server of Node.js (node:http)
// gets all other requests. With 64 small requests in flight this is a third faster, with 1,000 it
// is 1.7 times as fast.

import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { RequestMemory } from '../admission/memory.ts'
import type { Node, OnGone } from '../api.ts'
import type { Answer } from './answer.ts'
import { AnswerHeads } from './answer-heads.ts'
import { takeBody } from './body.ts'

const HEAD_BYTES_MAX = 2_048
const POST = Buffer.from('POST ')
const HEAD_END = '\r\n\r\n'
const CONTENT_LENGTH = /\r\ncontent-length: *(\d+)\r\n/i
const BODY_BYTES_MAX = 1024 * 1024
/** node:http parses this much in a millisecond, whatever it is. */
const PARSED_AT_ONCE_BYTES_MAX = 2_048

interface Known {
  readonly beforeLength: Buffer
  readonly afterLength: Buffer
  readonly incoming: IncomingMessage
}

/** What can differ between two requests with the same head. */
export interface Repeated {
  readonly body: () => Promise<Uint8Array>
  readonly onGone: OnGone
}
type AnswerRepeated = (request: Repeated) => Promise<Answer>

const answers = new WeakMap<IncomingMessage, AnswerRepeated>()

/** A route calls this if `answer` can also answer later requests with the same head. */
export function onRepeat(incoming: IncomingMessage, answer: AnswerRepeated): void {
  answers.set(incoming, answer)
}

interface Server {
  readonly api: Node
  readonly keepAliveTimeoutMs: number
  readonly stallTimeoutMs: number
  isNodeHttpAnswering(socket: Socket): boolean
}

export class RepeatedRequests {
  readonly stallTimeoutMs: number
  readonly turns: Node['turns']
  readonly #server: Server
  readonly #heads: AnswerHeads
  readonly #connections = new WeakMap<Socket, Connection>()
  readonly #unanswered = new Set<Connection>()
  #closed: (() => void) | null = null

  constructor(server: Server) {
    this.stallTimeoutMs = server.stallTimeoutMs
    this.turns = server.api.turns
    this.#server = server
    this.#heads = new AnswerHeads(server.api, server.keepAliveTimeoutMs)
  }

  watch(socket: Socket): void {
    const [toNodeHttp, ...others] = socket.listeners('data')
    if (toNodeHttp === undefined || others.length > 0) return
    socket.off('data', toNodeHttp as () => void)
    const connection = new Connection(socket, toNodeHttp as (chunk: Buffer) => void, this)
    this.#connections.set(socket, connection)
  }

  began(incoming: IncomingMessage): void {
    this.#connections.get(incoming.socket)?.began(incoming)
  }

  hasUnanswered(socket: Socket): boolean {
    const connection = this.#connections.get(socket)
    return connection !== undefined && this.#unanswered.has(connection)
  }

  /** How the request begins whose head is still arriving, or ''. node:http does not tell. */
  unfinishedHead(socket: Socket): string {
    return this.#connections.get(socket)?.unfinishedHead ?? ''
  }

  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#closed = resolve
      if (this.#unanswered.size === 0) resolve()
    })
  }

  mayTake(socket: Socket): boolean {
    return this.#closed === null && !this.#server.isNodeHttpAnswering(socket)
  }

  callWith(bytes: Buffer, { headers }: IncomingMessage): RepeatedCall {
    const { memory, limits } = this.#server.api
    const held = new RequestMemory(memory)
    return new RepeatedCall(held, () => takeBody(limits, headers, bytes, held))
  }

  answer(connection: Connection, call: RepeatedCall, answer: AnswerRepeated): void {
    this.#unanswered.add(connection)
    this.turns.do(
      () => void answer(call).then((answered) => this.#send(connection, call, answered)),
    )
  }

  #send(connection: Connection, call: RepeatedCall, answer: Answer): void {
    const length = Buffer.byteLength(answer.body)
    const isLast = this.#closed !== null || answer.headers?.connection === 'close'
    call.held.owe(length)
    connection.send(this.#heads.of(answer, length, isLast), answer.body, isLast)
  }

  sent(connection: Connection): void {
    this.#unanswered.delete(connection)
    if (this.#unanswered.size === 0) this.#closed?.()
  }
}

class Connection {
  readonly socket: Socket
  unfinishedHead = ''
  readonly #all: RepeatedRequests
  readonly #toNodeHttp: (chunk: Buffer) => void
  #known: Known | null = null
  #firstInChunk: IncomingMessage | null = null
  #bytesToNextRequest: number | null = 0
  #call: RepeatedCall | null = null
  #waitingBytes: Buffer | null = null
  #turn: 'none' | 'asked' | 'given' = 'none'

  constructor(socket: Socket, toNodeHttp: (chunk: Buffer) => void, all: RepeatedRequests) {
    this.socket = socket
    this.#toNodeHttp = toNodeHttp
    this.#all = all
    socket.on('data', (chunk: Buffer) => this.#receive(chunk))
    socket.once('close', () => this.#call?.connectionEnded())
  }

  began(incoming: IncomingMessage): void {
    this.#firstInChunk ??= incoming
    this.unfinishedHead = ''
  }

  send(head: string, body: string | Uint8Array, isLast: boolean): void {
    const { socket } = this
    const call = this.#call!
    const idleTimeoutMs = socket.timeout!
    const sent = (error?: Error | null): void => {
      call.held.giveBack()
      if (error || socket.destroyed) call.connectionEnded()
      if (socket.timeout !== idleTimeoutMs) socket.setTimeout(idleTimeoutMs)
      this.#call = null
      this.#all.sent(this)
      this.#goOn()
    }
    if (body instanceof Uint8Array) {
      socket.cork()
      socket.write(head)
      socket.write(body, sent)
      socket.uncork()
    } else socket.write(head + body, sent)
    if (socket.writableLength > 0) socket.setTimeout(this.#all.stallTimeoutMs)
    if (isLast) socket.destroySoon()
  }

  #goOn(): void {
    const { socket } = this
    const next = this.#waitingBytes
    // If the connection has closed, drop its last bytes.
    if (next === null || !socket.writable) return
    this.#waitingBytes = null
    socket.resume()
    this.#receive(next)
  }

  #receive(chunk: Buffer): void {
    if (this.#call !== null) {
      this.#waitingBytes = chunk
      this.socket.pause()
      return
    }
    const body = this.#repeatedBody(chunk)
    const answer = body && answers.get(this.#known!.incoming)
    if (!answer) this.#passInTurn(chunk)
    else {
      this.#call = this.#all.callWith(body, this.#known!.incoming)
      this.#all.answer(this, this.#call, answer)
    }
  }

  /** Returns null if the chunk is anything else than one whole request with the known head. */
  #repeatedBody(chunk: Buffer): Buffer | null {
    if (this.#known === null || this.#bytesToNextRequest !== 0) return null
    if (!this.#all.mayTake(this.socket)) return null
    const { beforeLength, afterLength } = this.#known
    if (!holds(chunk, beforeLength, 0)) return null
    let at = beforeLength.length
    let length = 0
    for (; isDigit(chunk[at]) && length < BODY_BYTES_MAX; at += 1) {
      length = 10 * length + chunk[at]! - ZERO
    }
    if (at === beforeLength.length || !holds(chunk, afterLength, at)) return null
    const body = chunk.subarray(at + afterLength.length)
    return body.length === length ? body : null
  }

  /** One poll of a socket can bring 300,000 chunks of one byte, which would keep node:http busy for seconds. */
  #passInTurn(chunk: Buffer): void {
    const { socket } = this
    const { turns } = this.#all
    const mayWait = chunk.length > PARSED_AT_ONCE_BYTES_MAX && !socket.readableEnded
    if (this.#turn === 'given') this.#turn = 'none'
    else if (mayWait && turns.isBusy) {
      socket.pause().unshift(chunk)
      if (this.#turn === 'asked') return
      this.#turn = 'asked'
      turns.do(() => {
        this.#turn = 'given'
        socket.resume()
      })
      return
    }
    this.#pass(chunk)
  }

  #pass(chunk: Buffer): void {
    const before = this.#bytesToNextRequest
    this.#firstInChunk = null
    this.#toNodeHttp(chunk)
    if (this.#firstInChunk === null && holds(chunk, POST, 0)) {
      this.unfinishedHead ||= chunk.toString('latin1', 0, HEAD_BYTES_MAX)
    }
    if (before === null) return
    const missing = before === 0 ? this.#begin(chunk) : before - chunk.length
    this.#bytesToNextRequest = missing === null || missing < 0 ? null : missing
  }

  /** Returns how many bytes of the request have not arrived yet, or null if this is unknown. */
  #begin(chunk: Buffer): number | null {
    const incoming = this.#firstInChunk
    const beginsWithEmptyLine = !isCapitalLetter(chunk[0])
    if (incoming === null || beginsWithEmptyLine) return null
    const bodyAt = chunk.indexOf(HEAD_END) + HEAD_END.length
    this.#known = knownOf(chunk.subarray(0, bodyAt), incoming)
    const missing = bodyAt + Number(incoming.headers['content-length'] ?? 0) - chunk.length
    const hasUnknownLength = missing === 0 && !incoming.complete
    return hasUnknownLength ? null : missing
  }
}

function knownOf(head: Buffer, incoming: IncomingMessage): Known | null {
  const { connection = 'keep-alive', expect, origin } = incoming.headers
  if (incoming.httpVersion !== '1.1') return null
  if (connection.toLowerCase() !== 'keep-alive' || expect !== undefined) return null
  // Answers to web pages need more headers.
  if (origin !== undefined) return null
  const found = head.length > HEAD_BYTES_MAX ? null : CONTENT_LENGTH.exec(head.toString('latin1'))
  if (found === null) return null
  const [line, digits = ''] = found
  const start = found.index + line.indexOf(digits)
  return {
    // Copy the bytes, because `subarray` alone would keep the whole request in memory.
    beforeLength: Buffer.from(head.subarray(0, start)),
    afterLength: Buffer.from(head.subarray(start + digits.length)),
    incoming,
  }
}

class RepeatedCall implements Repeated {
  readonly held: RequestMemory
  readonly body: () => Promise<Uint8Array>
  #isGone = false
  readonly #listeners: (() => void)[] = []

  constructor(held: RequestMemory, body: () => Promise<Uint8Array>) {
    this.held = held
    this.body = body
  }

  readonly onGone = (listener: () => void): void => {
    if (this.#isGone) listener()
    else this.#listeners.push(listener)
  }

  connectionEnded(): void {
    this.#isGone = true
    for (const listener of this.#listeners.splice(0)) listener()
  }
}

function holds(chunk: Buffer, part: Buffer, at: number): boolean {
  const end = at + part.length
  return chunk.length >= end && part.compare(chunk, at, end) === 0
}

const ZERO = 0x30
const isDigit = (byte: number | undefined): boolean => byte! >= ZERO && byte! <= ZERO + 9
const isCapitalLetter = (byte: number | undefined): boolean => byte! >= 0x41 && byte! <= 0x5a
