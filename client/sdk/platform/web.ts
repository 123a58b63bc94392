// What the SDK takes from browsers and edge runtimes. It has the same names as node.ts.

import { STREAM_MEDIA_TYPE } from '../../contract/api/subscribe.ts'
import {
  addressOf,
  type HttpAnswer,
  type HttpRequest,
  headersOf,
  type Transport,
  type TransportOptions,
} from './transport.ts'

export class HttpTransport implements Transport {
  readonly #token: string | undefined

  /** The platform decides which certificates it trusts, and how many connections it opens. */
  constructor({ token }: TransportOptions) {
    this.#token = token
  }

  async request(url: string, request: HttpRequest): Promise<HttpAnswer> {
    const { method, path, body, signal, onSend } = request
    const headers = headersOf(body, request.token ?? this.#token)
    onSend?.()
    const options = { method, body, headers, signal, redirect: 'manual' } as const
    const answer = await fetch(addressOf(url, path), options)
    const { status } = answer
    const header = (name: string): string | null => answer.headers.get(name)
    if (!header('content-type')?.startsWith(STREAM_MEDIA_TYPE)) {
      return { status, header, text: await answer.text() }
    }
    const reader = answer.body!.getReader()
    const next = () => reader.read() as Promise<IteratorResult<Uint8Array, unknown>>
    const close = () => void reader.cancel().catch(() => {})
    return { status, header, text: '', stream: { next, close } }
  }

  /** The platform keeps the connections, and ends them by itself. */
  close(): void {}
}

const encoder = new TextEncoder()

/** In UTF-8. */
export const byteLength = (text: string): number => encoder.encode(text).length

let running: unknown

/** Browsers have no async context, so a handler knows its job only until its first `await`. */
export const runningJob = (): unknown => running

export function jobScope(): <Result>(job: unknown, call: () => Result) => Result {
  return (job, call) => {
    running = job
    try {
      return call()
    } finally {
      running = undefined
    }
  }
}

export const nextTurn = (): Promise<void> => new Promise((resolve) => setTimeout(resolve))

/** There is no exit code. */
export function noteFailure(): void {}
