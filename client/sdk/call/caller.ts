// One call. It asks one node after another, until an answer ends the call or the deadline comes.
//
// `Tries` remembers whether a try without an answer may have had an effect. The client says
// "certainly not stored" only if this is true for every try.

import { z } from 'zod'
import { ERROR_KINDS, type ErrorCode } from '../../contract/api/error-codes.ts'
import { FIRST_HISTORY, HEADERS } from '../../contract/api/headers.ts'
import { problemFactsSchema } from '../../contract/api/problem.ts'
import { spansShards } from '../../contract/api/shards.ts'
import { SekaliError } from '../../errors.ts'
import { isUnknownParameter } from '../base/filters.ts'
import { guarded } from '../base/guarded.ts'
import {
  failureText,
  type HttpAnswer,
  type HttpRequest,
  wasNeverSent,
} from '../platform/transport.ts'
import { Discovery, jsonOf, rosterSchema } from './discovery.ts'
import { LeaderWatch } from './leader-watch.ts'
import type { Ports } from './ports.ts'
import { PROXY_RETRY_AFTER_MS_MAX, parseRetryAfter, pauseBeforeTry, shouldRetry } from './retry.ts'
import type { KnownNode, Roster } from './roster.ts'
import { ShardCheck } from './shard-check.ts'
import type { Span } from './span.ts'

const FROM_NO_NODE = 'from what is no node'

export interface Call<Value> {
  readonly method: HttpRequest['method']
  /** The path with its query. */
  readonly path: string
  readonly body?: string | null
  /** The only node to ask. By default, any node. */
  readonly node?: KnownNode | undefined
  /** True if a try without an answer may have had an effect. */
  readonly writes?: boolean
  /** True if any other node would pass the request on to the leader. */
  readonly needsLeader?: boolean
  /** How much longer the node may take for its answer. */
  readonly waitMs?: number | undefined
  /** After so many tries without an answer in time, the call ends as at its deadline. */
  readonly timeoutsMax?: number | undefined
  /** A retryable refusal that ends this call all the same. */
  readonly final?: ErrorCode | undefined
  /** True if the answer is a stream without an end. A healthy node begins it at once. */
  readonly streams?: boolean
  /** Returns the value in an answer with status 200, or null if this is no answer to the call. */
  read(json: unknown, answer: HttpAnswer): Value | null
}

/** A try that failed and will be repeated. */
export interface Retry {
  readonly url: string
  /** For people. */
  readonly reason: string
  /** True if this try may have had an effect. For reads, it is always false. */
  readonly open: boolean
  /** How long the client waits before the next try. */
  readonly pauseMs: number
}

interface FailedTry extends Omit<Retry, 'pauseMs'> {
  /** The answer of the node, or the reason why none came. */
  readonly cause: unknown
  /** The last earlier try that has failed for another reason. */
  readonly before: Pick<Retry, 'url' | 'reason'> | undefined
}

/** What the client knows about all tries of one call so far. */
export class Tries {
  /** The node that was asked last. */
  node: KnownNode | null = null
  /** True from when a request that writes is sent until its answer comes. */
  isWriting = false
  /** True if a failed try may have had an effect. */
  open = false
  failures = 0
  timeouts = 0
  last: FailedTry | null = null
  /** The nodes whose release is too old for the call. */
  readonly outdated = new Set<KnownNode>()
  /** True once a node has served this stream. It is then worth waiting for that node. */
  wasServed = false

  /** The error if the call ends now. `open`: earlier calls may have had an effect. */
  givenUp(open = false): SekaliError {
    const isOpen = open || this.open || this.isWriting
    return isOpen ? outcomeUnknown(this.last?.cause) : notStored(this.last)
  }
}

interface CallerOptions {
  /** The time for the first try. */
  readonly tryMs: number
  readonly onRetry?: ((retry: Retry) => void) | undefined
  readonly shard?: number | undefined
}

export class Caller {
  readonly shardCheck: ShardCheck
  readonly discovery: Discovery
  readonly #roster: Roster
  readonly #ports: Ports
  readonly #options: CallerOptions
  readonly #leaderWatch: LeaderWatch
  #position = 0
  #history: string = FIRST_HISTORY

  constructor(roster: Roster, ports: Ports, options: CallerOptions) {
    this.#roster = roster
    this.#ports = ports
    this.#options = options
    this.shardCheck = new ShardCheck(options.shard)
    this.discovery = new Discovery(roster, ports, this.shardCheck, options.tryMs)
    this.#leaderWatch = new LeaderWatch(roster, ports)
  }

  /** The highest position that this client has seen. */
  get position(): number {
    return this.#position
  }

  /** The history of the cluster, when a node answered last. */
  get history(): string {
    return this.#history
  }

  saw(position: number): void {
    this.#position = Math.max(this.#position, position)
  }

  /** Finds a node by its id or URL. If the client does not know the id yet, it asks the cluster. */
  async find(name: string, span: Span): Promise<KnownNode> {
    const known = this.#roster.find(name)
    if (known !== null) return known
    const read = (json: unknown) => rosterSchema.safeParse(json).data ?? null
    const { members } = await this.call({ method: 'GET', path: '/cluster', read }, span)
    this.#roster.learn(members)
    const found = this.#roster.find(name)
    if (found === null) throw new RangeError(`no node ${name} is known`)
    return found
  }

  /** For calls with an effect: asks a node first, and throws as `shardCheck.need` does. */
  async checkShard(topic: string, span: Span): Promise<void> {
    if (!spansShards(topic)) return
    const tries = new Tries()
    const read = (json: unknown) => rosterSchema.safeParse(json).data ?? null
    const { shard } = await this.call({ method: 'GET', path: '/cluster', read }, span, tries)
    this.shardCheck.note(tries.node!.url, shard)
    this.shardCheck.need(topic)
  }

  /**
   * Rejects with a SekaliError: the refusal of a node, or an error with `retryable` if the time is
   * over. If a signal of the span ends the call, it rejects with the reason of the signal. The
   * code that calls this can look at `tries` in the meantime.
   */
  async call<Value>(call: Call<Value>, span: Span, tries = new Tries()): Promise<Value> {
    for (;;) {
      const barredMs = this.#roster.barredMs(this.#ports.monotonicMs(), call.node)
      const pauseMs = pauseBeforeTry(tries.failures, barredMs, this.#ports.random)
      if (pauseMs >= span.leftMs()) break
      if (tries.last !== null) {
        const { url, reason, open } = tries.last
        const tell = (): unknown => this.#options.onRetry?.({ url, reason, open, pauseMs })
        span.onFailure?.(`${url}: ${reason}`)
        // An error of onRetry ends a call of the program, but not one of a worker.
        if (span.onFailure === undefined) tell()
        else guarded('onRetry', tell)
      }
      if (pauseMs > 0) await span.sleep(pauseMs)
      if (span.leftMs() <= 0) break
      const value = await this.#try(call, span, tries)
      if (value !== null) return value
      if (tries.timeouts === call.timeoutsMax) break
    }
    throw tries.givenUp()
  }

  /** Returns null if the try has failed and can be repeated. */
  async #try<Value>(call: Call<Value>, span: Span, tries: Tries): Promise<Value | null> {
    const { method, path, body = null, writes = false, waitMs = 0, streams = false } = call
    const node = call.node ?? this.#roster.pick(this.#ports.monotonicMs(), call.needsLeader)
    // If the disks of a cluster need 5 s, the answer to each first try comes too late. So after
    // each try that took too long, the next one may take twice the time.
    const tryMs = this.#options.tryMs * (streams ? 1 : 2 ** tries.timeouts)
    const timeMs = Math.min(span.leftMs(), tryMs + waitMs)
    const waits = streams || waitMs > 0
    tries.node = node
    const onSend = () => {
      tries.isWriting = writes
    }
    const isWatched = !waits && call.node === undefined && this.#roster.isLeader(node)
    let answer: HttpAnswer
    try {
      answer = await span.within(timeMs, (signal, giveUp) => {
        const request = { method, path, body, waits, signal, onSend }
        const sent = this.#ports.transport.request(node.url, request)
        return isWatched ? this.#leaderWatch.during(sent, { node, giveUp }) : sent
      })
    } catch (error) {
      span.throwIfAborted()
      // The status of a proxy says more than a read that the deadline has cut short.
      const isCutShort = !writes && timeMs < tryMs && (error as Error).name === 'TimeoutError'
      if (isCutShort && tries.last?.reason.endsWith(FROM_NO_NODE)) return null
      this.failed(tries, error, tries.isWriting && !wasNeverSent(error))
      return null
    }
    tries.isWriting = false
    this.discovery.readNews(answer)
    const json = jsonOf(answer.text)
    const value = answer.status === 200 ? call.read(json, answer) : null
    const error = value === null ? errorOf(answer.status, json) : null
    const isFinal =
      error !== null &&
      (!shouldRetry(answer.status) || error.code === call.final) &&
      !this.#mayFindNewer(call, error, tries)
    if (value !== null || isFinal) {
      this.#answered(node, answer)
      if (error !== null) {
        // It is another cluster. The program now knows that, so its next reads begin anew.
        this.#position = error.facts.last_position ?? this.#position
        throw error
      }
      return value
    }
    answer.stream?.close()
    const { leader } = error?.facts ?? {}
    if (leader !== undefined) this.#roster.learn([leader])
    const cause = error ?? new Error(`${answer.status} ${FROM_NO_NODE}`)
    // If a proxy gave this answer, it may have sent the request to a node before. Then the request
    // may have had an effect.
    const open = writes && (error === null || OPEN_CODES.has(error.code))
    const retryAfterMs = parseRetryAfter(answer.header('retry-after'), this.#ports.wallMs())
    const pauseMs = error ? retryAfterMs : Math.min(retryAfterMs, PROXY_RETRY_AFTER_MS_MAX)
    this.failed(tries, cause, open, pauseMs)
    return null
  }

  /**
   * In a rolling upgrade, another node may know the route or the parameter of a read. The roster offers all
   * other nodes before this one again, so its second refusal is final.
   */
  #mayFindNewer({ method, node: only }: Call<unknown>, error: SekaliError, tries: Tries): boolean {
    if (method !== 'GET' || only !== undefined) return false
    if (error.code !== 'not_found' && !isUnknownParameter(error)) return false
    const { outdated, wasServed, node } = tries
    if (outdated.has(node!) && !wasServed) return false
    outdated.add(node!)
    return this.#roster.nodes.some((other) => !outdated.has(other))
  }

  /** Notes that the last try has failed. The next try then asks another node. */
  failed(tries: Tries, cause: unknown, open = false, retryAfterMs = 0): void {
    const node = tries.node!
    const reason =
      cause instanceof SekaliError ? `${cause.code}: ${cause.message}` : failureText(cause)
    tries.isWriting = false
    tries.open ||= open
    tries.failures += 1
    if (cause instanceof Error && cause.name === 'TimeoutError') tries.timeouts += 1
    const { last } = tries
    const before =
      last && last.reason !== reason ? { url: last.url, reason: last.reason } : last?.before
    tries.last = { url: node.url, reason, open, cause, before }
    this.discovery.suspectChange()
    this.#roster.failed(node, retryAfterMs, this.#ports.monotonicMs())
  }

  #answered(node: KnownNode, answer: HttpAnswer): void {
    this.#roster.answered(node, answer.header(HEADERS.node))
    this.#roster.leads(answer.header(HEADERS.leader), Number(answer.header(HEADERS.term)))
    this.saw(Number(answer.header(HEADERS.position)) || 0)
    this.#history = answer.header(HEADERS.history) ?? FIRST_HISTORY
    const [number, of] = answer.header(HEADERS.shard)?.split('/').map(Number) ?? []
    if (of !== undefined) this.shardCheck.note(node.url, { number: number!, of })
    this.discovery.answered(node)
  }
}

/** After an error with one of these codes, the request may have had an effect. */
const OPEN_CODES: ReadonlySet<ErrorCode> = new Set(['outcome_unknown', 'internal'])

/** The error for a call without any effect. `last`: the last try, perhaps of another call. */
export function notStored(last: FailedTry | null): SekaliError {
  if (last === null || last.open) {
    return new SekaliError('unreachable', 'no node could be asked in time')
  }
  const { url, reason, cause, before } = last
  if (cause instanceof SekaliError) return cause
  // A wrong address among the nodes would otherwise hide why the right ones have failed.
  const earlier =
    before && reason.endsWith(FROM_NO_NODE) ? `; before, ${before.url}: ${before.reason}` : ''
  return new SekaliError(
    'unreachable',
    `no node answered; last ${url}: ${reason}${earlier}`,
    {},
    { cause },
  )
}

export function outcomeUnknown(cause: unknown): SekaliError {
  const last = cause === undefined ? '' : `; the last try: ${failureText(cause)}`
  return new SekaliError(
    'outcome_unknown',
    `the events may or may not be stored${last}`,
    {},
    { cause },
  )
}

/** The fields of every problem. A newer node may send more fields and unknown codes. A gateway lacks `retryable`. */
const anyProblemSchema = problemFactsSchema.extend({
  code: z.string(),
  detail: z.string(),
  retryable: z.boolean(),
})

/** Returns null if the answer does not come from a node. */
function errorOf(status: number, body: unknown): SekaliError | null {
  const problem = anyProblemSchema.safeParse(body)
  if (!problem.success) {
    // The proxy has a lower limit for bodies, and it has not sent this one to a node.
    return status === 413
      ? new SekaliError('body_too_large', 'a proxy refused the size of the body')
      : null
  }
  const { code, detail, retryable: _, ...facts } = problem.data
  return new SekaliError(knownCode(code, status), detail, facts)
}

/** A known code with the same status. For an unknown 503, `outcome_unknown` is safe. */
function knownCode(code: string, status: number): ErrorCode {
  if (Object.hasOwn(ERROR_KINDS, code)) return code as ErrorCode
  if (status === 503) return 'outcome_unknown'
  const codes = Object.keys(ERROR_KINDS) as ErrorCode[]
  return codes.find((known) => ERROR_KINDS[known].status === status) ?? 'internal'
}
