// Everything that all calls of one client share: the known nodes, the time limits, and whether the
// client is closed. Each capability is a class of its own, and it uses the Connection for its
// calls.

import { FENCED_WRITES } from '../../contract/api/preconditions.ts'
import { SHARDS_MAX } from '../../contract/api/shards.ts'
import { isObject } from '../../contract/is-object.ts'
import type { EncodedEvent } from '../base/encode.ts'
import { guarded } from '../base/guarded.ts'
import {
  abortSignal,
  anything,
  callback,
  deadline,
  duration,
  either,
  type Rules,
  text,
  whole,
  wholeOrInfinity,
} from '../base/options.ts'
import { PayloadJson, type PayloadOptions } from '../base/payload.ts'
import type { HttpRequest } from '../platform/transport.ts'
import { type Call, Caller, type PerTry } from './caller.ts'
import { hedged } from './hedged.ts'
import { type Host, hostOf } from './host.ts'
import type { Ports } from './ports.ts'
import { Roster } from './roster.ts'
import { Span } from './span.ts'
import type { TokenSource } from './token.ts'
import type { Retry, Tries } from './tries.ts'

export interface ConnectionOptions extends PayloadOptions {
  /** URLs of nodes: a list, or one text with commas. The client finds the other nodes. */
  readonly nodes?: string | readonly string[] | undefined
  /**
   * The shard that `nodes` belong to, if you want this one alone. Without it, calls that concern all
   * shards fail at the nodes of one, such as follow() of `**`.
   */
  readonly shard?: number | undefined
  /**
   * Proves to the nodes who this client is. The token is sent to `nodes`. Nodes that the client
   * finds by itself get it only over https; others are not used. A function is asked before the
   * first request, and again after a refusal, so that the program takes a rotated token.
   */
  readonly token?: TokenSource | undefined
  /**
   * Certificates in PEM. The client trusts nodes that they confirm. By default, it trusts those
   * that Node.js trusts. Browsers do not support this.
   */
  readonly ca?: string | undefined
  /** The time for one call with all its tries. By default 30 s. */
  readonly deadlineMs?: number
  /** The time for the first try. It doubles after each try that took too long. By default 3 s. */
  readonly tryMs?: number
  /** How many requests one node gets at the same time. By default 16. Not in browsers. */
  readonly connectionsPerNode?: number
  /** Ends all calls. */
  readonly signal?: AbortSignal
  /** Called after each failed try that will be repeated. */
  readonly onRetry?: (retry: Retry) => void
  /** Told of an outage, of its end, and of another cluster. By default, the process prints a warning. */
  readonly onWarning?: (text: string) => void
}

export interface CallOptions {
  readonly deadlineMs?: number
  readonly signal?: AbortSignal
}

export const CALL_OPTIONS: Rules<CallOptions> = { deadlineMs: deadline, signal: abortSignal }

export const CONNECTION_OPTIONS: Rules<ConnectionOptions> = {
  ...CALL_OPTIONS,
  nodes: anything, // Roster checks each URL
  shard: whole(0, SHARDS_MAX - 1),
  token: either(text, callback),
  ca: anything, // Node.js also takes buffers and lists
  tryMs: duration,
  connectionsPerNode: wholeOrInfinity(1),
  onRetry: callback,
  onWarning: callback,
  parsePayload: callback,
  stringifyPayload: callback,
}

/** The parameters of a request. Those without a value are left out, and a list repeats its name. */
export type Query = Readonly<Record<string, string | readonly string[] | number | null | undefined>>

export interface RequestOptions
  extends Pick<Call<unknown>, 'final' | 'isFenced' | 'onAbandoned' | 'waitMs' | 'needsLeader'> {
  readonly query?: PerTry<Query>
  /** The body of the request. An object is sent as JSON, and a text as it is. */
  readonly body?: PerTry<Readonly<Record<string, unknown>>> | string
  /** By default, the call has the deadline of the client. */
  readonly span?: Span
  /** If the result is needed within this time, further tries begin before the first has timed out. */
  readonly urgentMs?: number
  /** The id or URL of the only node to ask. */
  readonly node?: string | undefined
  /** Here you see whether a lost try may have had an effect. */
  readonly tries?: Tries
  /** The topic or pattern that the request concerns. If the nodes have only a part, nothing is sent. */
  readonly scope?: string | undefined
  /** Reads the payloads of the response, in place of the client's parser. */
  readonly payloads?: Pick<PayloadJson, 'inAnswer'> | undefined
}

export interface Schema<Value> {
  safeParse(body: unknown): { readonly data?: Value | undefined }
}

/**
 * Requests that another node would pass on to the leader. /stats and /cluster are here so that they
 * show what this client has just published.
 */
const LEADER_PATHS = /^\/((queue|locks)\/|(stats|cluster)$)/

const DEADLINE_MS = 30_000
const TRY_MS = 3_000
/** So long the client tries to give back what it holds without being asked to. One faulty node stops no call for longer. */
const CLEAN_UP_MS = 10_000

export class Connection {
  readonly ports: Ports
  readonly host: Host
  readonly caller: Caller
  readonly inFlight: ReturnType<Host['inFlight']>
  readonly payloads: PayloadJson
  /** It gets a predicate, such as "works again". */
  readonly warn: (text: string) => void
  /** Also for the workers that have none of their own. */
  readonly onWarning: (text: string) => void
  readonly #options: ConnectionOptions
  readonly #closing: AbortController
  /** Aborts DEADLINE_MS after close(). */
  readonly #overdue: AbortController

  constructor(options: ConnectionOptions, ports: Ports) {
    const { nodes, token, tryMs = TRY_MS, onRetry, shard } = options
    const { onWarning = (line) => console.warn('sekali: %s', line) } = options
    const name = shard === undefined ? 'the client' : `the client of shard ${shard}`
    const warn = (text: string): void => guarded('onWarning', () => onWarning(`${name} ${text}`))
    this.host = hostOf(ports)
    this.#closing = this.host.controller()
    this.#overdue = this.host.controller()
    this.inFlight = this.host.inFlight()
    const closing = this.#closing.signal
    this.#options = options
    this.onWarning = onWarning
    this.ports = ports
    this.warn = warn
    this.payloads = new PayloadJson(options)
    const roster = new Roster(listOf(nodes), ports.random, token !== undefined)
    this.caller = new Caller(roster, ports, { tryMs, token, onRetry, shard, warn, closing })
  }

  /** Aborts when the client moves to another cluster, where nothing counts that this one has granted. */
  get tenure(): AbortSignal {
    return this.caller.identity.tenure
  }

  get closing(): AbortSignal {
    return this.#closing.signal
  }

  /** The time for one call. It begins now. */
  span(
    { deadlineMs = this.#options.deadlineMs ?? DEADLINE_MS, signal }: CallOptions = {},
    tenure?: AbortSignal,
  ): Span {
    const overdue = Number.isFinite(deadlineMs) ? undefined : this.#overdue.signal
    return new Span(this.ports, deadlineMs, [this.#options.signal, signal, tenure, overdue])
  }

  /** A span without a deadline. It also ends when the client is closed. */
  spanUntilClosed(signal?: AbortSignal): Span {
    const signals = [this.#options.signal, signal, this.#closing.signal]
    return new Span(this.ports, Number.POSITIVE_INFINITY, signals)
  }

  /**
   * Sends a request until an answer has the form of `schema`. So the request must be one that can
   * be repeated safely. For example: ask('POST /seen', seenAnswerSchema, { body })
   */
  ask<Value>(
    request: `${HttpRequest['method']} /${string}`,
    schema: Schema<Value>,
    options: RequestOptions,
  ): Promise<Value> {
    return this.run(() => this.#ask(request, schema, options))
  }

  /** Gives something back in the background, even while the client closes. Never rejects: what is not given back expires. */
  async cleanUp(
    request: `POST /${string}`,
    body: Readonly<Record<string, unknown>>,
    tenure: AbortSignal,
    deadlineMs = CLEAN_UP_MS,
  ): Promise<void> {
    const span = new Span(this.ports, deadlineMs, [tenure])
    const options = { body, span, urgentMs: deadlineMs }
    await this.inFlight.run(() => this.#ask(request, ANY_OBJECT, options)).catch(() => {})
  }

  async #ask<Value>(
    request: string,
    schema: Schema<Value>,
    options: RequestOptions,
  ): Promise<Value> {
    const { query = {}, body = null, span = this.span(), node, tries, scope, urgentMs } = options
    if (scope !== undefined) await this.caller.checkShard(scope, span)
    const [method, path] = request.split(' ') as [HttpRequest['method'], string]
    const call: Call<Value> = {
      method,
      path: typeof query === 'function' ? (ms) => pathOf(path, query(ms)) : pathOf(path, query),
      body: typeof body === 'function' ? (ms) => JSON.stringify(body(ms)) : textOf(body),
      node: node === undefined ? undefined : await this.caller.find(node, span),
      writes: method !== 'GET' && path !== '/seen' && !('dry_run' in query && query.dry_run),
      isFenced: options.isFenced ?? FENCED_WRITES.test(request),
      onAbandoned: options.onAbandoned,
      waitMs: options.waitMs,
      final: options.final,
      needsLeader: options.needsLeader ?? LEADER_PATHS.test(path),
      read: (answer, { text }) => {
        const value = schema.safeParse(answer).data ?? null
        return value === null ? null : (options.payloads ?? this.payloads).inAnswer(value, text)
      },
    }
    return urgentMs === undefined
      ? this.caller.call(call, span, tries)
      : hedged(this.caller, call, span, urgentMs)
  }

  /** Runs a call. close() waits for it. `events`: the events that the call publishes. */
  async run<Result>(
    work: () => Promise<Result>,
    events: readonly EncodedEvent[] = [],
  ): Promise<Result> {
    this.throwIfClosed()
    return this.inFlight.run(work, events)
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted
  }

  /** True if the program has ended all calls with the client's signal. */
  get isAborted(): boolean {
    return this.#options.signal?.aborted === true
  }

  throwIfClosed(): void {
    if (this.isClosed) throw closedError()
  }

  /** Accepts no more calls. Resolves when all have ended. Connections stay open until then. */
  async close(): Promise<void> {
    this.#closing.abort(closedError())
    this.caller.discovery.close()
    if (this.inFlight.isEmpty) return
    const cancel = this.ports.after(DEADLINE_MS, () => this.#overdue.abort(closedError()))
    // A call that ends may begin a clean-up.
    while (!this.inFlight.isEmpty) await this.inFlight.ended()
    cancel()
  }
}

const closedError = (): Error => new Error('this client is closed')

const ANY_OBJECT: Schema<object> = {
  safeParse: (body) => ({ data: isObject(body) ? body : undefined }),
}

function textOf(body: object | string | null): string | null {
  return typeof body === 'string' || body === null ? body : JSON.stringify(body)
}

export function pathOf(path: string, query: Query): string {
  const parameters = new URLSearchParams()
  for (const [name, value] of Object.entries(query)) {
    for (const item of [value ?? []].flat()) parameters.append(name, String(item))
  }
  const text = String(parameters)
  return text === '' ? path : `${path}?${text}`
}

function listOf(nodes: ConnectionOptions['nodes']): readonly string[] {
  if (typeof nodes === 'string') return nodes.split(',')
  if (Array.isArray(nodes)) return nodes
  throw new TypeError(`nodes is ${nodes}; it must be the URL of a node, or a list of URLs`)
}
