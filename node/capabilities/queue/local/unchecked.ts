// Lists the messages of a group whose events a round of the sweep must read.

import type { Group } from '../replicated/group.ts'
import { CHANGED_PER_ENTRY_MAX } from '../replicated/limits.ts'
import { type Columns, decode, type Part } from '../replicated/parked-parts.ts'
import type { PositionSet } from './position-set.ts'

/** One `drop` has the parked messages of so many records, which bounds the time of its apply. */
const PARTS_PER_DROP_MAX = 32
const PARTS_PER_STEP_MAX = 512

/**
 * The messages that are read together, in the lists in which they are dropped. Those that were deferred
 * are scattered over the store, so a read for each list would pass the same events again and again.
 */
export type Step = readonly (readonly number[])[]

export interface Unchecked {
  readonly positions: PositionSet
  /** All messages with a later turn, too: a deferred or replayed one can come below the frontier. */
  readonly turn: number
}

/** In the order of the states, because a message can move on meanwhile. A list may be empty. */
export function* stepsOf(group: Group, unchecked: Unchecked): Generator<Step, undefined> {
  yield* parkedSteps(group, unchecked)
  const live = liveIn(group, unchecked)
  const hasDead = group.deadLetters.count > 0
  yield inLists(live)
  yield* deadSteps(group, unchecked)
  if (!hasDead) return
  // A redrive is the only way back.
  const listed = new Set(live)
  yield inLists(liveIn(group, unchecked).filter((position) => !listed.has(position)))
}

/** The newest first. Otherwise, each message would become the head of its lane before it is dropped. */
function* parkedSteps({ parked }: Group, unchecked: Unchecked): Generator<Step> {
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
  const uncheckedIn = ([positions, , , turns]: Columns): number[] =>
    positions.filter((at, place) => unchecked.positions.has(at) || (turns?.[place] ?? 0) > turn)
  while (records.length > 0) {
    const parts = records.splice(-PARTS_PER_STEP_MAX).map(decode).map(uncheckedIn)
    const step: number[][] = []
    while (parts.length > 0)
      step.push(([] as number[]).concat(...parts.splice(-PARTS_PER_DROP_MAX)))
    yield step
  }
}

function liveIn({ messages }: Group, unchecked: Unchecked): number[] {
  const { turn } = unchecked
  return [...messages.values()]
    .filter(
      ({ position, tag }) => unchecked.positions.has(position) || (tag?.turn?.[1] ?? 0) > turn,
    )
    .map(({ position }) => position)
    .sort((one, other) => one - other)
}

function inLists(positions: readonly number[]): Step {
  const left = [...positions]
  const lists: number[][] = []
  while (left.length > 0) lists.push(left.splice(0, CHANGED_PER_ENTRY_MAX))
  return lists
}

function* deadSteps({ deadLetters }: Group, unchecked: Unchecked): Generator<Step> {
  for (let last = 0; ;) {
    const letters = deadLetters
      .after(unchecked.positions.firstAfter(last) - 1)
      .take(CHANGED_PER_ENTRY_MAX)
    const dead = Array.from(letters, ({ position }) => position)
    if (dead.length === 0) return
    yield [dead.filter((position) => unchecked.positions.has(position))]
    last = dead.at(-1)!
  }
}
