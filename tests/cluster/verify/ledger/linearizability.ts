// A small checker for linearizability. It looks for an order of all operations that fits their
// times and that a simple model accepts. The method is from Wing and Gong, with improvements from
// Lowe and from Porcupine.
//
// It gives a second opinion and explains small histories. For large ones it is too slow, because
// the time grows exponentially when many operations overlap. Operations without an answer may be
// left out, because their effect may come later than everything else.

import { named, type Violation } from '../../../../cluster/verify/ledger/violations.ts'
import { groupByEvent, type Single, type SingleStep } from './single.ts'

export interface Timed {
  readonly call: number
  readonly return: number
}

/**
 * An object that does one operation at a time. A state is never changed, and two states are equal
 * if their keys are equal.
 */
export interface Model<Operation, State> {
  readonly initial: State
  /**
   * The state after the operation. Null if the operation cannot have had this answer in this state.
   */
  step(state: State, operation: Operation): State | null
  keyOf(state: State): string
}

/**
 * The beginning or the end of an operation, in a list sorted by time. `match` leads from a call to
 * its answer, if there is one.
 */
interface End<Operation> {
  readonly operation: Operation
  readonly place: number
  readonly isCall: boolean
  match: End<Operation> | null
  before: End<Operation> | null
  after: End<Operation> | null
}

export function isLinearizable<Operation extends Timed, State>(
  operations: readonly Operation[],
  model: Model<Operation, State>,
): boolean {
  const head = endsByTime(operations)
  let left = operations.filter((operation) => operation.return !== Infinity).length
  let state = model.initial
  let linearized = 0n
  const seen = new Set<string>()
  const taken: {
    readonly end: End<Operation>
    readonly state: State
    readonly linearized: bigint
  }[] = []

  let end = head.after
  while (left > 0) {
    if (end?.isCall) {
      // Try this call as the next operation, unless the same operations have already led to the
      // same state.
      const next = model.step(state, end.operation)
      const set = linearized | (1n << BigInt(end.place))
      const memory = next === null ? '' : `${set.toString(36)} ${model.keyOf(next)}`
      if (next === null || seen.has(memory)) {
        end = end.after
        continue
      }
      seen.add(memory)
      taken.push({ end, state, linearized })
      state = next
      linearized = set
      if (end.match) left -= 1
      lift(end)
      end = head.after
      continue
    }
    // An answer is next, or the end of the list. So this operation should already have happened.
    // Undo the last choice.
    const last = taken.pop()
    if (last === undefined) return false
    unlift(last.end)
    if (last.end.match) left += 1
    ;({ state, linearized } = last)
    end = last.end.after
  }
  return true
}

function endsByTime<Operation extends Timed>(operations: readonly Operation[]): End<Operation> {
  const ends = operations.flatMap((operation, place): End<Operation>[] => {
    const end = (isCall: boolean): End<Operation> => {
      return { operation, place, isCall, match: null, before: null, after: null }
    }
    const call = end(true)
    if (operation.return === Infinity) return [call]
    call.match = end(false)
    return [call, call.match]
  })
  const at = (end: End<Operation>) => (end.isCall ? end.operation.call : end.operation.return)
  ends.sort((a, b) => at(a) - at(b) || Number(b.isCall) - Number(a.isCall))
  const head = {
    isCall: false,
    match: null,
    before: null,
    after: null,
  } as unknown as End<Operation>
  let last = head
  for (const end of ends) {
    last.after = end
    end.before = last
    last = end
  }
  return head
}

function lift<Operation>(call: End<Operation>): void {
  for (const end of [call, call.match]) {
    if (!end) continue
    end.before!.after = end.after
    if (end.after) end.after.before = end.before
  }
}

/**
 * Undoes `lift`. The operations must be put back in the reverse order, because each still knows its
 * neighbours.
 */
function unlift<Operation>(call: End<Operation>): void {
  for (const end of [call.match, call]) {
    if (!end) continue
    end.before!.after = end
    if (end.after) end.after.before = end
  }
}

/** The state of one event. Its position is null until an answer has named it. */
type EventState = 'absent' | { readonly position: number | null; readonly hash: string }

const eventModel: Model<Single, EventState> = {
  initial: 'absent',
  step: (state, { step }) => (state === 'absent' ? stepAbsent(step) : stepPresent(state, step)),
  keyOf: (state) => (state === 'absent' ? state : `${state.position} ${state.hash}`),
}

function stepAbsent(step: SingleStep): EventState | null {
  switch (step.type) {
    case 'accepted':
      return { position: step.position, hash: step.hash }
    case 'unknown':
      return { position: null, hash: step.hash }
    case 'absent':
      return 'absent'
    default:
      return null
  }
}

function stepPresent(state: Exclude<EventState, 'absent'>, step: SingleStep): EventState | null {
  // A publish with an unknown outcome would change nothing here, so it can be left out.
  if (step.type !== 'duplicate' && step.type !== 'present') return null
  if (state.position !== null && state.position !== step.position) return null
  if (step.type === 'duplicate') {
    if (step.conflict !== (step.hash !== state.hash)) return null
  } else if (step.hash !== null && step.hash !== state.hash) return null
  return { position: step.position, hash: state.hash }
}

/** Finds the events whose operations fit no order. */
export function checkLinearizable(operations: readonly Single[]): Violation[] {
  return [...groupByEvent(operations).values()]
    .filter((group) => !isLinearizable(group, eventModel))
    .map((group) => ({
      rule: 'stale-read',
      sentence: `No order of the ${group.length} operations on ${named(group[0]!)} explains all their answers.`,
    }))
}
