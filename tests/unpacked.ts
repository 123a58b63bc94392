// Looks into packs. A test that searches a store's files for a secret would otherwise pass because of the compression.

import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { zstdDecompressSync } from 'node:zlib'
import type { SortedStore } from '../node/leveldb/sorted-store.ts'
import { UnpackingStore } from '../node/machine/packs/unpacking-store.ts'
import { ZSTD_IN_PLACE } from '../node/machine/packs/zstd.ts'

export const ZSTD_MAGIC = Buffer.from('28b52ffd', 'hex')
const LOG = { blockBytes: 32_768, headBytes: 7 }

export const unpacking = (store: SortedStore) => new UnpackingStore(store, ZSTD_IN_PLACE)

/** The bytes of a file as Latin-1, followed by the content of each zstd frame in it, also of replaced values. */
export function unpackedText(file: string): string {
  const stored = readFileSync(file)
  const isOfLevelDb = /^\d{6}\.log$/.test(path.basename(file))
  const bytes = isOfLevelDb ? withoutBlockHeads(stored) : stored
  let text = bytes.toString('latin1')
  for (let at = bytes.indexOf(ZSTD_MAGIC); at !== -1; at = bytes.indexOf(ZSTD_MAGIC, at + 1)) {
    try {
      text += zstdDecompressSync(bytes.subarray(at)).toString('latin1')
    } catch {
      // Random bytes, or a frame that is being written.
    }
  }
  return text
}

/**
 * The files below a directory that have this text, also in a pack. A compaction of an open database may delete a
 * file after the listing, and its content may then be in a new one. So the search begins again.
 */
export function filesWith(directory: string, text: string): string[] {
  for (;;) {
    const found = readdirSync(directory, { recursive: true, withFileTypes: true })
    const files = found
      .filter((one) => one.isFile())
      .map((one) => path.join(one.parentPath, one.name))
    try {
      return files.filter((file) => unpackedText(file).includes(text))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    }
  }
}

/** LevelDB's log cuts a value at the end of each block. */
function withoutBlockHeads(log: Buffer): Buffer {
  const parts = []
  for (let at = 0; at < log.length; at += LOG.blockBytes)
    parts.push(log.subarray(at + LOG.headBytes, at + LOG.blockBytes))
  return Buffer.concat(parts)
}
