// The computing on cold blocks: from one read of their groups, it builds their indexes and their packs.
// It touches no store, so a node runs it in a worker thread, and a simulation in place.

import { StoreDamagedError } from '../../leveldb/store-errors.ts'
import { Blocks } from '../columns/blocks.ts'
import { openCommand } from '../formats/command.ts'
import {
  isPack,
  isPacked,
  packed,
  packIdOf,
  release,
  unpacked,
  type Values,
} from '../packs/pack.ts'
import { lostPack } from '../packs/unpacking-store.ts'
import { ZSTD_IN_PLACE, type Zstd } from '../packs/zstd.ts'
import { INDEX_KINDS, type IndexName } from '../search/summaries.ts'
import {
  type BlockBuilder,
  type Run,
  RunSummarizer,
  type Summarized,
} from '../search/summarize-run.ts'

export interface PassTask {
  readonly blockPositions: number
  readonly indexes: readonly IndexName[]
  /** The blocks to index. A block of large events takes several tasks, of which all but the first go on. */
  readonly run: Run | 'goes on' | null
  /** The plain groups that begin in this span are packed. */
  readonly pack: { readonly from: number; readonly to: number }
}

export interface Passed {
  readonly summarized: Summarized | null
  readonly packed: Values
}

/** `stored`: consecutive groups as the store has them. A pointer comes after its pack. */
export type RunPass = (stored: Values, task: PassTask) => Promise<Passed>

export class Pass {
  readonly #zstd: Zstd
  readonly #nextTurn: (() => Promise<void>) | undefined
  readonly #builders: Partial<Record<IndexName, BlockBuilder>> = {}
  #summarizer: RunSummarizer | null = null

  constructor(zstd: Zstd = ZSTD_IN_PLACE, nextTurn?: () => Promise<void>) {
    this.#zstd = zstd
    this.#nextTurn = nextTurn
  }

  readonly run: RunPass = async (stored, task) => {
    const summarized = task.run === null ? null : await this.#summarize(stored, task)
    const values = new Map<number, Uint8Array>()
    for (const groups of plainSpans(stored, task.pack)) {
      for (const [at, value] of await packed(groups, this.#zstd)) values.set(at, value)
    }
    return { summarized, packed: values }
  }

  async #summarize(stored: Values, task: PassTask): Promise<Summarized> {
    if (task.run !== 'goes on') {
      const blocks = new Blocks(task.blockPositions)
      for (const name of task.indexes) this.#builders[name] ??= INDEX_KINDS[name].newBuilder(blocks)
      const builders = task.indexes.map((name) => this.#builders[name]!)
      this.#summarizer = new RunSummarizer(task.run!, blocks, builders, this.#nextTurn)
    }
    if (this.#summarizer === null) throw new Error('the thread has lost the start of this block')
    let open: { id: number; groups: Values } | undefined
    for (const [at, value] of stored) {
      if (isPack(value) && open) release(open.groups.values().next().value!)
      if (isPack(value))
        open = { id: packIdOf(value), groups: await unpacked(at, value, this.#zstd) }
      const inPack = open?.id === packIdOf(value) ? open.groups.get(at) : undefined
      const plain = isPacked(value) ? inPack : value
      if (plain === undefined) throw lostPack(at)
      await this.#summarizer.add({ firstPosition: at, cursor: openCommand(plain) })
    }
    return this.#summarizer.take()
  }
}

/** No pack may enclose another. */
function* plainSpans(stored: Values, { from, to }: PassTask['pack']): Generator<Values> {
  let groups = new Map<number, Uint8Array>()
  for (const [at, value] of stored) {
    if (at < from || at > to) continue
    if (!isPacked(value)) groups.set(at, value)
    else if (groups.size > 0) {
      yield groups
      groups = new Map()
    }
  }
  yield groups
}

export interface ThreadTask extends PassTask {
  /** Of the groups, whose values follow each other in one buffer. */
  readonly sizes: readonly (readonly [position: number, bytes: number])[]
}

const inThread = new Pass()

/** For admission/reading.ts. An error loses its class between threads, so damage is a result. */
export const PASS_READER = {
  module: import.meta.url,
  name: 'PASS_READER',
  async read(bytes: Uint8Array, task: ThreadTask): Promise<Passed | { readonly damage: string }> {
    const stored = new Map<number, Uint8Array>()
    let at = 0
    for (const [position, size] of task.sizes) {
      stored.set(position, bytes.subarray(at, at + size))
      at += size
    }
    return inThread.run(stored, task).catch((error) => {
      if (error instanceof StoreDamagedError) return { damage: error.message }
      throw error
    })
  },
}
