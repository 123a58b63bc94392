// Keeps the dead messages of one group in little space, because a night without a mail server can
// make millions of them. Each record has those of 1,024 positions. Neighbours that died for the same
// reason are a run, which takes as much space as one message.

import type { Records } from '../../../machine/records/contract.ts'
import { type DeadRecord, deadKey, type QueueRecord, type SameDeath } from './bundle.ts'
import type { ReplayTag } from './ops.ts'

/** Few, because each death writes its whole record again. */
const POSITIONS_PER_RECORD = 1_024
const NUMBER_BYTES = 4
const DEATH_BYTES = 64

/** What all groups together take. */
export interface SharedUsage {
  bytes: number
  /** A part of `bytes`. */
  deadBytes: number
  discardsBytes: number
  marks: number
  parked: number
}

export interface DeadLetter {
  readonly position: number
  readonly failures: number
  readonly key: string | undefined
  readonly reason: string
  readonly replay?: ReplayTag | undefined
}

type Letters = ReadonlyMap<number, DeadLetter>

interface Size {
  readonly count: number
  readonly bytes: number
}

const NOTHING: Size = { count: 0, bytes: 0 }

export class DeadLetters {
  readonly #records: Records<QueueRecord>
  readonly #group: number
  readonly #usage: SharedUsage
  /** By the number of the record. */
  readonly #sizes = new Map<number, Size>()
  /** The record that was read last. Messages that die one after the other are in the same one. */
  #latest: { readonly part: number; readonly letters: Letters } | null = null
  count = 0
  bytes = 0

  constructor(records: Records<QueueRecord>, group: number, usage: SharedUsage) {
    this.#records = records
    this.#group = group
    this.#usage = usage
  }

  load(part: number, record: DeadRecord): void {
    this.#resize(part, sizeOf(record))
  }

  get(position: number): DeadLetter | undefined {
    const part = partOf(position)
    return this.#sizes.has(part) ? this.#lettersOf(part).get(position) : undefined
  }

  add(letters: readonly DeadLetter[]): void {
    for (const [part, added] of byPart(letters, ({ position }) => position)) {
      const all = new Map(this.#lettersOf(part))
      for (const letter of added) all.set(letter.position, letter)
      this.#write(part, all)
    }
  }

  remove(positions: readonly number[]): void {
    for (const [part, removed] of byPart(positions, (position) => position)) {
      const left = new Map(this.#lettersOf(part))
      for (const position of removed) left.delete(position)
      this.#write(part, left)
    }
  }

  /** By position, without reading more records than it must. */
  *after(after: number): Generator<DeadLetter> {
    const first = partOf(after)
    const parts = [...this.#sizes.keys()].filter((part) => part >= first)
    for (const part of parts.sort((one, other) => one - other)) {
      for (const letter of this.#lettersOf(part).values()) {
        if (letter.position > after) yield letter
      }
    }
  }

  /** A reason can come several times. */
  *reasons(): Generator<{ reason: string; count: number }> {
    for (const part of this.#sizes.keys()) {
      const { dead } = this.#records.get(deadKey(this.#group, part)) as DeadRecord
      for (const { reason, runs } of dead) yield { reason, count: lengthOf(runs) }
    }
  }

  /** Returns false if nothing is left. */
  removeRecords(max: number): boolean {
    for (const part of [...this.#sizes.keys()].sort((a, b) => a - b).slice(0, max)) {
      this.#write(part, new Map())
    }
    return this.#sizes.size > 0
  }

  #lettersOf(part: number): Letters {
    if (this.#latest?.part === part) return this.#latest.letters
    const record = this.#sizes.has(part) ? this.#records.get(deadKey(this.#group, part)) : undefined
    const letters = record === undefined ? new Map() : lettersIn(record as DeadRecord, part)
    this.#latest = { part, letters }
    return letters
  }

  #write(part: number, letters: Letters): void {
    const key = deadKey(this.#group, part)
    if (letters.size === 0) {
      this.#records.delete(key)
      this.#latest = null
      return this.#resize(part, NOTHING)
    }
    const sorted = [...letters.values()].sort((one, other) => one.position - other.position)
    const record = recordOf(this.#group, part, sorted)
    this.#records.put(key, record)
    this.#latest = { part, letters: new Map(sorted.map((letter) => [letter.position, letter])) }
    this.#resize(part, sizeOf(record))
  }

  #resize(part: number, size: Size): void {
    const before = this.#sizes.get(part) ?? NOTHING
    this.count += size.count - before.count
    this.bytes += size.bytes - before.bytes
    this.#usage.bytes += size.bytes - before.bytes
    this.#usage.deadBytes += size.bytes - before.bytes
    if (size.count === 0) this.#sizes.delete(part)
    else this.#sizes.set(part, size)
  }
}

const partOf = (position: number): number => Math.floor(position / POSITIONS_PER_RECORD)

function byPart<Item>(
  items: readonly Item[],
  positionOf: (item: Item) => number,
): Map<number, Item[]> {
  const parts = new Map<number, Item[]>()
  for (const item of items) {
    const part = partOf(positionOf(item))
    const others = parts.get(part)
    if (others === undefined) parts.set(part, [item])
    else others.push(item)
  }
  return parts
}

/** Each death writes its neighbours again, so their names are kept. */
const deathNames = new WeakMap<DeadLetter, string>()

function deathOf(letter: DeadLetter): string {
  const { failures, reason, key, replay } = letter
  let name = deathNames.get(letter)
  if (name === undefined) {
    name = JSON.stringify([failures, reason, key, replay])
    deathNames.set(letter, name)
  }
  return name
}

export function recordOf(group: number, part: number, sorted: readonly DeadLetter[]): DeadRecord {
  const deaths = new Map<string, SameDeath & { readonly runs: number[] }>()
  for (const letter of sorted) {
    const { position, failures, key, reason, replay } = letter
    const name = deathOf(letter)
    const death = deaths.get(name) ?? {
      failures,
      reason,
      ...(key !== undefined && { key }),
      ...(replay !== undefined && { replay }),
      runs: [],
    }
    deaths.set(name, death)
    const { runs } = death
    const offset = position - part * POSITIONS_PER_RECORD
    const end = runs.length === 0 ? -1 : runs.at(-2)! + runs.at(-1)!
    if (offset === end) runs[runs.length - 1]! += 1
    else runs.push(offset, 1)
  }
  return { group, dead: [...deaths.values()] }
}

export function lettersIn({ dead }: DeadRecord, part: number): Letters {
  const letters: DeadLetter[] = []
  for (const { failures, reason, key, replay, runs } of dead) {
    for (let at = 0; at < runs.length; at += 2) {
      const first = part * POSITIONS_PER_RECORD + runs[at]!
      for (let position = first; position < first + runs[at + 1]!; position += 1) {
        letters.push({ position, failures, key, reason, replay })
      }
    }
  }
  letters.sort((one, other) => one.position - other.position)
  return new Map(letters.map((letter) => [letter.position, letter]))
}

function lengthOf(runs: readonly number[]): number {
  let count = 0
  for (let at = 1; at < runs.length; at += 2) count += runs[at]!
  return count
}

function sizeOf({ dead }: DeadRecord): Size {
  let count = 0
  let bytes = 0
  for (const { reason, key = '', replay, runs } of dead) {
    count += lengthOf(runs)
    bytes +=
      DEATH_BYTES +
      reason.length +
      key.length +
      NUMBER_BYTES * runs.length +
      (replay?.name.length ?? 0)
  }
  return { count, bytes }
}
