// The store as all readers of events see it: packed groups (pack.ts) come back as they were written.
// Writes pass through, so whoever changes a group that may be packed must ask packs.ts what to write.

import type {
  KeyRange,
  SortedStore,
  StoreBatch,
  StoreIterator,
} from '../../leveldb/sorted-store.ts'
import { StoreDamagedError } from '../../leveldb/store-errors.ts'
import { entryKey, entryPosition, isEntryKey } from '../formats/keys.ts'
import {
  contentBytesOf,
  isPack,
  isPacked,
  packIdOf,
  packPositionOf,
  unpacked,
  type Values,
} from './pack.ts'
import type { Zstd } from './zstd.ts'

const CACHE = { packs: 64, bytes: 4 * 1024 * 1024 }
/** What one read of an iterator unpacks, unless its range asks for more. */
const READ_BYTES = 16 * 1024

type Pair = [key: Uint8Array, value: Uint8Array]

interface Cached {
  readonly id: number
  /** Null if the store no longer has this version of the pack. */
  readonly groups: Promise<Values | null>
  bytes: number
}

export class UnpackingStore implements SortedStore {
  readonly #store: SortedStore
  readonly #zstd: Zstd
  /** By the position of the pack, the oldest first. */
  readonly #cache = new Map<number, Cached>()

  constructor(store: SortedStore, zstd: Zstd) {
    this.#store = store
    this.#zstd = zstd
  }

  getMany(keys: Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const found = this.#store.getMany(keys)
    if (!keys.some(isEntryKey)) return found
    return found.then((values) => Promise.all(values.map((one, i) => this.#plain(keys[i]!, one))))
  }

  iterator(range: KeyRange): StoreIterator {
    const iterator = this.#store.iterator(range)
    const hasGroups = range.gte === undefined || isEntryKey(range.gte)
    if (!hasGroups || range.values === false) return iterator
    return unpackingIterator(iterator, range, (key, stored) => this.#plain(key, stored))
  }

  batch(): StoreBatch {
    return this.#store.batch()
  }

  clear(range: KeyRange): Promise<void> {
    return this.#store.clear(range)
  }

  close(): Promise<void> {
    return this.#store.close()
  }

  dropCache(): void {
    this.#cache.clear()
  }

  #plain(key: Uint8Array, stored: Uint8Array | undefined): ReturnType<Plain> {
    if (stored === undefined || !isEntryKey(key) || !isPacked(stored)) return stored
    const position = entryPosition(key)
    const at = packPositionOf(position, stored)
    return this.#groupsOf(at, stored).then(
      (groups) => groups?.get(position) ?? this.#again(key, at),
    )
  }

  /** The purge has rewritten the pack since the pointer was read. One call reads one state of the store. */
  async #again(key: Uint8Array, at: number): Promise<Uint8Array | undefined> {
    const position = entryPosition(key)
    const [stored, pack] = await this.#store.getMany([key, entryKey(at)])
    if (stored === undefined || !isPacked(stored)) return stored
    const now = packPositionOf(position, stored)
    if (now !== at) return this.#again(key, now)
    const groups = isPackOf(stored, pack) ? await unpacked(at, pack, this.#zstd) : null
    const value = groups?.get(position)
    if (value === undefined) throw lostPack(position)
    return value
  }

  #groupsOf(at: number, stored: Uint8Array): Promise<Values | null> {
    const known = this.#cache.get(at)
    if (known?.id === packIdOf(stored)) return known.groups
    const found = isPack(stored) ? Promise.resolve([stored]) : this.#store.getMany([entryKey(at)])
    const groups = found.then(([pack]) => {
      if (!isPackOf(stored, pack)) return null
      cached.bytes = contentBytesOf(pack)
      this.#trim()
      return unpacked(at, pack, this.#zstd)
    })
    const cached: Cached = { id: packIdOf(stored), groups, bytes: 0 }
    const drop = () => this.#cache.delete(at)
    drop()
    this.#cache.set(at, cached)
    groups.then((values) => values ?? drop(), drop)
    return groups
  }

  /** The newest stays whatever its size: a search takes many steps within one large group. */
  #trim(): void {
    let bytes = 0
    for (const cached of this.#cache.values()) bytes += cached.bytes
    for (const [at, oldest] of this.#cache) {
      const { size } = this.#cache
      if (size === 1 || (bytes <= CACHE.bytes && size <= CACHE.packs)) return
      this.#cache.delete(at)
      bytes -= oldest.bytes
    }
  }
}

export const lostPack = (position: number): StoreDamagedError =>
  new StoreDamagedError(`the pack with position ${position} is missing`)

export const isPackOf = (packed: Uint8Array, pack: Uint8Array | undefined): pack is Uint8Array =>
  pack !== undefined && isPack(pack) && packIdOf(pack) === packIdOf(packed)

/** Undefined if the group is gone. */
type Plain = (
  key: Uint8Array,
  stored: Uint8Array,
) => Uint8Array | undefined | Promise<Uint8Array | undefined>

/** Its reads are bounded by unpacked bytes, because a few stored kilobytes can be megabytes of events. */
function unpackingIterator(stored: StoreIterator, range: KeyRange, plain: Plain): StoreIterator {
  const bytesMax = range.highWaterMarkBytes ?? READ_BYTES
  /** Neighbouring packs share one turn of the event loop. */
  const ahead: [key: Uint8Array, value: ReturnType<Plain>][] = []
  let hasEnded = false
  const next = async (): Promise<Pair | undefined> => {
    for (let bytes = ahead.length > 0 ? bytesMax : 0; !hasEnded && bytes < bytesMax;) {
      const pair = await stored.next()
      hasEnded = pair === undefined
      if (pair === undefined) break
      if (ahead.length === 0 && !isPacked(pair[1])) return pair
      const value = plain(...pair)
      if (value instanceof Promise) value.catch(() => {}) // Its own turn throws it.
      ahead.push([pair[0], value])
      bytes += isPack(pair[1]) ? contentBytesOf(pair[1]) : bytesMax
    }
    const [key, unpacking] = ahead.shift() ?? []
    if (key === undefined) return undefined
    const value = await unpacking
    return value === undefined ? next() : [key, value]
  }
  return {
    next,
    async nextv(size) {
      const pairs: Pair[] = []
      for (let bytes = 0; pairs.length < size && bytes < bytesMax;) {
        const pair = await next()
        if (pair === undefined) break
        pairs.push(pair)
        bytes += pair[1].length
      }
      return pairs
    },
    close: () => stored.close(),
  }
}
