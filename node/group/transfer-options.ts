// How the replica of a node compresses, cuts and paces the snapshots that it sends.

import { compressedChunk, expandedChunk } from '../../client/contract/files/compressed-chunk.ts'
import type { ReplicaOptions } from '../../raft/replica-options.ts'
import { decodeState } from '../machine/formats/state.ts'
import { decodeTotals } from '../machine/formats/totals.ts'
import { ZSTD_IN_PLACE, type Zstd } from '../machine/packs/zstd.ts'
import type { ChunkPace } from './chunk-pace.ts'

/** A chunk in pieces need not fit a frame. A larger one compresses better, and shares one read and one write. */
const STREAMED_CHUNK_FACTOR = 4
const SNAPSHOT_PIECE_BYTES_MAX = 32 * 1024

export type TransferOptions = Pick<
  ReplicaOptions<never>,
  'stream' | 'beforeChunk' | 'beforeOldEntries'
>

interface Settings {
  readonly chunkBytesMax: number
  readonly zstd?: Zstd
}

export function transferOptions(settings: Settings, pace: ChunkPace | null): TransferOptions {
  const { chunkBytesMax, zstd = ZSTD_IN_PLACE } = settings
  return {
    stream: {
      chunkBytesMax: STREAMED_CHUNK_FACTOR * chunkBytesMax,
      pieceBytesMax: Math.min(SNAPSHOT_PIECE_BYTES_MAX, chunkBytesMax),
      compress: (chunk) => compressedChunk(chunk, zstd.compress),
      expand: (compressed) => expandedChunk(compressed, zstd.decompress),
    },
    ...(pace && {
      async beforeChunk(offer, after, { next, data }) {
        // The records come last, and must arrive before the log has moved past their offer.
        const { position } = decodeTotals(decodeState(offer.state).events)
        if (after < position) await pace.chunk(data.length, next - after)
      },
      beforeOldEntries: (task) => pace.entries(task),
    }),
  }
}
