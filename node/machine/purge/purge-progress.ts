// How far the purge of this node has come, and which of its changes LevelDB has not compacted yet.
//
// The places are saved after a compaction. The uncompacted ranges are saved in the batch that changes them:
// after a crash, a step finds nothing left to change, but the old content is still in a table.

import type { SortedStore, StoreBatch } from '../../leveldb/sorted-store.ts'
import { coveredTo, type Watermark } from '../erasures/covering.ts'
import type { Cuts } from '../erasures/cuts.ts'
import { Scope } from '../erasures/scope.ts'
import { PURGED_KEY, UNCOMPACTED_KEY } from '../formats/keys.ts'

/**
 * While clients publish, each compaction first rewrites about 40 MB of new data. So events that are this
 * close to each other share one. A quiet node gains nothing from less either: a table of an upper level spans
 * about 20 MB of the next, and a compaction of one key rewrites them all.
 */
const COMPACTED_TOGETHER_DISTANCE = 100_000

/** Stands for the single events of log format 2. No topic has this name. */
const SINGLE = ''

export class PurgeProgress {
  /** For each scope, the last position that is purged. */
  contents = new Map<string, number>()
  /** For each scope, the last position whose events are deleted whole. */
  ids = new Map<string, number>()
  /** The number of the last erasure that is purged. */
  erased = 0
  uncompacted: [from: number, to: number][] = []

  static async read(store: SortedStore): Promise<PurgeProgress> {
    const [places, ranges] = (await store.getMany([PURGED_KEY, UNCOMPACTED_KEY])).map(
      (value) => value && JSON.parse(Buffer.from(value).toString()),
    )
    const progress = new PurgeProgress()
    progress.contents = new Map(places?.contents)
    progress.ids = new Map(places?.ids)
    progress.erased = places?.erased ?? 0
    progress.uncompacted = ranges ?? []
    return progress
  }

  /** The number of the last single event of log format 2 that is purged. */
  get single(): number {
    return this.contents.get(SINGLE) ?? 0
  }

  noteSingle(number: number): void {
    this.contents.set(SINGLE, number)
  }

  /** True if it has purged what a state with this position and so many erasures does not have yet. */
  isBeyond(position: number, erasures: number): boolean {
    const passes = ([scope, place]: [string, number]) => scope !== SINGLE && place > position
    return this.erased > erasures || [...this.contents].some(passes)
  }

  /** A rule gets new scopes as other groups lag. Each begins where the earlier ones have purged its topics. */
  inherit(cuts: Cuts): void {
    inheritIn(this.contents, cuts.all())
    inheritIn(this.ids, cuts.ids.all())
  }

  /** Drops the places that finished erasures and covered watermarks have left. */
  keepOnly(scopes: readonly string[]): void {
    const kept = new Set([SINGLE, ...scopes])
    for (const places of [this.contents, this.ids])
      for (const scope of places.keys()) if (!kept.has(scope)) places.delete(scope)
  }

  noteChanged(position: number): void {
    const near = this.uncompacted.findLast(
      ([from, to]) => Math.max(from - position, position - to) <= COMPACTED_TOGETHER_DISTANCE,
    )
    if (near === undefined) this.uncompacted.push([position, position])
    else near.splice(0, 2, Math.min(near[0], position), Math.max(near[1], position))
  }

  saveUncompacted(batch: StoreBatch): void {
    batch.put(UNCOMPACTED_KEY, Buffer.from(JSON.stringify(this.uncompacted)))
  }

  /** Call this when all changes are compacted and durable. */
  save(batch: StoreBatch): void {
    const places = { contents: [...this.contents], ids: [...this.ids], erased: this.erased }
    batch.put(PURGED_KEY, Buffer.from(JSON.stringify(places)))
    batch.del(UNCOMPACTED_KEY)
    this.uncompacted = []
  }
}

function inheritIn(places: Map<string, number>, cuts: Iterable<readonly [string, number]>): void {
  const fresh = [...cuts].filter(([text]) => !places.has(text))
  if (fresh.length === 0) return
  const purged = [...places]
    .filter(([text]) => text !== SINGLE)
    .map(([text, place]): Watermark => [new Scope(text), place])
  for (const [text, to] of fresh) {
    const place = Math.min(to, coveredTo(new Scope(text), purged))
    if (place > 0) places.set(text, place)
  }
}
