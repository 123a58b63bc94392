// What must hold when a store gets a write that declares some work finished. The harm of a wrong one
// would show only after a rare power cut, or much later.

import { CONVERTED_MARK, INSTALL_MARK } from '../../../node/leveldb/marks.ts'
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
const CONVERTED = String(CONVERTED_MARK)

export function checkWrite(id: string, disk: SimStoreDisk, batch: Batch): void {
  for (const { key, value } of batch) {
    if (key === PURGED && value !== null) checkProgress(id, disk, value)
    if (key === INSTALL && value === null) checkMarks(id, disk)
    if (key === CONVERTED && value !== null) checkConverted(id, disk, batch, value)
  }
}

/** The mark passes only values that get their checksum in the same batch. */
function checkConverted(id: string, disk: SimStoreDisk, batch: Batch, mark: Uint8Array): void {
  const before = disk.content.get(CONVERTED)
  if (before === undefined || disk.hasDamagedKeys) return
  const written = new Set(batch.map(({ key }) => key))
  const left = disk.content
    .range({ gte: Uint8Array.of(...before.subarray(0, -4), 0), lte: mark.subarray(0, -4) })
    .find((key) => key[0] !== 'm' && !written.has(key))
  if (left !== undefined)
    broken('conversion', `${id} marks ${JSON.stringify(left)} as done before it has a checksum`)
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
