// The summaries of this node's blocks. They are derived, local and optional: no digest, snapshot or
// backup has them, and a search scans a block that lacks one.
//
// Invariants:
// - Only a block that is wholly applied has a summary.
// - A write that takes content out of a block deletes its summary, and their compaction covers both.
//   Otherwise a Bloom filter could confirm a guess about a forgotten value.
// - next() never runs beside such a write.

import { firstOf, type SortedStore, type StoreBatch } from '../../leveldb/sorted-store.ts'
import { DamagedValueError } from '../../leveldb/store-errors.ts'
import { EventGroups, type Span } from '../events/event-groups.ts'
import type { TimeRange } from '../events/types.ts'
import { Blocks, blockIn, summaryKey, summaryKeys } from './blocks.ts'
import { type Run, RunSummarizer } from './summarize-run.ts'
import { fieldsMayMatch, headMayMatch, headOf, type Probe, type SummaryHead } from './summary.ts'

const LOADED_AT_ONCE = 128
/** One call of next() or narrow() looks at so many heads at most. */
const LOOK_BLOCKS = 16_384

export interface Narrowed {
  /** The parts that may have a match, in the order of the search. */
  readonly spans: readonly Span[]
  /** The last position that was considered. */
  readonly reached: number
  /** Read from the disk. */
  readonly bytes: number
}

/** The most summaries that one call of narrow() finds promising, and the most that it reads. */
export interface Width {
  readonly blocks: number
  readonly bytes: number
}

export class Summaries {
  readonly #store: SortedStore
  readonly #blocks: Blocks
  readonly #heads = new Map<number, SummaryHead>()
  /** Blocks below #unvisited whose summary was dropped. */
  readonly #stale = new Set<number>()
  #unvisited = 0
  /** The first block whose stored summary is not loaded yet. Null when all are. */
  #unloaded: number | null = 0
  #summarizer: RunSummarizer | null = null

  constructor(store: SortedStore, blockPositions?: number) {
    this.#blocks = new Blocks(blockPositions)
    this.#store = store
  }

  get count(): number {
    return this.#heads.size
  }

  get isLoaded(): boolean {
    return this.#unloaded === null
  }

  /** How many whole blocks up to this position next() has yet to look at. */
  pending(last: number): number {
    return this.#stale.size + Math.max(0, this.#blocks.of(last + 1) - this.#unvisited)
  }

  /**
   * Loads or builds some summaries, for the whole blocks up to `last`. No search reads the events up to
   * `forgottenTo`. Returns false if there was nothing to do.
   */
  async next(forgottenTo: number, last: number): Promise<boolean> {
    if (this.#unloaded !== null) return this.#load(this.#unloaded).then(() => true)
    const [first, end] = [this.#blocks.of(forgottenTo + 1), this.#blocks.of(last + 1)]
    this.#unvisited = Math.max(this.#unvisited, Math.min(first, end))
    const run = this.#nextRun(first, end)
    if (run === null) return false
    this.#summarizer ??= new RunSummarizer(new EventGroups(this.#store), this.#blocks)
    const { built, next } = await this.#summarizer.summarize(run)
    await this.#save(built)
    for (let block = run.first; block < next; block++) this.#stale.delete(block)
    this.#unvisited = Math.max(this.#unvisited, next)
    return true
  }

  /** Of the blocks with these positions, for a compaction. */
  keysOf(from: number, to?: number): { gte: Uint8Array; lte: Uint8Array } {
    return summaryKeys(this.#blocks.of(from), to && this.#blocks.of(to))
  }

  /** For the batch that rewrites these groups. */
  drop(batch: StoreBatch, groups: Iterable<readonly [from: number, to: number]>): void {
    const blocks = new Set<number>()
    for (const [from, to] of groups) {
      for (let block = this.#blocks.of(from); block <= this.#blocks.of(to); block++)
        blocks.add(block)
    }
    for (const block of blocks) {
      batch.del(summaryKey(block))
      this.#forget(block)
    }
  }

  /** The events above this position will be written again, perhaps with other tombstones. */
  async dropAbove(position: number): Promise<void> {
    const first = this.#blocks.of(position + 1)
    for (const blocks of [this.#heads, this.#stale]) {
      for (const block of blocks.keys()) if (block >= first) blocks.delete(block)
    }
    this.#unvisited = Math.min(this.#unvisited, first)
    await this.#store.clear(summaryKeys(first))
  }

  /** Bounds of the timestamps at these positions. They are infinite if a block has no summary. */
  timesIn({ from, to }: Span): TimeRange {
    let [leastMs, greatestMs] = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY]
    for (let block = this.#blocks.of(from); from <= to && block <= this.#blocks.of(to); block++) {
      const head = this.#heads.get(block)
      if (head === undefined) {
        return { leastMs: Number.NEGATIVE_INFINITY, greatestMs: Number.POSITIVE_INFINITY }
      }
      leastMs = Math.min(leastMs, head.leastMs)
      greatestMs = Math.max(greatestMs, head.greatestMs)
    }
    return { leastMs, greatestMs }
  }

  /** Looks at the first blocks of a search, and leaves out those that cannot match. */
  async narrow(probe: Probe, span: Span, width: Width): Promise<Narrowed> {
    const { from, to, descending } = span
    const [start, end] = (descending ? [to, from] : [from, to]).map((at) =>
      this.#blocks.of(at),
    ) as [number, number]
    const count = Math.min(Math.abs(end - start) + 1, LOOK_BLOCKS)
    const candidates: number[] = []
    const toRead: number[] = []
    let [block, promising, bytes] = [start, 0, 0]
    for (let i = 0; i < count && promising < width.blocks && bytes < width.bytes; i++) {
      block = descending ? start - i : start + i
      const head = this.#heads.get(block)
      if (head !== undefined && !headMayMatch(head, probe)) continue
      candidates.push(block)
      if (head === undefined) continue
      promising += 1
      if (!probe.needsFields || head.fieldsBytes === 0) continue
      toRead.push(block)
      bytes += head.fieldsBytes
    }
    const excluded = await this.#excludedByFields(toRead, probe)
    const spans = spansOf(
      this.#blocks,
      candidates.filter((candidate) => !excluded.has(candidate)),
      span,
    )
    const reached = descending
      ? Math.max(from, this.#blocks.firstIn(block))
      : Math.min(to, this.#blocks.lastIn(block))
    return { spans, reached, bytes }
  }

  async #excludedByFields(blocks: readonly number[], probe: Probe): Promise<Set<number>> {
    if (blocks.length === 0) return new Set()
    const found = await this.#store.getMany(blocks.map(summaryKey)).catch((error) => {
      this.#forget(damagedBlockOf(error))
      return []
    })
    return new Set(blocks.filter((_, i) => found[i] && !fieldsMayMatch(found[i], probe)))
  }

  #forget(block: number): void {
    this.#heads.delete(block)
    if (block < this.#unvisited) this.#stale.add(block)
  }

  /** New blocks come first: most searches are for recent events. */
  #nextRun(readable: number, end: number): Run | null {
    while (this.#unvisited < end && this.#heads.has(this.#unvisited)) this.#unvisited += 1
    const isNew = (block: number) => block < end && !this.#heads.has(block)
    if (this.#unvisited < end) return runOf(this.#unvisited, isNew)
    for (const block of this.#stale) {
      if (block >= readable) return runOf(block, (next) => this.#stale.has(next))
      this.#stale.delete(block)
    }
    return null
  }

  async #load(from: number): Promise<void> {
    const range = summaryKeys(from)
    try {
      const pairs = await firstOf(this.#store, range, LOADED_AT_ONCE)
      for (const [key, summary] of pairs) this.#remember(blockIn(key), summary)
      this.#unloaded = pairs.length < LOADED_AT_ONCE ? null : blockIn(pairs.at(-1)![0]) + 1
    } catch (error) {
      damagedBlockOf(error)
      const batch = this.#store.batch()
      batch.del((error as DamagedValueError).key)
      await batch.write()
    }
  }

  async #save(built: ReadonlyMap<number, Uint8Array>): Promise<void> {
    if (built.size === 0) return
    const batch = this.#store.batch()
    for (const [block, summary] of built) batch.put(summaryKey(block), summary)
    await batch.write()
    for (const [block, summary] of built) this.#remember(block, summary)
  }

  #remember(block: number, summary: Uint8Array): void {
    const head = headOf(summary)
    if (head !== null) this.#heads.set(block, head)
  }
}

function runOf(first: number, belongs: (block: number) => boolean): Run {
  let last = first
  while (last - first + 1 < LOOK_BLOCKS && belongs(last + 1)) last++
  return { first, last }
}

/** A summary with a wrong checksum is dropped. Any other error is the store's. */
function damagedBlockOf(error: unknown): number {
  if (error instanceof DamagedValueError) return blockIn(error.key)
  throw error
}

/** Joins neighbours. */
function spansOf(
  layout: Blocks,
  blocks: readonly number[],
  { from, to, descending }: Span,
): Span[] {
  const spans: Span[] = []
  for (let first = 0, last = 0; first < blocks.length; first = ++last) {
    while (Math.abs(blocks[last + 1]! - blocks[last]!) === 1) last++
    const [low, high] = descending
      ? [blocks[last]!, blocks[first]!]
      : [blocks[first]!, blocks[last]!]
    spans.push({
      from: Math.max(from, layout.firstIn(low)),
      to: Math.min(to, layout.lastIn(high)),
      descending,
    })
  }
  return spans
}
