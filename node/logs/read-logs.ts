// Turns the body of POST /v1/logs into batches of events, each small enough for one log entry.
//
// Every event repeats its resource, so a small body can unfold into many bytes. They are
// estimated before any is copied, so such a body is refused quickly.

import { hash, randomBytes } from 'node:crypto'
import type { RequestLimits } from '../../client/contract/limits.ts'
import { SekaliError } from '../../client/errors.ts'
import type { Reader } from '../admission/reading.ts'
import { BatchWriter } from '../events/index.ts'
import { decodeJson } from './decode-json.ts'
import { decodeProtobuf } from './decode-protobuf.ts'
import { type Decoding, LogRecord, type ResourceLogs } from './decoded.ts'
import { EventMaker, idOfUid } from './event-maker.ts'
import { Unfit, ValueLimits } from './values.ts'

/** A batch ends before it exceeds this size, unless it has only one event. */
const BATCH_BYTES_TARGET = 256 * 1024
/** No event takes less beside its body, attributes and resource. Records that are rejected count as much. */
const EVENT_BYTES_MIN = 80
/** What ids, names, severity and trace usually add to that. */
const USUAL_REST_BYTES = 256
/** An event takes this much more as JSON than in the log. With it, POST /publish takes it, too. */
const JSON_OVERHEAD_BYTES = 36
/** Each takes about 500 bytes while the request is decoded, and can be sent in ten. */
const LOGS_SCOPES_MAX = 100_000
/** From protobuf to JSON, as with bytes in base64. */
const USUAL_GROWTH_MAX = 1.5
const ID_BYTES = 16

export type Encoding = 'protobuf' | 'json'

export interface LogsOptions {
  readonly limits: Omit<RequestLimits, 'jsonDepthMax'>
  readonly receivedAtMs: number
  readonly encoding: Encoding
  readonly topic: string | null
  readonly deduplicates: boolean
  /** For all events together, in the log. */
  readonly unfoldedBytesMax: number
}

export interface Rejected {
  count: number
  /** For the first of them. */
  reason: string
}

export interface ReadLogs {
  /** The batches, one after the other: a single buffer moves between threads without a copy. */
  readonly bytes: Uint8Array
  readonly batches: readonly { readonly count: number; readonly size: number }[]
  readonly rejected: Rejected
}

export const LOGS_READER: Reader<LogsOptions, ReadLogs> = {
  module: import.meta.url,
  name: 'LOGS_READER',
  read: readLogs,
}

/** Throws `batch_too_large` if the events exceed `unfoldedBytesMax`. */
function readLogs(body: Uint8Array, options: LogsOptions): ReadLogs {
  const limits = new ValueLimits(options.limits.eventBytesMax)
  const decode = options.encoding === 'json' ? decodeJson : decodeProtobuf
  const decoded = decode(body, { limits, count: counter(options.unfoldedBytesMax, body.length) })
  return new Batcher(body, options, limits).batch(decoded)
}

/**
 * A lower bound, which ends the decoding of millions of empty records early. Text that has grown by
 * escapes or empty values counts twice: until the last event is written, it is held in UTF-16, too.
 */
function counter(bytesMax: number, bodyBytes: number): Decoding['count'] {
  let [bytes, text, scopes] = [0, 0, 0]
  return (part) => {
    const least = leastBytesOf(part)
    bytes += least
    text += Math.max(0, least - EVENT_BYTES_MIN)
    if (bytes > bytesMax || (text > USUAL_GROWTH_MAX * bodyBytes && 2 * text > bytesMax))
      throw unfoldsTooFar(bytesMax)
    if ('name' in part && ++scopes > LOGS_SCOPES_MAX) {
      const detail = `these records have more than ${LOGS_SCOPES_MAX} scopes; send smaller batches`
      const limit = { name: 'logsScopesMax', value: LOGS_SCOPES_MAX }
      throw new SekaliError('batch_too_large', detail, { limit })
    }
  }
}

class Batcher {
  readonly #batches: { count: number; size: number }[] = []
  readonly #rejected: Rejected = { count: 0, reason: '' }
  readonly #options: LogsOptions
  readonly #values: ValueLimits
  readonly #requestId: string
  #randomId: string | null = null
  /** Of the record in the request, over all resources and scopes. */
  #index = 0
  #bytes = 0

  constructor(body: Uint8Array, options: LogsOptions, values: ValueLimits) {
    this.#options = options
    this.#values = values
    this.#requestId = hash('sha256', body).slice(0, 2 * ID_BYTES)
  }

  batch(decoded: readonly ResourceLogs[]): ReadLogs {
    const { limits, topic, receivedAtMs } = this.#options
    const { isCanonical } = this.#values
    const writer = new BatchWriter(this.#estimate(decoded))
    const arrival = new Date(receivedAtMs).toISOString()
    const bytesMax = limits.eventBytesMax - JSON_OVERHEAD_BYTES
    for (const { resource, scopes } of decoded) {
      const maker = resource instanceof Unfit ? resource : new EventMaker(resource, topic, arrival)
      for (const { scope, records } of scopes) {
        if (maker instanceof Unfit) this.#reject(maker, records.length)
        else if (scope instanceof Unfit) this.#reject(scope, records.length)
        else {
          maker.setScope(scope)
          for (const record of records) {
            if (record instanceof Unfit) this.#reject(record)
            else
              this.#note(
                writer.append(maker.make(record, this.#idOf(record), isCanonical), bytesMax),
              )
          }
        }
      }
    }
    return { bytes: writer.bytes, batches: this.#batches, rejected: this.#rejected }
  }

  /** Refuses by a lower bound, and returns a likely size. Events that prove too large cost as much work, so they count. */
  #estimate(decoded: readonly ResourceLogs[]): number {
    const { unfoldedBytesMax } = this.#options
    let bytes = 0
    let count = 0
    for (const { resource, scopes } of decoded) {
      for (const { scope, records } of scopes) {
        if (resource instanceof Unfit || scope instanceof Unfit) continue
        const shared = leastBytesOf(resource) + leastBytesOf(scope)
        for (const record of records) bytes += leastBytesOf(record) + shared
        count += records.length
      }
    }
    if (bytes > unfoldedBytesMax) throw unfoldsTooFar(unfoldedBytesMax)
    // The writer wants room for three times the next event. Pages that stay empty take no memory.
    const spare = Math.min(bytes, 3 * this.#options.limits.eventBytesMax)
    return (
      Math.min(unfoldedBytesMax, bytes + count * USUAL_REST_BYTES) +
      (bytes > BATCH_BYTES_TARGET ? spare : 0)
    )
  }

  /**
   * A retry has the same bytes, while equal lines differ in their index. Without any time, two
   * requests can be equal without being a retry.
   */
  #idOf({ uid, timeNs, observedTimeNs }: LogRecord): string {
    const { deduplicates } = this.#options
    if (deduplicates && uid !== '') return idOfUid(uid)
    if (deduplicates && (timeNs !== 0n || observedTimeNs !== 0n))
      return `${this.#requestId}-${this.#index}`
    this.#randomId ??= randomBytes(ID_BYTES).toString('hex')
    return `${this.#randomId}-${this.#index}`
  }

  /** `size`: of the event that was just written, or 0 if it was too large. */
  #note(size: number): void {
    const { unfoldedBytesMax, limits } = this.#options
    if (size === 0) {
      this.#reject(this.#values.tooLarge)
      return
    }
    this.#index += 1
    this.#bytes += size
    if (this.#bytes > unfoldedBytesMax) throw unfoldsTooFar(unfoldedBytesMax)
    const last = this.#batches.at(-1)
    const sizeMax = Math.min(BATCH_BYTES_TARGET, limits.bodyBytesMax)
    if (last === undefined || last.count === limits.batchEventsMax || last.size + size > sizeMax) {
      this.#batches.push({ count: 1, size })
    } else {
      last.count += 1
      last.size += size
    }
  }

  #reject({ reason }: Unfit, count = 1): void {
    this.#rejected.reason ||= `record ${this.#index} ${reason}`
    this.#rejected.count += count
    this.#index += count
  }
}

function leastBytesOf(part: Parameters<Decoding['count']>[0]): number {
  if (part instanceof Unfit) return EVENT_BYTES_MIN
  if (part instanceof LogRecord) return EVENT_BYTES_MIN + part.body.length + part.attributes.length
  return part.attributes.length + ('name' in part ? part.name.length + part.version.length : 0)
}

const unfoldsTooFar = (value: number): SekaliError =>
  new SekaliError(
    'batch_too_large',
    `these records take more than ${value} bytes as events, each with its resource; send smaller batches`,
    { limit: { name: 'logsUnfoldedBytesMax', value } },
  )
