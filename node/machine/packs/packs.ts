// Writes the packs of this node: it packs old groups, packs them again when the purge changes one, and
// unpacks those that the log will write once more. Packing is local: the log, snapshots, backups and
// digests have the same groups with and without it.
//
// Invariants:
// - A pack and its pointers change in one write, and no other write touches one of their keys.
// - In a store with packs, a write that replaces groups is synced. A power cut could otherwise undo it,
//   and keep a later one that has packed its result.
// - Calls for applied events never overlap. Those for a snapshot touch only the keys above them.

import { FORMAT_WITH_PACKS } from '../../leveldb/marks.ts'
import {
  batchesOf,
  type Database,
  type KeyRange,
  lastOf,
  type MakeDurable,
  pairsOf,
  type SortedStore,
  type StoreBatch,
} from '../../leveldb/sorted-store.ts'
import { DamagedValueError } from '../../leveldb/store-errors.ts'
import { StoreFormat } from '../../leveldb/store-format.ts'
import { CONTENT_RANGES, entryKey, entryPosition, isEntryKey, PACKED_KEY } from '../formats/keys.ts'
import {
  contentBytesOf,
  DISTANCE_MAX,
  isPack,
  isPacked,
  PACKS_AT_ONCE,
  packed,
  packPositionOf,
  unpacked,
  type Values,
} from './pack.ts'
import { isPackOf, lostPack, UnpackingStore } from './unpacking-store.ts'
import type { Zstd } from './zstd.ts'

const PASS_MAX = { bytes: 5 * 1024 * 1024, groups: 8_000 }
const READ_BYTES = 512 * 1024

export interface PackProgress {
  /** All groups that begin up to this position were looked at. */
  readonly to: number
  /** Of the packs up to there: their content, and what it takes in the store. */
  readonly logicalBytes: number
  readonly storedBytes: number
  /** The groups after this position still have their old values in the tables. */
  readonly compactedTo: number
  readonly uncompactedBytes: number
}

/** New values for the keys of groups. */
export interface Replacement {
  readonly bytes: number
  /** Adds them to the batch, and writes it. */
  write(batch: StoreBatch, options?: { readonly sync: true }): Promise<void>
}

interface Pairs {
  readonly keys: readonly Uint8Array[]
  readonly values: Uint8Array[]
}

interface ReadSpan {
  readonly from: number
  readonly last: number
  readonly bytes: number
  readonly blocks: { of(position: number): number }
}

interface ReadPart {
  readonly stored: Values
  /** It has all groups that begin up to there. */
  readonly to: number
  readonly bytes: number
}

interface OpenPack {
  readonly at: number
  readonly pack: Uint8Array
  readonly groups: Values
}

const AT_START: PackProgress = {
  ...{ to: 0, logicalBytes: 0, storedBytes: 0 },
  ...{ compactedTo: 0, uncompactedBytes: 0 },
}

export class Packs {
  /** For all others. */
  readonly store: UnpackingStore
  readonly format: StoreFormat
  /** No power cut can take the groups up to this position. */
  durableTo = 0
  readonly #raw: SortedStore
  readonly #zstd: Zstd
  readonly #makeDurable: MakeDurable
  #progress = AT_START

  constructor({ store: raw, makeDurable }: Database, format: number, zstd: Zstd) {
    this.#makeDurable = makeDurable
    this.format = new StoreFormat(raw, format)
    this.store = new UnpackingStore(raw, zstd)
    this.#raw = raw
    this.#zstd = zstd
  }

  /** False only if there are none. */
  get #hasPacks(): boolean {
    return this.format.has(FORMAT_WITH_PACKS)
  }

  get progress(): PackProgress {
    return this.#progress
  }

  async load(): Promise<void> {
    if (!this.#hasPacks) return
    const [found] = await this.#raw.getMany([PACKED_KEY]).catch(async (error) => {
      if (!(error instanceof DamagedValueError)) throw error
      // It is derived: a pass from the start counts all packs again.
      await this.#raw.clear({ gte: PACKED_KEY, lte: PACKED_KEY })
      return []
    })
    this.#progress = found === undefined ? AT_START : JSON.parse(Buffer.from(found).toString())
    this.store.dropCache()
  }

  /**
   * The groups from a position on, as they are stored, each after its pack. It ends before the first
   * block that begins after `bytes` of events.
   */
  async read(wanted: ReadSpan): Promise<ReadPart> {
    const before = { gte: entryKey(0), lte: entryKey(wanted.from), values: false }
    const [key] = (await lastOf(this.#raw, before)) ?? []
    return this.#readFrom(key === undefined ? wanted.from : entryPosition(key), wanted)
  }

  async #readFrom(start: number, wanted: ReadSpan): Promise<ReadPart> {
    const { from, last, blocks } = wanted
    const range = { gte: entryKey(start), lte: entryKey(last), highWaterMarkBytes: READ_BYTES }
    const stored = new Map<number, Uint8Array>()
    let [bytes, block] = [0, blocks.of(from)]
    for await (const pairs of batchesOf(this.#raw, range)) {
      for (const [key, value] of pairs) {
        const at = entryPosition(key)
        const isFull = bytes >= PASS_MAX.bytes || stored.size >= PASS_MAX.groups
        const isEnough = bytes >= wanted.bytes && blocks.of(at) > block
        if (at > from && (isFull || isEnough)) return { stored, to: at - 1, bytes }
        const packAt = isPacked(value) ? packPositionOf(at, value) : at
        if (packAt < start) return this.#readFrom(packAt, wanted)
        stored.set(at, value)
        bytes += isPack(value) ? contentBytesOf(value) : value.length
        block = blocks.of(at)
      }
    }
    return { stored, to: last, bytes }
  }

  /** Puts `values` in the place of their groups. `found` has all that begin after the progress, up to `to`. */
  async advance(found: Values, values: Values, to: number): Promise<void> {
    if (this.#progress.to === 0) await this.#makeDurable()
    await this.format.raise(FORMAT_WITH_PACKS)
    let progress = { ...this.#progress, to }
    const batch = this.#raw.batch()
    for (const [at, old] of found) {
      if (at <= this.#progress.to || at > to) continue
      // A power cut must not take a new pack, and leave its count.
      if (at > this.durableTo && isPack(old)) batch.put(entryKey(at), old)
      progress = counted(progress, at, values.get(at) ?? old, 1)
      if (values.has(at)) progress.uncompactedBytes += old.length
    }
    if (progress.uncompactedBytes === 0) progress.compactedTo = to
    await this.#write(batch, values, progress)
  }

  /** Call this when the groups up to there are compacted. */
  compacted(to: number): Promise<void> {
    const compactedTo = Math.min(to, this.#progress.to)
    const progress = { ...this.#progress, compactedTo, uncompactedBytes: 0 }
    return this.#write(this.#raw.batch(), new Map(), progress)
  }

  /**
   * Packs the consecutive groups among these pairs, which must then go into one write. That write needs no
   * sync: a power cut takes each pack together with its pointers, and leaves plain groups or none.
   */
  async packNew(writes: readonly Pairs[]): Promise<void> {
    const groups = new Map<number, Uint8Array>()
    for (const { keys, values } of writes) {
      for (let place = 0; place < keys.length; place++)
        if (isEntryKey(keys[place]!)) groups.set(entryPosition(keys[place]!), values[place]!)
    }
    if (groups.values().some(isPacked)) return
    const stored = await packed(groups, this.#zstd)
    await this.format.raise(FORMAT_WITH_PACKS)
    for (const { keys, values } of writes) {
      for (let place = 0; place < keys.length; place++) {
        if (!isEntryKey(keys[place]!)) continue
        values[place] = stored.get(entryPosition(keys[place]!)) ?? values[place]!
      }
    }
  }

  /** Packed groups stay packed, so a purge never needs the room of their neighbours' plain values. */
  async replacing(changed: Values): Promise<Replacement> {
    const positions = [...changed.keys()]
    const found = this.#hasPacks ? await this.#raw.getMany(positions.map(entryKey)) : []
    /** One group of each pack. */
    const touched = new Map<number, [position: number, stored: Uint8Array]>()
    for (const [place, position] of positions.entries()) {
      const stored = found[place]
      if (stored === undefined || !isPacked(stored)) continue
      touched.set(packPositionOf(position, stored), [position, stored])
    }
    const values = new Map(changed)
    let progress = this.#progress
    const packAgain = async (old: OpenPack): Promise<void> => {
      const groups = new Map([...old.groups].map(([at, value]) => [at, changed.get(at) ?? value]))
      const again = await packed(groups, this.#zstd)
      progress = counted(progress, old.at, old.pack, -1)
      for (const [at, value] of again) progress = counted(progress, at, value, 1)
      for (const [at, value] of groups) values.set(at, again.get(at) ?? value)
    }
    for (const waiting = [...touched.values()]; waiting.length > 0;) {
      const some = waiting.splice(0, PACKS_AT_ONCE)
      await Promise.all(some.map((group) => this.#open(...group).then(packAgain)))
    }
    const bytes = [...values.values()].reduce((sum, value) => sum + value.length, 0)
    const write: Replacement['write'] = (batch, options) =>
      this.#write(batch, values, progress, options?.sync).then(() => this.store.dropCache())
    return { bytes, write }
  }

  /** The keys that can have, or have had, a copy of the groups at these positions. */
  keysOf(from: number, to: number): Required<Pick<KeyRange, 'gte' | 'lte'>> {
    return { gte: entryKey(Math.max(1, from - DISTANCE_MAX)), lte: entryKey(to) }
  }

  /** Unpacks each pack with a group above this position, if the pack begins at `last` or before. */
  async unpackAbove(position: number, last = Number.POSITIVE_INFINITY): Promise<void> {
    if (!this.#hasPacks) return
    let to = position
    for await (const { at, pack, groups } of this.#above(position)) {
      if (at > last + DISTANCE_MAX) break
      if (at > last || !isPack(pack)) continue
      await this.#write(this.#raw.batch(), groups, counted(this.#progress, at, pack, -1))
      to = Math.min(to, at - 1)
    }
    if (this.#progress.to <= to) return
    const compactedTo = Math.min(this.#progress.compactedTo, to)
    await this.#write(this.#raw.batch(), new Map(), { ...this.#progress, to, compactedTo })
  }

  /** The groups above this position, for their deletion. Those that come together must go in one write. */
  async *toDeleteAbove(position: number): AsyncGenerator<Values> {
    await this.unpackAbove(position, Math.max(position, this.#progress.to))
    for await (const { groups } of this.#above(position)) yield groups
  }

  /** Each pack that has a group above this position, and each plain group as if it were one. */
  async *#above(position: number): AsyncGenerator<OpenPack> {
    const range = { gte: entryKey(position + 1), lte: CONTENT_RANGES.entry.lte }
    let open: OpenPack | undefined
    for await (const [key, stored] of pairsOf(this.#raw, range)) {
      const at = entryPosition(key)
      if (!isPacked(stored)) yield { at, pack: stored, groups: new Map([[at, stored]]) }
      else if (!open?.groups.has(at)) {
        open = await this.#open(at, stored)
        yield open
      }
    }
  }

  async #open(position: number, stored: Uint8Array): Promise<OpenPack> {
    const at = packPositionOf(position, stored)
    const [pack] = isPack(stored) ? [stored] : await this.#raw.getMany([entryKey(at)])
    if (!isPackOf(stored, pack)) throw lostPack(position)
    return { at, pack, groups: await unpacked(at, pack, this.#zstd) }
  }

  async #write(
    batch: StoreBatch,
    values: Values,
    progress: PackProgress,
    sync = this.#hasPacks,
  ): Promise<void> {
    const hasMoved = progress !== this.#progress
    for (const [at, value] of values) batch.put(entryKey(at), value)
    if (hasMoved) batch.put(PACKED_KEY, Buffer.from(JSON.stringify(progress)))
    await batch.write({ sync })
    if (hasMoved) this.#progress = progress
  }
}

/** The packs of a snapshot lie beyond `to`, and are counted when packing passes them. */
function counted(
  progress: PackProgress,
  at: number,
  stored: Uint8Array,
  sign: 1 | -1,
): PackProgress {
  if (!isPack(stored) || at > progress.to) return progress
  return {
    ...progress,
    logicalBytes: progress.logicalBytes + sign * contentBytesOf(stored),
    storedBytes: progress.storedBytes + sign * stored.length,
  }
}
