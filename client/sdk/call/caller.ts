// One call. It asks one node after another, until an answer ends the call or the deadline comes.
// All retries of the client are here.

import type { ErrorCode } from '../../contract/api/error-codes.ts'
import { FIRST_HISTORY, HEADERS } from '../../contract/api/headers.ts'
import { spansShards } from '../../contract/api/shards.ts'
import type { SekaliError } from '../../errors.ts'
import { guarded } from '../base/guarded.ts'
import { type HttpAnswer, type HttpRequest, wasNeverSent } from '../platform/transport.ts'
import { Discovery, rosterSchema } from './discovery.ts'
import {
  errorOf,
  isFaultOfEvent,
  isFaultOfNode,
  jsonOf,
  mayHaveEffect,
  meaningOf,
} from './failures.ts'
import type { Identity } from './identity.ts'
import { LeaderWatch } from './leader-watch.ts'
import { type Kind, Outages } from './outages.ts'
import type { Ports } from './ports.ts'
import { Refusals } from './refusals.ts'
import {
  endlessFactorMax,
  noteResponse,
  noteTimeout,
  PROXY_RETRY_AFTER_MS_MAX,
  parseRetryAfter,
  pauseBeforeTry,
  timeFactor,
} from './retry.ts'
import type { KnownNode, Roster } from './roster.ts'
import { ShardCheck } from './shard-check.ts'
import type { Span } from './span.ts'
import type { TokenSource } from './token.ts'
import { ForeignResponse, isTimeout, type Retry, Tries } from './tries.ts'
import { type Sent, Wire } from './wire.ts'

/** A function is called for each try, with the time that the node may wait. */
export type PerTry<Value> = Value | ((waitMs: number) => Value)

export interface Call<Value> {
  readonly method: HttpRequest['method']
  /** The path with its query. */
  readonly path: PerTry<string>
  readonly body?: PerTry<string | null>
  /** The only node to ask. By default, any node. */
  readonly node?: KnownNode | undefined
  /** True if a try without an answer may have had an effect, and the error must say so. */
  readonly writes?: boolean
  /** True if a try that arrives after the call must have no effect. */
  readonly isFenced?: boolean | undefined
  /** Called if a try has ended that a node may have carried out. */
  readonly onAbandoned?: (() => void) | undefined
  /** True if any other node would pass the request on to the leader. */
  readonly needsLeader?: boolean
  /** How much longer the node may take for its answer. The try after a timeout does not wait. */
  readonly waitMs?: number | undefined
  readonly hasOwnConnection?: boolean
  /** After so many tries without an answer in time, the call ends as at its deadline. */
  readonly timeoutsMax?: number | undefined
  /** A retryable refusal that ends this call all the same. */
  readonly final?: ErrorCode | undefined
  /** True if the answer is a stream without an end. A healthy node begins it at once. */
  readonly streams?: boolean
  /** Returns the value in an answer with status 200, or null if this is no answer to the call. */
  read(json: unknown, answer: HttpAnswer): Value | null
}

interface CallerOptions {
  /** The time for the first try. */
  readonly tryMs: number
  readonly token?: TokenSource | undefined
  readonly onRetry?: ((retry: Retry) => void) | undefined
  readonly shard?: number | undefined
  /** It gets a predicate, such as "works again". */
  readonly warn: (text: string) => void
  /** Ends what the client asks in the background. */
  readonly closing: AbortSignal
}

interface Attempt<Value = unknown> extends Sent {
  readonly call: Call<Value>
  readonly span: Span
  readonly tries: Tries
  readonly node: KnownNode
  /** How often this node was asked again at once, with a newer identity or session. */
  readonly repeats: number
}

const REPEATS_MAX = 3
/** After so many refusals without a verdict, the pause grows as in an outage. */
const QUICK_REFUSALS_MAX = 24

const CLUSTER: Call<ReturnType<typeof rosterSchema.parse>> = {
  method: 'GET',
  path: '/cluster',
  read: (json) => rosterSchema.safeParse(json).data ?? null,
}

export class Caller {
  readonly roster: Roster
  readonly shardCheck: ShardCheck
  readonly discovery: Discovery
  readonly identity: Identity
  readonly outages: Outages
  readonly #ports: Ports
  readonly #options: CallerOptions
  /** Null if each try needs its own. */
  readonly #leaderWatch: LeaderWatch | null
  readonly #wire: Wire
  readonly #refusals: Refusals
  #position = 0
  #history: string | null = null

  constructor(roster: Roster, ports: Ports, options: CallerOptions) {
    const { tryMs, token, warn, closing } = options
    const onMove = (): void => this.#forgetCluster()
    const wire = new Wire(ports, { roster, tryMs, token, warn, closing, onMove })
    this.roster = roster
    this.#ports = ports
    this.#options = options
    this.#wire = wire
    this.identity = wire.identity
    this.#refusals = new Refusals(roster, wire.token, ports)
    this.outages = new Outages(ports, warn, !ports.isolatesCalls)
    this.shardCheck = new ShardCheck(options.shard)
    const ask = (node: KnownNode) => wire.askCluster(node, tryMs)
    this.discovery = new Discovery(roster, ports, this.shardCheck, ask)
    this.#leaderWatch = ports.isolatesCalls ? null : new LeaderWatch(roster, ports, wire)
  }

  /** The highest position that this client has seen. */
  get position(): number {
    return this.#position
  }

  /** The history of the cluster, when a node answered last. */
  get history(): string {
    return this.identity.name ?? this.#history ?? FIRST_HISTORY
  }

  /** Until a node responds, the client shows the history that the program has saved. */
  assumeHistory(saved: string): void {
    if (saved !== '') this.#history ??= saved
  }

  saw(position: number): void {
    this.#position = Math.max(this.#position, position)
  }

  /** No fenced request so far has an effect after the next one. */
  fence(): void {
    this.#wire.fence()
  }

  /** Finds a node by its id or URL. If the client does not know the id yet, it asks the cluster. */
  async find(name: string, span: Span): Promise<KnownNode> {
    const known = this.roster.find(name)
    if (known !== null) return known
    this.roster.learn((await this.call(CLUSTER, span)).members)
    const found = this.roster.find(name)
    if (found === null) throw new RangeError(`no node ${name} is known`)
    return found
  }

  /** For calls with an effect: asks a node first, and throws as `shardCheck.need` does. */
  async checkShard(topic: string, span: Span): Promise<void> {
    if (!spansShards(topic)) return
    const tries = new Tries()
    const { shard } = await this.call(CLUSTER, span, tries)
    this.shardCheck.note(tries.node!.url, shard)
    this.shardCheck.need(topic)
  }

  /**
   * Rejects with a SekaliError: the refusal of a node, or an error with `retryable` if the time is
   * over. If a signal of the span ends the call, it rejects with the reason of the signal. The
   * code that calls this can look at `tries` in the meantime.
   */
  async call<Value>(call: Call<Value>, span: Span, tries = new Tries()): Promise<Value> {
    const outages = span.outages ?? this.outages
    const startMs = this.#ports.monotonicMs()
    try {
      for (;;) {
        if (tries.last !== null) {
          outages.failed(tries, kindOf(call), startMs, `${tries.last.url}: ${tries.last.reason}`)
          if (!(await this.#pause(call, span, tries))) break
        }
        if (span.leftMs() <= 0) break
        const value = await this.#try({
          call,
          span,
          tries,
          node: this.#pick(call, tries),
          repeats: 0,
        })
        if (value !== null) return value
        if (tries.timeouts === call.timeoutsMax) break
      }
      throw tries.givenUp()
    } finally {
      // A stream has not succeeded before something has come through it (streams.ts).
      if (!call.streams) outages.ended(tries)
    }
  }

  /** Notes that the last try has failed. The next try then asks another node. */
  failed(tries: Tries, cause: unknown, open = false, retryAfterMs = 0): void {
    tries.failures += 1
    tries.noteFailure(cause, open, this.#ports.monotonicMs() + retryAfterMs)
    if (!isFaultOfNode(cause)) return
    this.discovery.suspectChange()
    this.roster.failed(tries.node!)
  }

  #pick({ node, needsLeader }: Call<unknown>, { failed }: Tries): KnownNode {
    return node ?? this.roster.pick(needsLeader, failed, this.#ports.monotonicMs())
  }

  /** Resolves with false if the deadline would come first. */
  async #pause(call: Call<unknown>, span: Span, tries: Tries): Promise<boolean> {
    const { barredUntilMs = 0 } = tries.failed.get(this.#pick(call, tries)) ?? {}
    const barredMs = barredUntilMs - this.#ports.monotonicMs()
    const pauseMs = pauseBeforeTry(tries.failures, barredMs, this.#ports.random)
    if (pauseMs >= span.leftMs()) return false
    const { url, reason, open, cause } = tries.last!
    const tell = (): unknown => this.#options.onRetry?.({ url, reason, open, pauseMs, cause })
    // An error of onRetry ends a call of the program, but not one of a worker.
    if (span.outages === undefined) tell()
    else guarded('onRetry', tell)
    if (pauseMs > 0) await span.sleep(pauseMs)
    return true
  }

  /** Returns null if the try has failed and can be repeated. */
  async #try<Value>(attempt: Attempt<Value>): Promise<Value | null> {
    const { call, span, tries, node } = attempt
    const { method, writes = false, streams = false } = call
    const waitMs = tries.hasTimedOut ? 0 : (call.waitMs ?? 0)
    const path = typeof call.path === 'function' ? call.path(waitMs) : call.path
    const body = typeof call.body === 'function' ? call.body(waitMs) : (call.body ?? null)
    const waits = streams || waitMs > 0 || call.hasOwnConnection === true
    const isWatched = !waits && call.node === undefined && this.roster.isLeader(node)
    const factor = this.#timeFactor(attempt, path, body?.length ?? 0, isWatched)
    const tryMs = this.#options.tryMs * (streams ? Math.min(1, factor) : factor)
    const timeMs = Math.min(span.leftMs(), tryMs + waitMs)
    let wasSent = false
    const onSend = (): void => {
      wasSent = true
      tries.isWriting = writes
    }
    tries.node = node
    this.discovery.beforeTry(node)
    let answer: HttpAnswer
    try {
      answer = await span.within(timeMs, (signal, giveUp) => {
        const request = { method, path, body, waits, signal, onSend }
        const sent = this.#wire.send(node, request, call.isFenced, attempt)
        if (!isWatched) return sent
        const watch = this.#leaderWatch ?? new LeaderWatch(this.roster, this.#ports, this.#wire)
        return watch.during(sent, { node, giveUp })
      })
    } catch (error) {
      const mayHaveArrived = wasSent && !wasNeverSent(error)
      if (mayHaveArrived) this.#abandon(attempt)
      span.throwIfAborted()
      if (isTimeout(error)) noteTimeout(tries, factor)
      // The status of a proxy says more than a read that the deadline has cut short.
      const isCutShort = !writes && timeMs < tryMs && isTimeout(error)
      if (isCutShort && tries.last?.cause instanceof ForeignResponse) return null
      this.failed(tries, error, writes && mayHaveArrived)
      // Behind one address, a call needs many chances, which growing pauses would take away again.
      const isDetour = this.roster.isDetour(node) && call.node === undefined
      if (isDetour || (factor < 1 && isTimeout(error))) tries.failures -= 1
      return null
    }
    tries.isWriting = false
    return this.#judge(attempt, answer)
  }

  #timeFactor(attempt: Attempt, path: string, bodyLength: number, isWatched: boolean): number {
    const { span, tries, node } = attempt
    const factor = timeFactor(tries, node.given && this.roster.mayBeBalanced, bodyLength)
    if (Number.isFinite(span.leftMs())) return factor
    const { tryMs } = this.#options
    const isPublish = path.startsWith('/publish')
    return Math.min(factor, endlessFactorMax(tries, { tryMs, bodyLength, isWatched, isPublish }))
  }

  /** Returns the value of the call, throws its final error, or notes a failure. */
  #judge<Value>(attempt: Attempt<Value>, answer: HttpAnswer): Promise<Value | null> | Value | null {
    const { call, tries, node, repeats } = attempt
    if (this.identity.isForeign(answer)) {
      answer.stream?.close()
      this.failed(tries, new Error('it belongs to another cluster'))
      this.identity.noteForeign(node)
      return null
    }
    this.discovery.readNews(answer)
    const json = jsonOf(answer.text)
    const value = answer.status === 200 ? call.read(json, answer) : null
    if (value !== null) {
      this.#answered(attempt, answer)
      return value
    }
    answer.stream?.close()
    const error = errorOf(answer.status, json)
    if (mayHaveEffect(error)) this.#abandon(attempt)
    if (error === null) this.#outage(attempt, answer, error)
    else if (this.#wire.wasOutdated(attempt, error)) {
      if (repeats < REPEATS_MAX) return this.#try({ ...attempt, repeats: repeats + 1 })
      this.failed(tries, error)
    } else if (meaningOf(error) === 'refused') this.#refused(attempt, error)
    else if (this.#isFinal(attempt, error)) {
      this.#answered(attempt, answer)
      // It is another cluster, without an identity. The program now knows that, so its next reads begin anew.
      this.#position = error.facts.last_position ?? this.#position
      throw error
    } else this.#outage(attempt, answer, error)
    return null
  }

  #refused({ call, span, tries, node, token }: Attempt, error: SekaliError): void {
    tries.noteFailure(error, false, 0)
    const isFinal = this.#refusals.isFinal(tries, error, token, call.node !== undefined)
    const outlasts =
      span.outlastsRefusals || this.#ports.outlastsRefusal?.(error, call.writes === true)
    if (isFinal && !outlasts) throw error
    // At first the pause does not grow, so that a wrong token is told quickly.
    const isQuick = !isFinal && tries.refusals!.count <= QUICK_REFUSALS_MAX
    tries.failures = isQuick ? Math.max(1, tries.failures) : tries.failures + 1
    this.roster.failed(node)
  }

  #outage({ call, tries }: Attempt, answer: HttpAnswer, error: SekaliError | null): void {
    const { leader } = error?.facts ?? {}
    if (leader !== undefined) this.roster.learn([leader])
    if (error !== null) {
      noteResponse(tries)
      if (tries.refusals !== null) tries.refusals.count = 0
    }
    const cause = error ?? new ForeignResponse(answer.status)
    const retryAfterMs = parseRetryAfter(answer.header('retry-after'), this.#ports.wallMs())
    const pauseMs = error ? retryAfterMs : Math.min(retryAfterMs, PROXY_RETRY_AFTER_MS_MAX)
    this.failed(tries, cause, call.writes === true && mayHaveEffect(error), pauseMs)
  }

  #isFinal({ call, span }: Attempt, error: SekaliError): boolean {
    if (span.outlastsRefusals && !isFaultOfEvent(error)) return false
    return meaningOf(error) === 'wrong' || error.code === call.final
  }

  #abandon(attempt: Attempt): void {
    this.#wire.abandon(attempt)
    attempt.call.onAbandoned?.()
  }

  #answered({ call, span, tries, node }: Attempt, answer: HttpAnswer): void {
    this.identity.noteOwn(answer)
    this.roster.answered(node, answer.header(HEADERS.node))
    this.roster.leads(answer.header(HEADERS.leader), Number(answer.header(HEADERS.term)))
    this.saw(Number(answer.header(HEADERS.position)) || 0)
    this.#history = answer.header(HEADERS.history) ?? FIRST_HISTORY
    const [number, of] = answer.header(HEADERS.shard)?.split('/').map(Number) ?? []
    if (of !== undefined) this.shardCheck.note(node.url, { number: number!, of })
    this.discovery.answered(node)
    if (!call.streams) (span.outages ?? this.outages).succeeded(tries, kindOf(call))
  }

  #forgetCluster(): void {
    this.#position = 0
    this.#history = FIRST_HISTORY
    this.roster.forgetCluster()
    this.discovery.suspectChange()
  }
}

const kindOf = ({ method }: Call<unknown>): Kind => (method === 'GET' ? 'read' : 'write')
