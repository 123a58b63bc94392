// From time to time, saves the whole state machine on disk (a checkpoint). A restart needs only the
// last checkpoint and the log entries after it. So the node can delete older entries.

import type { Checkpoint, Index } from './core/types.ts'
import type { StateMachine } from './ports.ts'

interface CheckpointsOptions {
  readonly stateMachine: Pick<StateMachine<unknown>, 'checkpoint'>
  readonly inApplyOrder: (work: () => Promise<void>) => Promise<void>
  readonly applied: () => Index
  readonly taken: (checkpoint: Checkpoint) => void
  readonly lastBeforeStart: Index
}

export class Checkpoints {
  readonly #options: CheckpointsOptions
  #lastBegun: Index
  #mayRepeat = false
  #unfinished = 0
  #ended: Promise<void> = Promise.resolve()

  constructor(options: CheckpointsOptions) {
    this.#options = options
    this.#lastBegun = options.lastBeforeStart
  }

  get mayTake(): boolean {
    return this.#unfinished === 0 && this.#isNew
  }

  get #isNew(): boolean {
    const applied = this.#options.applied()
    return applied > this.#lastBegun || (this.#mayRepeat && applied === this.#lastBegun)
  }

  snapshotRestored(index: Index): void {
    this.#lastBegun = index
    this.#mayRepeat = false
  }

  /**
   * The state was built again from the log, and has none of the checkpoints so far. The last one
   * may be taken once more: in an idle cluster, work that needs one would otherwise wait for ever.
   */
  stateReplayed(): void {
    this.#mayRepeat = this.#lastBegun > 0
  }

  take(): Promise<void> {
    this.#unfinished += 1
    const written = this.#ended.then(() => this.#write())
    this.#ended = written.catch(() => undefined)
    return written
  }

  async whenIdle(): Promise<void> {
    await this.#ended
  }

  async #write(): Promise<void> {
    const { stateMachine, inApplyOrder, applied, taken } = this.#options
    let written: Promise<Checkpoint | null> | null = null
    try {
      await inApplyOrder(async () => {
        if (!this.#isNew) return
        this.#mayRepeat = false
        this.#lastBegun = applied()
        // Do not wait for the checkpoint here: until this function ends, the node applies no
        // entries.
        written = stateMachine.checkpoint()
      })
      const checkpoint = await written
      if (checkpoint !== null) taken(checkpoint)
    } finally {
      this.#unfinished -= 1
    }
  }
}
