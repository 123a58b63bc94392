// Lists the messages of a group whose events a round of the sweep must read.

import type { Group } from '../replicated/group.ts'
import { CHANGED_PER_ENTRY_MAX } from '../replicated/limits.ts'
import { decode, type Part } from '../replicated/parked-parts.ts'
import type { PositionSet } from './position-set.ts'

/** One `drop` has the parked messages of so many records, which bounds the time of its apply. */
const PARTS_PER_BATCH_MAX = 32

export interface Unchecked {
  readonly positions: PositionSet
  /** All messages with a later turn, too: a deferred or replayed one can come below the frontier. */
  readonly turn: number
}

/**
 * Each batch is ascending, and may be empty. They come in the order of the states, because a message
 * can move on meanwhile.
 */
export function* batchesOf(group: Group, unchecked: Unchecked): Generator<number[], undefined> {
  yield* parkedBatches(group, unchecked)
  const live = liveIn(group, unchecked)
  const hasDead = group.deadLetters.count > 0
  yield* inBatches(live)
  yield* deadBatches(group, unchecked)
  if (!hasDead) return
  // A redrive is the only way back.
  const listed = new Set(live)
  yield* inBatches(liveIn(group, unchecked).filter((position) => !listed.has(position)))
}

/** The newest first. Otherwise, each message would become the head of its lane before it is dropped. */
function* parkedBatches({ parked }: Group, unchecked: Unchecked): Generator<number[]> {
  const { turn } = unchecked
  const { all } = parked.parts
  // Turns and parts are numbered in one sequence, and only the last part gets new messages.
  const mayHaveLaterTurn = ({ scattered }: Part, place: number): boolean =>
    scattered !== null && (all[place + 1]?.number ?? Number.POSITIVE_INFINITY) > turn
  const records = all
    .filter(
      (part, place) =>
        unchecked.positions.firstAfter(part.min - 1) <= part.max || mayHaveLaterTurn(part, place),
    )
    .map(({ record }) => record)
  while (records.length > 0) {
    const parts = records.splice(-PARTS_PER_BATCH_MAX).map(decode)
    const batch = parts.flatMap(([positions, , , turns]) =>
      positions.filter((at, place) => unchecked.positions.has(at) || (turns?.[place] ?? 0) > turn),
    )
    yield batch.sort(ascending)
  }
}

function liveIn({ messages }: Group, unchecked: Unchecked): number[] {
  const { turn } = unchecked
  return [...messages.values()]
    .filter(
      ({ position, tag }) => unchecked.positions.has(position) || (tag?.turn?.[1] ?? 0) > turn,
    )
    .map(({ position }) => position)
    .sort(ascending)
}

function* inBatches(positions: readonly number[]): Generator<number[]> {
  for (let start = 0; start < positions.length; start += CHANGED_PER_ENTRY_MAX)
    yield positions.slice(start, start + CHANGED_PER_ENTRY_MAX)
}

function* deadBatches({ deadLetters }: Group, unchecked: Unchecked): Generator<number[]> {
  for (let last = 0; ;) {
    const letters = deadLetters
      .after(unchecked.positions.firstAfter(last) - 1)
      .take(CHANGED_PER_ENTRY_MAX)
    const dead = Array.from(letters, ({ position }) => position)
    if (dead.length === 0) return
    yield dead.filter((position) => unchecked.positions.has(position))
    last = dead.at(-1)!
  }
}

const ascending = (one: number, other: number): number => one - other
