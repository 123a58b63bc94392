// Adds the checksums to a store that a release without them has written, while the node works.
//
// A mark in the store holds the last key that is done. Values up to it have a checksum, later ones
// do not, whoever writes them. The values and the mark are in one batch, so a crash at any moment
// changes nothing about this rule. The keys of the marks themselves (`m…`) are done at the start.

import { checked, withChecksum } from '../leveldb/checksums.ts'
import { CONVERTED_MARK, FORMAT_MARK, FORMAT_VALUE } from '../leveldb/marks.ts'
import type {
  Database,
  KeyRange,
  SortedStore,
  StoreBatch,
  StoreIterator,
} from '../leveldb/sorted-store.ts'
import { OneAtATime } from '../util/one-at-a-time.ts'

const STEP_BYTES = 64 * 1024
const VALUES_AT_ONCE = 32
const MARKS = { gte: Buffer.from('m'), lte: Buffer.from('n') }
const BEFORE_ALL_KEYS = new Uint8Array(0)
const AFTER_ALL_KEYS = Uint8Array.of(0xff)

export async function beginConversion({ store }: Database): Promise<void> {
  const iterator = store.iterator(MARKS)
  const marks = await iterator.nextv(VALUES_AT_ONCE)
  await iterator.close()
  const batch = store.batch()
  for (const [key, value] of marks) if (isMark(key)) batch.put(key, withChecksum(key, value))
  batch.put(FORMAT_MARK, FORMAT_VALUE)
  batch.put(CONVERTED_MARK, withChecksum(CONVERTED_MARK, BEFORE_ALL_KEYS))
  await batch.write({ sync: true })
}

/** Null if all values have a checksum. */
export async function openConversion(raw: Database): Promise<Conversion | null> {
  const [done] = await raw.store.getMany([CONVERTED_MARK])
  return done === undefined ? null : new Conversion(raw, checked(CONVERTED_MARK, done))
}

export class Conversion implements SortedStore {
  readonly #raw: Database
  #done: Uint8Array
  readonly #turns = new OneAtATime()
  #deletedAhead = false

  constructor(raw: Database, done: Uint8Array) {
    this.#raw = raw
    this.#done = done
  }

  async getMany(keys: Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    // One call reads one state of the store. So this mark belongs to these values.
    const [mark, ...values] = await this.#raw.store.getMany([CONVERTED_MARK, ...keys])
    const done = mark === undefined ? AFTER_ALL_KEYS : checked(CONVERTED_MARK, mark)
    return values.map((value, i) => value && read(keys[i]!, value, done))
  }

  batch(): StoreBatch {
    const changes: [key: Uint8Array, value: Uint8Array | null][] = []
    return {
      put: (key, value) => changes.push([key, value]),
      del: (key) => changes.push([key, null]),
      write: (options) =>
        this.#turns.run(async () => {
          const batch = this.#raw.store.batch()
          for (const [key, value] of changes) {
            const isDone = hasChecksum(key, this.#done)
            if (value !== null) batch.put(key, isDone ? withChecksum(key, value) : value)
            else {
              batch.del(key)
              this.#deletedAhead ||= !isDone
            }
          }
          await batch.write(options)
        }),
    }
  }

  /** Sees the store of the moment when its turn comes, and goes by the mark of that moment. */
  iterator(range: KeyRange): StoreIterator {
    const opened = this.#turns.run(async () => ({
      iterator: this.#raw.store.iterator(range),
      done: this.#done,
    }))
    const readPair = ([key, value]: [Uint8Array, Uint8Array], done: Uint8Array) =>
      [key, value && read(key, value, done)] as [Uint8Array, Uint8Array]
    return {
      async next() {
        const { iterator, done } = await opened
        const pair = await iterator.next()
        return pair && readPair(pair, done)
      },
      async nextv(size) {
        const { iterator, done } = await opened
        return (await iterator.nextv(size)).map((pair) => readPair(pair, done))
      },
      close: async () => (await opened).iterator.close(),
    }
  }

  clear(range: KeyRange): Promise<void> {
    return this.#turns.run(() => {
      this.#deletedAhead = true
      return this.#raw.store.clear(range)
    })
  }

  close(): Promise<void> {
    return this.#turns.run(() => this.#raw.store.close())
  }

  /** Returns false when all values have a checksum. */
  step(): Promise<boolean> {
    return this.#turns.run(async () => {
      const { store, makeDurable } = this.#raw
      // A power cut can undo a deletion. A value that comes back has no checksum, so the mark must
      // not be behind it.
      if (this.#deletedAhead) await makeDurable()
      this.#deletedAhead = false
      const batch = store.batch()
      const last = await this.#convert(batch)
      if (last === null) batch.del(CONVERTED_MARK)
      else batch.put(CONVERTED_MARK, withChecksum(CONVERTED_MARK, last))
      // Without the sync, a power cut could remove these values, but keep the next ones and their mark.
      await batch.write({ sync: true })
      this.#done = last ?? AFTER_ALL_KEYS
      return last !== null
    })
  }

  async #convert(batch: StoreBatch): Promise<Uint8Array | null> {
    const afterDone = new Uint8Array(this.#done.length + 1)
    afterDone.set(this.#done)
    const iterator = this.#raw.store.iterator({ gte: afterDone, lte: AFTER_ALL_KEYS })
    let last: Uint8Array | null = null
    try {
      for (let bytes = 0; bytes < STEP_BYTES;) {
        const pairs = await iterator.nextv(VALUES_AT_ONCE)
        if (pairs.length === 0) break
        for (const [key, value] of pairs) {
          if (!isMark(key)) batch.put(key, withChecksum(key, value))
          bytes += key.length + value.length
          last = key
        }
      }
    } finally {
      await iterator.close()
    }
    return last
  }
}

const isMark = (key: Uint8Array): boolean => key[0] === MARKS.gte[0]

function hasChecksum(key: Uint8Array, done: Uint8Array): boolean {
  return isMark(key) || Buffer.compare(key, done) <= 0
}

function read(key: Uint8Array, value: Uint8Array, done: Uint8Array): Uint8Array {
  return hasChecksum(key, done) ? checked(key, value) : value
}
