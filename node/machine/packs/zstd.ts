// The compression of packs. A node runs most of it in the thread pool. A simulation must not wait for a thread.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { promisify } from 'node:util'
import zlib, { type ZstdOptions } from 'node:zlib'
import { release, takenOver } from './zstd-buffers.ts'

const LEVEL = 1
const FRAME_CHUNK_BYTES = 32 * 1024
/** Up to this size, handing a frame to a thread costs the main thread as much as unpacking it. */
const IN_PLACE_BYTES_MAX = 512 * 1024

export interface Zstd {
  /** Frees the buffer of `content`, which must be the caller's own. */
  compress(content: Uint8Array): Promise<Uint8Array>
  /** `bytes`: the size of the content. Null if the frame is damaged. */
  decompress(frame: Uint8Array, bytes: number): Promise<Uint8Array | null>
}

type Call = (input: Uint8Array, options: ZstdOptions) => Uint8Array | Promise<Uint8Array>

const decompressInThread = promisify<Uint8Array, ZstdOptions, Buffer>(zlib.zstdDecompress)

export const ZSTD_IN_THREADS: Zstd = zstdOf(
  promisify<Uint8Array, ZstdOptions, Buffer>(zlib.zstdCompress),
  async (frame, options) => {
    if (options.chunkSize! > IN_PLACE_BYTES_MAX) return decompressInThread(frame, options)
    // One read of the store can bring hundreds of packs.
    await nextTurn()
    return zlib.zstdDecompressSync(frame, options)
  },
)

export const ZSTD_IN_PLACE: Zstd = zstdOf(zlib.zstdCompressSync, zlib.zstdDecompressSync)

function zstdOf(compress: Call, decompress: Call): Zstd {
  const params = { [zlib.constants.ZSTD_c_compressionLevel]: LEVEL }
  return {
    async compress(content) {
      const options = { params, chunkSize: FRAME_CHUNK_BYTES, pledgedSrcSize: content.length }
      const frame = await compress(content, options)
      release(content)
      return takenOver(frame)
    },
    async decompress(frame, bytes) {
      // With room for all of it, zstd needs no window of its own, and Node.js joins no chunks.
      const chunkSize = bytes + zlib.constants.Z_MIN_CHUNK
      try {
        return takenOver(await decompress(frame, { chunkSize }))
      } catch (error) {
        // A lack of memory must not make the node give up its store.
        const { code = '' } = error as NodeJS.ErrnoException
        if (code.startsWith('Z') && !code.includes('memory')) return null
        throw error
      }
    },
  }
}
