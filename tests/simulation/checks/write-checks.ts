// What must hold when a store gets a write that declares some work finished. The harm of a wrong one
// would show only after a rare power cut, or much later.

import { INSTALL_MARK } from '../../../node/leveldb/marks.ts'
import { openCommand } from '../../../node/machine/formats/command.ts'
import {
  CONTENT_RANGES,
  entryPosition,
  PURGED_KEY,
  UNCOMPACTED_KEY,
} from '../../../node/machine/formats/keys.ts'
import { isPacked } from '../../../node/machine/packs/pack.ts'
import type { Batch, SimStoreDisk } from '../world/sim-store.ts'
import { broken } from './broken.ts'

const [PURGED, UNCOMPACTED, INSTALL] = [PURGED_KEY, UNCOMPACTED_KEY, INSTALL_MARK].map(String)

export function checkWrite(id: string, disk: SimStoreDisk, batch: Batch): void {
  for (const { key, value } of batch) {
    if (key === PURGED && value !== null) checkProgress(id, disk, value)
    if (key === INSTALL && value === null) checkMarks(id, disk)
  }
}

function checkProgress(id: string, disk: SimStoreDisk, progress: Uint8Array): void {
  const isReset = !/[1-9]/.test(Buffer.from(progress.subarray(0, -4)).toString())
  const rewrites = (batch: Batch) => batch.some(({ key, value }) => key === UNCOMPACTED && value)
  if (!isReset && disk.unsynced.some(rewrites))
    broken('retention', `${id} notes a purge that a power cut can undo`)
}

function checkMarks(id: string, { content, isDamaged }: SimStoreDisk): void {
  const [mark, group] = [CONTENT_RANGES.returned, CONTENT_RANGES.entry].map(
    (range) => content.range({ ...range, reverse: true, limit: 1 })[0],
  )
  if (mark === undefined || isDamaged) return
  const value = group && content.get(group)
  if (value && isPacked(value)) return
  const last = value ? positionOf(group) + openCommand(value).count - 1 : 0
  if (positionOf(mark) > last)
    broken('retention', `${id} keeps the mark of an id at ${positionOf(mark)}, beyond its events`)
}

const positionOf = (key: string): number => entryPosition(Buffer.from(key, 'latin1'))
