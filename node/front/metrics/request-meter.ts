// Measures how long requests take and counts the errors, for the metrics. All requests with an
// unknown path are counted together. Otherwise, clients could fill the memory with invented paths.

import type { IncomingHttpHeaders } from 'node:http'
import { ERROR_KINDS, type ErrorCode } from '../../../client/contract/api/error-codes.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { Access } from '../access/access.ts'
import { Buckets, REQUEST_SECONDS } from './buckets.ts'
import { by, counter, histogram, type Metrics, type Sample } from './family.ts'

const STATUS_CLASSES = ['1xx', '2xx', '3xx', '4xx', '5xx']

/** A request that got an error: from its route, a middleware or the HTTP parser. */
export interface Refused {
  readonly method: string
  readonly path: string
  /** Empty if they could not be parsed. */
  readonly headers: IncomingHttpHeaders
  readonly status: number
  readonly code: ErrorCode
  readonly error: unknown
}

export const codeOf = (error: unknown): ErrorCode =>
  error instanceof SekaliError ? error.code : 'internal'

export class RouteMeter {
  readonly #classes: (Sample & { readonly value: Buckets })[]

  constructor(route: string, method: string) {
    this.#classes = STATUS_CLASSES.map((status) => ({
      labels: { route, method, status },
      value: new Buckets(REQUEST_SECONDS),
    }))
  }

  observe(status: number, ms: number): void {
    this.#classes[Math.floor(status / 100) - 1]!.value.observe(ms / 1_000)
  }

  durations(): Sample[] {
    return this.#classes.filter(({ value }) => value.count > 0)
  }
}

export class RequestMeter {
  readonly #routes: RouteMeter[] = []
  readonly #known = new Map<string, RouteMeter>()
  readonly unmatched = this.route('none', 'other')
  readonly #problems = new Map(Object.keys(ERROR_KINDS).map((code) => [code, 0]))
  readonly #listeners: ((refused: Refused) => void)[] = []
  /** By their headers. The parser and the route may both refuse a body that breaks off. */
  readonly #told = new WeakSet<object>()

  route(route: string, method: string): RouteMeter {
    const meter = new RouteMeter(route, method)
    this.#routes.push(meter)
    return meter
  }

  of(route: string, asked: string): RouteMeter {
    const method = asked === 'HEAD' ? 'GET' : asked
    const known = this.#known.get(`${method} ${route}`)
    const meter = known ?? this.route(route, method)
    if (known === undefined) this.#known.set(`${method} ${route}`, meter)
    return meter
  }

  problem(code: ErrorCode): void {
    this.#problems.set(code, this.#problems.get(code)! + 1)
  }

  refused(request: Omit<Refused, 'code'>): void {
    const code = codeOf(request.error)
    this.problem(code)
    if (this.#told.has(request.headers)) return
    this.#told.add(request.headers)
    for (const listener of this.#listeners) listener({ ...request, code })
  }

  /** For capabilities whose senders do not come back. Each picks the requests that were meant for it. */
  onRefused(listener: (refused: Refused) => void): void {
    this.#listeners.push(listener)
  }

  metrics(access: Access): Metrics {
    return {
      sekali_http_request_duration_seconds: histogram(
        'Time from the head of a request to its answer, by route and class of status.',
        () => this.#routes.flatMap((route) => route.durations()),
      ),
      sekali_http_problems_total: counter('Requests that got an error, by its code.', () =>
        by('code', this.#problems, (entry) => entry),
      ),
      sekali_client_refusals_total: counter(
        'Requests refused because a client lacks a right or has reached its limits.',
        () => access.refusals(),
      ),
    }
  }
}
