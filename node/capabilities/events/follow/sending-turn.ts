// Says when the node must pause while it sends events to many clients. Without pauses, it would
// send its heartbeats too late.

import { nextTurn, TURN_MS } from '../../../front/admission/turns.ts'

const SENDS_MAX = 32

export class SendingTurn {
  sends = 0
  readonly #monotonicMs: () => number
  #endMs = 0

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs
  }

  begin(): void {
    this.#endMs = this.#monotonicMs() + TURN_MS
    this.sends = 0
  }

  get isOver(): boolean {
    return this.sends >= SENDS_MAX || this.#monotonicMs() >= this.#endMs
  }

  async next(): Promise<void> {
    await nextTurn()
    this.begin()
  }
}
