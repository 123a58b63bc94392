// Estimates what forgetting some events frees on the disk of one node, and what their ids keep. It packs a sample
// of them as they are, and as tombstones.

import type { Scope } from '../../machine/erasures/scope.ts'
import { type EventCursor, encodeCommand, openCommand } from '../../machine/formats/command.ts'
import { idKeyOf } from '../../machine/formats/read-set.ts'
import { stripped } from '../../machine/formats/stripped.ts'
import { endsInCheck } from '../../machine/ids/checked-runs.ts'
import { packed } from '../../machine/packs/pack.ts'
import { ZSTD_IN_PLACE } from '../../machine/packs/zstd.ts'
import type { EventReader, Visitor } from '../../machine/queries/types.ts'

const WINDOWS = 4
/** Of the mean size of all events, to that of the sample. */
const SKEW_MAX = 2
const WINDOW = { bytes: 64 * 1024, scannedEvents: 2_048 }
/** In LevelDB: an id in a run, a key without its id, and the keys and the head of a stored group. */
const STORED_BYTES = { member: 1, checkedMember: 5, ownKey: 40, group: 100 }

interface Forgotten {
  readonly scope: Scope
  readonly after: number
  readonly to: number
  readonly events: number
  readonly bytes: number
}

/** Null if the sample has none of the events, or has missed the large ones. */
export async function estimateDisk(
  reader: EventReader,
  forgotten: Forgotten,
): Promise<{ freed_bytes: number; id_bytes: number } | null> {
  const { copies, groups, sampledBytes } = await sampleOf(reader, forgotten)
  if (!(SKEW_MAX * sampledBytes * forgotten.events > forgotten.bytes * copies.length)) return null
  const whole = encodeCommand(copies, 0, new Uint8Array(0))
  const tombstones = await packedBytesOf(stripped(openCommand(whole), 1, () => 'stripped', true)!)
  const content = (await packedBytesOf(whole)) - tombstones
  const inRuns = await reader.positionsInRuns(copies.map((event) => ({ key: idKeyOf(event) })))
  const index = copies.reduce((sum, { bytes, eventIdAt, sourceAt }, place) => {
    if (inRuns[place] === null) return sum + STORED_BYTES.ownKey + sourceAt - eventIdAt
    return sum + STORED_BYTES[endsInCheck(bytes, sourceAt) ? 'checkedMember' : 'member']
  }, groups * STORED_BYTES.group)
  const share =
    Math.max(0, content) / whole.length + reader.columnShare(forgotten.after + 1, forgotten.to)
  return {
    freed_bytes: Math.round(forgotten.bytes * share),
    id_bytes: Math.round((forgotten.events * (tombstones + index)) / copies.length),
  }
}

async function sampleOf(
  reader: EventReader,
  { scope, after, to }: Forgotten,
): Promise<{ copies: EventCursor[]; groups: number; sampledBytes: number }> {
  const copies = new Map<number, EventCursor>()
  let groups = 0
  let sampledBytes = 0
  for (let window = 1; window <= WINDOWS; window++) {
    let bytes = 0
    const event: Visitor['event'] = (cursor, position) => {
      if (copies.has(position)) return 'stop'
      if (!scope.matches(cursor.text(cursor.topicAt, cursor.eventIdAt))) return 'go on'
      copies.set(position, cursor.copy(WINDOW.bytes))
      groups += 1 / cursor.count
      bytes += cursor.size
      return bytes < WINDOW.bytes ? 'go on' : 'stop'
    }
    const upTo = after + Math.ceil(((to - after) * window) / WINDOWS)
    await reader.scan({ upTo, order: 'desc', scanMax: WINDOW.scannedEvents }, { event })
    sampledBytes += bytes
  }
  return { copies: [...copies.values()], groups, sampledBytes }
}

const packedBytesOf = async (group: Uint8Array): Promise<number> =>
  ((await packed(new Map([[1, group]]), ZSTD_IN_PLACE)).get(1) ?? group).length
