// The queue without a log: ops by short names, as tests of what is decided ask them.

import type { QueueRecord } from '../../../../../node/capabilities/queue/replicated/bundle.ts'
import type { Group } from '../../../../../node/capabilities/queue/replicated/group.ts'
import { QUEUE_BYTES_MAX } from '../../../../../node/capabilities/queue/replicated/limits.ts'
import type {
  Ack,
  Match,
  Nack,
  QueueAnswer,
  QueueOp,
  Settings,
  SetUp,
  Taken,
} from '../../../../../node/capabilities/queue/replicated/ops.ts'
import { QueueMachine } from '../../../../../node/capabilities/queue/replicated/queue-machine.ts'
import {
  NO_EVENTS,
  Refusal,
  type RequestEvents,
} from '../../../../../node/machine/records/contract.ts'
import { Trial } from '../../../machine/records/trial.ts'

const TTL_MS = 10_000
/** By then, whatever was held for TTL_MS is held no more. */
export const TIME_IS_OVER_MS = TTL_MS + 1_250

export class QueueTrial extends Trial<QueueOp, QueueAnswer, QueueRecord> {
  readonly machine: QueueMachine
  readonly number: number
  #requests = 0

  constructor(settings: Partial<Settings> = {}, format?: number) {
    const machines: QueueMachine[] = []
    super(
      (records) => {
        machines.push(new QueueMachine(records))
        return machines.at(-1)!
      },
      QUEUE_BYTES_MAX,
      format,
    )
    this.machine = machines[0]!
    this.number = this.setUp({ settings })
  }

  setUp(how: Partial<SetUp> = {}): number {
    const op = { type: 'setUp', topic: 'orders', group: 'default', after: 0, settings: {} } as const
    const answer = this.ask({ ...op, ...how })
    if (answer instanceof Refusal) throw new Error(answer.code)
    return (answer as { group: number }).group
  }

  get group(): Group {
    return this.machine.groupAt(this.number)!
  }

  /** These events match, and no others up to the last of them. A number is an event without a key. */
  stock(matches: readonly (number | Match)[], after = this.group.frontier): void {
    const pairs = matches.map((match): Match => (typeof match === 'number' ? [match] : match))
    const to = pairs.at(-1)![0]
    this.ask({ type: 'stock', group: this.number, after, to, matches: pairs })
  }

  take(max = 1, attempt?: string): Taken {
    this.#requests += 1
    const request = `r${this.#requests}`
    const names = { attempt: attempt ?? request, request }
    const op = { type: 'take', group: this.number, ...names, max, ttlMs: TTL_MS } as const
    return this.ask(op) as Taken
  }

  /** The positions that the next worker gets. */
  positions(max = 1): number[] {
    return this.take(max).messages.map(([position]) => position)
  }

  ack(how: Omit<Ack, 'type' | 'group'>, events?: RequestEvents): readonly number[] | string {
    const answer = this.ask({ type: 'ack', group: this.number, ...how }, events ?? NO_EVENTS)
    return answer instanceof Refusal ? answer.code : (answer as { acked: number[] }).acked
  }

  nack(how: Omit<Nack, 'type' | 'group'>): QueueAnswer | string {
    const answer = this.ask({ type: 'nack', group: this.number, ...how })
    return answer instanceof Refusal ? answer.code : answer
  }
}
