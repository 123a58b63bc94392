// Builds the summaries of consecutive blocks in one pass. On a busy node each read of the store waits for
// a turn of the event loop, so with one iterator for each block, the summaries would fall behind for good.

import type { EventCursor } from '../events/command.ts'
import type { EventGroups } from '../events/event-groups.ts'
import type { Blocks } from './blocks.ts'

const READ_BYTES = 1024 * 1024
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
  /** A block whose events are all deleted gets none: it would outlive them for ever. */
  readonly built: ReadonlyMap<number, Uint8Array>
  /** The first block that is left. */
  readonly next: number
  /** Of the groups that it has read. */
  readonly bytes: number
}

export class RunSummarizer {
  readonly #groups: EventGroups
  readonly #blocks: Blocks
  readonly #builder: BlockBuilder
  readonly #nextTurn: (() => Promise<void>) | undefined

  constructor(
    groups: EventGroups,
    blocks: Blocks,
    builder: BlockBuilder,
    nextTurn?: () => Promise<void>,
  ) {
    this.#groups = groups
    this.#blocks = blocks
    this.#builder = builder
    this.#nextTurn = nextTurn
  }

  /** Ends with the first whole block after `bytesMax`. */
  async summarize({ first, last }: Run, bytesMax: number): Promise<Summarized> {
    const [blocks, builder] = [this.#blocks, this.#builder]
    const [from, to] = [blocks.firstIn(first), blocks.lastIn(last)]
    const built = new Map<number, Uint8Array>()
    let [block, hasEvents, bytes, turnBytes] = [first, false, 0, 0]
    const moveTo = (position: number): void => {
      if (position <= blocks.lastIn(block)) return
      if (hasEvents) built.set(block, builder.finish())
      builder.begin()
      hasEvents = false
      block = blocks.of(position)
    }
    builder.begin()
    const span = { from, to, descending: false, readBytes: READ_BYTES }
    for await (const { firstPosition, cursor } of this.#groups.all(span)) {
      while (cursor.next()) {
        const position = firstPosition + cursor.seen - 1
        if (position < from || position > to) continue
        moveTo(position)
        builder.add(cursor, position - blocks.firstIn(block))
        hasEvents = true
        turnBytes += cursor.end - cursor.start
        if (turnBytes < TURN_BYTES) continue
        turnBytes = 0
        await this.#nextTurn?.()
      }
      moveTo(Math.min(firstPosition + cursor.count, to + 1))
      bytes += cursor.bytes.length
      if (bytes >= bytesMax && block > first) break
    }
    return { built, next: block, bytes }
  }
}
