// Divides ids among requests to POST /seen, which limits both their number and their bytes.

import { REQUEST_LIMITS, SEEN_IDS_MAX } from '../../contract/api/limits.ts'

/** Of a UTF-16 code unit in JSON, as an escape. */
const BYTES_PER_UNIT_MAX = 6
const KEYS_BYTES = '{"topic":"","event_id":""},'.length
const ENVELOPE_BYTES = '{"ids":[]}'.length

interface EventId {
  readonly topic: string
  readonly event_id: string
}

export function* seenBatches<Id extends EventId>(ids: Iterable<Id>): Generator<Id[]> {
  let batch: Id[] = []
  let bytes = ENVELOPE_BYTES
  for (const id of ids) {
    const idBytes = KEYS_BYTES + BYTES_PER_UNIT_MAX * `${id.topic}${id.event_id}`.length
    const isFull = batch.length === SEEN_IDS_MAX || bytes + idBytes > REQUEST_LIMITS.bodyBytesMax
    if (isFull && batch.length > 0) {
      yield batch
      batch = []
      bytes = ENVELOPE_BYTES
    }
    batch.push(id)
    bytes += idBytes
  }
  if (batch.length > 0) yield batch
}
