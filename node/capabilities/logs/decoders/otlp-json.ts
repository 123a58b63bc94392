// Decodes an ExportLogsServiceRequest in OTLP's JSON: protobuf's JSON mapping, but with trace and
// span ids in hex. Like the Collector, it also takes field names in snake_case and names of enums.

import { SekaliError } from '../../../../client/errors.ts'
import {
  type Decode,
  type Decoding,
  emptyScope,
  LogRecord,
  NO_RESOURCE,
  type ResourceLogs,
  resourceOf,
  type Scope,
  type ScopeLogs,
} from '../decoded.ts'
import { SEVERITY_NAMES } from '../severity.ts'
import {
  type Attributes,
  doubleJson,
  FIELD_LEVEL,
  Items,
  NO_ATTRIBUTES,
  quoted,
  type ValueLimits,
} from '../values.ts'
import { type JsonReader, PLAIN, readJson, USUAL } from './json-reader.ts'

const FIELD_NAME_LENGTH_MAX = 32
const INTEGER = /^-?\d{1,20}$/
const USUAL_TIME = /"(\d{19})"/y
const DOUBLE = /^(?:-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?|NaN|-?Infinity)$/

/** A string, a short integer or a boolean, as exporters write them. One match is faster than ten tokens. */
const USUAL_KEY_VALUE = new RegExp(
  String.raw`\{"key":(${PLAIN}),"value":\{"(?:stringValue":(${PLAIN})|` +
    String.raw`intValue":("?)(0|-?[1-9]\d{0,13})\3|boolValue":(true|false))\}\}`,
  'y',
)

const USUAL_TEXT = new RegExp(String.raw`\{"stringValue":(${USUAL})\}`, 'y')

export const decodeOtlpJson: Decode = (body, decoding) =>
  readJson(body, 'OTLP logs', (json) => new JsonDecoder(json, decoding).request())

class JsonDecoder {
  readonly #json: JsonReader
  readonly #limits: ValueLimits
  readonly #count: Decoding['count']

  constructor(json: JsonReader, { limits, count }: Decoding) {
    this.#json = json
    this.#limits = limits
    this.#count = count
  }

  request(): ResourceLogs[] {
    const json = this.#json
    const all: ResourceLogs[] = []
    if (json.isAtEnd) return all
    const met = { logs: false, other: false }
    for (let field = this.#first(); field !== null; field = this.#next()) {
      met[field === 'resourceLogs' ? 'logs' : 'other'] = true
      if (field !== 'resourceLogs') {
        json.skip()
        continue
      }
      for (let more = json.firstItem(); more; more = json.nextItem()) {
        const logs = this.#resourceLogs()
        if (logs.scopes.length === 0) continue
        this.#count(logs.resource)
        all.push(logs)
      }
    }
    // Unknown fields are ignored. But a 200 for traces, or for a plain event, would hide their loss.
    if (met.other && !met.logs) {
      throw new SekaliError('malformed_body', 'the body is not OTLP logs: it has no resourceLogs')
    }
    return all
  }

  #resourceLogs(): ResourceLogs {
    const logs: ResourceLogs = { resource: NO_RESOURCE, scopes: [] }
    for (let field = this.#first(); field !== null; field = this.#next()) {
      if (field === 'resource') {
        logs.resource = this.#json.orUnfit(() =>
          resourceOf(this.#wrappedKeyValues('attributes', FIELD_LEVEL)),
        )
      } else if (field === 'scopeLogs') {
        for (let more = this.#json.firstItem(); more; more = this.#json.nextItem()) {
          const scoped = this.#scopeLogs()
          if (scoped.records.length === 0) continue
          this.#count(scoped.scope)
          logs.scopes.push(scoped)
        }
      } else this.#json.skip()
    }
    return logs
  }

  #scopeLogs(): ScopeLogs {
    const logs: ScopeLogs = { scope: emptyScope(), records: [] }
    for (let field = this.#first(); field !== null; field = this.#next()) {
      if (field === 'scope') logs.scope = this.#json.orUnfit(() => this.#scope())
      else if (field === 'logRecords') {
        for (let more = this.#json.firstItem(); more; more = this.#json.nextItem()) {
          const record = this.#json.orUnfit(() => this.#record())
          this.#count(record)
          logs.records.push(record)
        }
      } else this.#json.skip()
    }
    return logs
  }

  #scope(): Scope {
    const scope = emptyScope()
    for (let field = this.#first(); field !== null; field = this.#next()) {
      if (field === 'name' || field === 'version') scope[field] = this.#text()
      else if (field === 'attributes') scope.attributes = this.#keyValues(FIELD_LEVEL + 1).json
      else this.#json.skip()
    }
    return scope
  }

  #record(): LogRecord {
    const record = new LogRecord()
    for (let field = this.#first(); field !== null; field = this.#next()) {
      if (field === 'timeUnixNano') record.timeNs = this.#time()
      else if (field === 'observedTimeUnixNano') record.observedTimeNs = this.#time()
      else if (field === 'severityNumber') record.severityNumber = this.#severityNumber()
      else if (field === 'severityText' || field === 'eventName') record[field] = this.#text()
      else if (field === 'body') record.body = this.#value(FIELD_LEVEL, record)
      else if (field === 'attributes') record.setAttributes(this.#keyValues(FIELD_LEVEL))
      else if (field === 'traceId' || field === 'spanId') record[field] = hexOf(this.#text())
      else this.#json.skip()
    }
    return record
  }

  /** `record`: the one whose body this is. */
  #value(level: number, record?: LogRecord): string {
    const usual = this.#json.take(USUAL_TEXT)?.[1]
    if (usual !== undefined) {
      if (record !== undefined) record.hasBytes = false
      if (!this.#limits.fits(usual)) this.#limits.fitting(JSON.parse(usual))
      return usual
    }
    let json = 'null'
    for (let kind = this.#first(); kind !== null; kind = this.#next()) {
      if (record !== undefined) record.hasBytes = kind === 'bytesValue'
      if (kind === 'stringValue' || kind === 'bytesValue') json = this.#json.quoted(this.#limits)
      else if (kind === 'boolValue') json = this.#scalar(/^(?:true|false)$/, 'true or false')
      else if (kind === 'intValue') json = this.#integer()
      else if (kind === 'doubleValue') json = doubleJson(Number(this.#scalar(DOUBLE, 'a number')))
      else if (kind === 'arrayValue') json = this.#array(level)
      else if (kind === 'kvlistValue') json = this.#wrappedKeyValues('values', level).json
      else this.#json.skip()
    }
    return json
  }

  #array(level: number): string {
    this.#limits.enter(level)
    const items = new Items()
    for (let field = this.#first(); field !== null; field = this.#next()) {
      if (field !== 'values') {
        this.#json.skip()
        continue
      }
      for (let more = this.#json.firstItem(); more; more = this.#json.nextItem()) {
        this.#limits.append(items, this.#value(level + 1))
      }
    }
    return items.json
  }

  #wrappedKeyValues(name: string, level: number): Attributes {
    this.#limits.enter(level)
    let attributes = NO_ATTRIBUTES
    for (let field = this.#first(); field !== null; field = this.#next()) {
      if (field === name) attributes = this.#keyValues(level)
      else this.#json.skip()
    }
    return attributes
  }

  #keyValues(level: number): Attributes {
    const attributes = this.#limits.newAttributes()
    for (let more = this.#json.firstItem(); more; more = this.#json.nextItem()) {
      const usual = this.#json.take(USUAL_KEY_VALUE)
      if (usual !== null) {
        this.#limits.set(attributes, usual[1]!, usual[2] ?? usual[4] ?? usual[5]!)
        continue
      }
      let key = ''
      let value = 'null'
      for (let field = this.#first(); field !== null; field = this.#next()) {
        if (field === 'key') key = this.#text()
        else if (field === 'value') value = this.#value(level + 1)
        else this.#json.skip()
      }
      this.#limits.set(attributes, quoted(key), value)
    }
    return attributes
  }

  /** The SDK for JavaScript sends every whole number as `intValue`, also 1e21. */
  #integer(): string {
    const text = this.#scalar(DOUBLE, 'an integer')
    return INTEGER.test(text)
      ? this.#limits.integer(String(BigInt(text)))
      : doubleJson(Number(text))
  }

  #time(): bigint {
    const usual = this.#json.take(USUAL_TIME)
    if (usual !== null) return BigInt(usual[1]!)
    const text = this.#scalar(DOUBLE, 'nanoseconds since 1970')
    const rounded = Math.round(Number(text))
    // A time that no fixed64 holds counts as absent, so that it does not cost the whole batch.
    if (!(rounded > 0 && rounded <= 2 ** 64)) return 0n
    return BigInt(INTEGER.test(text) ? text : rounded)
  }

  #severityNumber(): number {
    const text = this.#scalar(/^(?:-?\d{1,10}|SEVERITY_NUMBER_\w+)$/, 'a severity number')
    const name = text.slice('SEVERITY_NUMBER_'.length)
    return name === '' ? Number(text) : Math.max(0, SEVERITY_NAMES.indexOf(name))
  }

  #scalar(shape: RegExp, expected: string): string {
    const json = this.#json
    const start = json.at
    const text = json.scalar()
    if (shape.test(text)) return text
    json.at = start
    return json.fail(expected)
  }

  #text(): string {
    return this.#limits.fitting(this.#json.string())
  }

  #first(): string | null {
    return camelCase(this.#json.firstKey())
  }

  #next(): string | null {
    return camelCase(this.#json.nextKey())
  }
}

function camelCase(key: string | null): string | null {
  if (key === null || key.length > FIELD_NAME_LENGTH_MAX || !key.includes('_')) return key
  return key.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase())
}

/** Encoders that follow protobuf's mapping, and not OTLP's, send base64. Its padding gives it away. */
const hexOf = (id: string): string =>
  id.endsWith('=') ? Buffer.from(id, 'base64').toString('hex') : id.toLowerCase()
