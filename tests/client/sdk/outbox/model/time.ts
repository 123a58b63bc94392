// The time and the chance of one history. Time passes only when nothing else can happen.

import { Random } from '../../../../../raft/core/random.ts'

export const EPOCH_MS = Date.UTC(2026, 0, 1)
const HISTORY_MS_MAX = 3_600_000
const STEPS_MAX = 200_000

export class Dice extends Random {
  fraction = (): number => this.uint32() / 2 ** 32
  chance = (share: number): boolean => this.fraction() < share
  pick = <Item>(...items: Item[]): Item => items[this.below(items.length)]!
}

/** What a dead process waits for never happens. */
export interface Owner {
  isDead: boolean
}

export class Time {
  nowMs = 0
  /** Null unless the history is traced. */
  trace: string[] | null = null
  /** The next one is last. */
  readonly #timers: { atMs: number; callback: () => void; owner: Owner | undefined }[] = []

  note(text: string): void {
    this.trace?.push(`${this.nowMs} ${text}`)
  }

  after(ms: number, callback: () => void, owner?: Owner): () => void {
    const timers = this.#timers
    const timer = { atMs: this.nowMs + Math.max(0, Math.ceil(ms)), callback, owner }
    timers.splice(timers.findLastIndex(({ atMs }) => atMs > timer.atMs) + 1, 0, timer)
    return () => {
      if (timers.includes(timer)) timers.splice(timers.indexOf(timer), 1)
    }
  }

  sleep(ms: number, owner?: Owner): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve, owner))
  }

  /** Runs all timers, also those that outlast the story. Resolves with false if it never ends. */
  async run(story: Promise<void>): Promise<boolean> {
    let hasEnded = false
    const end = (): void => {
      hasEnded = true
    }
    story.then(end, end)
    for (let step = 0; step < STEPS_MAX && this.nowMs < HISTORY_MS_MAX; step += 1) {
      await new Promise(setImmediate)
      const timer = this.#timers.pop()
      if (timer === undefined) return hasEnded
      this.nowMs = timer.atMs
      if (!timer.owner?.isDead) timer.callback()
    }
    return false
  }
}
