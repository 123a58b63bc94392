// Admission control: limits how many publishes can wait for their outcome at the same time. A publish
// beyond the limit gets the status 429 before its events are sent to the leader. So the client knows
// that its events were not stored.

import { SekaliError } from '../../../client/errors.ts'
import type { Memory } from './memory.ts'

export class Admission {
  readonly pendingMax: number
  readonly #memory: Pick<Memory, 'refuseIfFull'>
  #pending = 0
  requests = 0
  rejected = 0

  constructor(pendingMax: number, memory: Pick<Memory, 'refuseIfFull'>) {
    this.pendingMax = pendingMax
    this.#memory = memory
  }

  get pending(): number {
    return this.#pending
  }

  /** Refuses a publish before its body is read, if this node is full. */
  admit(): void {
    this.#refuseIfTooMany()
    this.#memory.refuseIfFull()
  }

  /** The body of this publish is in memory already, so only the number of publishes counts. */
  async run<Outcome>(publish: () => Promise<Outcome>): Promise<Outcome> {
    this.#refuseIfTooMany()
    this.#pending += 1
    try {
      return await publish()
    } finally {
      this.#pending -= 1
    }
  }

  #refuseIfTooMany(): void {
    if (this.#pending < this.pendingMax) return
    throw new SekaliError('overloaded', 'more publishes are pending than this node takes', {
      limit: { name: 'pendingRequestsMax', value: this.pendingMax },
    })
  }
}
