// Saves the records (locks, queue and cache) in the database. Each checkpoint adds an *image*: a
// list of the records that have changed, or sometimes a list of all records.
//
// An image has one or more parts. The key of a part has 11 bytes: 0x61, the index of the checkpoint
// (6 bytes) and the number of the part (4 bytes). The value is a list of lines in JSON:
//
//   ["locks","a",due,value]  this record is new or has changed (`due`: when it ends)
//   ["locks","a"]            this record was deleted
//   []                       this image lists all records, so older images are not needed

import type { Checkpoint, Index } from '../../raft/core/types.ts'
import { type KeySpan, pairsOf, type SortedStore } from '../leveldb/sorted-store.ts'
import { readUint48, writeUint32, writeUint48 } from '../util/numbers.ts'
import { added, EMPTY_SUM, sameDigest } from './digest-sum.ts'
import { decodeState } from './formats/state.ts'
import type { RecordLine, RecordStore } from './records/record-store.ts'

const IMAGE = 0x61
export const IMAGE_KEYS = { gte: Uint8Array.of(IMAGE), lte: Uint8Array.of(IMAGE + 1) }
const KEY_BYTES = 11
const PART_BYTES_MAX = 256 * 1024
const PARTS_MAX = 2 ** 32 - 1
const INDEX_MAX = 2 ** 48 - 1

const SIZE_FACTOR_MAX = 2

const ALL_FOLLOWS = '[]'
const NAME_IN_LINE = /^\["[^"]*","(?:[^"\\]|\\.)*"/

export class Images {
  readonly #store: SortedStore
  #last: Index = 0
  #firstNeeded: Index = 1
  #neededBytes = 0
  #expunges = 0
  /** next() has taken changes that no stored image has, so only a full image can follow. */
  #lacksChanges = false

  constructor(store: SortedStore) {
    this.#store = store
  }

  next(records: RecordStore): readonly RecordLine[] {
    const changes = records.takeChanges()
    const isTooLarge = this.#neededBytes > SIZE_FACTOR_MAX * records.bytes
    const replacesAll = isTooLarge || this.#lacksChanges || records.expunges !== this.#expunges
    this.#lacksChanges = true
    this.#expunges = records.expunges
    return replacesAll ? [ALL_FOLLOWS, ...records.lines()] : changes
  }

  async write(
    index: Index,
    lines: readonly RecordLine[],
    pause?: () => Promise<unknown>,
  ): Promise<void> {
    await this.#deleteUnusedSnapshots(index)
    await this.#put(index, lines, pause)
    this.#lacksChanges = false
    const newerSnapshotWasRestored = index < this.#last
    if (newerSnapshotWasRestored) return
    this.#last = index
    this.#count(index, lines)
  }

  async install(index: Index, records: readonly string[]): Promise<void> {
    await this.#delete(index, index)
    await this.#put(index, [ALL_FOLLOWS, ...records])
  }

  async read(index: Index): Promise<string[]> {
    const records = new Map<string, string>()
    this.#last = index
    this.#firstNeeded = 1
    this.#neededBytes = 0
    for await (const [key, value] of pairsOf(this.#store, imageKeysUpTo(index))) {
      const lines = linesIn(value)
      this.#count(readUint48(key, 1), lines)
      applyImage(records, lines)
    }
    return [...records.values()]
  }

  async recorded(index: Index): Promise<void> {
    if (this.#firstNeeded <= index) await this.#delete(0, this.#firstNeeded - 1)
  }

  async deleteAfter(index: Index): Promise<void> {
    await this.#delete(index + 1, INDEX_MAX)
  }

  async #deleteUnusedSnapshots(to: Index): Promise<void> {
    await this.#delete(this.#last + 1, to)
  }

  #count(index: Index, lines: readonly RecordLine[]): void {
    for (const line of lines) {
      if (line === ALL_FOLLOWS) {
        this.#firstNeeded = index
        this.#neededBytes = 0
      } else this.#neededBytes += line.length
    }
  }

  async #put(
    index: Index,
    lines: readonly RecordLine[],
    pause?: () => Promise<unknown>,
  ): Promise<void> {
    let part = 0
    for (let at = 0; at < lines.length; part++) {
      const texts = nextPart(lines, at, PART_BYTES_MAX)
      const batch = this.#store.batch()
      batch.put(keyOf(index, part), Buffer.from(texts.join('\n')))
      await batch.write()
      at += texts.length
      await pause?.()
    }
  }

  async #delete(from: Index, to: Index): Promise<void> {
    await this.#store.clear({ gte: keyOf(from, 0), lte: keyOf(to, PARTS_MAX) })
  }
}

export const imageKeysUpTo = (index: Index): KeySpan => ({
  gte: keyOf(0, 0),
  lte: keyOf(index, PARTS_MAX),
})

/** `records`: the line of each record, by its capability and key. */
export function applyImage(records: Map<string, string>, lines: readonly string[]): void {
  for (const line of lines) {
    const name = NAME_IN_LINE.exec(line)?.[0]
    if (name === undefined) records.clear()
    else if (line.length === name.length + 1) records.delete(name)
    else records.set(name, line)
  }
}

export function isImageOf({ state }: Checkpoint, lines: readonly string[]): boolean {
  const { count, digest } = decodeState(state).records
  const sum = lines.reduce((all, line) => added(all, line), EMPTY_SUM)
  return lines.length === count && sameDigest(sum, digest)
}

/** The next lines that fit, but at least one. */
export function nextPart(lines: readonly RecordLine[], from: number, bytesMax: number): string[] {
  const part: string[] = []
  for (let bytes = 0; from + part.length < lines.length;) {
    const line = lines[from + part.length]!.toString()
    bytes += Buffer.byteLength(line)
    if (part.length > 0 && bytes + part.length > bytesMax) break
    part.push(line)
  }
  return part
}

export const linesIn = (part: Uint8Array): string[] => Buffer.from(part).toString().split('\n')

function keyOf(index: Index, part: number): Uint8Array {
  const key = new Uint8Array(KEY_BYTES)
  key[0] = IMAGE
  writeUint48(key, 1, index)
  writeUint32(key, 7, part)
  return key
}
