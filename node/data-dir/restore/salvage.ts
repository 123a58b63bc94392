// The primary data in the files of a damaged store: events, records and erasures. All other keys are
// derived from these, so a store that installs them like a snapshot has everything again.

import type { Checkpoint } from '../../../raft/core/types.ts'
import { APPLIED_MARK, decodeAppliedState } from '../../leveldb/marks.ts'
import { StoreDamagedError } from '../../leveldb/store-errors.ts'
import { StoreFiles } from '../../leveldb/store-files.ts'
import { type DigestSum, EMPTY_SUM, sameDigest, sumOf } from '../../machine/digest-sum.ts'
import { erasureTotalsIn, NO_ERASURES, withLine } from '../../machine/erasures/erasure.ts'
import { ERASURE_LINE_KEYS } from '../../machine/erasures/erasure-log.ts'
import { chunkOf } from '../../machine/events/snapshot-chunk.ts'
import { openCommand } from '../../machine/formats/command.ts'
import { damageIfMalformed } from '../../machine/formats/damage.ts'
import type { EventGroup } from '../../machine/formats/event-groups.ts'
import { shareOf } from '../../machine/formats/gaps.ts'
import { entryKey, entryPosition } from '../../machine/formats/keys.ts'
import { decodeState } from '../../machine/formats/state.ts'
import { decodeTotals, type Totals } from '../../machine/formats/totals.ts'
import { applyImage, imageKeysUpTo, isImageOf, linesIn } from '../../machine/images.ts'
import { isPack, isPacked, unpacked, type Values } from '../../machine/packs/pack.ts'
import { ZSTD_IN_PLACE } from '../../machine/packs/zstd.ts'
import { Heap } from '../../util/heap.ts'
import type { SavedState } from './backup.ts'

const CHUNK_BYTES = 768 * 1024

/** Positions whose events cannot be read. */
export type Hole = readonly [from: number, to: number]

export interface SalvagedRecords {
  readonly records: readonly string[]
  readonly erasures: readonly string[]
  /** Each is true if the checkpoint's digest proves that nothing is missing. */
  readonly hasAllRecords: boolean
  readonly hasAllErasures: boolean
}

export const totalsOf = ({ state }: Checkpoint): Totals => decodeTotals(decodeState(state).events)

export const holesText = (holes: readonly Hole[]): string =>
  holes.map(([from, to]) => (from === to ? from : `${from} to ${to}`)).join(', ')

export class Salvage {
  readonly directory: string
  /** The last entry that the store has applied. Null if it has none, or has lost its mark. */
  readonly applied: Checkpoint | null
  readonly #files: StoreFiles

  static async open(directory: string): Promise<Salvage> {
    const files = await StoreFiles.open(directory)
    const [mark] = await Array.fromAsync(files.pairs({ gte: APPLIED_MARK, lte: APPLIED_MARK }))
    return new Salvage(directory, files, mark === undefined ? null : decodeAppliedState(mark[1]))
  }

  private constructor(directory: string, files: StoreFiles, applied: Checkpoint | null) {
    this.directory = directory
    this.#files = files
    this.applied = applied
  }

  get isEmpty(): boolean {
    return !this.#files.hasValues
  }

  async recordsAt(checkpoint: Checkpoint): Promise<SalvagedRecords> {
    const byName = new Map<string, string>()
    for await (const [, part] of this.#files.pairs(imageKeysUpTo(checkpoint.index)))
      applyImage(byName, linesIn(part))
    const records = [...byName.values()]
    const hasAllRecords = isImageOf(checkpoint, records)
    const all = await Array.fromAsync(this.#files.pairs(ERASURE_LINE_KEYS), ([, line]) =>
      Buffer.from(line).toString(),
    )
    const { count, digest } = erasureTotalsIn(records)
    const due = all.slice(0, count)
    const hasAllErasures =
      hasAllRecords && sameDigest(due.reduce(withLine, NO_ERASURES).digest, digest)
    return { records, erasures: hasAllErasures ? due : all, hasAllRecords, hasAllErasures }
  }

  /** Reads all events up to `last`. */
  async survey(last: number): Promise<{ holes: Hole[]; digest: DigestSum }> {
    const holes: Hole[] = []
    let digest = EMPTY_SUM
    let next = 1
    for await (const group of this.groups(last)) {
      if (group.firstPosition > next) holes.push([next, group.firstPosition - 1])
      digest = sumOf(digest, shareOf(group))
      next = group.firstPosition + group.cursor.count
    }
    if (next <= last) holes.push([next, last])
    return { holes, digest }
  }

  /** The readable groups that end at `last` or before, in order and without overlaps. */
  async *groups(last: number): AsyncGenerator<EventGroup> {
    // Other values can lie between the groups of a pack.
    const waiting = new Heap<EventGroup>((one, other) => one.firstPosition < other.firstPosition)
    let next = 1
    function* takeBefore(position: number): Generator<EventGroup> {
      for (
        let group = waiting.first;
        group && group.firstPosition < position;
        group = waiting.first
      ) {
        waiting.removeFirst()
        const end = group.firstPosition + group.cursor.count
        if (group.firstPosition < next || end > last + 1) continue
        next = end
        yield group
      }
    }
    for await (const [key, stored] of this.#files.pairs({
      gte: entryKey(1),
      lte: entryKey(last),
    })) {
      yield* takeBefore(entryPosition(key))
      for (const group of await groupsIn(entryPosition(key), stored)) waiting.add(group)
    }
    yield* takeBefore(last + 1)
  }
}

async function groupsIn(position: number, stored: Uint8Array): Promise<EventGroup[]> {
  if (isPacked(stored) && !isPack(stored)) return []
  try {
    const values: Values = isPack(stored)
      ? await unpacked(position, stored, ZSTD_IN_PLACE)
      : new Map([[position, stored]])
    return [...values].map(([firstPosition, value]) => {
      // A malformed value must count as a hole here, instead of failing the install.
      for (const cursor = openCommand(value); cursor.next(););
      return { firstPosition, cursor: openCommand(value) }
    })
  } catch (error) {
    if (damageIfMalformed(error) instanceof StoreDamagedError) return []
    throw error
  }
}

/** `groups` must leave no hole. */
export function savedStateOf(
  checkpoint: Checkpoint,
  { records, erasures }: Pick<SalvagedRecords, 'records' | 'erasures'>,
  groups: () => AsyncIterable<EventGroup>,
): SavedState {
  return {
    checkpoint,
    logFormat: decodeState(checkpoint.state).records.format,
    position: totalsOf(checkpoint).position,
    lines: [...records, ...erasures],
    events: () => chunksOf(groups()),
  }
}

async function* chunksOf(groups: AsyncIterable<EventGroup>): AsyncGenerator<Uint8Array> {
  const values: Uint8Array[] = []
  let after = 0
  let bytes = 0
  for await (const { firstPosition, cursor } of groups) {
    values.push(cursor.bytes)
    bytes += cursor.bytes.length
    if (bytes < CHUNK_BYTES) continue
    yield chunkOf(after, values.splice(0))
    after = firstPosition + cursor.count - 1
    bytes = 0
  }
  if (values.length > 0) yield chunkOf(after, values)
}
