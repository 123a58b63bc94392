// What this node knows about each block of events without reading it: its summary (summary.ts) and its
// text index (text-index.ts). A search leaves out the blocks that cannot match.

import type { SortedStore, StoreBatch } from '../../leveldb/sorted-store.ts'
import { Blocks, SUMMARY_KEYS, TEXT_INDEX_KEYS } from '../columns/blocks.ts'
import type { Span } from '../formats/event-groups.ts'
import type { TimeRange } from '../queries/types.ts'
import { BlockIndex, type IndexKind } from './block-index.ts'
import type { Summarized } from './summarize-run.ts'
import {
  headOf,
  mayMatch,
  type Probe,
  placesOf,
  SummaryBuilder,
  type SummaryHead,
} from './summary.ts'
import { TextIndexBuilder, textIndexBytesOf } from './text-index.ts'

export const SUMMARY: IndexKind<SummaryHead> = {
  keys: SUMMARY_KEYS,
  newBuilder: () => new SummaryBuilder(),
  headOf,
}
export const TEXT_INDEX: IndexKind<number> = {
  keys: TEXT_INDEX_KEYS,
  newBuilder: (blocks) => new TextIndexBuilder(blocks.size),
  headOf: textIndexBytesOf,
}
export const INDEX_KINDS = { fields: SUMMARY, texts: TEXT_INDEX }
export type IndexName = keyof typeof INDEX_KINDS

/** One turn looks at so many heads at most. */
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
interface Width {
  readonly blocks: number
  readonly bytes: number
}

interface SummariesOptions {
  readonly blockPositions?: number | undefined
  readonly nextTurn?: () => Promise<void>
}

export class Summaries {
  readonly blocks: Blocks
  readonly fields: BlockIndex<SummaryHead>
  readonly texts: BlockIndex<number>
  readonly #store: SortedStore
  readonly #nextTurn: SummariesOptions['nextTurn']

  constructor(store: SortedStore, { blockPositions, nextTurn }: SummariesOptions) {
    this.#nextTurn = nextTurn
    this.blocks = new Blocks(blockPositions)
    this.fields = new BlockIndex(store, this.blocks, SUMMARY)
    this.texts = new BlockIndex(store, this.blocks, TEXT_INDEX)
    this.#store = store
  }

  /** `first`: the block at which the run began. */
  async save(
    names: readonly IndexName[],
    first: number,
    { built, next }: Summarized,
  ): Promise<void> {
    const all = names.map((name, place) => {
      return { name, values: [...built].map(([block, own]) => [block, own[place]!] as const) }
    })
    const batch = this.#store.batch()
    for (const { name, values } of all)
      for (const [block, value] of values) batch.put(INDEX_KINDS[name].keys.of(block), value)
    await batch.write()
    for (const { name, values } of all) this[name].built(first, next, values)
  }

  /** Of the blocks with these positions, for a compaction. */
  keysOf(from: number, to?: number): { gte: Uint8Array; lte: Uint8Array }[] {
    return [this.fields.keysOf(from, to), this.texts.keysOf(from, to)]
  }

  /** For the batch that rewrites these groups. */
  drop(batch: StoreBatch, groups: readonly (readonly [from: number, to: number])[]): void {
    this.fields.drop(batch, groups)
    this.texts.drop(batch, groups)
  }

  async dropAbove(position: number): Promise<void> {
    await this.fields.dropAbove(position)
    await this.texts.dropAbove(position)
  }

  /** Bounds of the timestamps at these positions. They are infinite if a block has no summary. */
  async timesIn({ from, to }: Span): Promise<TimeRange> {
    let [leastMs, greatestMs] = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY]
    for (let block = this.blocks.of(from); from <= to && block <= this.blocks.of(to); block++) {
      if (block % LOOK_BLOCKS === LOOK_BLOCKS - 1) await this.#nextTurn?.()
      const head = this.fields.headOf(block)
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
    const [start, end] = (descending ? [to, from] : [from, to]).map((at) => this.blocks.of(at)) as [
      number,
      number,
    ]
    const count = Math.min(Math.abs(end - start) + 1, LOOK_BLOCKS)
    const candidates: number[] = []
    const toRead = { fields: [] as number[], texts: [] as number[] }
    let [block, promising, bytes] = [start, 0, 0]
    for (let i = 0; i < count && promising < width.blocks && bytes < width.bytes; i++) {
      block = descending ? start - i : start + i
      const head = this.fields.headOf(block)
      if (head !== undefined && !mayMatch(probe, head)) continue
      candidates.push(block)
      if (head === undefined) continue
      promising += 1
      const fieldsBytes = probe.needsFields ? head.fieldsBytes : 0
      const textBytes = probe.needsText ? (this.texts.headOf(block) ?? 0) : 0
      if (fieldsBytes > 0) toRead.fields.push(block)
      if (textBytes > 0) toRead.texts.push(block)
      bytes += fieldsBytes + textBytes
    }
    const [fields, texts] = await Promise.all([
      this.fields.read(toRead.fields),
      this.texts.read(toRead.texts),
    ])
    const remaining = candidates.filter((one) => {
      const head = this.fields.headOf(one)
      return head === undefined || mayMatch(probe, head, fields.get(one), texts.get(one))
    })
    const spans = this.#spansOf(remaining, texts, probe, span)
    const reached = descending
      ? Math.max(from, this.blocks.firstIn(block))
      : Math.min(to, this.blocks.lastIn(block))
    return { spans, reached, bytes }
  }

  /** Joins neighbours. */
  #spansOf(
    blocks: readonly number[],
    texts: ReadonlyMap<number, Uint8Array | undefined>,
    { need }: Probe,
    { from, to, descending }: Span,
  ): Span[] {
    const positionAt = (edge: 'from' | 'end', block: number): number => {
      const head = this.fields.headOf(block)
      const places = head ? placesOf(need, head, texts.get(block)) : { from: 0, end: Infinity }
      return Math.min(this.blocks.firstIn(block) + places[edge], this.blocks.firstIn(block + 1))
    }
    const spans: Span[] = []
    for (let first = 0, last = 0; first < blocks.length; first = ++last) {
      while (Math.abs(blocks[last + 1]! - blocks[last]!) === 1) last++
      const ends = [blocks[first]!, blocks[last]!]
      spans.push({
        from: Math.max(from, positionAt('from', Math.min(...ends))),
        to: Math.min(to, positionAt('end', Math.max(...ends)) - 1),
        descending,
      })
    }
    return spans.filter((span) => span.from <= span.to)
  }
}
