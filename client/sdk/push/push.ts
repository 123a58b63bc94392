// Delivers the messages of a group to an HTTP endpoint: a worker whose handler sends one webhook.
//
// Retries, order and dead letters are the queue's. A message uses up a try only if it was sent: one
// that waits at the breaker keeps its lease, and is released after PUSH_HOLD_MS_MAX or when the worker ends.

import { sha256 } from '@noble/hashes/sha2.js'
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js'
import {
  PUSH_HOLD_MS_MAX,
  PUSH_PAUSE_SECONDS_MAX,
  PUSH_RESPONSE_MS_MAX,
  PUSH_RETRY_SECONDS_DEFAULT,
  PUSH_TRIES_DEFAULT,
} from '../../contract/api/push.ts'
import { type Message, VISIBILITY_SECONDS_MAX } from '../../contract/api/queue.ts'
import { CHECKPOINTS_LEVEL, topicLevels } from '../../contract/api/topic.ts'
import { guarded } from '../base/guarded.ts'
import { checked } from '../base/options.ts'
import { PayloadJson } from '../base/payload.ts'
import type { Ports } from '../call/ports.ts'
import { parseRetryAfter } from '../call/retry.ts'
import { Span } from '../call/span.ts'
import { Nack } from '../work/failures.ts'
import type { JobContext } from '../work/work-options.ts'
import type { Work, Worker } from '../work/worker.ts'
import { Breaker, type Outcome } from './breaker.ts'
import { Endpoint, networkFailure, type Reply } from './endpoint.ts'
import { PUSH_OPTIONS, type PushedMessage, type PushOptions } from './push-options.ts'

/** A try has failed. The message is the reason that a dead letter shows. */
export class PushError extends Error {
  override readonly name = 'PushError'
  /** Null if no response came. */
  readonly status: number | null

  constructor(status: number | null, detail: string, options?: ErrorOptions) {
    super(detail, options)
    this.status = status
  }
}

/** Whatever parser the client has, the endpoint gets the text that was published. */
const AS_TEXT = new PayloadJson({ parsePayload: (json) => ({ json }) })
/** With these, Retry-After is about the endpoint, and not only about one message. */
const HOLDS: ReadonlySet<number> = new Set([429, 503])
const BUSY: ReadonlySet<number> = new Set([429, 502, 503, 504])
/** The endpoint works, and objects to this one message. Other 4xx are about the URL or the credentials. */
const VERDICTS: ReadonlySet<number> = new Set([400, 409, 412, 413, 422])
const TOO_MANY_REQUESTS = 429
/** After a 429. Most rate limits are per second. */
const RATE_PAUSE_SECONDS_MIN = 1
/** A wait grows by up to this share, so that messages that failed together do not return together. */
const JITTER = 0.2
const GONE = 410

const namesCheckpoints = (topic: string): boolean => topicLevels(topic)[0] === CHECKPOINTS_LEVEL

/** @internal */
export class Pusher {
  /** It also ends after a 410. */
  readonly worker: Worker
  readonly #ports: Ports
  readonly #options: PushOptions
  readonly #retrySeconds: readonly number[]
  readonly #endpoint: Endpoint
  readonly #breaker: Breaker

  constructor(ports: Ports, topic: string, given: PushOptions, start: (work: Work) => Worker) {
    const options = checked('push()', given, PUSH_OPTIONS)
    // With a default, two endpoints would each get only a part of the events.
    if (options.group === undefined)
      throw new TypeError(
        "push() needs a group for each endpoint. To continue a pusher that had none, give group: 'default'",
      )
    const { url, secret, raw, headers, fetch, onDelivered, onProbing, onError, ...ofWorker } =
      options
    this.#ports = ports
    this.#options = options
    this.#retrySeconds = options.retrySeconds ?? PUSH_RETRY_SECONDS_DEFAULT
    this.#endpoint = new Endpoint(options)
    this.#breaker = new Breaker(ports, (isProbing) =>
      guarded('onProbing', () => onProbing?.(isProbing)),
    )
    this.worker = start({
      topic,
      options: {
        maxDeliveries: PUSH_TRIES_DEFAULT,
        ...ofWorker,
        retrySeconds: this.#retrySeconds,
        ...(onError && {
          onError: (error, message) => onError(error, message && withoutPayload(message)),
        }),
      },
      handler: async (message, context) => {
        // Checkpoints are the clients' own notes, which a wildcard must not send to a customer.
        if (namesCheckpoints(message.topic) && !namesCheckpoints(topic)) return
        await this.#deliver(message, context)
      },
      payloads: AS_TEXT,
    })
  }

  async #deliver(message: Message, context: JobContext): Promise<void> {
    const id = this.#idOf(message)
    let reply = await this.#send(id, message, context)
    // Only a refusal can tell us the endpoint's rate, so the first one costs the message no try.
    const isRateLimit =
      reply.status === TOO_MANY_REQUESTS && this.#askedSeconds(reply) <= PUSH_PAUSE_SECONDS_MAX
    if (isRateLimit) reply = await this.#send(id, message, context)
    if (!isSuccess(reply)) throw this.#retry(errorOf(reply), message, this.#askedSeconds(reply))
    guarded('onDelivered', () => this.#options.onDelivered?.(withoutPayload(message)))
  }

  /** One request, when the breaker admits it. */
  async #send(id: string, message: Message, { signal: lost, isStale }: JobContext): Promise<Reply> {
    const span = new Span(this.#ports, PUSH_HOLD_MS_MAX, [lost, this.worker.stopping])
    const leave = await this.#breaker.enter(span).catch(() => {
      lost.throwIfAborted()
      throw new Nack({ mode: 'release' })
    })
    if (await isStale?.()) {
      leave('abandoned')
      throw new Nack({ mode: 'release' })
    }
    let outcome: Outcome = 'failed'
    try {
      const reply = await this.#post(id, message, lost)
      if (reply.status === GONE) throw this.#end(errorOf(reply))
      if (HOLDS.has(reply.status)) {
        const least = reply.status === TOO_MANY_REQUESTS ? RATE_PAUSE_SECONDS_MIN : 0
        this.#breaker.hold(1_000 * Math.max(least, this.#askedSeconds(reply)))
      }
      if (isSuccess(reply) || VERDICTS.has(reply.status)) outcome = 'answered'
      else if (BUSY.has(reply.status)) outcome = 'busy'
      return reply
    } finally {
      leave(outcome === 'failed' && lost.aborted ? 'abandoned' : outcome)
    }
  }

  #idOf(message: Message): string {
    if (!message.new_results) return `msg_${message.key}`
    // A name may have characters that a header or the signature does not allow.
    return `msg_${message.key}_${bytesToHex(sha256(utf8ToBytes(message.replay!)).subarray(0, 8))}`
  }

  async #post(id: string, message: Message, lost: AbortSignal): Promise<Reply> {
    const data = message.payload.json as string
    const head = JSON.stringify({ type: message.topic, timestamp: message.timestamp })
    const body = this.#options.raw ? data : `${head.slice(0, -1)},"data":${data}}`
    const span = new Span(this.#ports, undefined, [lost])
    try {
      return await span.within(PUSH_RESPONSE_MS_MAX, (signal) =>
        this.#endpoint.post({ id, body, wallMs: this.#ports.wallMs() }, signal, this.#ports),
      )
    } catch (cause) {
      lost.throwIfAborted()
      const isLate = (cause as Error | null)?.name === 'TimeoutError'
      const why = isLate
        ? `no response in ${PUSH_RESPONSE_MS_MAX / 1_000} s`
        : networkFailure(cause)
      throw this.#retry(new PushError(null, why, { cause }), message)
    }
  }

  #askedSeconds({ retryAfter }: Reply): number {
    const askedMs = parseRetryAfter(retryAfter, this.#ports.wallMs())
    return Math.min(Math.ceil(askedMs / 1_000), VISIBILITY_SECONDS_MAX)
  }

  #retry(error: PushError, { deliveries }: Message, askedSeconds = 0): Error {
    const planned = this.#retrySeconds[deliveries - 1] ?? this.#retrySeconds.at(-1)!
    // Retry-After never shortens the wait: `Retry-After: 1` would use up ten tries in ten seconds.
    const wait = Math.max(planned, askedSeconds) * (1 + JITTER * this.#ports.random())
    const delay_sec = Math.min(Math.round(wait), VISIBILITY_SECONDS_MAX)
    return new Nack({ mode: 'retry', ...(delay_sec > planned && { delay_sec }) }, error)
  }

  /** Ends the worker for a reason that is not the fault of the message. */
  #end(error: Error): Nack {
    this.worker.fail(error)
    return new Nack({ mode: 'release' })
  }
}

const isSuccess = ({ status }: Reply): boolean => status >= 200 && status <= 299

function errorOf({ status, text }: Reply): PushError {
  const hint = status >= 300 && status < 400 ? ' (redirects are not followed)' : ''
  return new PushError(status, `HTTP ${status}${hint}${text === '' ? '' : `: ${text}`}`)
}

function withoutPayload({ payload, ...rest }: Message): PushedMessage {
  return rest
}
