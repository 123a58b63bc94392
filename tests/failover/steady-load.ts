// Publishes at a steady pace through the client library, whatever the nodes do.

import type { Sekali } from '../../client/index.ts'

const STEP_MS = 10

export class SteadyLoad {
  readonly ids: string[] = []
  readonly failures: unknown[] = []
  readonly #open = new Set<Promise<void>>()
  readonly #timer: NodeJS.Timeout
  readonly #perSecond: number
  #began = performance.now()
  #count = 0
  sekali: Sekali

  constructor(sekali: Sekali, perSecond: number) {
    this.#perSecond = perSecond
    this.sekali = sekali
    this.#timer = setInterval(() => this.#step(), STEP_MS)
  }

  #step(): void {
    const due = ((performance.now() - this.#began) * this.#perSecond) / 1_000
    for (; this.#count < due; this.#count += 1) {
      const event_id = `r-${this.#count}`
      const call = this.sekali.publish({ topic: 'rolling', event_id }).then(
        () => void this.ids.push(event_id),
        (error: unknown) => void this.failures.push(error),
      )
      this.#open.add(call)
      void call.finally(() => this.#open.delete(call))
    }
  }

  async stop(): Promise<number> {
    clearInterval(this.#timer)
    const seconds = (performance.now() - this.#began) / 1_000
    await Promise.all(this.#open)
    return this.#count / seconds
  }
}
