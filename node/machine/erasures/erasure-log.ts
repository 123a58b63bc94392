// Keeps all erasures (erasure.ts) in the database, under `xl · number`, and in memory only those that this
// node has not purged yet. After the purge, the tombstone hides the event.
//
// The database may have erasures beyond `count`: from entries that a start applies again, or from a snapshot
// that was given up. They are committed, and the same lines come again. Only a node that has applied nothing
// can still join another cluster, so it clears them with the snapshot.

import { batchesOf, type KeyRange, type SortedStore } from '../../leveldb/sorted-store.ts'
import { StoreDamagedError } from '../../leveldb/store-errors.ts'
import { readUint48, writeUint48 } from '../../util/numbers.ts'
import type { Cuts } from './cuts.ts'
import { type Erasure, erasureIn, lineOf } from './erasure.ts'
import { ErasureIndex } from './erasure-index.ts'
import { ErasureSet } from './erasure-set.ts'

/** The log and its index. */
export const ERASURE_KEYS = { gte: Buffer.from('x'), lte: Buffer.from('y') } satisfies KeyRange
export const ERASURE_LINE_KEYS = { gte: keyOf(1), lte: keyOf(2 ** 48 - 1) } satisfies KeyRange

export class ErasureLog {
  readonly index: ErasureIndex
  readonly #store: SortedStore
  #count = 0
  #unwritten: (readonly [number: number, erasure: Erasure])[] = []
  /** Null if nothing waits for the database. */
  #writing: Promise<void> | null = null

  constructor(store: SortedStore) {
    this.#store = store
    this.index = new ErasureIndex(store)
  }

  get count(): number {
    return this.#count
  }

  /** Goes to a state with `count` erasures, of which the first `purged` are purged. */
  async load(cuts: Cuts, count: number, purged: number): Promise<void> {
    await this.#writing?.catch(() => {}) // It was for the state that is left now.
    this.#writing = null
    this.#unwritten = []
    await this.index.load()
    const unpurged = new ErasureSet()
    for await (const line of this.lines(purged, count)) {
      const { number, erasure } = erasureIn(line)
      unpurged.add(number, erasure)
    }
    cuts.unpurged = unpurged
    cuts.version += 1
    this.#count = count
  }

  /** Takes over what `decide` has erased. Reads hide it at once; stored() writes it. */
  append(cuts: Cuts): void {
    for (const erasure of cuts.takeDecided()) {
      this.#count += 1
      this.#unwritten.push([this.#count, erasure])
      cuts.unpurged.add(this.#count, erasure)
      cuts.version += 1
    }
  }

  /** For a snapshot. */
  install(lines: readonly string[]): Promise<void> | null {
    for (const { number, erasure } of lines.map(erasureIn)) this.#unwritten.push([number, erasure])
    return this.stored()
  }

  /** Only for a state without erasures. */
  async clear(): Promise<void> {
    await this.#store.clear(ERASURE_KEYS)
    await this.index.load()
  }

  /** Null if all is written. After a write has failed, it rejects until load(). */
  stored(): Promise<void> | null {
    if (this.#unwritten.length === 0) return this.#writing
    const erasures = this.#unwritten.splice(0)
    const writing = (this.#writing ?? Promise.resolve()).then(async () => {
      const batch = this.#store.batch()
      for (const [number, erasure] of erasures) {
        batch.put(keyOf(number), Buffer.from(lineOf(number, erasure)))
      }
      await this.index.add(
        erasures.map(([, erasure]) => erasure),
        batch,
      )
      await batch.write()
      if (this.#writing === writing) this.#writing = null
    })
    this.#writing = writing
    return writing
  }

  /** The erasures after the number `after`, up to `last`. */
  async *lines(after: number, last: number): AsyncGenerator<string> {
    if (after >= last) return
    let due = after + 1
    reading: for await (const pairs of batchesOf(this.#store, {
      gte: keyOf(due),
      lte: keyOf(last),
    })) {
      for (const [key, value] of pairs) {
        if (readUint48(key, 2) !== due) break reading
        due += 1
        yield Buffer.from(value).toString()
      }
    }
    if (due <= last) throw new StoreDamagedError(`erasure ${due} is missing`)
  }

  /** The next lines, of about `bytesMax` bytes, but at least one. */
  async part(after: number, last: number, bytesMax: number): Promise<string[]> {
    const part: string[] = []
    let bytes = 0
    for await (const line of this.lines(after, last)) {
      part.push(line)
      bytes += line.length
      if (bytes >= bytesMax) break
    }
    return part
  }
}

function keyOf(number: number): Uint8Array {
  const key = Buffer.from('xl'.padEnd(8))
  writeUint48(key, 2, number)
  return key
}
