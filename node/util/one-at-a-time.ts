// Runs tasks one after the other, in the order of their calls. One that fails does not stop the next.

export class OneAtATime {
  /** The task that runs, and those that wait. */
  size = 0
  #last: Promise<void> = Promise.resolve()

  /** Resolves when the tasks that are here now have ended. */
  get done(): Promise<void> {
    return this.#last
  }

  run<Result>(task: () => Promise<Result>): Promise<Result> {
    const leave = (): void => {
      this.size -= 1
    }
    this.size += 1
    const done = this.#last.then(task)
    this.#last = done.then(leave, leave)
    return done
  }
}
