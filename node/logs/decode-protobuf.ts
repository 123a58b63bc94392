// Decodes an ExportLogsServiceRequest in protobuf (opentelemetry/proto/logs/v1/logs.proto).
//
// It walks the wire format itself. Decoders that are generated from the schema refuse the whole
// request for one string that is not UTF-8, or one value that is too deep.

import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'
import { SekaliError } from '../../client/errors.ts'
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
} from './decoded.ts'
import {
  Attributes,
  doubleJson,
  FIELD_LEVEL,
  Items,
  NO_ATTRIBUTES,
  quoted,
  Unfit,
  type ValueLimits,
} from './values.ts'

const { Varint, Bit64, LengthDelimited: Sized, StartGroup, EndGroup } = WireType

/** The wire types of the fields that we read, by field number. All others are skipped. */
type Fields = Readonly<Record<number, WireType>>

/** ExportLogsServiceRequest, Resource, ArrayValue and KeyValueList. */
const LIST: Fields = { 1: Sized }
/** ResourceLogs, ScopeLogs and KeyValue. */
const PAIR: Fields = { 1: Sized, 2: Sized }
const SCOPE: Fields = { 1: Sized, 2: Sized, 3: Sized }
const ANY_VALUE: Fields = { 1: Sized, 2: Varint, 3: Varint, 4: Bit64, 5: Sized, 6: Sized, 7: Sized }
const RECORD: Fields = {
  ...{ 1: Bit64, 2: Varint, 3: Sized, 5: Sized, 6: Sized },
  ...{ 9: Sized, 10: Sized, 11: Bit64, 12: Sized },
}
const END = 0
/** By byte: 1 if JSON has it as it is. */
const IS_PLAIN = Uint8Array.from({ length: 0x100 }, (_, byte) =>
  Number(byte < 0x80 && quoted(String.fromCharCode(byte)).length === 3),
)

export const decodeProtobuf: Decode = (body, decoding) =>
  new ProtobufDecoder(body, decoding).request()

class ProtobufDecoder {
  readonly #bytes: Buffer
  readonly #latin1: string
  readonly #wire: BinaryReader
  readonly #limits: ValueLimits
  readonly #count: Decoding['count']

  constructor(body: Uint8Array, { limits, count }: Decoding) {
    this.#bytes = Buffer.from(body.buffer, body.byteOffset, body.length)
    this.#latin1 = this.#bytes.toString('latin1')
    this.#wire = new BinaryReader(body)
    this.#limits = limits
    this.#count = count
  }

  request(): ResourceLogs[] {
    const all: ResourceLogs[] = []
    try {
      while (this.#next(LIST, this.#bytes.length) !== END) {
        const logs = this.#resourceLogs(this.#end())
        if (logs.scopes.length === 0) continue
        this.#count(logs.resource)
        all.push(logs)
      }
    } catch (error) {
      // BinaryReader reports bad input with these two classes, and no subclass.
      const kind = (error as object).constructor
      if (kind !== Error && kind !== RangeError) throw error
      const offset = Math.min(this.#wire.pos, this.#bytes.length)
      const fault = `at byte ${offset}: ${(error as Error).message}${hintFor(this.#bytes)}`
      throw new SekaliError('malformed_body', `the body is not OTLP logs in protobuf, ${fault}`, {
        offset,
      })
    }
    return all
  }

  #resourceLogs(end: number): ResourceLogs {
    const logs: ResourceLogs = { resource: NO_RESOURCE, scopes: [] }
    for (let field = this.#next(PAIR, end); field !== END; field = this.#next(PAIR, end)) {
      if (field === 1) {
        logs.resource = this.#orUnfit((end) => resourceOf(this.#keyValues(end, FIELD_LEVEL)))
        continue
      }
      const scoped = this.#scopeLogs(this.#end())
      if (scoped.records.length === 0) continue
      this.#count(scoped.scope)
      logs.scopes.push(scoped)
    }
    return logs
  }

  #scopeLogs(end: number): ScopeLogs {
    const logs: ScopeLogs = { scope: emptyScope(), records: [] }
    for (let field = this.#next(PAIR, end); field !== END; field = this.#next(PAIR, end)) {
      if (field === 1) {
        logs.scope = this.#orUnfit((end) => this.#scope(end))
        continue
      }
      const record = this.#orUnfit((end) => this.#record(end))
      this.#count(record)
      logs.records.push(record)
    }
    return logs
  }

  #scope(end: number): Scope {
    const scope = emptyScope()
    let attributes: Attributes | undefined
    for (let field = this.#next(SCOPE, end); field !== END; field = this.#next(SCOPE, end)) {
      if (field === 1) scope.name = this.#text()
      else if (field === 2) scope.version = this.#text()
      else {
        attributes ??= new Attributes()
        this.#keyValue(attributes, FIELD_LEVEL + 1)
      }
    }
    if (attributes !== undefined) scope.attributes = attributes.json
    return scope
  }

  #record(end: number): LogRecord {
    const wire = this.#wire
    const record = new LogRecord()
    let attributes: Attributes | undefined
    for (let field = this.#next(RECORD, end); field !== END; field = this.#next(RECORD, end)) {
      if (field === 1) record.timeNs = BigInt(wire.fixed64())
      else if (field === 2) record.severityNumber = wire.int32()
      else if (field === 3) record.severityText = this.#text()
      else if (field === 5) record.body = this.#value(this.#end(), FIELD_LEVEL)
      else if (field === 6) {
        attributes ??= new Attributes()
        this.#keyValue(attributes, FIELD_LEVEL)
      } else if (field === 9) record.traceId = this.#text('hex')
      else if (field === 10) record.spanId = this.#text('hex')
      else if (field === 11) record.observedTimeNs = BigInt(wire.fixed64())
      else record.eventName = this.#text()
    }
    if (attributes !== undefined) record.setAttributes(attributes)
    return record
  }

  #value(end: number, level: number): string {
    const wire = this.#wire
    let json = 'null'
    for (let kind = this.#next(ANY_VALUE, end); kind !== END; kind = this.#next(ANY_VALUE, end)) {
      if (kind === 1) json = this.#quoted()
      else if (kind === 2) json = String(wire.bool())
      else if (kind === 3) json = this.#limits.integer(String(wire.int64()))
      else if (kind === 4) json = doubleJson(wire.double())
      else if (kind === 5) json = this.#array(this.#end(), level)
      else if (kind === 6) json = this.#keyValues(this.#end(), level).json
      else json = `"${this.#text('base64')}"`
    }
    return json
  }

  #array(end: number, level: number): string {
    this.#limits.enter(level)
    const items = new Items()
    while (this.#next(LIST, end) !== END) {
      this.#limits.append(items, this.#value(this.#end(), level + 1))
    }
    return items.json
  }

  #keyValues(end: number, level: number): Attributes {
    this.#limits.enter(level)
    if (this.#wire.pos === end) return NO_ATTRIBUTES
    const attributes = new Attributes()
    while (this.#next(LIST, end) !== END) this.#keyValue(attributes, level)
    return attributes
  }

  #keyValue(into: Attributes, level: number): void {
    const end = this.#end()
    let key = '""'
    let value = 'null'
    for (let field = this.#next(PAIR, end); field !== END; field = this.#next(PAIR, end)) {
      if (field === 1) key = this.#quoted()
      else value = this.#value(this.#end(), level + 1)
    }
    this.#limits.set(into, key, value)
  }

  /** Reads one embedded message, or skips the rest of it. */
  #orUnfit<Message>(read: (end: number) => Message): Message | Unfit {
    const end = this.#end()
    try {
      return read(end)
    } catch (error) {
      if (!(error instanceof Unfit)) throw error
      this.#wire.pos = end
      return error
    }
  }

  /** The number of the next field that `fields` has, in the message that ends at `end`. */
  #next(fields: Fields, end: number): number {
    const wire = this.#wire
    while (wire.pos < end) {
      const [field, type] = wire.tag()
      const expected = fields[field]
      if (type === expected) return field
      // OTLP has no groups, and skipping them is recursive.
      if (expected !== undefined || type === StartGroup || type === EndGroup) {
        throw new RangeError(`field ${field} has the wire type ${type}`)
      }
      wire.skip(type)
    }
    if (wire.pos > end) throw new RangeError('a field is longer than its message')
    return END
  }

  /** Reads the length of a field, and returns where the field ends. */
  #end(): number {
    const length = this.#wire.uint32()
    const end = this.#wire.pos + length
    if (end > this.#bytes.length) throw new RangeError('the body ends within a field')
    return end
  }

  /** A string as JSON. Most are short ASCII, and a slice of `#latin1` saves a native call. */
  #quoted(): string {
    const wire = this.#wire
    const start = wire.pos + 1
    const length = this.#bytes[wire.pos]!
    if (length < 0x80) {
      const end = start + length
      let at = start
      while (at < end && IS_PLAIN[this.#bytes[at]!] === 1) at++
      if (at === end) {
        wire.pos = end
        return `"${this.#latin1.slice(start, end)}"`
      }
    }
    return quoted(this.#text())
  }

  /** Bytes that are not UTF-8 become U+FFFD. */
  #text(encoding: 'utf8' | 'hex' | 'base64' = 'utf8'): string {
    const end = this.#end()
    const text = this.#bytes.toString(encoding, this.#wire.pos, end)
    this.#wire.pos = end
    return this.#limits.fitting(text)
  }
}

function hintFor(body: Buffer): string {
  if (body[0] === 0x1f && body[1] === 0x8b) return '; for gzip, add `content-encoding: gzip`'
  return body[0] === 0x7b ? '; for JSON, send `content-type: application/json`' : ''
}
