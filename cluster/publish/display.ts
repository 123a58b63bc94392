// Shows the progress of `sekali publish` on standard error. On a terminal, one line is drawn again
// and again. Otherwise, a new line is printed every 5 seconds.

import { performance } from 'node:perf_hooks'
import { Screen } from '../cli/screen.ts'
import type { Input } from './input.ts'
import { progressLine, settledCount } from './progress.ts'
import type { Tally } from './publisher.ts'

const TERMINAL_REFRESH_MS = 200
const LINE_EVERY_MS = 5_000

export class Display {
  readonly #tally: Tally
  readonly #input: Input
  readonly #screen = new Screen(process.stderr)
  readonly #startMs = performance.now()
  readonly #timer: NodeJS.Timeout
  #endMs: number | null = null

  constructor(tally: Tally, input: Input) {
    this.#tally = tally
    this.#input = input
    const everyMs = this.#screen.redraws ? TERMINAL_REFRESH_MS : LINE_EVERY_MS
    this.#timer = setInterval(() => this.#show(), everyMs)
  }

  elapsedMs(): number {
    return (this.#endMs ?? performance.now()) - this.#startMs
  }

  /** Prints a line that stays. */
  readonly print = (text: string): void => this.#screen.print(text)

  end(): void {
    clearInterval(this.#timer)
    this.#endMs = performance.now()
    this.#screen.clear()
  }

  #show(): void {
    const tally = this.#tally
    const { events: total, share: shareRead } = this.#input
    const share = total === null ? shareRead() : settledCount(tally) / Math.max(1, total)
    const line = progressLine({ tally, elapsedMs: this.elapsedMs(), total, share })
    if (this.#screen.redraws) this.#screen.draw(`${line}\n`)
    else this.#screen.print(line)
  }
}
