// Everything that all calls of one client share: the known nodes, the time limits, and whether the
// client is closed. Each capability is a class of its own, and it uses the Connection for its
// calls.

import { SHARDS_MAX } from '../../contract/api/shards.ts'
import type { EncodedEvent } from '../base/encode.ts'
import {
  abortSignal,
  anything,
  callback,
  deadline,
  duration,
  type Rules,
  text,
  whole,
  wholeOrInfinity,
} from '../base/options.ts'
import { PayloadJson, type PayloadOptions } from '../base/payload.ts'
import type { HttpAnswer, HttpRequest } from '../platform/transport.ts'
import { type Call, Caller, type Retry, type Tries } from './caller.ts'
import { InFlight } from './in-flight.ts'
import type { Ports } from './ports.ts'
import { Roster } from './roster.ts'
import { Span } from './span.ts'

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
   * finds by itself get it only over https; others are not used.
   */
  readonly token?: string | undefined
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
  token: text,
  ca: anything, // Node.js also takes buffers and lists
  tryMs: duration,
  connectionsPerNode: wholeOrInfinity(1),
  onRetry: callback,
  parsePayload: callback,
  stringifyPayload: callback,
}

/** The parameters of a request. Those without a value are left out, and a list repeats its name. */
export type Query = Readonly<Record<string, string | readonly string[] | number | null | undefined>>

export interface RequestOptions extends Pick<Call<unknown>, 'final'> {
  readonly query?: Query
  /** The body of the request. An object is sent as JSON, and a text as it is. */
  readonly body?: object | string
  /** By default, the call has the deadline of the client. */
  readonly span?: Span
  /** How long the node should wait before it answers. */
  readonly waitMs?: number
  /** The id or URL of the only node to ask. */
  readonly node?: string | undefined
  /** Only for requests that write: here you see whether a lost try may have had an effect. */
  readonly tries?: Tries
  /** The topic or pattern that the request concerns. If the nodes have only a part, nothing is sent. */
  readonly scope?: string | undefined
  /** Reads the payloads of the response, in place of the client's parser. */
  readonly payloads?: PayloadJson | undefined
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

export class Connection {
  readonly ports: Ports
  readonly roster: Roster
  readonly caller: Caller
  readonly inFlight = new InFlight()
  readonly payloads: PayloadJson
  readonly #options: ConnectionOptions
  readonly #closing = new AbortController()

  constructor(options: ConnectionOptions, ports: Ports) {
    const { nodes, token, tryMs = TRY_MS, onRetry, shard } = options
    this.#options = options
    this.ports = ports
    this.payloads = new PayloadJson(options)
    this.roster = new Roster(listOf(nodes), ports.random, token !== undefined)
    this.caller = new Caller(this.roster, ports, { tryMs, onRetry, shard })
  }

  /** The time for one call. It begins now. */
  span({ deadlineMs = this.#options.deadlineMs ?? DEADLINE_MS, signal }: CallOptions = {}): Span {
    return new Span(this.ports, deadlineMs, [this.#options.signal, signal])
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
    {
      query = {},
      body,
      span = this.span(),
      waitMs,
      node,
      tries,
      scope,
      payloads,
      final,
    }: RequestOptions,
  ): Promise<Value> {
    return this.run(async () => {
      if (scope !== undefined) await this.caller.checkShard(scope, span)
      const [method, path] = request.split(' ') as [HttpRequest['method'], string]
      const call = {
        method,
        path: pathOf(path, query),
        body: typeof body === 'object' ? JSON.stringify(body) : (body ?? null),
        node: node === undefined ? undefined : await this.caller.find(node, span),
        writes: tries !== undefined,
        waitMs,
        final,
        needsLeader: LEADER_PATHS.test(path),
        read: (answer: unknown, { text }: HttpAnswer): Value | null => {
          const value = schema.safeParse(answer).data ?? null
          return value === null ? null : (payloads ?? this.payloads).inAnswer(value, text)
        },
      }
      return this.caller.call(call, span, tries)
    })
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
    if (this.isClosed) throw new Error('this client is closed')
  }

  /** Accepts no more calls. Resolves when all have ended. Connections stay open until then. */
  async close(): Promise<void> {
    this.#closing.abort()
    this.caller.discovery.close()
    await this.inFlight.ended()
  }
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
