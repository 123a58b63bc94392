// Turns the body of a request with logs into batches of events, each small enough for one log entry.
//
// Every event repeats its resource, so a small body can unfold into many bytes. They are
// estimated before any is copied, so such a body is refused quickly.

import type { RequestLimits } from '../../../client/contract/api/limits.ts'
import type { Dedup } from '../../../client/contract/api/logs.ts'
import { TimeReader } from '../../../client/contract/logs/log-time.ts'
import { TimeZone } from '../../../client/contract/logs/time-zone.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { Reader } from '../../front/admission/reading.ts'
import { BatchWriter } from '../../front/ingest/batch-writer.ts'
import {
  type Decoding,
  type FieldNames,
  LogRecord,
  type ResourceLogs,
  type StreamedLogs,
} from './decoded.ts'
import { decodeJsonLines, decodeLines } from './decoders/lines.ts'
import { decodeLokiJson, decodeLokiProtobuf } from './decoders/loki.ts'
import { decodeOtlpJson } from './decoders/otlp-json.ts'
import { decodeOtlpProtobuf } from './decoders/otlp-protobuf.ts'
import { EventMaker } from './event-maker.ts'
import { headOf, levelNamed } from './identity-levels.ts'
import { readingOfBody } from './reading.ts'
import { RecordIds } from './record-ids.ts'
import { unsnappy } from './snappy.ts'
import { quoted, Unfit, ValueLimits } from './values.ts'

/** A batch ends before it exceeds this size, unless it has only one event. */
const BATCH_BYTES_TARGET = 256 * 1024
/** No event takes less beside its body, attributes and resource. Records that are rejected count as much. */
const EVENT_BYTES_MIN = 80
/** Without a uid, the id is a hash and a number (record-ids.ts), and so at least this much longer. */
const MADE_ID_BYTES_MIN = 33
/** What ids, names, severity and trace usually add to that. */
const USUAL_REST_BYTES = 256
/** An event takes this much more as JSON than in the log. With it, POST /publish takes it, too. */
const JSON_OVERHEAD_BYTES = 36
/** Each takes about 500 bytes while the request is decoded, and can be sent in ten. */
const LOGS_SCOPES_MAX = 100_000
/** From protobuf to JSON, as with bytes in base64. */
const USUAL_GROWTH_MAX = 1.5

const DECODERS = {
  'otlp-protobuf': decodeOtlpProtobuf,
  'otlp-json': decodeOtlpJson,
  'loki-snappy': decodeLokiProtobuf,
  'loki-json': decodeLokiJson,
  'json-lines': decodeJsonLines,
  lines: decodeLines,
}

export type Format = keyof typeof DECODERS

/** The parameters of the request. */
export interface Settings extends FieldNames {
  readonly topic?: string | undefined
  readonly dedup?: Dedup | undefined
  readonly zone?: string | undefined
  /** Loki's header X-Scope-OrgID. */
  readonly tenant?: string | undefined
}

export interface LogsOptions extends Settings {
  readonly limits: Omit<RequestLimits, 'jsonDepthMax'>
  readonly receivedAtMs: number
  readonly format: Format
  /** For all events together, in the log. */
  readonly unfoldedBytesMax: number
  /** A refusal only moves the body to another thread, so it may rest on a guess. */
  readonly isTrial?: boolean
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
function readLogs(sent: Uint8Array, options: LogsOptions): ReadLogs {
  const { format, zone, dedup, receivedAtMs, unfoldedBytesMax } = options
  const body = format === 'loki-snappy' ? unsnappy(sent) : sent
  const limits = new ValueLimits(options.limits.eventBytesMax)
  const clock = { zone: new TimeZone(zone ?? 'UTC'), nowMs: () => receivedAtMs }
  const decoding = {
    ...{ limits, names: options, count: counter(unfoldedBytesMax, body.length) },
    times: new TimeReader({ ...clock, isZoneGuessed: zone === undefined }),
    idTimes: new TimeReader({ ...clock, forIds: { headOf, levelNamed } }),
    hasTimeInIds: dedup === 'line',
  }
  return new Batcher(new RecordIds(body, dedup), options, decoding).batch(
    DECODERS[format](body, decoding),
    body.length,
  )
}

/**
 * A lower bound, which ends the decoding of millions of empty records early. Text that has grown by
 * escapes or empty values counts twice: until the last event is written, it is held in UTF-16, too.
 */
function counter(bytesMax: number, bodyBytes: number): Decoding['count'] {
  let [bytes, text, scopes] = [0, 0, 0]
  return (part) => {
    const least = leastBytesOf(part)
    bytes += least + addedBytesOf(part)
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
  readonly #decoding: Decoding
  readonly #tenant: string
  readonly #ids: RecordIds
  /** Of the record in the request, over all resources and scopes. */
  #index = 0
  #bytes = 0

  constructor(ids: RecordIds, options: LogsOptions, decoding: Decoding) {
    this.#options = options
    this.#decoding = decoding
    this.#tenant = options.tenant ? `,"tenant":${quoted(options.tenant)}` : ''
    this.#ids = ids
  }

  batch(decoded: readonly ResourceLogs[] | StreamedLogs, bodyBytes: number): ReadLogs {
    const { topic = null, receivedAtMs } = this.#options
    const isStreamed = 'parts' in decoded
    const writer = new BatchWriter(
      isStreamed ? this.#guess(decoded, bodyBytes) : this.#estimate(decoded),
    )
    const arrival = new Date(receivedAtMs).toISOString()
    let { isCanonical } = this.#decoding.limits
    for (const { resource, scopes } of isStreamed ? decoded.parts : decoded) {
      if (isStreamed) isCanonical = this.#decoding.limits.isCanonical
      const maker = resource instanceof Unfit ? resource : new EventMaker(resource, topic, arrival)
      for (const { scope, records } of scopes) {
        if (maker instanceof Unfit) this.#reject(maker, records.length)
        else if (scope instanceof Unfit) this.#reject(scope, records.length)
        else {
          maker.setScope(scope)
          for (const record of records) {
            if (record instanceof Unfit) this.#reject(record)
            else this.#append(writer, maker, record, isCanonical)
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
        const shared = leastBytesOf(resource) + leastBytesOf(scope) + this.#tenant.length
        for (const record of records) bytes += leastBytesOf(record) + addedBytesOf(record) + shared
        count += records.length
      }
    }
    if (bytes > unfoldedBytesMax) throw unfoldsTooFar(unfoldedBytesMax)
    return this.#likelyBytes(bytes, count)
  }

  #guess({ likelyRecords }: StreamedLogs, bodyBytes: number): number {
    const least = EVENT_BYTES_MIN + MADE_ID_BYTES_MIN + this.#tenant.length
    const bytes = Math.ceil(USUAL_GROWTH_MAX * bodyBytes) + likelyRecords * least
    const { isTrial, unfoldedBytesMax } = this.#options
    if (isTrial && bytes > unfoldedBytesMax) throw unfoldsTooFar(unfoldedBytesMax)
    return this.#likelyBytes(bytes, likelyRecords)
  }

  #likelyBytes(bytes: number, count: number): number {
    const { unfoldedBytesMax, limits } = this.#options
    // The writer wants room for three times the next event. Pages that stay empty take no memory.
    const spare = Math.min(bytes, 3 * limits.eventBytesMax)
    return (
      Math.min(unfoldedBytesMax, bytes + count * USUAL_REST_BYTES) +
      (bytes > BATCH_BYTES_TARGET ? spare : 0)
    )
  }

  #append(writer: BatchWriter, maker: EventMaker, record: LogRecord, isCanonical: boolean): void {
    const { unfoldedBytesMax, limits } = this.#options
    const reading = record.reading ?? readingOfBody(record, this.#decoding)
    const event = maker.make(record, reading, isCanonical)
    const id = this.#ids.of(record, this.#index, event.payload)
    const bytesMax = limits.eventBytesMax - JSON_OVERHEAD_BYTES
    const size = writer.append(event, id, bytesMax, (reading?.decoded ?? '') + this.#tenant)
    if (size === 0) {
      this.#reject(this.#decoding.limits.tooLarge)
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

function addedBytesOf(part: object): number {
  if (!(part instanceof LogRecord)) return 0
  return (part.reading?.decoded.length ?? 0) + (part.uid === '' ? MADE_ID_BYTES_MIN : 0)
}

const unfoldsTooFar = (value: number): SekaliError =>
  new SekaliError(
    'batch_too_large',
    `these records take more than ${value} bytes as events, each with its resource; send smaller batches`,
    { limit: { name: 'logsUnfoldedBytesMax', value } },
  )
