// A request with logs after decoding. Every protocol is decoded into this, which is OTLP's model.
//
// It may stay in memory as a whole, so attributes are kept as JSON text: a Map takes many times as much.

import { LEVELS, type Level } from '../../../client/contract/logs/log-record.mjs'
import type { TimeReader } from '../../../client/contract/logs/log-time.ts'
import { type Attributes, NO_ATTRIBUTES, type Unfit, type ValueLimits } from './values.ts'

export interface ResourceLogs {
  resource: Resource | Unfit
  readonly scopes: ScopeLogs[]
}

export interface Resource {
  /** JSON. */
  readonly attributes: string
  readonly service: string
  readonly source: string
}

export const resourceOf = (attributes: Attributes): Resource => ({
  attributes: attributes.json,
  service: attributes.name('service.name'),
  source: attributes.name('service.instance.id') || attributes.name('host.name'),
})

export const NO_RESOURCE = resourceOf(NO_ATTRIBUTES)

export interface ScopeLogs {
  scope: Scope | Unfit
  readonly records: (LogRecord | Unfit)[]
}

export interface Scope {
  name: string
  version: string
  /** JSON. */
  attributes: string
}

/** What is stored of a record. Neither its id nor its fingerprint depends on it. */
export interface Reading {
  timeNs: bigint
  severityNumber: number
  /** JSON, like `attributes`. */
  readonly body: string
  readonly attributes: string
  /** Further members of the payload, each behind a comma. They are left out if the event has no room. */
  readonly decoded: string
}

export const severityOf = (level: Level | undefined): number =>
  level === undefined ? 0 : 4 * LEVELS.indexOf(level) + 1

const UID_KEY = '"log.record.uid"'

/** As in protobuf, 0 and '' mean that a field is not set. */
export class LogRecord {
  timeNs = 0n
  observedTimeNs = 0n
  severityNumber = 0
  severityText = ''
  eventName = ''
  /** JSON. */
  body = 'null'
  /** The body is bytes, in base64. */
  hasBytes = false
  /** JSON. */
  attributes = '{}'
  uid = ''
  /** Hex, like `spanId`. */
  traceId = ''
  spanId = ''
  /** Of a line. The body of OTLP is read only when its event is written, which saves memory. */
  reading: Reading | null = null

  /** For a record that is its own reading. */
  get decoded(): string {
    return ''
  }

  /** A reading that adds nothing is dropped. It would take a quarter of the memory of a short line. */
  setReading(reading: Reading): void {
    const addsNothing =
      reading.decoded === '' &&
      reading.timeNs === this.timeNs &&
      reading.severityNumber === this.severityNumber &&
      reading.body === this.body &&
      reading.attributes === this.attributes
    this.reading = addsNothing ? this : reading
  }

  /** `bodyKey`: that of the one which has become the body. */
  setAttributes(attributes: Attributes, bodyKey = ''): void {
    this.attributes = attributes.jsonWithout(bodyKey)
    this.setUid(bodyKey === UID_KEY ? '' : attributes.text(UID_KEY))
  }

  setLevel(level: Level | undefined): void {
    this.severityNumber = severityOf(level)
  }

  setUid(uid: string): void {
    // Every byte that is not UTF-8 has become this character, so two such uids could be one.
    this.uid = uid.includes('\ufffd') ? '' : uid
  }
}

/** The fields that the sender has named, by their paths. */
export type FieldNames = Partial<Record<'time' | 'message' | 'id' | 'service', string | undefined>>

export interface Decoding {
  readonly limits: ValueLimits
  readonly times: TimeReader
  /** For the time that identifies a record. */
  readonly idTimes: TimeReader
  /** Otherwise, an id depends only on whether its record has a time. */
  readonly hasTimeInIds: boolean
  readonly names: FieldNames
  /** Called for each part that is kept, as it is decoded. It throws to end a request that unfolds too far. */
  readonly count: (part: LogRecord | Scope | Resource | Unfit) => void
}

/** Resources and scopes without records are left out. Throws `malformed_body` or `malformed_json`. */
export type Decode = (body: Uint8Array, decoding: Decoding) => ResourceLogs[]

/** Lines of text, which are decoded as they are taken. A short one takes twenty times its bytes as a record. */
export interface StreamedLogs {
  readonly parts: Iterable<ResourceLogs>
  readonly likelyRecords: number
}

export const emptyScope = (): Scope => ({ name: '', version: '', attributes: '{}' })
