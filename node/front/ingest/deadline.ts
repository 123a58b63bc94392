// The deadline of a request whose sender is less patient than PUBLISH_DEADLINE_MS. It moves as the
// request advances: a retry of a large request would take as long, and would never be acknowledged.
//
// The deadline of a proposal is not enough. The request queue keeps a batch until the latest deadline
// of those that share its entry or wait ahead of it.

import { SekaliError } from '../../../client/errors.ts'
import type { Node } from '../api.ts'

/** Lets the request queue go first, which knows whether a late batch is certainly not stored. */
const OVERDUE_MS = 100

type Clock = Pick<Node, 'backend' | 'monotonicMs'>

export class Deadline {
  readonly #clock: Clock
  readonly #commitUntilMs: () => number
  readonly #passed = Promise.withResolvers<never>()
  #cancel: (() => void) | undefined
  #isOver = false

  /** `commitUntilMs`: until when a proposal that begins now may take. All times are monotonic. */
  constructor(clock: Clock, commitUntilMs: () => number) {
    this.#clock = clock
    this.#commitUntilMs = commitUntilMs
  }

  /** Rejects when the deadline passes. `work` itself goes on. */
  guard<Result>(work: Promise<Result>): Promise<Result> {
    return Promise.race([work, this.#passed.promise]).finally(() => {
      this.#isOver = true
      this.lift()
    })
  }

  move(atMs: number, fault: () => SekaliError): void {
    this.lift()
    if (this.#isOver) return
    const { backend, monotonicMs } = this.#clock
    this.#cancel = backend.at(atMs, () => {
      // A node that stops calls early, but still lets its requests finish.
      if (monotonicMs() >= atMs) this.#passed.reject(fault())
    })
  }

  lift(): void {
    this.#cancel?.()
  }

  /** Moves it for the next proposal, and returns the deadline of that. */
  forCommit(): number {
    const untilMs = this.#commitUntilMs()
    this.move(untilMs + OVERDUE_MS, slowCommit)
    return untilMs
  }
}

const slowCommit = (): SekaliError =>
  new SekaliError('outcome_unknown', 'not committed in time; a retry is safe')
