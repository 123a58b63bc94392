// Chooses the blocks that lack an index or a pack, reads them once, and stores what pass.ts makes of them.

import { missing } from '../formats/event-groups.ts'
import type { Packs } from '../packs/packs.ts'
import type { IndexName, Summaries } from '../search/summaries.ts'
import type { Run } from '../search/summarize-run.ts'
import type { PassTask, RunPass } from './pass.ts'

/** So many whole blocks stay plain, for the readers that follow new events. */
const HOT_BLOCKS = 1
const STEP_BYTES = 4 * 1024 * 1024
/** A run opens an iterator and writes a batch, however little it reads. */
const RUN_BYTES_MIN = 128 * 1024

export interface ColdWork {
  readonly indexes: readonly IndexName[]
  readonly mayPack: boolean
  /** No search reads the events up to there. */
  readonly forgottenTo: number
  readonly last: number
}

export class ColdBlocks {
  readonly #packs: Packs
  readonly #summaries: Summaries
  readonly #pass: RunPass

  constructor(packs: Packs, summaries: Summaries, pass: RunPass) {
    this.#packs = packs
    this.#summaries = summaries
    this.#pass = pass
  }

  /** How many cold blocks up to this position wait for their packs. */
  unpacked(last: number): number {
    const { blocks } = this.#summaries
    return blocks.of(last + 1) - HOT_BLOCKS - blocks.of(this.#packs.progress.to + 1)
  }

  /** The indexes must be loaded. Returns false if there was nothing to do. */
  async next(work: ColdWork): Promise<boolean> {
    // Under steady load each step finds new blocks. With one run a step, stale ones would wait for ever.
    let bytes = 0
    while (bytes < STEP_BYTES) {
      const read = await this.#nextRun(work, STEP_BYTES - bytes)
      if (read === null) break
      bytes += Math.max(RUN_BYTES_MIN, read)
    }
    return bytes > 0
  }

  /** Returns the bytes that it has read. */
  async #nextRun(work: ColdWork, bytes: number): Promise<number | null> {
    const { blocks } = this.#summaries
    const { indexes, mayPack, forgottenTo, last } = work
    const runs = indexes.map((name) => this.#summaries[name].nextRun(forgottenTo, last))
    const run = runs.find((one) => one !== null) ?? null
    const unpacked = this.#packs.progress.to + 1
    const coldTo = mayPack ? blocks.lastIn(blocks.of(last + 1) - HOT_BLOCKS - 1) : 0
    if (unpacked > coldTo)
      return run && this.#carryOut(run, blocks.firstIn(run.first), 0, work, bytes)
    const isNear = run !== null && unpacked >= blocks.firstIn(run.first - HOT_BLOCKS)
    if (!isNear) return this.#carryOut(null, unpacked, coldTo, work, bytes)
    return this.#carryOut(run, Math.min(unpacked, blocks.firstIn(run.first)), coldTo, work, bytes)
  }

  /** Ends with the first whole block after `bytesMax`. */
  async #carryOut(
    run: Run | null,
    start: number,
    coldTo: number,
    { indexes }: ColdWork,
    bytesMax: number,
  ): Promise<number> {
    const [packs, { blocks }] = [this.#packs, this.#summaries]
    const last = run === null ? coldTo : blocks.lastIn(run.last)
    for (let from = start, bytes = 0; ; ) {
      const part = await packs.read({ from, last, bytes: bytesMax, blocks })
      const pack = { from: packs.progress.to + 1, to: Math.min(coldTo, part.to) }
      const task: PassTask = {
        ...{ indexes, pack, blockPositions: blocks.size },
        run: from === start ? run : 'goes on',
      }
      const { summarized, packed } = await this.#pass(part.stored, task)
      if (pack.from <= pack.to) await packs.advance(part.stored, packed, pack.to)
      bytes += part.bytes
      if (run === null || summarized === null) return bytes
      if (summarized.due <= part.to) throw missing(summarized.due)
      if (summarized.next > run.first) {
        await this.#summaries.save(indexes, run.first, summarized)
        return bytes
      }
      from = part.to + 1
    }
  }
}
