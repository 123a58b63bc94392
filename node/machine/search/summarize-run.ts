// Builds the indexes of consecutive blocks from their groups, all kinds in one pass.

import type { Blocks } from '../columns/blocks.ts'
import type { EventCursor } from '../formats/command.ts'
import { type EventGroup, missing } from '../formats/event-groups.ts'

/** After so many bytes, other work may have a turn. They take less than a millisecond. */
const TURN_BYTES = 16 * 1024

/** It is reused for the next block. */
export interface BlockBuilder {
  begin(): void
  /** `place`: in its block, from 0. */
  add(event: EventCursor, place: number): void
  finish(): Uint8Array
}

export interface Run {
  readonly first: number
  readonly last: number
}

export interface Summarized {
  /** By block, one value of each builder. A block whose events are all deleted gets none: it would outlive them. */
  readonly built: ReadonlyMap<number, readonly Uint8Array[]>
  /** The first block that is left. */
  readonly next: number
  /** The first position that is left. */
  readonly due: number
}

export class RunSummarizer {
  readonly #blocks: Blocks
  readonly #builders: readonly BlockBuilder[]
  readonly #nextTurn: (() => Promise<void>) | undefined
  readonly #last: number
  #built = new Map<number, Uint8Array[]>()
  #block: number
  #due: number
  #hasEvents = false
  #turnBytes = 0

  constructor(
    { first, last }: Run,
    blocks: Blocks,
    builders: readonly BlockBuilder[],
    nextTurn?: () => Promise<void>,
  ) {
    this.#blocks = blocks
    this.#builders = builders
    this.#nextTurn = nextTurn
    this.#block = first
    this.#due = blocks.firstIn(first)
    this.#last = blocks.lastIn(last)
    for (const builder of builders) builder.begin()
  }

  /** It skips the events that it has had. */
  async add({ firstPosition, cursor }: EventGroup): Promise<void> {
    if (firstPosition > this.#due) throw missing(this.#due)
    const end = Math.min(firstPosition + cursor.count, this.#last + 1)
    if (end <= this.#due) return
    while (cursor.next()) {
      const position = firstPosition + cursor.seen - 1
      if (position < this.#due || position >= end) continue
      this.#moveTo(position)
      const place = position - this.#blocks.firstIn(this.#block)
      for (const builder of this.#builders) builder.add(cursor, place)
      this.#hasEvents = true
      this.#turnBytes += cursor.end - cursor.start
      if (this.#turnBytes < TURN_BYTES) continue
      this.#turnBytes = 0
      await this.#nextTurn?.()
    }
    this.#moveTo(end)
    this.#due = end
  }

  take(): Summarized {
    const built = this.#built
    this.#built = new Map()
    return { built, next: this.#block, due: this.#due }
  }

  #moveTo(position: number): void {
    if (position <= this.#blocks.lastIn(this.#block)) return
    if (this.#hasEvents) {
      const values = this.#builders.map((builder) => builder.finish())
      this.#built.set(this.#block, values)
      for (const builder of this.#builders) builder.begin()
    }
    this.#hasEvents = false
    this.#block = this.#blocks.of(position)
  }
}
