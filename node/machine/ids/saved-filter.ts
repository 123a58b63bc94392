// The filter of ids in the store, so that a start need not read all ids:
//
//   F · 0                       → the head, in JSON: the version, the bound of memory, and the tables' sizes
//   F · 1 · table u8 · at u32   → a part of a table
//   G · position u48 · CRC-32   → the journal: the hashes, 8 bytes each, of the keys that one write has added
//   H                           → how many of the filter's keys are deleted, u48
//
// Invariant: while there is a head, each key `d` is in the tables or in the journal. A key and its journal
// entry share a write, so no crash leaves a stale filter.
//
// These keys sort before all others, so that the compactions of new events do not rewrite the tables.

import { endianness } from 'node:os'
import { crc32 } from 'node:zlib'
import {
  batchesOf,
  type Database,
  type SortedStore,
  type StoreBatch,
} from '../../leveldb/sorted-store.ts'
import { readUint32, writeUint32 } from '../../util/numbers.ts'
import { CONTENT_RANGES, positionIn, positionValue } from '../formats/keys.ts'
import { FilterTables } from './filter-tables.ts'

const VERSION = `1 ${endianness()}`
const PART_BYTES = 512 * 1024
const HASH_BYTES = 8
/** To read an entry of the journal takes as long as to add so many hashes. */
const ENTRY_WEIGHT = 16

const HEAD_KEY = Buffer.from('F\0')
const DELETED_KEY = Buffer.from('H')
const JOURNAL = Buffer.from('G')

interface Head {
  readonly version: string
  readonly bytesMax: number
  readonly tables: readonly (readonly [words: number, keys: number])[]
}

/** By table. */
export type KeyCounts = readonly number[]

const countsIn = ({ tables }: Head): KeyCounts => tables.map(([, keys]) => keys)

const journalKey = (position: number): Uint8Array =>
  Buffer.concat([JOURNAL, positionValue(position)])

function partKey(table: number, at: number): Uint8Array {
  const key = Buffer.from([HEAD_KEY[0]!, 1, table, 0, 0, 0, 0])
  writeUint32(key, 3, at)
  return key
}

/** `hashes`: two numbers for each key. Returns what it adds to the work of a start, in hashes. */
export function putHashes(batch: StoreBatch, position: number, hashes: readonly number[]): number {
  const value = Buffer.allocUnsafe(4 * hashes.length)
  for (let place = 0; place < hashes.length; place++) writeUint32(value, 4 * place, hashes[place]!)
  // A replay groups its writes differently. Its entry must not replace a longer one that ends here, too.
  batch.put(Buffer.concat([journalKey(position), positionValue(crc32(value))]), value)
  return ENTRY_WEIGHT + value.length / HASH_BYTES
}

export function putDeleted(batch: StoreBatch, { deleted }: FilterTables): void {
  batch.put(DELETED_KEY, positionValue(deleted))
}

/** Null if none is saved whole, or only one for another bound of memory. */
export async function readFilter(
  store: SortedStore,
  bytesMax: number,
): Promise<{ filter: FilterTables; counts: KeyCounts; journaled: number } | null> {
  const [found, deleted] = await store.getMany([HEAD_KEY, DELETED_KEY])
  const head: Head | undefined = found && JSON.parse(Buffer.from(found).toString())
  if (head?.version !== VERSION || head.bytesMax !== bytesMax) return null
  const tables = head.tables.map(([words, keys]) => ({ words: new Int32Array(words), keys }))
  const filter = new FilterTables(bytesMax, tables)
  for (const [key, part] of partsOf(filter)) {
    const [value] = await store.getMany([key])
    if (value?.length !== part.length) return null
    part.set(value)
  }
  filter.deleted = deleted === undefined ? 0 : positionIn(deleted)
  let journaled = 0
  for await (const pairs of batchesOf(store, { gte: JOURNAL, lte: journalKey(2 ** 48 - 1) })) {
    for (const [, hashes] of pairs) {
      for (let at = 0; at < hashes.length; at += HASH_BYTES)
        filter.add([readUint32(hashes, at) | 0, readUint32(hashes, at + 4) | 0])
      journaled += ENTRY_WEIGHT + hashes.length / HASH_BYTES
    }
  }
  return { filter, counts: countsIn(head), journaled }
}

/**
 * Writes one part with each step, while keys are added. The filter has all keys up to `position`.
 * `earlier`: the store has an earlier state of these tables, in which they had at least so many keys each.
 * They only gain bits, so a mix of both states is valid, and a table without new keys is not written again.
 */
export async function* saveFilter(
  { store, makeDurable }: Database,
  filter: FilterTables,
  position: number,
  earlier: KeyCounts | null,
): AsyncGenerator<void, KeyCounts> {
  const write = (change: (batch: StoreBatch) => unknown, sync: boolean): Promise<void> => {
    const batch = store.batch()
    change(batch)
    return batch.write({ sync })
  }
  const tables = filter.tables.map(({ words, keys }) => [words.length, keys] as const)
  const head: Head = { version: VERSION, bytesMax: filter.bytesMax, tables }
  if (earlier === null) {
    await write((batch) => batch.del(HEAD_KEY), true)
    await store.clear({ gte: CONTENT_RANGES.filter.gte, lte: JOURNAL })
  }
  const counts = countsIn(head)
  const hasNewKeys = (table: number): boolean => earlier?.[table] !== counts[table]
  for (const [key, part] of partsOf(filter, hasNewKeys))
    yield write((batch) => batch.put(key, part), false)
  await makeDurable()
  await write((batch) => {
    batch.put(HEAD_KEY, Buffer.from(JSON.stringify(head)))
    putDeleted(batch, filter)
  }, true)
  await store.clear({ gte: JOURNAL, lte: journalKey(position + 1) })
  return counts
}

/** The head goes first: without it, nobody relies on the journal. */
export async function dropFilter(store: SortedStore): Promise<void> {
  const batch = store.batch()
  batch.del(HEAD_KEY)
  await batch.write({ sync: true })
  await store.clear(CONTENT_RANGES.filter)
}

function* partsOf(
  { tables }: FilterTables,
  isWanted = (_table: number): boolean => true,
): Generator<[key: Uint8Array, part: Uint8Array]> {
  for (const [table, { words }] of tables.entries()) {
    if (!isWanted(table)) continue
    const bytes = new Uint8Array(words.buffer)
    for (let at = 0; at < bytes.length; at += PART_BYTES)
      yield [partKey(table, at), bytes.subarray(at, at + PART_BYTES)]
  }
}
