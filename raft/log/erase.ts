// Takes the first entries out of a closed segment, and makes it the oldest one (raft/README.md,
// "Erasing the log").
//
// Every record keeps its place, so the next segment and the index in memory stay valid.

import { join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { EntryId } from '../core/types.ts'
import { LogDamageError } from '../ports.ts'
import { readStart, syncDirectory, writeAll } from './files.ts'
import { blankEntry, isUndamaged, makeOldest, readHeader, recordBytes } from './record.ts'
import type { ClosedSegment } from './recovery.ts'
import { PREAMBLE_BYTES, type SegmentOptions } from './segment.ts'

/** The replacement of a segment, until it is complete. It is no part of the log. */
export const ERASING_FILE = 'erasing.tmp'
const RECORDS_A_TURN = 2_000

/** `last` is the last entry to go. It is the first record with its index from `anchorOffset`. */
export interface Erased {
  readonly last: EntryId
  readonly anchorOffset: number
}

/**
 * A crash leaves the old segment or the new one. The new one names no predecessor, so a start
 * deletes the older ones.
 */
export async function eraseInSegment(
  { files, directory, fsync }: SegmentOptions,
  segment: ClosedSegment,
  erased: Erased,
): Promise<void> {
  const [path, unfinished] = [join(directory, segment.name.name), join(directory, ERASING_FILE)]
  const bytes = await readStart(files, path, segment.end)
  if (bytes.length < segment.end || !(await blank(bytes, segment, erased)))
    throw new LogDamageError(`the log is damaged: ${path} cannot be read back`)
  const file = await files.create(unfinished, false)
  try {
    await writeAll(file, bytes, 0)
    if (fsync) await file.sync()
  } finally {
    await file.close()
  }
  await files.rename(unfinished, path)
  if (fsync) await syncDirectory(files, directory)
}

/** An earlier record with a higher index was overwritten, and goes, too. False if it is damaged. */
async function blank(bytes: Buffer, { name }: ClosedSegment, erased: Erased): Promise<boolean> {
  const { last, anchorOffset } = erased
  for (let [offset, count] = [PREAMBLE_BYTES, 1]; ; count++) {
    const header = readHeader(bytes, offset, name.nameCrc)
    if (header === null) return false
    if (header.type === 'head') {
      // A new checksum would hide the damage.
      if (!isUndamaged(bytes, offset, header)) return false
      makeOldest({ bytes, offset, header }, name.nameCrc, last)
    } else if (header.type === 'entry') {
      blankEntry({ bytes, offset, header }, name.nameCrc, last)
      if (header.index === last.index && offset >= anchorOffset) return true
    }
    offset += recordBytes(header)
    if (count % RECORDS_A_TURN === 0) await nextTurn()
  }
}
