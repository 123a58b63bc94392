// The requests with logs that the benchmark sends, and the check that each of their records is stored once.
//
// A record has the content of one of the events that the other modes publish, and a resource as an
// SDK writes it. Requests are encoded before the measurement. Each gets its serial number as the
// version of its scope, or as a label or field `batch`, which makes it a new request; 30 % are repeats of an earlier one.

import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { snappyCompress } from 'hysnappy'
import type { Event, StoredEvent } from '../../../client/contract/api/event.ts'
import { seededRandom } from '../../commands/publish/synthetic.ts'
import type { Audit, SentEvents } from './sent-events.ts'

export const RECORDS = 100
const TEMPLATES = 100
const COPIES = 0.3
/** Snappy finds nothing to copy in it. */
const SERIAL_MARK = '!#$%&*+~'
const SEVERITY_NUMBERS: Readonly<Record<string, number>> = {
  DEBUG: 5,
  INFO: 9,
  WARN: 13,
  ERROR: 17,
}

const BODIES = {
  protobuf: (events) => protobufOf(requestOf(events)),
  json: (events) => JSON.stringify(requestOf(events)),
  'Loki, snappy': (events) => Buffer.from(lokiSnappyOf([streamOf(events)])).toString('latin1'),
  'Loki, JSON': (events) => JSON.stringify({ streams: [streamOf(events)] }),
  lines: (events) =>
    events
      .map(({ timestamp: time, payload }) =>
        JSON.stringify({ time, ...payload, batch: SERIAL_MARK }),
      )
      .join('\n'),
} satisfies Record<string, (events: readonly Event[]) => string>

export type Encoding = keyof typeof BODIES

export class SentLogs {
  readonly #sent: SentEvents
  readonly #random = seededRandom(1)
  /** By serial number. */
  readonly #isAcknowledged: boolean[] = []

  constructor(sent: SentEvents) {
    this.#sent = sent
    sent.auditOfOthers = () => this.#audit()
  }

  /** Returns a function that makes the next request. Its body has one character for each byte. */
  requests(encoding: Encoding): () => { serial: number; body: string } {
    const templates = Array.from({ length: TEMPLATES }, (_, template) => {
      const events = Array.from({ length: RECORDS }, (_, at) => this.#event(template, at))
      return BODIES[encoding](events).split(SERIAL_MARK)
    })
    const serials: number[] = []
    return () => {
      const isCopy = serials.length > 0 && this.#random() < COPIES
      const back = isCopy ? Math.floor(this.#random() * Math.min(serials.length, TEMPLATES)) : 0
      if (!isCopy) serials.push(this.#isAcknowledged.push(false) - 1)
      const serial = serials.at(-1 - back)!
      const digits = String(serial).padStart(SERIAL_MARK.length, '0')
      return { serial, body: templates[serial % TEMPLATES]!.join(digits) }
    }
  }

  acknowledge(serial: number): void {
    if (!this.#isAcknowledged[serial]) this.#sent.distinct += RECORDS
    this.#isAcknowledged[serial] = true
  }

  #event(serial: number, index: number): Event {
    return this.#sent.event((serial % TEMPLATES) * RECORDS + index)
  }

  #audit(): Audit {
    const copies = new Uint8Array(this.#isAcknowledged.length * RECORDS)
    const owns = ({ topic, event_id, payload }: StoredEvent): boolean => {
      if (!topic.startsWith('logs.')) return false
      const { scope, resource, attributes } = payload as Record<string, Record<string, string>>
      const serial = Number(scope?.version ?? resource!.batch ?? attributes!.batch)
      const index = Number(event_id.split('-')[1])
      copies[serial * RECORDS + index]! += 1
      return payload.body === this.#event(serial, index).payload!.message
    }
    const faults = (): string[] => {
      const place = copies.findIndex(
        (count, at) =>
          count > 1 || (count === 0 && this.#isAcknowledged[Math.floor(at / RECORDS)]!),
      )
      if (place === -1) return []
      const name = `record ${place % RECORDS} of request ${Math.floor(place / RECORDS)}`
      return [`holds ${name} ${copies[place]} times`]
    }
    return { owns, faults }
  }
}

function requestOf(events: readonly Event[]): object {
  const attributes = keyValues({
    ...{ 'service.name': events[0]!.topic, 'service.instance.id': events[0]!.source },
    ...{ 'telemetry.sdk.language': 'nodejs', 'telemetry.sdk.name': 'opentelemetry' },
    'telemetry.sdk.version': '2.0.0',
  })
  const logRecords = events.map(({ timestamp, payload }) => {
    const { level, message, trace, ...others } = payload as Record<string, string>
    const timeUnixNano = `${Date.parse(timestamp!)}000000`
    return {
      ...{ timeUnixNano, observedTimeUnixNano: timeUnixNano, traceId: trace!.repeat(2) },
      ...{ severityNumber: SEVERITY_NUMBERS[level!], severityText: level },
      ...{ body: { stringValue: message }, attributes: keyValues(others) },
    }
  })
  const scopeLogs = [{ scope: { name: 'bench', version: SERIAL_MARK }, logRecords }]
  return { resourceLogs: [{ resource: { attributes }, scopeLogs }] }
}

interface Stream {
  readonly stream: Readonly<Record<string, unknown>>
  readonly values: readonly (readonly [time: string, line: string, metadata?: object])[]
}

/** Each line is the JSON of a payload, as a logger writes it. */
function streamOf(events: readonly Event[]): Stream {
  return {
    stream: { batch: SERIAL_MARK, service_name: events[0]!.topic, host: events[0]!.source },
    values: events.map(({ timestamp, payload }) => [
      `${Date.parse(timestamp!)}000000`,
      JSON.stringify(payload),
    ]),
  }
}

/** Encodes a push for Loki that is given in its JSON form. */
export function lokiSnappyOf(streams: readonly Stream[]): Uint8Array {
  const { Varint, LengthDelimited: Sized } = WireType
  const writer = new BinaryWriter()
  for (const { stream, values } of streams) {
    const labels = Object.entries(stream).map(([name, value]) => `${name}=${JSON.stringify(value)}`)
    writer
      .tag(1, Sized)
      .fork()
      .tag(1, Sized)
      .string(`{${labels.join(', ')}}`)
    for (const [time, line, metadata = {}] of values) {
      writer.tag(2, Sized).fork().tag(1, Sized).fork()
      writer
        .tag(1, Varint)
        .int64(time.slice(0, -9))
        .tag(2, Varint)
        .int32(Number(time.slice(-9)))
      writer.join().tag(2, Sized).string(line)
      for (const [name, value] of Object.entries(metadata)) {
        writer.tag(3, Sized).fork().tag(1, Sized).string(name).tag(2, Sized).string(value).join()
      }
      writer.join()
    }
    writer.join()
  }
  return snappyCompress(writer.finish())
}

function keyValues(values: Readonly<Record<string, unknown>>): object[] {
  return Object.entries(values).map(([key, value]) => {
    const number = Number.isInteger(value) ? 'int' : 'double'
    const kind = typeof value === 'string' ? 'string' : typeof value === 'boolean' ? 'bool' : number
    return { key, value: { [`${kind}Value`]: value } }
  })
}

/** A name has the same field number in every message, except `attributes`. */
const NUMBERS: Readonly<Record<string, number>> = {
  ...{ resourceLogs: 1, resource: 1, scopeLogs: 2, scope: 1, logRecords: 2, name: 1, version: 2 },
  ...{ timeUnixNano: 1, severityNumber: 2, severityText: 3, body: 5, traceId: 9, spanId: 10 },
  ...{ observedTimeUnixNano: 11, eventName: 12, key: 1, value: 2, values: 1, stringValue: 1 },
  ...{ boolValue: 2, intValue: 3, doubleValue: 4, arrayValue: 5, kvlistValue: 6, bytesValue: 7 },
}
const ATTRIBUTES: Readonly<Record<string, number>> = { resource: 1, scope: 3, logRecords: 6 }

/** Encodes an OTLP request that is given in its JSON form. Each character is one byte. */
export function protobufOf(request: object): string {
  const writer = new BinaryWriter()
  write(writer, request, '')
  return Buffer.from(writer.finish()).toString('latin1')
}

function write(writer: BinaryWriter, message: object, parent: string): void {
  const { Varint, Bit64, LengthDelimited } = WireType
  for (const [name, values] of Object.entries(message)) {
    const tag = (type: WireType) => writer.tag(NUMBERS[name] ?? ATTRIBUTES[parent]!, type)
    for (const value of [values].flat()) {
      if (name.endsWith('UnixNano')) tag(Bit64).fixed64(value)
      else if (name === 'doubleValue') tag(Bit64).double(Number(value))
      else if (name === 'intValue' || name === 'severityNumber') tag(Varint).int64(value)
      else if (name === 'boolValue') tag(Varint).bool(value)
      else if (name === 'bytesValue') tag(LengthDelimited).bytes(Buffer.from(value, 'base64'))
      else if (name.endsWith('Id')) tag(LengthDelimited).bytes(Buffer.from(value, 'hex'))
      else if (typeof value === 'string') tag(LengthDelimited).string(value)
      else {
        write(tag(LengthDelimited).fork(), value, name)
        writer.join()
      }
    }
  }
}
