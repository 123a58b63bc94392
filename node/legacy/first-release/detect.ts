// Finds out whether a data directory comes from the first release. Each start asks this, so usually
// only the beginning of one file is read.

import { join } from 'node:path'
import { type FileSystem, readStart } from '../../../raft/log/files.ts'
import {
  decodeEntry,
  decodeHead,
  decodeState,
  isUndamaged,
  readHeader,
} from '../../../raft/log/record.ts'
import {
  PREAMBLE_BYTES,
  parseSegmentName,
  type SegmentName,
  scanWrites,
} from '../../../raft/log/segment.ts'
import { isOldCommand, isOldState } from './format.ts'

const HEAD_BYTES_MAX = 64 * 1024

/** False if there is no log, or nothing in it yet that the two formats write in different ways. */
export async function isOfFirstRelease(files: FileSystem, logDirectory: string): Promise<boolean> {
  const found = await files.readdir(logDirectory).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return []
    throw error
  })
  const names = found.map(parseSegmentName).filter((name) => name !== null)
  for (const name of names.sort((a, b) => b.number - a.number)) {
    const path = join(logDirectory, name.name)
    const isOld =
      isOldHead(await readStart(files, path, HEAD_BYTES_MAX), name) ??
      isOldSegment(await readStart(files, path), name)
    if (isOld !== null) return isOld
  }
  return false
}

/** Null if no checkpoint was made before this file. */
function isOldHead(bytes: Buffer, { nameCrc }: SegmentName): boolean | null {
  const header = readHeader(bytes, PREAMBLE_BYTES, nameCrc)
  if (header === null || !isUndamaged(bytes, PREAMBLE_BYTES, header)) return null
  const { checkpoint } = decodeHead(bytes, PREAMBLE_BYTES, header)
  return checkpoint && isOldState(checkpoint.state)
}

/** Null if the file has neither a checkpoint nor events. */
function isOldSegment(bytes: Buffer, name: SegmentName): boolean | null {
  for (const { offset, header } of scanWrites(bytes, name).writes.flatMap((each) => each.records)) {
    if (header.type === 'checkpoint') {
      return isOldState(decodeState(bytes, offset, header).checkpoint!.state)
    }
    if (header.type !== 'entry') continue
    const { type, data } = decodeEntry(bytes, offset, header)
    if (type === 'normal') return isOldCommand(data)
  }
  return null
}
