// Replays the erasures of log format 2, which are records of retention: a cut for a topic, and one record for each event.

import type { Cuts } from '../machine/erasures/cuts.ts'
import type { Records, Refusal } from '../machine/records/contract.ts'

/** The record has its number as the value. */
export const EVENT = 'event:'
const EVENT_BYTES_MAX = 64

export interface ForgetTopic {
  readonly type: 'forgetTopic'
  /** A topic or a pattern. */
  readonly topic: string
  readonly to: number
}

export interface ForgetEvents {
  readonly type: 'forgetEvents'
  readonly positions: readonly number[]
}

interface Retention {
  readonly records: Pick<Records<number>, 'put' | 'nextNumber'> & Pick<Records<unknown>, 'get'>
  readonly cuts: Cuts
  readonly cutOf: (topic: string) => number
  readonly moveCut: (topic: string, to: number) => void
  readonly bytesOf: (topic: string) => number
  /** Null if so many more bytes fit. */
  readonly lackOfRoom: (bytes: number) => Refusal | null
}

export function replayErasure(
  op: ForgetTopic | ForgetEvents,
  retention: Retention,
): Refusal | null {
  const { records, cuts, cutOf, moveCut, bytesOf, lackOfRoom } = retention
  if (op.type === 'forgetTopic') {
    if (op.to <= cutOf(op.topic)) return null
    const refusal = lackOfRoom(bytesOf(op.topic))
    if (refusal === null) moveCut(op.topic, op.to)
    return refusal
  }
  const fresh = op.positions.filter((position) => records.get(EVENT + position) === undefined)
  const refusal = lackOfRoom(fresh.length * EVENT_BYTES_MAX)
  if (refusal !== null) return refusal
  for (const position of fresh) {
    const number = records.nextNumber()
    records.put(EVENT + position, number)
    cuts.forget(position, number)
  }
  return null
}
