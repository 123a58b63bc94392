// Decodes a PushRequest of Loki (pkg/push/push.proto), in protobuf or JSON. The labels of a stream are
// its resource, and the structured metadata of an entry are attributes.

import { WireType } from '@bufbuild/protobuf/wire'
import { timeOfLine } from '../../../../client/contract/logs/log-line.ts'
import { unescaped } from '../../../../client/contract/logs/log-text.ts'
import { SekaliError } from '../../../../client/errors.ts'
import {
  type Decode,
  type Decoding,
  emptyScope,
  type LogRecord,
  type ResourceLogs,
} from '../decoded.ts'
import { levelAmong, lineOf, recordOf } from '../identity.ts'
import { readingOfLine, readText } from '../reading.ts'
import {
  type Attributes,
  FIELD_LEVEL,
  NO_ATTRIBUTES,
  quoted,
  Unfit,
  type ValueLimits,
} from '../values.ts'
import { type JsonReader, QUOTE, readJson } from './json-reader.ts'
import { readObject } from './plain-json.ts'
import { END, type Fields, ProtobufReader } from './protobuf-reader.ts'

const WHAT = 'a push for Loki'
/** They give the topic, which is a part of each id. So further labels count only if `?service=` names them. */
const SERVICE_LABELS = ['service_name', 'service', 'app', 'job']
const SOURCE_LABELS = ['host', 'hostname', 'instance']
const LABEL = /[{,] ?"?([^\s=,{}"]+)"?="([^"\\]*(?:\\.[^"\\]*)*)"(?=[,}])/y
/** Go writes an empty map as null, and PHP and Lua as an empty array. */
const NO_METADATA = /\s*(?:null|\[\s*\])/y
const NO_TIME = /^(?:0|null)?$/
const TIME_NS_END = 2n ** 64n
const NO_SCOPE = emptyScope()

/** Gathers the streams of one request. Their labels may come after their entries. */
class Streams {
  readonly all: ResourceLogs[] = []
  labels: Attributes | Unfit = NO_ATTRIBUTES
  #records: (LogRecord | Unfit)[] = []
  readonly #count: Decoding['count']
  readonly #serviceLabels: readonly string[]

  constructor({ count, names: { service } }: Decoding) {
    this.#serviceLabels = service === undefined ? SERVICE_LABELS : [service, ...SERVICE_LABELS]
    this.#count = count
  }

  add(record: LogRecord | Unfit): void {
    this.#count(record)
    this.#records.push(record)
  }

  endStream(): void {
    const [labels, records] = [this.labels, this.#records]
    this.labels = NO_ATTRIBUTES
    if (records.length === 0) return
    this.#records = []
    const level = labels instanceof Unfit ? undefined : levelAmong(labels)
    for (const record of level ? records : []) {
      if (record instanceof Unfit) continue
      record.setLevel(level)
      record.reading!.severityNumber = record.severityNumber
    }
    const resource = labels instanceof Unfit ? labels : resourceOf(labels, this.#serviceLabels)
    this.#count(resource)
    this.#count(NO_SCOPE)
    this.all.push({ resource, scopes: [{ scope: NO_SCOPE, records }] })
  }
}

function resourceOf(labels: Attributes, serviceLabels: readonly string[]) {
  // winston-loki without labels sends job="undefined".
  const first = (names: readonly string[]): string =>
    names.map((name) => labels.name(name)).find((value) => value && value !== 'undefined') ?? ''
  return { attributes: labels.json, service: first(serviceLabels), source: first(SOURCE_LABELS) }
}

/** Of `{a="b", c="d"}`. winston-loki escapes nothing, so a text that does not parse is kept whole, too. */
function labelsOf(text: string, limits: ValueLimits): Attributes {
  const labels = limits.newAttributes()
  let at = 0
  LABEL.lastIndex = 0
  for (let match = LABEL.exec(text); match !== null; match = LABEL.exec(text)) {
    at = LABEL.lastIndex
    limits.set(labels, quoted(match[1]!), quoted(unescaped(match[2]!)))
  }
  if (!/^\{?\}?$/.test(text.slice(at))) limits.set(labels, '"labels"', quoted(text))
  return labels
}

function entryOf(
  timeNs: bigint,
  text: string,
  metadata: Attributes | undefined,
  { limits, times }: Decoding,
) {
  const line = lineOf(text, limits)
  const read = readText(text, limits, line)
  const record = recordOf(line, { metadata })
  record.timeNs = timeNs > 0n && timeNs < TIME_NS_END ? timeNs : 0n
  const reading = readingOfLine(record, line, read, { metadata }, limits)
  reading.timeNs ||= timeOfLine(read, times)
  record.setReading(reading)
  return record
}

const { Varint, LengthDelimited: Sized } = WireType
const REQUEST: Fields = { 1: Sized }
/** A stream, and a label of the metadata. */
const PAIR: Fields = { 1: Sized, 2: Sized }
const ENTRY: Fields = { 1: Sized, 2: Sized, 3: Sized }
const TIMESTAMP: Fields = { 1: Varint, 2: Varint }

export const decodeLokiProtobuf: Decode = (body, decoding) => {
  const { limits } = decoding
  const reader = new ProtobufReader(body, limits)
  const streams = new Streams(decoding)
  return reader.whole(WHAT, (bodyEnd) => {
    while (reader.next(REQUEST, bodyEnd) !== END) {
      const end = reader.end()
      for (let field = reader.next(PAIR, end); field !== END; field = reader.next(PAIR, end)) {
        if (field === 2) streams.add(reader.orUnfit((end) => protobufEntry(reader, end, decoding)))
        else streams.labels = reader.orUnfit((end) => labelsOf(reader.text('utf8', end), limits))
      }
      streams.endStream()
    }
    return streams.all
  })
}

function protobufEntry(reader: ProtobufReader, end: number, decoding: Decoding): LogRecord {
  const { limits } = decoding
  const { wire } = reader
  let [timeNs, line] = [0n, '']
  let metadata: Attributes | undefined
  for (let field = reader.next(ENTRY, end); field !== END; field = reader.next(ENTRY, end)) {
    const to = reader.end()
    if (field === 1) {
      for (let part = reader.next(TIMESTAMP, to); part !== END; part = reader.next(TIMESTAMP, to)) {
        timeNs += part === 1 ? BigInt(wire.int64()) * 1_000_000_000n : BigInt(wire.int32())
      }
    } else if (field === 2) line = reader.text('utf8', to)
    else {
      const label = ['""', '""']
      for (let part = reader.next(PAIR, to); part !== END; part = reader.next(PAIR, to)) {
        label[part - 1] = reader.quoted()
      }
      metadata ??= limits.newAttributes()
      limits.set(metadata, label[0]!, label[1]!)
    }
  }
  return entryOf(timeNs, line, metadata, decoding)
}

export const decodeLokiJson: Decode = (body, decoding) =>
  readJson(body, WHAT, (json) => {
    const streams = new Streams(decoding)
    let hasStreams = false
    for (let key = json.firstKey(); key !== null; key = json.nextKey()) {
      hasStreams ||= key === 'streams'
      if (key !== 'streams') json.skip()
      else
        for (let more = json.firstItem(); more; more = json.nextItem())
          jsonStream(json, streams, decoding)
    }
    // A 204 for some other JSON would hide its loss.
    if (hasStreams) return streams.all
    throw new SekaliError('malformed_body', `the body is not ${WHAT}: it has no streams`)
  })

/** `labels` and `entries` are the form of Loki before 0.4, which python-logging-loki sends by default. */
function jsonStream(json: JsonReader, streams: Streams, decoding: Decoding): void {
  const { limits } = decoding
  let hasEntries = false
  for (let key = json.firstKey(); key !== null; key = json.nextKey()) {
    if (key === 'stream' || key === 'labels') {
      streams.labels = json.orUnfit(() =>
        json.peek() === QUOTE
          ? labelsOf(json.string(), limits)
          : readObject(json, limits, FIELD_LEVEL),
      )
    } else if (key === 'values' || key === 'entries') {
      hasEntries = true
      const read = key === 'values' ? jsonValue : jsonEntry
      for (let more = json.firstItem(); more; more = json.nextItem()) {
        streams.add(json.orUnfit(() => read(json, decoding)))
      }
    } else json.skip()
  }
  if (!hasEntries) json.fail('"values" in the stream before this')
  streams.endStream()
}

/** `[time, line]`, and perhaps the metadata. */
function jsonValue(json: JsonReader, decoding: Decoding): LogRecord {
  if (!json.firstItem()) json.fail('a time and a line before this')
  const time = json.scalar()
  if (!json.nextItem()) json.fail('a line before this')
  const line = json.string()
  if (!json.nextItem()) return writtenEntry(time, line, undefined, decoding)
  const metadata = json.take(NO_METADATA)
    ? undefined
    : readObject(json, decoding.limits, FIELD_LEVEL)
  if (json.nextItem()) json.fail('only a time, a line and metadata')
  return writtenEntry(time, line, metadata, decoding)
}

function jsonEntry(json: JsonReader, decoding: Decoding): LogRecord {
  let time = ''
  let line: string | undefined
  for (let key = json.firstKey(); key !== null; key = json.nextKey()) {
    if (key === 'ts' || key === 'timestamp') time = json.scalar()
    else if (key === 'line') line = json.string()
    else json.skip()
  }
  return writtenEntry(
    time,
    line ?? json.fail('"line" in the entry before this'),
    undefined,
    decoding,
  )
}

/** A time that cannot be read stays as an attribute. A 400 would make the sender drop the whole batch. */
function writtenEntry(
  time: string,
  line: string,
  metadata: Attributes | undefined,
  decoding: Decoding,
): LogRecord {
  const { limits, idTimes } = decoding
  const timeNs = idTimes.inField(time)
  if (timeNs !== 0n || NO_TIME.test(time)) return entryOf(timeNs, line, metadata, decoding)
  const attributes = metadata ?? limits.newAttributes()
  limits.set(attributes, '"invalid_timestamp"', quoted(limits.fitting(time)))
  return entryOf(0n, line, attributes, decoding)
}
