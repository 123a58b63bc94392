// Divides ids among requests to POST /seen, which limits both their number and their bytes.

import { REQUEST_LIMITS, SEEN_IDS_MAX } from '../../contract/api/limits.ts'

/** Of a UTF-16 code unit in UTF-8. The ASCII of the keys takes less, which leaves room for the commas. */
const BYTES_PER_UNIT_MAX = 3
const ENVELOPE_BYTES = '{"ids":[]}'.length

export function* seenBatches<Id>(ids: Iterable<Id>): Generator<Id[]> {
  let batch: Id[] = []
  let bytes = ENVELOPE_BYTES
  for (const id of ids) {
    const idBytes = BYTES_PER_UNIT_MAX * JSON.stringify(id).length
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
