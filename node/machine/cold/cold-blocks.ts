// Chooses the blocks that lack columns or a pack, reads them once, and stores what pass.ts makes of them.

import { type Extent, sizeOf } from '../columns/blocks.ts'
import type { Segments } from '../columns/segments.ts'
import { missing } from '../formats/event-groups.ts'
import type { Packs } from '../packs/packs.ts'
import type { RunPass, SegmentTask } from './pass.ts'

/** So many whole blocks stay plain, for the readers that follow new events. */
const HOT_BLOCKS = 1
const STEP_BYTES = 4 * 1024 * 1024
/** A run opens an iterator and writes a batch, however little it reads. */
const RUN_BYTES_MIN = 128 * 1024
/** Each round of the purge drops the segment at a rule's watermark, so that span has small ones until it moves on. */
const PIECES_AT_WATERMARK = 16

export interface ColdWork {
  readonly mayIndex: boolean
  /** On a full disk, the packs of a whole segment must not wait for one compaction. */
  readonly isTight?: boolean
  /** No search reads the events up to there. */
  readonly forgottenTo: number
  readonly last: number
  /** The first positions of the spans in which a rule has its watermark. */
  readonly purgedSpans: ReadonlySet<number>
}

const isSettled = ({ from, to }: Extent, { last, purgedSpans }: ColdWork): boolean =>
  to <= last && !purgedSpans.has(from)

export class ColdBlocks {
  readonly #packs: Packs
  readonly #segments: Segments
  readonly #pass: RunPass
  /** New blocks and old holes take turns, so that steady publishes and steady erasures starve neither. */
  #isTurnOfHoles = true
  /** Old holes are filled in rounds, the newest first. This round has come down to there. */
  #filledFrom = Infinity

  constructor(packs: Packs, segments: Segments, pass: RunPass) {
    this.#packs = packs
    this.#segments = segments
    this.#pass = pass
  }

  /** How many cold blocks up to this position wait for their packs. */
  unpacked(last: number): number {
    const { blocks } = this.#segments
    return Math.max(0, blocks.of(last + 1) - HOT_BLOCKS - blocks.of(this.#packs.progress.to + 1))
  }

  /** How many whole blocks wait for their columns. */
  unindexed(work: ColdWork): number {
    const positions = this.#holes(work).reduce((sum, hole) => sum + sizeOf(hole), 0)
    return Math.ceil(positions / this.#segments.blocks.size)
  }

  /** The catalog must be loaded. */
  async next(work: ColdWork): Promise<void> {
    const { catalog, blocks } = this.#segments
    catalog.remove({ from: 1, to: blocks.spanOf(work.forgottenTo + 1).from - 1 })
    for (let bytes = 0, idleTurns = 0; bytes < STEP_BYTES && idleTurns < 2;) {
      this.#isTurnOfHoles = !this.#isTurnOfHoles
      const read = await (this.#isTurnOfHoles ? this.#fillHole(work) : this.#advance(work))
      idleTurns = read === null ? idleTurns + 1 : 0
      if (read !== null) bytes += Math.max(RUN_BYTES_MIN, read)
    }
  }

  #holes(work: ColdWork): Extent[] {
    const { catalog, blocks } = this.#segments
    const searched = { from: work.forgottenTo + 1, to: blocks.wholeTo(work.last) }
    return catalog.holesIn(searched, (span) => isSettled(span, work))
  }

  /** Goes on where packing has ended. */
  #advance(work: ColdWork): Promise<number> | null {
    const { blocks } = this.#segments
    const unpacked = this.#packs.progress.to + 1
    const coldTo = blocks.wholeTo(work.last) - HOT_BLOCKS * blocks.size
    const hole = work.mayIndex ? this.#holes(work).find(({ to }) => to >= unpacked) : undefined
    if (hole === undefined) return unpacked > coldTo ? null : this.#carryOut(null, unpacked, coldTo)
    const from = Math.max(hole.from, blocks.spanOf(unpacked).from)
    const isFar = from > unpacked + HOT_BLOCKS * blocks.size
    if (unpacked <= coldTo && (isFar || work.isTight))
      return this.#carryOut(null, unpacked, isFar ? Math.min(coldTo, from - 1) : coldTo)
    return this.#carryOut(this.#taskFor({ ...hole, from }, work), Math.min(from, unpacked), coldTo)
  }

  /** Indexes packed events, as after an upgrade or a purge. */
  async #fillHole(work: ColdWork): Promise<number | null> {
    const { blocks } = this.#segments
    const packedTo = this.#packs.progress.to
    const before = blocks.spanOf(packedTo + 1).from - 1
    const holes = (work.mayIndex ? this.#holes(work) : [])
      .map(({ from, to }) => ({ from, to: to > packedTo ? before : to }))
      .filter(({ from, to }) => from <= to)
    if (holes.every(({ from }) => from >= this.#filledFrom)) this.#filledFrom = Infinity
    const hole = holes.findLast(({ from }) => from < this.#filledFrom)
    if (hole === undefined) return null
    const from = Math.max(hole.from, blocks.spanOf(Math.min(hole.to, this.#filledFrom - 1)).from)
    const task = this.#taskFor({ ...hole, from }, work)
    const bytes = await this.#carryOut(task, from, 0)
    if (this.#segments.catalog.holesIn(task).length === 0) this.#filledFrom = from
    return bytes
  }

  #taskFor({ from, to }: Extent, work: ColdWork): SegmentTask {
    const { blocks } = this.#segments
    const span = blocks.spanOf(from)
    const pieces = work.purgedSpans.has(span.from) ? PIECES_AT_WATERMARK : 1
    const end = blocks.wholeTo(from - 1 + Math.max(blocks.size, blocks.spanSize / pieces))
    const openSpanSize = isSettled(span, work) ? 0 : sizeOf(span)
    return { from, to: Math.min(to, span.to, end), openSpanSize }
  }

  /** Builds one segment, and packs what it reads up to `coldTo`. Returns the bytes that it has read. */
  async #carryOut(task: SegmentTask | null, start: number, coldTo: number): Promise<number> {
    const [packs, { blocks }] = [this.#packs, this.#segments]
    const last = task?.to ?? coldTo
    for (let from = start, bytes = 0; ;) {
      const part = await packs.read({ from, last, bytes: STEP_BYTES, blocks })
      const pack = { from: packs.progress.to + 1, to: Math.min(coldTo, part.to) }
      const segment = from === start ? task : 'goes on'
      const { built, packed } = await this.#pass(part.stored, { pack, segment })
      if (pack.from <= pack.to) await packs.advance(part.stored, packed, pack.to)
      bytes += part.bytes
      if (built !== null) await this.#segments.save(built)
      if (built !== null || task === null) return bytes
      if (part.to === last) throw missing(last)
      from = part.to + 1
    }
  }
}
