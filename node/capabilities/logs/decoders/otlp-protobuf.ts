// Decodes an ExportLogsServiceRequest in protobuf (opentelemetry/proto/logs/v1/logs.proto).

import { WireType } from '@bufbuild/protobuf/wire'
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
import {
  type Attributes,
  doubleJson,
  FIELD_LEVEL,
  Items,
  NO_ATTRIBUTES,
  type ValueLimits,
} from '../values.ts'
import { END, type Fields, ProtobufReader } from './protobuf-reader.ts'

const { Varint, Bit64, LengthDelimited: Sized } = WireType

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

export const decodeOtlpProtobuf: Decode = (body, decoding) => {
  const reader = new ProtobufReader(body, decoding.limits)
  return reader.whole('OTLP logs', (end) => new ProtobufDecoder(reader, decoding).request(end))
}

class ProtobufDecoder {
  readonly #in: ProtobufReader
  readonly #limits: ValueLimits
  readonly #count: Decoding['count']

  constructor(reader: ProtobufReader, { limits, count }: Decoding) {
    this.#in = reader
    this.#limits = limits
    this.#count = count
  }

  request(end: number): ResourceLogs[] {
    const all: ResourceLogs[] = []
    while (this.#in.next(LIST, end) !== END) {
      const logs = this.#resourceLogs(this.#in.end())
      if (logs.scopes.length === 0) continue
      this.#count(logs.resource)
      all.push(logs)
    }
    return all
  }

  #resourceLogs(end: number): ResourceLogs {
    const logs: ResourceLogs = { resource: NO_RESOURCE, scopes: [] }
    for (let field = this.#in.next(PAIR, end); field !== END; field = this.#in.next(PAIR, end)) {
      if (field === 1) {
        logs.resource = this.#in.orUnfit((end) => resourceOf(this.#keyValues(end, FIELD_LEVEL)))
        continue
      }
      const scoped = this.#scopeLogs(this.#in.end())
      if (scoped.records.length === 0) continue
      this.#count(scoped.scope)
      logs.scopes.push(scoped)
    }
    return logs
  }

  #scopeLogs(end: number): ScopeLogs {
    const logs: ScopeLogs = { scope: emptyScope(), records: [] }
    for (let field = this.#in.next(PAIR, end); field !== END; field = this.#in.next(PAIR, end)) {
      if (field === 1) {
        logs.scope = this.#in.orUnfit((end) => this.#scope(end))
        continue
      }
      const record = this.#in.orUnfit((end) => this.#record(end))
      this.#count(record)
      logs.records.push(record)
    }
    return logs
  }

  #scope(end: number): Scope {
    const scope = emptyScope()
    let attributes: Attributes | undefined
    for (let field = this.#in.next(SCOPE, end); field !== END; field = this.#in.next(SCOPE, end)) {
      if (field === 1) scope.name = this.#in.text()
      else if (field === 2) scope.version = this.#in.text()
      else {
        attributes ??= this.#limits.newAttributes()
        this.#keyValue(attributes, FIELD_LEVEL + 1)
      }
    }
    if (attributes !== undefined) scope.attributes = attributes.json
    return scope
  }

  #record(end: number): LogRecord {
    const { wire } = this.#in
    const record = new LogRecord()
    let attributes: Attributes | undefined
    for (
      let field = this.#in.next(RECORD, end);
      field !== END;
      field = this.#in.next(RECORD, end)
    ) {
      if (field === 1) record.timeNs = BigInt(wire.fixed64())
      else if (field === 2) record.severityNumber = wire.int32()
      else if (field === 3) record.severityText = this.#in.text()
      else if (field === 5) record.body = this.#value(this.#in.end(), FIELD_LEVEL, record)
      else if (field === 6) {
        attributes ??= this.#limits.newAttributes()
        this.#keyValue(attributes, FIELD_LEVEL)
      } else if (field === 9) record.traceId = this.#in.text('hex')
      else if (field === 10) record.spanId = this.#in.text('hex')
      else if (field === 11) record.observedTimeNs = BigInt(wire.fixed64())
      else record.eventName = this.#in.text()
    }
    if (attributes !== undefined) record.setAttributes(attributes)
    return record
  }

  /** `record`: the one whose body this is. */
  #value(end: number, level: number, record?: LogRecord): string {
    const { wire } = this.#in
    let json = 'null'
    for (
      let kind = this.#in.next(ANY_VALUE, end);
      kind !== END;
      kind = this.#in.next(ANY_VALUE, end)
    ) {
      if (record !== undefined) record.hasBytes = kind === 7
      if (kind === 1) json = this.#in.quoted()
      else if (kind === 2) json = String(wire.bool())
      else if (kind === 3) json = this.#limits.integer(String(wire.int64()))
      else if (kind === 4) json = doubleJson(wire.double())
      else if (kind === 5) json = this.#array(this.#in.end(), level)
      else if (kind === 6) json = this.#keyValues(this.#in.end(), level).json
      else json = `"${this.#in.text('base64')}"`
    }
    return json
  }

  #array(end: number, level: number): string {
    this.#limits.enter(level)
    const items = new Items()
    while (this.#in.next(LIST, end) !== END) {
      this.#limits.append(items, this.#value(this.#in.end(), level + 1))
    }
    return items.json
  }

  #keyValues(end: number, level: number): Attributes {
    this.#limits.enter(level)
    if (this.#in.wire.pos === end) return NO_ATTRIBUTES
    const attributes = this.#limits.newAttributes()
    while (this.#in.next(LIST, end) !== END) this.#keyValue(attributes, level)
    return attributes
  }

  #keyValue(into: Attributes, level: number): void {
    const end = this.#in.end()
    let key = '""'
    let value = 'null'
    for (let field = this.#in.next(PAIR, end); field !== END; field = this.#in.next(PAIR, end)) {
      if (field === 1) key = this.#in.quoted()
      else value = this.#value(this.#in.end(), level + 1)
    }
    this.#limits.set(into, key, value)
  }
}
