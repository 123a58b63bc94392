// Reads entries from the log on disk, and checks that they are what was written.

import type { Entry, Index } from '../core/types.ts'
import { LogDamageError, type LogStorage } from '../ports.ts'
import { BYTES_BETWEEN_ANCHORS, type Run } from './entry-index.ts'
import { type FileSystem, readUpTo } from './files.ts'
import { decodeEntry, HEADER_BYTES, isUndamaged, readHeader, recordBytes } from './record.ts'

const PART_BYTES = 8 * 1024 * 1024

export async function readAll(
  log: Pick<LogStorage, 'read'>,
  from: Index,
  to: Index,
): Promise<Entry[]> {
  const all: Entry[] = []
  while (from + all.length <= to) {
    const entries = await log.read(from + all.length, to, PART_BYTES)
    if (entries === 'compacted') throw new Error('the log lost entries while it was read')
    for (const entry of entries) all.push(entry)
  }
  return all
}

export interface RunPart {
  readonly run: Run
  readonly path: string
  readonly nameCrc: number
  readonly offset: number
  readonly end: number
}

export async function readRun(
  files: FileSystem,
  { run, path, nameCrc, offset, end }: RunPart,
  from: Index,
  to: Index,
  bytesMax: number,
): Promise<Entry[]> {
  const file = await files.open(path)
  try {
    for (let length = bytesMax + BYTES_BETWEEN_ANCHORS; ; length *= 2) {
      const bytes = await readUpTo(file, offset, Math.min(length, end - offset))
      const wasReplacedMeanwhile = from > run.last
      if (wasReplacedMeanwhile) return []
      const entries = pickEntries(bytes, nameCrc, from, Math.min(to, run.last), bytesMax)
      if (entries !== null && entries.length > 0) return entries
      if (entries === null || bytes.length < length) {
        throw new LogDamageError(
          `the log is damaged: ${path}, after offset ${offset}: ` +
            `entry ${from} was written there and cannot be read back`,
        )
      }
    }
  } finally {
    await file.close()
  }
}

function pickEntries(
  bytes: Buffer,
  nameCrc: number,
  from: Index,
  to: Index,
  bytesMax: number,
): Entry[] | null {
  const entries: Entry[] = []
  let picked = 0
  let next = from
  for (let at = 0; next <= to && at + HEADER_BYTES <= bytes.length;) {
    const header = readHeader(bytes, at, nameCrc)
    if (header === null) return null
    if (at + recordBytes(header) > bytes.length) break
    if (header.type === 'entry' && header.index >= from) {
      if (header.index !== next || !isUndamaged(bytes, at, header)) return null
      const entry = decodeEntry(bytes, at, header)
      picked += entry.data.length
      if (entries.length > 0 && picked > bytesMax) break
      entries.push(entry)
      next += 1
    }
    at += recordBytes(header)
  }
  return entries
}
