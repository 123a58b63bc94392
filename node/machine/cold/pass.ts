// The computing on cold blocks: from one read of their groups, it builds their columns and their packs.
// It touches no store, so a node runs it in a worker thread, and a simulation in place.

import { StoreDamagedError } from '../../leveldb/store-errors.ts'
import { type Extent, sizeOf } from '../columns/blocks.ts'
import { SegmentBuilder } from '../columns/builder.ts'
import { Cells } from '../columns/cells.ts'
import type { Built } from '../columns/segments.ts'
import { openCommand } from '../formats/command.ts'
import { damageIfMalformed } from '../formats/damage.ts'
import { type EventGroup, missing } from '../formats/event-groups.ts'
import { isGap } from '../formats/gaps.ts'
import { isPack, isPacked, packed, packIdOf, unpacked, type Values } from '../packs/pack.ts'
import { lostPack } from '../packs/unpacking-store.ts'
import { ZSTD_IN_PLACE, type Zstd } from '../packs/zstd.ts'
import { release } from '../packs/zstd-buffers.ts'

/** After so many bytes, other work may have a turn. They take less than a millisecond. */
const TURN_BYTES = 16 * 1024
/** A segment that is fuller than this is not worth building again. */
const PROVISIONAL_FILL_MAX = 0.25

export interface SegmentTask extends Extent {
  /** 0 if its span is whole, and no rule is purging it. */
  readonly openSpanSize: number
}

export interface PassTask {
  /** A segment takes several tasks, of which all but the first go on. It ends early if it is full. */
  readonly segment: SegmentTask | 'goes on' | null
  /** The plain groups that begin there are packed. */
  readonly pack: Extent
}

export interface Passed {
  readonly built: Built | null
  readonly packed: Values
}

/** `stored`: consecutive groups as the store has them. A pointer comes after its pack. */
export type RunPass = (stored: Values, task: PassTask) => Promise<Passed>

interface OpenSegment extends SegmentTask {
  readonly builder: SegmentBuilder
  /** The first position that it lacks. */
  due: number
  hasEvents: boolean
}

export class Pass {
  readonly #zstd: Zstd
  readonly #nextTurn: (() => Promise<void>) | undefined
  readonly #cells = new Cells()
  #open: OpenSegment | null = null
  #turnBytes = 0

  constructor(zstd: Zstd = ZSTD_IN_PLACE, nextTurn?: () => Promise<void>) {
    this.#zstd = zstd
    this.#nextTurn = nextTurn
  }

  readonly run: RunPass = async (stored, { segment, pack }) => {
    if (segment !== 'goes on') {
      this.#open = segment && {
        ...segment,
        builder: new SegmentBuilder(this.#cells),
        due: segment.from,
        hasEvents: false,
      }
    } else if (this.#open === null) throw new Error('the thread has lost the start of this segment')
    const built = this.#open && (await this.#index(stored, this.#open))
    const values = new Map<number, Uint8Array>()
    for (const groups of plainSpans(stored, pack)) {
      for (const [at, value] of await packed(groups, this.#zstd)) values.set(at, value)
    }
    return { built, packed: values }
  }

  async #index(stored: Values, segment: OpenSegment): Promise<Built | null> {
    let open: { id: number; groups: Values } | undefined
    for (const [at, value] of stored) {
      if (isPack(value) && open) release(open.groups.values().next().value!)
      if (isPack(value))
        open = { id: packIdOf(value), groups: await unpacked(at, value, this.#zstd) }
      const inPack = open?.id === packIdOf(value) ? open.groups.get(at) : undefined
      const plain = isPacked(value) ? inPack : value
      if (plain === undefined) throw lostPack(at)
      const cursor = openCommand(plain)
      const to = at + cursor.count - 1
      // After a year of retention, one gap has thousands of spans.
      if (isGap(cursor) && at <= segment.from && to >= segment.to)
        return { from: at, to, parts: [] }
      await this.#add({ firstPosition: at, cursor }, segment)
      if (segment.due > segment.to || segment.builder.fill >= 1) return finished(segment)
    }
    return null
  }

  async #add({ firstPosition, cursor }: EventGroup, segment: OpenSegment): Promise<void> {
    if (firstPosition > segment.due) throw missing(segment.due)
    const end = Math.min(firstPosition + cursor.count, segment.to + 1)
    while (segment.due < end && cursor.next()) {
      const position = firstPosition + cursor.seen - 1
      if (position < segment.due || position >= end) continue
      segment.builder.add(cursor, position - segment.from)
      segment.hasEvents = true
      segment.due = position + 1
      if (segment.builder.fill >= 1) return
      this.#turnBytes += cursor.end - cursor.start
      if (this.#turnBytes < TURN_BYTES) continue
      this.#turnBytes = 0
      await this.#nextTurn?.()
    }
    segment.due = Math.max(segment.due, end)
  }
}

function finished({ from, due, openSpanSize, builder, hasEvents }: OpenSegment): Built {
  const extent = { from, to: due - 1 }
  const fill = Math.max(builder.fill, sizeOf(extent) / openSpanSize)
  return {
    ...extent,
    parts: hasEvents ? builder.finish(sizeOf(extent), fill < PROVISIONAL_FILL_MAX) : [],
  }
}

/** No pack may enclose another. */
function* plainSpans(stored: Values, { from, to }: Extent): Generator<Values> {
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
    return inThread.run(stored, task).catch((thrown) => {
      const error = damageIfMalformed(thrown)
      if (error instanceof StoreDamagedError) return { damage: error.message }
      throw error
    })
  },
}
