// Reads everything that a node stores at one moment, for a backup. The parts are those that a follower
// gets (raft/snapshot-transfer.ts), but without forgotten content: a backup is never purged.

import { setImmediate } from 'node:timers/promises'
import { SekaliError } from '../../client/errors.ts'
import type { Checkpoint } from '../../raft/core/types.ts'
import { StateDamagedError } from '../../raft/ports.ts'
import type { Replica } from '../../raft/replica.ts'
import { withoutQuotes } from '../capabilities/queue/index.ts'
import type { Snapshot } from '../front/api.ts'
import { added, differenceOf, digestText, hashOf } from '../machine/digest-sum.ts'
import { erasureTotalsIn } from '../machine/erasures/erasure.ts'
import { strippedChunk } from '../machine/events/snapshot-chunk.ts'
import { decodeState, encodeState } from '../machine/formats/state.ts'
import { decodeTotals } from '../machine/formats/totals.ts'
import { chunkOfRecords, linesOfChunk } from '../machine/install.ts'
import type { EventReader } from '../machine/queries/types.ts'

type Source = Pick<Replica<unknown>, 'offer' | 'readChunk'>
type Reader = Pick<EventReader, 'cuts' | 'at' | 'erasureLines'>

const CHUNK_BYTES = 192 * 1024

export async function snapshotOf(
  replica: Source,
  reader: Reader,
): Promise<Omit<Snapshot, 'history' | 'cluster'>> {
  const offer = await replica.offer()
  const { position, digest } = decodeTotals(decodeState(offer.state).events)
  return {
    position,
    digest: digestText(digest),
    async events(after, stripTo = 0) {
      const isForgotten = reader.cuts.logged()
      const { next, data } = await replica.readChunk(offer, after).catch(refuseIfDamaged)
      if (data.length === 0) return null
      const mayStrip = after < stripTo && isForgotten !== null
      const stripped = mayStrip
        ? strippedChunk(data, (topic, at) => at <= stripTo && isForgotten(topic, at))
        : null
      return { next, data: stripped ?? data, wasStripped: stripped !== null }
    },
    async records() {
      const chunks = await recordsOf(replica, offer, position)
      if (chunks === null) return null
      const { count } = erasureTotalsIn(chunks.flatMap(linesOfChunk))
      const isWhole = count === 0 && reader.cuts.logged() === null
      const kept = isWhole ? { chunks, checkpoint: offer } : await redacted(chunks, offer, reader)
      return { ...kept, chunks: withErasures(kept.chunks, offer, count, reader) }
    },
  }
}

/** In a rescue, no rebuild begins, and only this message names the damage. */
function refuseIfDamaged(error: unknown): never {
  if (!(error instanceof StateDamagedError)) throw error
  throw new SekaliError('rebuilding', `this node has a damaged store: ${error.message}`)
}

/** Erasures never change, so they need no snapshot, and are read as the client takes them. */
async function* withErasures(
  records: Uint8Array[],
  offer: Checkpoint,
  count: number,
  reader: Reader,
) {
  yield* records
  for (let after = 0; after < count;) {
    const lines = await reader.erasureLines(after, count, CHUNK_BYTES)
    yield chunkOfRecords(offer, lines, 0, Number.POSITIVE_INFINITY).data
    after += lines.length
  }
}

/** All at once, so that a slow client gives the purge no time to overtake the snapshot. */
async function recordsOf(
  replica: Source,
  offer: Checkpoint,
  position: number,
): Promise<Uint8Array[] | null> {
  const end = position + decodeState(offer.state).records.count
  const chunks: Uint8Array[] = []
  for (let at = position; at < end;) {
    const { next, data } = await replica.readChunk(offer, at)
    if (next === at) return null
    chunks.push(data)
    at = next
  }
  return chunks
}

async function redacted(chunks: Uint8Array[], offer: Checkpoint, reader: Reader) {
  const { records, events } = decodeState(offer.state)
  let { digest } = records
  const clean = await withoutQuotes(chunks.values().flatMap(linesOfChunk), reader)
  for (const [place, chunk] of chunks.entries()) {
    const lines = linesOfChunk(chunk)
    const cleaned = await clean(lines)
    for (const [number, line] of lines.entries()) {
      if (cleaned[number] === line) continue
      digest = added(differenceOf(digest, hashOf(line)), cleaned[number]!)
    }
    chunks[place] = chunkOfRecords(offer, cleaned, 0, Number.POSITIVE_INFINITY).data
    await setImmediate()
  }
  const state = encodeState({ records: { ...records, digest }, events })
  return { chunks, checkpoint: { ...offer, state } }
}
