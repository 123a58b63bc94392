// OTLP requests for tests: built in their JSON form, and encoded as protobuf from that.

import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { protobufOf } from '../../../../cluster/verify/bench/sent-logs.ts'

export interface AnyValue {
  stringValue?: string
  boolValue?: boolean
  intValue?: string
  doubleValue?: number | string
  arrayValue?: { values: AnyValue[] }
  kvlistValue?: { values: KeyValue[] }
  bytesValue?: string
}

export interface KeyValue {
  key: string
  value: AnyValue
}

export interface OtlpRecord {
  timeUnixNano?: string
  observedTimeUnixNano?: string
  severityNumber?: number
  severityText?: string
  body?: AnyValue
  attributes?: KeyValue[]
  traceId?: string
  spanId?: string
  eventName?: string
}

export interface OtlpRequest {
  resourceLogs: {
    resource?: { attributes: KeyValue[] }
    scopeLogs: {
      scope?: { name?: string; version?: string; attributes?: KeyValue[] }
      logRecords: OtlpRecord[]
    }[]
  }[]
}

export const ENCODINGS = ['protobuf', 'json'] as const
export type Encoding = (typeof ENCODINGS)[number]
export const MEDIA_TYPES = { protobuf: 'application/x-protobuf', json: 'application/json' }

/** 2026-01-01T00:00:00Z. */
export const TIME = '1767225600000000000'

export const strings = (values: Readonly<Record<string, string>>): KeyValue[] =>
  Object.entries(values).map(([key, stringValue]) => ({ key, value: { stringValue } }))

export const line = (stringValue: string): OtlpRecord => ({
  timeUnixNano: TIME,
  body: { stringValue },
})

export function requestOf(
  logRecords: OtlpRecord[],
  resource: Readonly<Record<string, string>> = { 'service.name': 'shop' },
): OtlpRequest {
  return {
    resourceLogs: [{ resource: { attributes: strings(resource) }, scopeLogs: [{ logRecords }] }],
  }
}

export function nested(levels: number): AnyValue {
  let value: AnyValue = { stringValue: 'core' }
  for (let level = 0; level < levels; level += 1) value = { arrayValue: { values: [value] } }
  return value
}

export function encode(request: OtlpRequest, encoding: Encoding): Buffer<ArrayBuffer> {
  if (encoding === 'json') return Buffer.from(JSON.stringify(request))
  return Buffer.from(protobufOf(request), 'latin1')
}

/** A length-delimited field, for bodies that no encoder would write. */
export const field = (number: number, ...content: Uint8Array[]): Buffer<ArrayBuffer> =>
  Buffer.from(
    new BinaryWriter().tag(number, WireType.LengthDelimited).bytes(Buffer.concat(content)).finish(),
  )
