// Turns what a node stores into the frames of a backup (client/contract/files/backup.ts).
//
// The records at the end must explain every event that lacks its content, or the restored store would
// count as damaged. So after stripping, and when the purge overtakes it, the stream moves on to a newer
// snapshot. Stored events never change their position, so it just continues.

import { crc32 } from 'node:zlib'
import { FRAME, type Summary, sealFrame } from '../../../client/contract/files/backup.ts'
import { type Compress, compressedChunk } from '../../../client/contract/files/compressed-chunk.ts'
import type { Checkpoint } from '../../../raft/core/types.ts'
import type { Snapshot } from '../../front/api.ts'

/** `after`: the last event that is left out. `compress`: null for a backup of format 2. */
export async function* framesOf(
  first: Snapshot,
  after: number,
  renew: () => Promise<Snapshot>,
  compress: Compress | null = null,
): AsyncGenerator<Uint8Array> {
  let at = after
  for (let snapshot = first; at <= snapshot.position; snapshot = await renew()) {
    let isOutdated = false
    while (at < snapshot.position) {
      // Later events were not forgotten before the backup began. Leaving them alone ends the renewals.
      const chunk = await snapshot.events(at, first.position)
      isOutdated ||= chunk?.wasStripped ?? true
      if (chunk === null) break
      if (chunk.next === at) throw rebuilding()
      yield compress === null
        ? sealFrame(FRAME.events, chunk.data, crc32)
        : sealFrame(FRAME.compressedEvents, await compressedChunk(chunk.data, compress), crc32)
      at = chunk.next
    }
    const records = isOutdated ? null : await snapshot.records()
    if (records === null) continue
    for await (const chunk of records.chunks) yield sealFrame(FRAME.records, chunk, crc32)
    return yield summaryOf(snapshot, records.checkpoint)
  }
  throw rebuilding()
}

function summaryOf(snapshot: Snapshot, { index, term, state }: Checkpoint): Uint8Array {
  const { position, digest, history, cluster } = snapshot
  const summary: Summary = {
    ...{ version: 1, position, index, term, digest, history },
    ...(cluster !== null && { cluster }),
    state: Buffer.from(state).toString('base64'),
  }
  return sealFrame(FRAME.summary, Buffer.from(JSON.stringify(summary)), crc32)
}

const rebuilding = () => new Error('the node has begun to build its data again')
