// What the SDK takes from Node.js, Bun and Deno. package.json puts it in place of `#platform`
// there, and web.ts elsewhere.
//
// It uses undici's dispatch() and not fetch. A small request then needs half the time, and the client
// can tell that a request was never sent.

/// <reference path="./undici-pool.d.ts" />

import './bundled-require.ts'
import type { Dispatcher, Pool } from 'undici'
import PoolOfClients from 'undici/lib/dispatcher/pool.js'
import { STREAM_MEDIA_TYPE } from '../../contract/api/subscribe.ts'
import { HTTP_1 } from './http-1.ts'
import { Lookups } from './lookups.ts'
import {
  type ByteStream,
  type HttpAnswer,
  type HttpRequest,
  headersOf,
  type Transport,
  type TransportOptions,
} from './transport.ts'

export { jobScope, nextTurn, noteFailure, runningJob } from './node-jobs.ts'

const CONNECTIONS_PER_NODE = 16
/** Half the time of a first try. So a new client does not wait long for a machine that is down. */
const CONNECT_MS_MAX = 1_500
/** The client has its own time limits. */
const NO_TIMEOUTS = { headersTimeout: 0, bodyTimeout: 0 }

/** The connections to one node. */
interface Target {
  readonly pool: Pick<Dispatcher, 'dispatch'>
  /** For requests that wait at the node. Their number is not limited. */
  readonly waiting: Pick<Dispatcher, 'dispatch'>
  readonly origin: string
  /** The path of the URL, without a slash at its end. */
  readonly prefix: string
  /** The first name lookup, while requests wait for it. */
  lookup: Promise<void> | null
}

export class HttpTransport implements Transport {
  readonly #options: TransportOptions
  readonly #lookups: Lookups
  readonly #targets = new Map<string, Target>()
  readonly #pools: Pool[] = []

  constructor(options: TransportOptions, lookups = new Lookups()) {
    const ignored = (['ca', 'connectionsPerNode'] as const).find(
      (name) => options[name] !== undefined,
    )
    if (options.dispatcher !== undefined && ignored !== undefined) {
      throw new TypeError(`${ignored} has no effect with a dispatcher; configure the dispatcher`)
    }
    this.#options = options
    this.#lookups = lookups
  }

  request(url: string, request: HttpRequest): Promise<HttpAnswer> {
    const { method, body, waits = false } = request
    const target = this.#targets.get(url) ?? this.#open(url)
    const { origin, prefix, lookup } = target
    const path = prefix + request.path
    const headers = headersOf(body, request.token ?? this.#options.token)
    if (this.#options.prefer !== undefined) headers.prefer = this.#options.prefer
    return new Promise((resolve, reject) => {
      const exchange = new Exchange(request, resolve, reject)
      const pool = waits ? target.waiting : target.pool
      const send = () =>
        pool.dispatch({ origin, method, path, body, headers, ...NO_TIMEOUTS, ...HTTP_1 }, exchange)
      if (lookup === null) send()
      else lookup.then(send).catch(reject)
    })
  }

  /** A dispatcher of the program stays open. */
  close(): void {
    for (const pool of this.#pools.splice(0)) void pool.destroy()
    this.#targets.clear()
  }

  #open(url: string): Target {
    const { connectionsPerNode = CONNECTIONS_PER_NODE, waitsForLookup } = this.#options
    const dispatcher = this.#options.dispatcher as Dispatcher | undefined
    const { origin, hostname, pathname } = new URL(url)
    const target: Target = {
      pool: dispatcher ?? this.#newPool(origin, connectionsPerNode),
      waiting: dispatcher ?? this.#newPool(origin, null),
      origin,
      prefix: pathname.replace(/(?<!\/)\/+$/, ''),
      lookup: null,
    }
    // An IPv6 address stands in brackets, and is no name.
    if (waitsForLookup && !hostname.startsWith('[')) {
      const end = (): void => {
        target.lookup = null
      }
      target.lookup = this.#lookups.addresses(hostname).then(end, end)
    }
    this.#targets.set(url, target)
    return target
  }

  #newPool(origin: string, connections: number | null): Pool {
    const { ca } = this.#options
    const { lookup } = this.#lookups
    const connect = { timeout: CONNECT_MS_MAX, lookup, ...(ca !== undefined && { ca }) }
    const pool = new PoolOfClients(origin, { connect, connections, ...HTTP_1 })
    this.#pools.push(pool)
    return pool
  }
}

/** One request and its answer, as undici reports them. */
class Exchange implements Dispatcher.DispatchHandler, ByteStream {
  readonly #signal: AbortSignal
  readonly #resolve: (answer: HttpAnswer) => void
  #reject: (error: unknown) => void
  readonly #onSend: (() => void) | undefined
  readonly #isWanted: HttpRequest['isWanted']
  #controller: Dispatcher.DispatchController | null = null
  #pieces: Buffer[] = []
  #answer: Omit<HttpAnswer, 'text'> | null = null
  #isStream = false
  #hasEnded = false
  /** Called when a stream that has nothing to read has news. */
  #wake = (): void => {}
  #error: unknown = null

  constructor(
    { signal, onSend, isWanted }: HttpRequest,
    resolve: (answer: HttpAnswer) => void,
    reject: (error: unknown) => void,
  ) {
    this.#signal = signal
    this.#resolve = resolve
    this.#reject = reject
    this.#onSend = onSend
    this.#isWanted = isWanted
    signal.addEventListener('abort', this)
  }

  /** The signal has aborted. */
  handleEvent(): void {
    this.#reject(this.#signal.reason)
    this.#controller?.abort(this.#signal.reason)
  }

  /** The connection is there, and nothing of the request is sent yet. */
  onRequestStart(controller: Dispatcher.DispatchController): void {
    this.#controller = controller
    if (this.#signal.aborted) controller.abort(this.#signal.reason)
    else this.#onSend?.()
  }

  onResponseStart(
    controller: Dispatcher.DispatchController,
    status: number,
    headers: Record<string, string | string[] | undefined>,
  ): void {
    const header = (name: string): string | null => {
      const value = headers[name]
      return typeof value === 'string' ? value : null
    }
    this.#answer = { status, header }
    if (status >= 200 && this.#isWanted?.(this.#answer) === false) {
      this.#resolve({ status, header, text: '' })
      controller.abort(new Error('the answer is not wanted'))
      return
    }
    if (!header('content-type')?.startsWith(STREAM_MEDIA_TYPE)) return
    this.#isStream = true
    this.#signal.removeEventListener('abort', this)
    this.#resolve({ status, header, text: '', stream: this })
  }

  onResponseData(controller: Dispatcher.DispatchController, piece: Buffer): void {
    if (piece.length === 0) return // resume() reports the end of the last piece once more
    this.#pieces.push(piece)
    if (!this.#isStream) return
    controller.pause()
    this.#wake()
  }

  onResponseEnd(): void {
    this.#hasEnded = true
    this.#wake()
    if (this.#isStream) return
    this.#signal.removeEventListener('abort', this)
    const [first] = this.#pieces
    const body = this.#pieces.length === 1 ? first! : Buffer.concat(this.#pieces)
    this.#resolve({ ...this.#answer!, text: body.toString() })
  }

  onResponseError(_: Dispatcher.DispatchController, error: Error): void {
    this.#signal.removeEventListener('abort', this)
    this.#error = error
    this.#reject(error)
    this.#wake()
  }

  /** Reads no more than is asked for, so the node sends no faster. */
  async next(): Promise<IteratorResult<Uint8Array, unknown>> {
    while (this.#pieces.length === 0) {
      if (this.#error !== null) throw this.#error
      if (this.#hasEnded) return { done: true, value: undefined }
      await new Promise<void>((resolve) => {
        this.#wake = resolve
        this.#controller!.resume()
      })
    }
    return { done: false, value: this.#pieces.shift()! }
  }

  close(): void {
    if (!this.#hasEnded) this.#controller!.abort(new Error('the stream was closed'))
  }
}

/** In UTF-8. */
export const byteLength = (text: string): number => Buffer.byteLength(text)
