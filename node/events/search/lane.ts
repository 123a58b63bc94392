// The share of the node that long searches get: one step at a time, round robin, and a duty cycle while
// the cluster writes. However many searches run, they add one step to a turn of the event loop.

import { setTimeout as sleep } from 'node:timers/promises'
import { nextTurn } from '../../admission/turns.ts'
import { type Duty, type Load, pauseAfter } from '../../background/pace.ts'

const SEARCH: Duty = { cycle: 0.5, pauseMsMax: 25 }
const GATHER_MS = 20

export class SearchLane {
  /** The time that all steps have taken. */
  ms = 0
  readonly #load: Pick<Load, 'isBusy'>
  readonly #monotonicMs: () => number
  #last: Promise<unknown> = Promise.resolve()

  constructor(load: Pick<Load, 'isBusy'>, monotonicMs: () => number) {
    this.#load = load
    this.#monotonicMs = monotonicMs
  }

  run<T>(step: () => Promise<T>): Promise<T> {
    let startMs = 0
    const done = this.#last.then(() => {
      startMs = this.#monotonicMs()
      return step()
    })
    const pause = () => this.#pause(this.#monotonicMs() - startMs)
    this.#last = done.then(pause, pause)
    return done
  }

  /** For a reader that has seen everything: new events gather, and one step takes them all. */
  later<T>(step: () => Promise<T>): Promise<T> {
    return sleep(GATHER_MS).then(() => this.run(step))
  }

  #pause(workMs: number): Promise<void> {
    this.ms += workMs
    const pauseMs = this.#load.isBusy ? pauseAfter(workMs, SEARCH) : 0
    return pauseMs >= 1 ? sleep(pauseMs) : nextTurn()
  }
}
