// The database keeps values sorted by key. A node uses LevelDB, and tests use a store in memory.

export interface SortedStore {
  /** The keys must not change until it has ended. */
  getMany(keys: Uint8Array[]): Promise<(Uint8Array | undefined)[]>
  /** Wait until one batch is written, then write the next. Otherwise their order may change. */
  batch(): StoreBatch
  iterator(range: KeyRange): StoreIterator
  /** After a crash, some of the deleted keys may still be there. */
  clear(range: KeyRange): Promise<void>
  close(): Promise<void>
}

export interface StoreBatch {
  /** Copies the value, so the caller may change it afterwards. */
  put(key: Uint8Array, value: Uint8Array): unknown
  del(key: Uint8Array): unknown
  /** `sync`: the batch is safe against a power cut, unlike earlier batches without `sync`. */
  write(options?: { readonly sync: boolean }): Promise<void>
}

export interface KeyRange {
  gte?: Uint8Array
  lte?: Uint8Array
  reverse?: boolean
  limit?: number
  values?: boolean
  /** How much one read brings at most. LevelDB has 16 KiB if this is absent. */
  highWaterMarkBytes?: number
  /** For next(): LevelDB reads on in its thread while the caller works on the last read. */
  prefetch?: boolean
  /** For next(): the most pairs of one read, and so of one turn of the event loop. */
  pairsMax?: number
}

export type KeySpan = Required<Pick<KeyRange, 'gte' | 'lte'>>

export const ALL_KEYS: KeySpan = { gte: new Uint8Array(0), lte: Uint8Array.of(0xff) }

/** Evidence that the files have hidden no key from a read. Each method throws a StoreDamagedError otherwise. */
export interface Verifier {
  verifyKeys(keys: readonly Uint8Array[]): Promise<void>
  verifySpan(span: KeySpan): Promise<void>
  /** Reads all files, one with each step. */
  verifyTables(): AsyncGenerator<void>
}

export interface StoreIterator {
  next(): Promise<[Uint8Array, Uint8Array] | undefined>
  nextv(size: number): Promise<[Uint8Array, Uint8Array][]>
  close(): Promise<void>
}

/** Makes all earlier writes safe against a power cut. */
export type MakeDurable = () => Promise<void>

export interface Database {
  readonly store: SortedStore
  readonly makeDurable: MakeDurable
  readonly verifier?: Verifier
  /** Frees the room of values that were replaced or deleted. Returns the bytes of the tables that were written meanwhile. */
  readonly compact?: (range: KeyRange) => Promise<number>
  /** Puts new, empty files in the place of damaged ones. `store` then uses the new files. */
  readonly replaceFiles?: (old: 'keep' | 'discard') => Promise<void>
  /** Deletes all kept files but the newest. Call it only while the store is complete and durable. */
  readonly dropOlderCopies?: () => Promise<void>
}

/**
 * LevelDB rewrites a table of its deepest level only if something above overlaps it. That table has the old
 * value beside the new one if both came from one memtable. So this deletes a key before and one
 * behind each range. The keys of a range must have one length: then no value has these two.
 */
export function prepareCompaction(
  store: SortedStore,
  ranges: readonly { readonly gte: Uint8Array; readonly lte: Uint8Array }[],
): Promise<void> {
  const batch = store.batch()
  for (const { gte, lte } of ranges) {
    for (const key of [gte.subarray(0, -1), Buffer.concat([lte, Buffer.of(0)])]) batch.del(key)
  }
  return batch.write()
}

export async function* pairsOf(
  store: SortedStore,
  range: KeyRange,
): AsyncGenerator<[Uint8Array, Uint8Array]> {
  const iterator = store.iterator(range)
  try {
    for (let pair = await iterator.next(); pair !== undefined; pair = await iterator.next()) {
      yield pair
    }
  } finally {
    await iterator.close()
  }
}

export async function lastOf(
  store: SortedStore,
  range: KeyRange,
): Promise<[Uint8Array, Uint8Array] | undefined> {
  const iterator = store.iterator({ ...range, reverse: true, limit: 1 })
  try {
    return await iterator.next()
  } finally {
    await iterator.close()
  }
}

const BATCH = { pairs: 1_000, bytes: 256 * 1024 }
const BATCH_GROWTH = 16

/**
 * How many pairs to ask for after a read that asked for `size` and got `got`. The binding of LevelDB reserves
 * 64 bytes for each pair that is asked for, and frees them only in a major GC, which these bytes do not trigger.
 */
export function nextBatchSize(size: number, got: number): number {
  return got < size ? size : Math.min(size * BATCH_GROWTH, BATCH.pairs)
}

/** For long ranges of small values: one turn of the event loop for many pairs. */
export async function* batchesOf(
  store: SortedStore,
  range: KeyRange,
): AsyncGenerator<[Uint8Array, Uint8Array][]> {
  const iterator = store.iterator({ highWaterMarkBytes: BATCH.bytes, ...range })
  try {
    for (let size = BATCH_GROWTH; ;) {
      const pairs = await iterator.nextv(size)
      if (pairs.length === 0) return
      size = nextBatchSize(size, pairs.length)
      yield pairs
    }
  } finally {
    await iterator.close()
  }
}

/** Fewer than `limit` pairs only if the range has no more. */
export async function firstOf(
  store: SortedStore,
  range: KeyRange,
  limit: number,
): Promise<[Uint8Array, Uint8Array][]> {
  const first: [Uint8Array, Uint8Array][] = []
  for await (const pairs of batchesOf(store, { ...range, limit })) first.push(...pairs)
  return first
}

/** For short keys, a loop is several times faster than Buffer.compare(). */
export function compareKeys(
  key: Uint8Array,
  other: Uint8Array,
  from = 0,
  to = other.length,
): number {
  const common = Math.min(key.length, to - from)
  for (let i = 0; i < common; i++) if (key[i] !== other[from + i]) return key[i]! - other[from + i]!
  return key.length - (to - from)
}
