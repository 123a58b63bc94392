// Puts all work of the state machine into one order, and lets small entries share that work: many
// small applies cost more than one large apply, and so do many small writes to the database.

import { entryBytes } from './core/log.ts'
import type { ApplyTask, Entry } from './core/types.ts'
import { StateDamagedError, type StateMachine } from './ports.ts'

/** Up to this size, an apply waits until the next tick, and a write for `storeTicks`. */
const SMALL_BYTES_MAX = 256 * 1024

interface ApplyingOptions {
  readonly stateMachine: Pick<StateMachine<unknown>, 'stored'>
  readonly storeTicks?: number
  readonly isStopped: () => boolean
  readonly clientsWait: () => boolean
  /** Lets the core begin the next apply. */
  readonly done: (task: ApplyTask) => void
}

export class Applying {
  readonly #options: ApplyingOptions
  #chain: Promise<void> = Promise.resolve()
  #unreported: ApplyTask | null = null
  #unstoredBytes = 0
  #unstoredTicks = 0

  constructor(options: ApplyingOptions) {
    this.#options = options
  }

  inOrder(work: () => Promise<void>): Promise<void> {
    const done = this.#chain.then(() => (this.#options.isStopped() ? undefined : work()))
    this.#chain = done.catch((error) => {
      if (!(error instanceof StateDamagedError)) throw error
    })
    this.#chain.catch(() => undefined) // Whoever waits for `done` hears of the error.
    return done
  }

  async whenIdle(): Promise<void> {
    await this.#chain.catch(() => undefined)
  }

  /** Call this after each apply(). It waits for a slow database, so that the memory cannot fill. */
  async storeIfMuch(entries: readonly Entry[]): Promise<void> {
    this.#unstoredBytes += bytesOf(entries)
    if (this.#unstoredBytes <= SMALL_BYTES_MAX) return
    this.#unstoredBytes = 0
    await this.#options.stateMachine.stored()
  }

  async tick(ticks: number): Promise<void> {
    if (this.#unstoredBytes === 0) return
    this.#unstoredTicks += ticks
    if (this.#unstoredTicks < (this.#options.storeTicks ?? 1)) return
    this.#unstoredBytes = 0
    this.#unstoredTicks = 0
    await this.inOrder(() => this.#options.stateMachine.stored())
  }

  /** The next apply begins at once only if a client needs an answer, or if there is much to do. */
  finished(task: ApplyTask): void {
    this.#unreported = task
    if (this.#options.clientsWait() || bytesOf(task.entries) > SMALL_BYTES_MAX) this.goOn()
  }

  goOn(): void {
    const task = this.#unreported
    this.#unreported = null
    if (task !== null) this.#options.done(task)
  }
}

function bytesOf(entries: readonly Entry[]): number {
  return entries.reduce((sum, entry) => sum + entryBytes(entry), 0)
}
