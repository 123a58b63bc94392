// zstd for the frames of a backup. The command has nothing else to do meanwhile, so it needs no thread.

import { constants, zstdDecompressSync } from 'node:zlib'
import type { Decompress } from '../../../client/contract/files/compressed-chunk.ts'

export const decompress: Decompress = async (frame, bytes) => {
  const chunkSize = bytes + constants.Z_MIN_CHUNK
  try {
    return zstdDecompressSync(frame, { chunkSize, maxOutputLength: chunkSize })
  } catch (error) {
    // A lack of memory says nothing about the backup.
    const { code = '' } = error as NodeJS.ErrnoException
    if (/^(Z|ERR_BUFFER_TOO_LARGE)/.test(code) && !code.includes('memory')) return null
    throw error
  }
}
