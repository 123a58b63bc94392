// Frees the marks of scheduled events that were erased or have expired. To find them, each marked event must be
// read. A mark quotes nothing of its event, so that can wait until its place is needed.

import { SekaliError } from '../../../../client/errors.ts'
import { OneAtATime } from '../../../util/one-at-a-time.ts'
import type { EventReader } from '../../events/index.ts'
import type { Group } from '../replicated/group.ts'
import { CHANGED_PER_ENTRY_MAX } from '../replicated/limits.ts'
import type { Unmark } from '../replicated/ops.ts'
import type { QueueMachine } from '../replicated/queue-machine.ts'
import { readEach } from './due-events.ts'

export class ForgottenMarks {
  readonly #events: EventReader
  readonly #machine: QueueMachine
  readonly #ask: (op: Unmark) => Promise<unknown>
  readonly #turns = new OneAtATime()
  /** Of the cuts. */
  #freedVersion = -1

  constructor(events: EventReader, machine: QueueMachine, ask: (op: Unmark) => Promise<unknown>) {
    this.#events = events
    this.#machine = machine
    this.#ask = ask
  }

  async freeingAtLimit<Result>(call: () => Promise<Result>): Promise<Result> {
    try {
      return await call()
    } catch (error) {
      const isAtLimit = error instanceof SekaliError && error.facts.limit?.name === 'queueMarksMax'
      if (!isAtLimit || !this.#events.hasForgotten) throw error
      const { version } = this.#events.cuts
      await this.#turns.run(() => this.#freeAll(version))
      return call()
    }
  }

  async #freeAll(neededVersion: number): Promise<void> {
    if (this.#freedVersion >= neededVersion) return
    const { version } = this.#events.cuts
    for (const group of [...this.#machine.groups]) await this.#free(group)
    this.#freedVersion = version
  }

  async #free({ number, marks }: Group): Promise<void> {
    const left = [...marks.positions.keys()].sort((one, other) => one - other)
    while (left.length > 0) {
      const some = left.splice(0, CHANGED_PER_ENTRY_MAX)
      const kept = await readEach(this.#events, some, () => true)
      const positions = some.filter((position) => !kept.has(position))
      if (positions.length > 0) await this.#ask({ type: 'unmark', group: number, positions })
    }
  }
}
