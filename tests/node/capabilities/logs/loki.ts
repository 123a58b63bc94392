// Pushes for Loki: built in their JSON form, and encoded as protobuf with snappy from that.

import { lokiSnappyOf } from '../../../../cluster/verify/bench/sent-logs.ts'

export const LOKI_PATH = '/loki/api/v1/push'
export const LOKI_TYPES = { snappy: 'application/x-protobuf', json: 'application/json' }

export function pushOf(encoding: keyof typeof LOKI_TYPES, ...streams): Buffer<ArrayBuffer> {
  return encoding === 'json'
    ? Buffer.from(JSON.stringify({ streams }))
    : Buffer.from(lokiSnappyOf(streams))
}
