// Sends requests to a cluster, with a fixed number of them at the same time. As soon as one is
// answered, the next one is sent. A load can also have a fixed rate.
//
// With a rate, the latency begins when a request should be sent, even if the cluster is too slow.
// So the latency includes the time in which the request waits for its turn.

import { performance } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { CommandError } from '../../commands/common/args.ts'
import { Latencies } from '../../commands/common/latencies.ts'
import { tokenOf } from '../../commands/common/nodes.ts'
import { Connection } from './connection.ts'
import type { Bench } from './types.ts'

export interface LoadOptions {
  /** How many requests are sent at the same time. */
  readonly inFlight: number
  /** Requests per second. If absent, as many as possible. */
  readonly rate?: number
}

/** What a load has done in one run. */
export interface LoadResult {
  seconds: number
  /** How many events were acknowledged, or how many pages were read. */
  operations: number
  /** How long each request took. */
  readonly latency: Latencies
  failed: number
  firstFailure: string | null
}

/** A node that is down refuses at once. Asking again without a pause would slow the others. */
const FAILURE_PAUSE_MS = 5

export class Load {
  readonly #options: LoadOptions
  readonly #send: (place: number) => Promise<number>
  readonly close: () => unknown

  /**
   * `send` sends one request and resolves with the number of operations that were done. `place` is
   * a number below `inFlight`, and no other request has the same one at the same time.
   */
  constructor(
    options: LoadOptions,
    send: (place: number) => Promise<number>,
    close: () => unknown = () => {},
  ) {
    this.#options = options
    this.#send = send
    this.close = close
  }

  /** Runs for this time, or until `isEnough` returns true after an answer. */
  async run(
    milliseconds: number,
    isEnough: (result: LoadResult) => boolean = () => false,
  ): Promise<LoadResult> {
    const { inFlight, rate } = this.#options
    const result: LoadResult = {
      ...{ seconds: 0, operations: 0, latency: new Latencies(), failed: 0, firstFailure: null },
    }
    const startMs = performance.now()
    let begun = 0
    const nextMs = (): number =>
      rate === undefined ? performance.now() : startMs + (1_000 * begun++) / rate
    const sendAgainAndAgain = async (_: unknown, place: number): Promise<void> => {
      for (let sendMs = nextMs(); sendMs < startMs + milliseconds; sendMs = nextMs()) {
        const waitMs = sendMs - performance.now()
        if (waitMs > 0) await sleep(waitMs)
        if (isEnough(result)) return
        try {
          const operations = await this.#send(place)
          result.operations += operations
          result.latency.add(performance.now() - sendMs)
        } catch (error) {
          result.failed += 1
          result.firstFailure ??= error instanceof Error ? error.message : String(error)
          await sleep(FAILURE_PAUSE_MS)
        }
      }
    }
    await Promise.all(Array.from({ length: inFlight }, sendAgainAndAgain))
    result.seconds = (performance.now() - startMs) / 1_000
    return result
  }
}

export interface Request {
  readonly text: string
  /** How many operations this answer completes. 0 means that the answer is wrong. */
  readonly count: (body: string) => number
}

/** A load over HTTP. Its connections are divided between the URLs. */
export function httpLoad(
  urls: readonly string[],
  options: LoadOptions,
  next: (place: number) => Request,
): Load {
  const connections = Array.from(
    { length: options.inFlight },
    (_, place) => new Connection(urls[place % urls.length]!),
  )
  const send = async (place: number): Promise<number> => {
    const { text, count } = next(place)
    const { status, body } = await connections[place]!.send(text)
    const operations = status === 200 || status === 204 ? count(body) : 0
    if (operations > 0) return operations
    throw new Error(`status ${status}: ${body.slice(0, 200)}`)
  }
  return new Load(options, send, () => {
    for (const connection of connections) connection.close()
  })
}

/** The text of a request, for example `GET /stats`. Each character of the body is one byte. */
export function requestText(line: string, body?: string, type = 'application/json'): string {
  const token = tokenOf()
  const authorization = token === undefined ? '' : `authorization: Bearer ${token}\r\n`
  const start = `${line} HTTP/1.1\r\nhost: sekali\r\n${authorization}`
  if (body === undefined) return `${start}\r\n`
  return `${start}content-type: ${type}\r\ncontent-length: ${body.length}\r\n\r\n${body}`
}

interface PublishingOptions extends LoadOptions {
  /** The number of events in a request. If absent, 1. */
  readonly events?: number
  /** Where the requests go. If absent, to the leader. */
  readonly urls?: readonly string[]
}

/** Publishes over HTTP, without the client library. So the library does not change the figures. */
export function publishing(
  { cluster, leader, sent }: Bench,
  { events = 1, urls = [cluster.url(leader)], ...options }: PublishingOptions,
): Load {
  return httpLoad(urls, options, () => {
    const numbers = sent.take(events)
    const text = numbers.map((number) => sent.json(number)).join(',')
    return {
      text: requestText('POST /publish', events === 1 ? text : `[${text}]`),
      count: (body) => sent.answered(numbers, body),
    }
  })
}

const FILL_MS_MAX = 3_600_000

/** Publishes as fast as possible, until the cluster stores so many different events. */
export async function fillUpTo(bench: Bench, stored: number): Promise<void> {
  bench.tell(`filling the store up to ${stored} events`)
  const load = publishing(bench, { inFlight: 8, events: 500 })
  const { failed, firstFailure } = await load.run(
    FILL_MS_MAX,
    () => bench.sent.lastPosition >= stored,
  )
  load.close()
  if (failed > 0) throw new CommandError(`filling the store failed: ${firstFailure}`)
}
