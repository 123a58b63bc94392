// Makes a call: it performs each step that retry.ts decides, and records what has come of it.
// All retries of the client are here.

import type { ErrorCode } from '../../contract/api/error-codes.ts'
import { FIRST_HISTORY, HEADERS } from '../../contract/api/headers.ts'
import { spansShards } from '../../contract/api/shards.ts'
import { SekaliError } from '../../errors.ts'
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
import { hostOf } from './host.ts'
import type { Identity } from './identity.ts'
import { LeaderWatch } from './leader-watch.ts'
import { type Kind, Outages } from './outages.ts'
import type { Ports } from './ports.ts'
import {
  type Ask,
  mayRepeat,
  nextStep,
  PROXY_RETRY_AFTER_MS_MAX,
  parseRetryAfter,
  type Step,
} from './retry.ts'
import type { KnownNode, Roster } from './roster.ts'
import { ShardCheck } from './shard-check.ts'
import type { Span } from './span.ts'
import {
  type Attempt,
  count,
  givenUp,
  isTimeout,
  type Retry,
  reasonOf,
  Tries,
  textOf,
} from './tries.ts'
import { type Sent, Wire, type WireOptions } from './wire.ts'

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

interface CallerOptions extends WireOptions {
  /** The time for the first try. */
  readonly tryMs: number
  readonly onRetry?: ((retry: Retry) => void) | undefined
  readonly shard?: number | undefined
}

/** An attempt on its way. */
interface Running<Value = unknown> extends Sent {
  readonly call: Call<Value>
  readonly span: Span
  readonly tries: Tries
  readonly step: Ask
  readonly bodyLength: number
}

type Failure = Omit<Attempt, 'node' | 'open' | 'length' | 'bodyLength' | 'token'>

/** So much before its time a timer may fire. */
const EARLY_TIMER_MS = 5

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
  readonly wire: Wire
  readonly #ports: Ports
  readonly #options: CallerOptions
  /** Null if each try needs its own. */
  readonly #leaderWatch: LeaderWatch | null
  #position = 0
  #history: string | null = null

  constructor(roster: Roster, ports: Ports, options: CallerOptions) {
    const { tryMs, warn } = options
    const host = hostOf(ports)
    const wire = new Wire(ports, options)
    this.roster = roster
    this.#ports = ports
    this.#options = options
    this.wire = wire
    this.identity = wire.identity
    this.outages = new Outages(ports, warn, host.shared(ports) !== null)
    this.shardCheck = new ShardCheck(options.shard)
    const ask = (node: KnownNode) => wire.askCluster(node, tryMs)
    this.discovery = new Discovery(roster, ports, this.shardCheck, ask)
    this.#leaderWatch = host.shared(new LeaderWatch(roster, ports, wire))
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
        const step = this.#nextStep(call, span, tries)
        const { last } = tries
        if (step.type === 'refused') {
          if (call.node === undefined) this.wire.token.noteAgreed(last!)
          throw step.error
        }
        const hasFailed = last !== null && last.outcome !== 'outdated'
        if (hasFailed) outages.failed(tries, kindOf(call), startMs, textOf(last))
        if (step.type !== 'ask') throw step.error
        if (hasFailed) await this.#pause(call, span, last, step.pauseMs)
        if (span.leftMs() <= 0) throw givenUp(tries.attempts)
        const value = await this.#attempt(call, span, tries, step)
        if (value !== null) return value
      }
    } finally {
      // A stream has not succeeded before something has come through it (streams.ts).
      if (!call.streams) outages.ended(tries)
      this.identity.warnOfStrangers(tries.attempts)
    }
  }

  /** Notes that the stream of the last attempt has ended. The next attempt then asks another node. */
  broke(tries: Tries, cause: unknown): void {
    const isOutage = cause instanceof SekaliError && meaningOf(cause) === 'outage'
    const outcome = isOutage ? 'outage' : isTimeout(cause) ? 'timeout' : 'lost'
    const sent = { length: 'full', bodyLength: 0, token: this.wire.token.value } as const
    this.#add(tries, { ...sent, node: tries.node!, outcome, cause, open: false })
  }

  /** Performs a move at once. */
  #nextStep(
    call: Call<unknown>,
    span: Span,
    tries: Tries,
    hasMoved = false,
  ): Exclude<Step, { type: 'move' }> {
    const { attempts, last } = tries
    const { roster } = this
    const { node, path } = call
    // Almost every call ends with its first attempt, for which one node is enough.
    const only = node ?? (last === null ? roster.pick(call.needsLeader) : null)
    const known = {
      nodes: only === null ? roster.ranked(call.needsLeader) : [only],
      leader: isWatchable(call, last?.outcome === 'timeout' ? 0 : call.waitMs)
        ? roster.leader
        : null,
      memberCount: roster.memberCount,
      isBalanced: roster.mayBeBalanced && (node?.given ?? true),
      sightings: this.identity.sightings,
      token: this.wire.token.value,
    }
    const isPublish = typeof path === 'string' && path.startsWith('/publish')
    const refusal = last?.outcome === 'refused' ? (last.cause as SekaliError) : null
    const outlasts =
      refusal !== null && this.#ports.outlastsRefusal?.(refusal, call.writes === true)
    const step = nextStep(attempts, known, {
      nowMs: this.#ports.monotonicMs(),
      leftMs: span.leftMs(),
      random: last === null ? 0 : this.#ports.random(),
      tryMs: this.#options.tryMs,
      waitMs: call.waitMs ?? 0,
      kind: call.streams ? 'stream' : isPublish ? 'publish' : 'other',
      isPinned: node !== undefined,
      outlastsRefusals: span.outlastsRefusals || outlasts === true,
      hasMoved,
      timeoutsMax: call.timeoutsMax,
    })
    if (step.type !== 'move') return step
    this.#moveTo(step.identity)
    return this.#nextStep(call, span, tries, true)
  }

  async #pause(call: Call<unknown>, span: Span, last: Attempt, pauseMs: number): Promise<void> {
    const { node, open, cause } = last
    const retry = { url: node.url, reason: reasonOf(last), open, pauseMs, cause }
    const tell = (): unknown => this.#options.onRetry?.(retry)
    // An error of onRetry ends a call of the program, but not one of a worker.
    if (span.outages === undefined) tell()
    else guarded('onRetry', tell)
    if (pauseMs > 0) await span.sleep(pauseMs)
    // Only a call that may ask all nodes finds out whether the cluster has been replaced.
    if (call.node !== undefined && last.outcome === 'foreign') {
      await this.call(CLUSTER, span).catch(() => span.throwIfAborted())
    }
  }

  /** Returns the value of the call, throws its final error, or adds a failure and returns null. */
  async #attempt<Value>(
    call: Call<Value>,
    span: Span,
    tries: Tries,
    step: Ask,
  ): Promise<Value | null> {
    const { method, writes = false, streams = false } = call
    const { node, waitMs } = step
    const path = typeof call.path === 'function' ? call.path(waitMs) : call.path
    const body = typeof call.body === 'function' ? call.body(waitMs) : (call.body ?? null)
    const running: Running<Value> = { call, span, tries, step, bodyLength: body?.length ?? 0 }
    const waits = streams || waitMs > 0 || call.hasOwnConnection === true
    const isWatched = node === this.roster.leader && isWatchable(call, waitMs)
    const timeMs = Math.min(span.leftMs(), step.timeoutMs + waitMs)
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
        const sent = this.wire.send(node, request, call.isFenced, running)
        if (!isWatched) return sent
        const watch = this.#leaderWatch ?? new LeaderWatch(this.roster, this.#ports, this.wire)
        return watch.during(sent, { node, giveUp })
      })
    } catch (cause) {
      const mayHaveArrived = wasSent && !wasNeverSent(cause)
      if (mayHaveArrived) this.#abandon(running)
      // Publishes end their request at their deadline. The next ones must not meet the same silent node.
      if (span.isAborted && span.leftMs() < EARLY_TIMER_MS)
        this.#leave({ node, outcome: 'timeout' })
      span.throwIfAborted()
      const outcome = isTimeout(cause) ? 'timeout' : 'lost'
      return this.#failed(running, { outcome, cause }, mayHaveArrived)
    }
    tries.isWriting = false
    return this.#read(running, answer)
  }

  #read<Value>(running: Running<Value>, answer: HttpAnswer): Value | null {
    if (this.identity.isForeign(answer)) {
      answer.stream?.close()
      const cause = new Error('it belongs to another cluster')
      const identity = answer.header(HEADERS.identity)
      return this.#failed(running, { outcome: 'foreign', cause, identity }, false)
    }
    this.discovery.readNews(answer)
    const json = jsonOf(answer.text)
    const value = answer.status === 200 ? running.call.read(json, answer) : null
    if (value !== null) {
      this.#answered(running, answer)
      return value
    }
    answer.stream?.close()
    const error = errorOf(answer.status, json)
    if (mayHaveEffect(error)) this.#abandon(running)
    return this.#failed(running, this.#failureOf(running, answer, error), mayHaveEffect(error))
  }

  /** Throws the error if it is the cluster's answer to the call. */
  #failureOf(running: Running, answer: HttpAnswer, cause: SekaliError | null): Failure {
    const { call, span, tries, token } = running
    const { status } = answer
    const nowMs = this.#ports.monotonicMs()
    const askedMs = parseRetryAfter(answer.header('retry-after'), this.#ports.wallMs())
    if (cause === null) {
      const barredUntilMs = nowMs + Math.min(askedMs, PROXY_RETRY_AFTER_MS_MAX)
      const error = new Error(`${status} from what is no node`)
      return { outcome: 'proxy', cause: error, status, barredUntilMs }
    }
    if (this.wire.wasOutdated(running, cause)) {
      return { outcome: mayRepeat(tries.attempts) ? 'outdated' : 'outage', cause }
    }
    if (meaningOf(cause) === 'refused') {
      const isFirst = count(tries.attempts, 'refused') === 0
      const refusal = this.wire.token.noteRefusal(token, cause, isFirst)
      return { outcome: 'refused', cause, refusal }
    }
    const isFinal = meaningOf(cause) === 'wrong' || cause.code === call.final
    if (isFinal && (!span.outlastsRefusals || isFaultOfEvent(cause))) {
      this.#answered(running, answer)
      // It is another cluster, without an identity. The program now knows that, so its next reads begin anew.
      this.#position = cause.facts.last_position ?? this.#position
      throw cause
    }
    if (cause.facts.leader !== undefined) this.roster.learn([cause.facts.leader])
    return { outcome: 'outage', cause, barredUntilMs: nowMs + askedMs }
  }

  #failed(running: Running, failure: Failure, mayHaveArrived: boolean): null {
    const { call, tries, step, bodyLength, token = this.wire.token.value } = running
    const open = call.writes === true && mayHaveArrived
    tries.isWriting = false
    this.#add(tries, { ...failure, node: step.node, length: step.length, open, bodyLength, token })
    return null
  }

  #add(tries: Tries, attempt: Attempt): void {
    tries.add(attempt)
    if (attempt.outcome !== 'outdated' && isFaultOfNode(attempt.cause)) this.#leave(attempt)
  }

  #leave(attempt: Pick<Attempt, 'node' | 'outcome' | 'identity'>): void {
    this.identity.noteFailure(attempt)
    this.roster.failed(attempt.node)
    if (attempt.outcome !== 'refused') this.discovery.suspectChange()
  }

  #abandon(running: Running): void {
    this.wire.abandon(running)
    running.call.onAbandoned?.()
  }

  #answered({ call, span, tries, step: { node } }: Running, answer: HttpAnswer): void {
    // Only from a node that has served this client. One that refuses it may belong to anybody.
    this.identity.name ??= answer.header(HEADERS.identity)
    this.roster.answered(node, answer.header(HEADERS.node))
    this.roster.leads(answer.header(HEADERS.leader), Number(answer.header(HEADERS.term)))
    this.saw(Number(answer.header(HEADERS.position)) || 0)
    this.#history = answer.header(HEADERS.history) ?? FIRST_HISTORY
    const [number, of] = answer.header(HEADERS.shard)?.split('/').map(Number) ?? []
    if (of !== undefined) this.shardCheck.note(node.url, { number: number!, of })
    this.discovery.answered(node)
    if (!call.streams) (span.outages ?? this.outages).succeeded(tries, kindOf(call))
  }

  #moveTo(identity: string | null): void {
    this.#position = 0
    this.#history = FIRST_HISTORY
    this.roster.forgetCluster()
    this.discovery.suspectChange()
    this.wire.moveTo(identity)
  }
}

/** True if an attempt at the leader can end as soon as another node leads. */
const isWatchable = (call: Call<unknown>, waitMs = 0): boolean =>
  waitMs === 0 && !call.streams && !call.hasOwnConnection && call.node === undefined

const kindOf = ({ method }: Call<unknown>): Kind => (method === 'GET' ? 'read' : 'write')
