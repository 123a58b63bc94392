// Keeps the order of publishes that share no requests: each call begins
// when all earlier ones have ended or vanished.

import type { Turns } from '../call/host.ts'
import type { Ports } from '../call/ports.ts'
import type { Span } from '../call/span.ts'
import { outcomeUnknown } from '../call/tries.ts'
import { PolledSignal } from './polled-signal.ts'
import { type Pulse, Pulses } from './pulses.ts'

interface Turn {
  readonly pulse: Pulse
  /** Null once all earlier calls have ended. */
  previous: Turn | null
}

export class PulsedTurns implements Turns {
  readonly #ports: Ports
  readonly #pulses: Pulses
  readonly #fence: () => void
  #last: Turn | null = null

  constructor(ports: Ports, fence: () => void) {
    this.#ports = ports
    this.#pulses = new Pulses(ports)
    this.#fence = fence
  }

  /** If the span ends first, `send` is called out of turn, and can only fail. */
  async take<Result>(given: Span, send: (span: Span) => Promise<Result>): Promise<Result> {
    // A call that has only stood still must not try again after later ones.
    const overtaken = new PolledSignal(this.#ports)
    const span = given.child(overtaken)
    const pulse = this.#pulses.begin(() => {
      overtaken.abort(outcomeUnknown(new Error('its request stood still')))
      this.#fence()
    })
    const turn: Turn = { pulse, previous: this.#last }
    this.#last = turn
    try {
      while (turn.previous !== null && (await this.#pulses.waitFor(turn.previous.pulse, span))) {
        turn.previous = turn.previous.previous
      }
      return await send(span)
    } catch (error) {
      // A call can end before its request does.
      if (turn.previous === null) this.#fence()
      throw error
    } finally {
      pulse.end()
    }
  }
}
