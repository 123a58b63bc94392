// After 10 ms of work for clients, the node does its other work, such as heartbeats. Otherwise,
// many requests could delay the heartbeats, and the other nodes would elect a new leader.

export const TURN_MS = 10

export const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

const untilPromisesHaveRun = (): Promise<void> =>
  new Promise((resolve) => process.nextTick(resolve))

export class Turns {
  readonly #monotonicMs: () => number
  #turnEndMs: number | null = null
  readonly #waiting: (() => void)[] = []

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs
  }

  /** True if work would have to wait now. */
  get isBusy(): boolean {
    return this.#waiting.length > 0 || this.#isOver()
  }

  do(work: () => void): void {
    if (this.isBusy) this.#waiting.push(work)
    else work()
  }

  run<T>(work: () => T): Promise<T> {
    return new Promise((resolve, reject) =>
      this.do(() => {
        try {
          resolve(work())
        } catch (error) {
          reject(error)
        }
      }),
    )
  }

  #isOver(): boolean {
    const nowMs = this.#monotonicMs()
    this.#turnEndMs ??= this.#begin(nowMs)
    return nowMs >= this.#turnEndMs
  }

  #begin(nowMs: number): number {
    setImmediate(() => void this.#next())
    return nowMs + TURN_MS
  }

  async #next(): Promise<void> {
    this.#turnEndMs = null
    while (this.#waiting.length > 0 && !this.#isOver()) {
      this.#waiting.shift()!()
      await untilPromisesHaveRun()
    }
  }
}
