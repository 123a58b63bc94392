// Remembers which positions a group has discarded. As with dead letters, each record has a range of positions,
// and neighbours are a run, which takes as much space as one. A position quotes nothing of its event, so it
// may outlive it: at the limit, the lowest ones go, and those are the first that retention deletes.

import type { Records } from '../../../machine/records/contract.ts'
import { type DiscardsRecord, discardsKey, type QueueRecord } from './bundle.ts'
import type { SharedUsage } from './dead-letters.ts'
import { CHANGED_PER_ENTRY_MAX, DISCARDS_BYTES_MAX, GROUP_BYTES_MIN } from './limits.ts'

/** Few, because each discard writes its whole record again. */
export const DISCARDS_PER_RECORD = 4_096
const NUMBER_BYTES = 4
const RECORD_BYTES = 64

export class Discards {
  readonly #records: Records<QueueRecord>
  readonly #group: number
  readonly #usage: SharedUsage
  /** By the number of the record. */
  readonly #sizes = new Map<number, number>()
  #bytes = 0

  constructor(records: Records<QueueRecord>, group: number, usage: SharedUsage) {
    this.#records = records
    this.#group = group
    this.#usage = usage
  }

  load({ part, runs }: DiscardsRecord): void {
    const bytes = runs.length === 0 ? 0 : RECORD_BYTES + NUMBER_BYTES * runs.length
    const growth = bytes - (this.#sizes.get(part) ?? 0)
    this.#bytes += growth
    this.#usage.discardsBytes += growth
    if (bytes === 0) this.#sizes.delete(part)
    else this.#sizes.set(part, bytes)
  }

  has(position: number): boolean {
    const runs = this.#runsOf(partOf(position))
    const offset = position % DISCARDS_PER_RECORD
    for (let at = 0; at < runs.length && runs[at]! <= offset; at += 2)
      if (offset < runs[at]! + runs[at + 1]!) return true
    return false
  }

  /** Returns by how many positions the set has grown, which is negative for a removal. */
  set(positions: readonly number[], isDiscarded: boolean): number {
    let growth = 0
    for (const [part, changed] of Map.groupBy(positions, partOf)) {
      const offsets = new Set(offsetsIn(this.#runsOf(part)))
      const { size } = offsets
      for (const position of changed)
        offsets[isDiscarded ? 'add' : 'delete'](position % DISCARDS_PER_RECORD)
      if (offsets.size !== size) this.#write(part, runsOf(offsets))
      growth += offsets.size - size
    }
    return growth
  }

  /** Ascending. */
  *after(after: number): Generator<number> {
    for (const part of this.#parts.filter((part) => part >= partOf(after))) {
      for (const offset of offsetsIn(this.#runsOf(part))) {
        const position = part * DISCARDS_PER_RECORD + offset
        if (position > after) yield position
      }
    }
  }

  /** Gives up the lowest positions until the rest fits. Returns the highest one that is lost, or 0. */
  trim(): number {
    let lostTo = 0
    for (const part of this.#fits ? [] : this.#parts.slice(0, CHANGED_PER_ENTRY_MAX)) {
      const runs = this.#runsOf(part)
      lostTo = part * DISCARDS_PER_RECORD + runs.at(-2)! + runs.at(-1)! - 1
      this.#write(part, [])
      if (this.#fits) break
    }
    return lostTo
  }

  /** Returns false if nothing is left. */
  removeRecords(max: number): boolean {
    for (const part of this.#parts.slice(0, max)) this.#write(part, [])
    return this.#sizes.size > 0
  }

  get #fits(): boolean {
    return this.#bytes <= Math.max(GROUP_BYTES_MIN, DISCARDS_BYTES_MAX - this.#usage.discardsBytes)
  }

  get #parts(): number[] {
    return [...this.#sizes.keys()].sort((one, other) => one - other)
  }

  #runsOf(part: number): readonly number[] {
    if (!this.#sizes.has(part)) return []
    return (this.#records.get(discardsKey(this.#group, part)) as DiscardsRecord).runs
  }

  #write(part: number, runs: readonly number[]): void {
    const key = discardsKey(this.#group, part)
    const record = { group: this.#group, part, runs }
    if (runs.length === 0) this.#records.delete(key)
    else this.#records.put(key, record)
    this.load(record)
  }
}

const partOf = (position: number): number => Math.floor(position / DISCARDS_PER_RECORD)

function* offsetsIn(runs: readonly number[]): Generator<number> {
  for (let at = 0; at < runs.length; at += 2)
    for (let step = 0; step < runs[at + 1]!; step += 1) yield runs[at]! + step
}

function runsOf(offsets: ReadonlySet<number>): number[] {
  const runs: number[] = []
  for (const offset of Uint16Array.from(offsets).sort()) {
    if (runs.length > 0 && offset === runs.at(-2)! + runs.at(-1)!) runs[runs.length - 1]! += 1
    else runs.push(offset, 1)
  }
  return runs
}
