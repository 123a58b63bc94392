// The results of messages: what a handler returns becomes events with stable ids, `GROUP/KEY/N`. So a
// message that is worked on twice has its results once. A replay with `new_results` adds `@NAME`.
//
// Two shards cannot store something in one step. Results that belong to another shard are published
// here, before the ack; the others go with the ack.

import { sha256 } from '@noble/hashes/sha2.js'
import { bytesToHex } from '@noble/hashes/utils.js'
import type { ErrorCode } from '../../contract/api/error-codes.ts'
import { nameFault } from '../../contract/api/topic.ts'
import { isObject } from '../../contract/is-object.ts'
import { SekaliError } from '../../errors.ts'
import { type EncodedEvent, type EventInput, encodeEvent, isEventField } from '../base/encode.ts'
import type { Published } from '../base/outcome.ts'
import type { Connection } from '../call/connection.ts'
import type { Span } from '../call/span.ts'
import type { Job } from './work-options.ts'

/**
 * A result of a handler is not stored.
 *
 * - `result_refused`: no retry can store it, so the message is dead at once.
 * - `result_conflict`: another event has its id. The message is done.
 */
export class ResultError extends Error {
  override readonly name = 'ResultError'
  readonly code: 'result_refused' | 'result_conflict'

  constructor(code: ResultError['code'], detail: string, options?: ErrorOptions) {
    super(detail, options)
    this.code = code
  }
}

export interface Result {
  readonly message: Job
  /** As the handler has returned it. */
  readonly given: EventInput
  readonly encoded: EncodedEvent
}

/** How a worker of one shard reaches the others. */
export interface OtherShards {
  /** False for a topic of the worker's own shard. */
  has(topic: string, span: Span): Promise<boolean>
  publish(events: readonly EventInput[], span: Span): Promise<readonly Published[]>
}

export interface PreparedResults {
  /** For the ack. */
  readonly here: readonly Result[]
  /** Results of other shards that were dropped, because another event has their id. */
  readonly conflicts: readonly Result[]
}

export class ResultWriter {
  readonly #connection: Connection
  readonly #group: string
  readonly #shards: OtherShards | null

  constructor(connection: Connection, group: string, shards: OtherShards | null) {
    this.#connection = connection
    this.#group = group
    this.#shards = shards
  }

  /** Throws a ResultError if the handler has returned something that cannot be stored. */
  encode(message: Job, returned: unknown): Result[] {
    if (returned === undefined) return []
    return [returned].flat().flatMap((given, place) => {
      if (given === undefined || given === null) return []
      try {
        if (!isObject(given)) throw new TypeError('it is not an object')
        const id = this.#keyId(message, place)
        const event = given as object as EventInput
        const { payloads } = this.#connection
        const encoded = encodeEvent({ event_id: id, ...event }, place, () => id, payloads)
        return [{ message, given: event, encoded }]
      } catch (cause) {
        throw notAnEvent(given, cause)
      }
    })
  }

  /** Publishes the results of other shards. Safe to repeat. */
  async prepare(results: readonly Result[], span: Span): Promise<PreparedResults> {
    const here: Result[] = []
    const elsewhere: Result[] = []
    for (const result of results) {
      if (await this.#shards?.has(result.encoded.topic, span)) elsewhere.push(result)
      else here.push(result)
    }
    if (elsewhere.length === 0) return { here, conflicts: [] }
    const events = elsewhere.map(({ given, encoded }) => ({ event_id: encoded.eventId, ...given }))
    const outcomes = await this.#shards!.publish(events, span)
    return { here, conflicts: elsewhere.filter((_, place) => outcomes[place]!.conflict) }
  }

  #keyId(message: Job, place: number): string {
    const suffix = message.new_results ? `@${message.replay}` : ''
    const rest = `/${message.key}/${place}${suffix}`
    if (nameFault(this.#group + rest) === null) return this.#group + rest
    return bytesToHex(sha256(new TextEncoder().encode(this.#group))) + rest // The name is too long.
  }
}

/** Refusals that are about the results themselves, and so come again at each try. */
const REFUSALS: ReadonlySet<ErrorCode> = new Set([
  ...(['invalid_event', 'invalid_request', 'malformed_json', 'forbidden', 'other_shard'] as const),
  ...(['event_too_large', 'batch_too_large', 'body_too_large'] as const),
])

/** Null if a later try may store the results. */
export function refusalOf(error: unknown): ResultError | null {
  return error instanceof SekaliError && REFUSALS.has(error.code) ? refused(error) : null
}

export function conflictOf({ message, given, encoded: { topic, eventId } }: Result): ResultError {
  const detail = `the result ${eventId} is not stored: ${topic} has an event with this id and other content`
  if (message.replay === undefined) return new ResultError('result_conflict', detail)
  const remedy =
    'event_id' in given ? 'give it another event_id' : 'replay under a new name, with newResults'
  const hint = `To store the correction of the replay ${message.replay}, ${remedy}`
  return new ResultError('result_conflict', `${detail}. ${hint}`)
}

function refused(cause: unknown): ResultError {
  const why = cause instanceof Error ? cause.message : String(cause)
  return new ResultError('result_refused', `the result cannot be stored: ${why}`, { cause })
}

/** Names no values: the text becomes the reason of a dead message. */
function notAnEvent(given: unknown, cause: unknown): ResultError {
  if (isObject(given) && 'topic' in given && Object.keys(given).every(isEventField))
    return refused(cause)
  const detail = `the function returned ${described(given)}, which is not an event; return nothing if there is no result`
  return new ResultError('result_refused', detail, { cause })
}

const FIELDS_SHOWN = 5

function described(value: unknown): string {
  if (typeof value !== 'object') return `a ${typeof value}`
  const kind = value!.constructor?.name ?? 'Object'
  if (kind !== 'Object') return `an object of the class ${kind}`
  return `{ ${Object.keys(value!).slice(0, FIELDS_SHOWN).join(', ')} }`
}
