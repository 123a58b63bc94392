// Bodies with logs that cost a node as much as they can, with the status that each gets.

import { gzipSync } from 'node:zlib'
import { snappyCompress } from 'hysnappy'
import { LOKI_PATH } from '../node/capabilities/logs/loki.ts'
import { encode, field, line, MEDIA_TYPES, requestOf } from '../node/capabilities/logs/otlp.ts'
import type { HostileRequest } from './hostile-requests.ts'

const MIB = 1024 * 1024
const BODY_BYTES = 20 * MIB - 1_000

export interface HostileLogs extends HostileRequest {
  readonly status: number
}

const logs =
  (path: string, type: string) =>
  (status: number, body: () => string | Uint8Array): HostileLogs => ({
    path,
    headers: { 'content-type': type, 'content-encoding': 'gzip' },
    body: () => gzipSync(body(), { level: 1 }),
    status,
  })
const protobuf = logs('/v1/logs', MEDIA_TYPES.protobuf)
const json = logs('/v1/logs', MEDIA_TYPES.json)
const lokiBlock = logs(LOKI_PATH, MEDIA_TYPES.protobuf)
export const loki = (status: number, body: () => Uint8Array) =>
  lokiBlock(status, () => snappyCompress(body()))
const lokiJson = logs(LOKI_PATH, MEDIA_TYPES.json)
export const lines = logs('/v1/lines?dedup=line&zone=Europe/Berlin', 'text/plain')
const objects = logs('/v1/lines', MEDIA_TYPES.json)

export const repeated = (bytes: Uint8Array): Buffer =>
  Buffer.alloc(BODY_BYTES - (BODY_BYTES % bytes.length), bytes)
export const withRecords = (records: Uint8Array): Buffer => field(1, field(2, records))
export const inJson = (records: string): string =>
  `{"resourceLogs":[{"scopeLogs":[{"logRecords":[${records}]}]}]}`
const withResource = (bytes: number, records: number): Buffer =>
  encode(requestOf(Array(records).fill({}), { pad: 'x'.repeat(bytes) }), 'protobuf')

function deepRecord(levels: number): Buffer {
  let value = Buffer.alloc(0)
  for (let level = 0; level < levels; level += 1) value = field(5, field(1, value))
  return field(2, field(5, value))
}

/** A 200 or 204 is a partial success that rejects every record, or has none. */
export const HOSTILE_LOGS: Readonly<Record<string, HostileLogs>> = {
  'a body that inflates to 200 MiB': protobuf(413, () => Buffer.alloc(200 * MIB)),
  'a body that is cut': protobuf(400, () =>
    encode(requestOf(Array(5_000).fill(line('x'.repeat(1_000)))), 'protobuf').subarray(0, -1),
  ),
  'a resource of 900 KB with 100,000 records': protobuf(413, () => withResource(900_000, 100_000)),
  'a small body with a resource of 30 KB': protobuf(413, () => withResource(30_000, 15_000)),
  'a resource of 10 MiB with 100,000 records': protobuf(200, () => withResource(10 * MIB, 100_000)),
  'millions of empty records': protobuf(413, () => withRecords(repeated(field(2)))),
  'millions of empty resources': protobuf(200, () => repeated(field(1))),
  'records that are 1,000 levels deep': protobuf(200, () =>
    withRecords(repeated(deepRecord(1_000))),
  ),
  'a record with millions of values': protobuf(200, () =>
    withRecords(field(2, field(5, field(5, repeated(field(1)))))),
  ),
  'a record with millions of attributes': protobuf(200, () =>
    withRecords(field(2, repeated(field(6)))),
  ),
  'millions of empty records in JSON': json(413, () => inJson(`${'{},'.repeat(BODY_BYTES / 3)}{}`)),
  'brackets in an unknown field': json(400, () => `{"a":${'['.repeat(BODY_BYTES)}`),
  'a record that is 500,000 levels deep in JSON': json(200, () =>
    inJson(`{"body":${'{"arrayValue":{"values":['.repeat(500_000)}${']}}'.repeat(500_000)}}`),
  ),
  'a string without an end': json(400, () => `{"resourceLogs":[{"a":"${'x'.repeat(BODY_BYTES)}`),
  'snappy that declares 4 GiB': lokiBlock(413, () =>
    Buffer.from([0xff, 0xff, 0xff, 0xff, 0x0f, 0]),
  ),
  'snappy that declares 19 MiB, and is cut': lokiBlock(400, () =>
    snappyCompress(Buffer.alloc(19 * MIB)).subarray(0, -10),
  ),
  'millions of empty entries': loki(413, () => field(1, repeated(field(2)))),
  'millions of streams': loki(413, () => repeated(field(1, field(2)))),
  'labels of 19 MiB': loki(204, () =>
    field(1, field(1, repeated(Buffer.from(',a="b"'))), field(2)),
  ),
  'labels that are 500,000 levels deep': lokiJson(
    204,
    () =>
      `{"streams":[{"stream":${'{"a":'.repeat(500_000)}1${'}'.repeat(500_000)},"values":[["1","a"]]}]}`,
  ),
  'millions of lines that look like JSON': lines(413, () => repeated(Buffer.from('{"\n'))),
  'a line without an end': lines(200, () => repeated(Buffer.from('a=b '))),
  'millions of empty objects': objects(413, () => repeated(Buffer.from('{}'))),
  'an object with millions of fields': objects(200, () => `{${'"a":1,'.repeat(3_000_000)}"a":1}`),
}
