// Shows the progress of `sekali publish` on standard error. On a terminal, one line is drawn again
// and again. Otherwise, a new line is printed every 5 seconds, if anything has happened.

import { performance } from 'node:perf_hooks'
import type { Screen } from '../common/screen.ts'
import type { Input } from './input.ts'
import { progressLine, settledCount } from './progress.ts'
import type { Failure, Tally } from './publisher.ts'

const TERMINAL_REFRESH_MS = 200
const LINE_EVERY_MS = 5_000
/** Of lines and events, so many are named in a minute. */
const FAILURES_SHOWN = 20
const MINUTE_MS = 60_000

export class Display {
  readonly #tally: Tally
  readonly #input: Input
  readonly #screen: Screen
  readonly #startMs = performance.now()
  readonly #timer: NodeJS.Timeout
  #endMs: number | null = null
  /** The counts of the last seconds, the oldest first. */
  readonly #recent = [{ atMs: 0, settled: 0 }]
  #activity = 0
  #failures = { sinceMs: 0, count: 0 }

  constructor(screen: Screen, tally: Tally, input: Input) {
    this.#screen = screen
    this.#tally = tally
    this.#input = input
    const everyMs = this.#screen.redraws ? TERMINAL_REFRESH_MS : LINE_EVERY_MS
    this.#timer = setInterval(() => this.#show(), everyMs)
  }

  elapsedMs(): number {
    return (this.#endMs ?? performance.now()) - this.#startMs
  }

  /** A whole file that fails is always named. */
  fail({ place, reason }: Failure, isFile: boolean): void {
    if (isFile || ++this.#failures.count <= FAILURES_SHOWN)
      this.#screen.print(`${place}: ${reason}`)
  }

  #sumUpFailures(): void {
    const more = this.#failures.count - FAILURES_SHOWN
    if (more > 0) this.#screen.print(`and ${more} more`)
    this.#failures = { sinceMs: this.elapsedMs(), count: 0 }
  }

  end(): void {
    this.#sumUpFailures()
    clearInterval(this.#timer)
    this.#endMs = performance.now()
    this.#screen.clear()
  }

  #show(): void {
    const tally = this.#tally
    const { events: total, share: shareRead } = this.#input
    const share = total === null ? shareRead() : settledCount(tally) / Math.max(1, total)
    const now = { atMs: this.elapsedMs(), settled: settledCount(tally) }
    const since = this.#recent[0]!
    this.#recent.push(now)
    while (now.atMs - this.#recent[0]!.atMs > LINE_EVERY_MS / 2) this.#recent.shift()
    if (now.atMs - this.#failures.sinceMs > MINUTE_MS) this.#sumUpFailures()
    const rate = (1_000 * (now.settled - since.settled)) / Math.max(1, now.atMs - since.atMs)
    const line = progressLine({ tally, rate, total, share })
    const activity = now.settled + tally.retries + tally.errors
    if (this.#screen.redraws) this.#screen.draw(`${line}\n`)
    else if (activity > this.#activity) {
      this.#screen.print(line)
      // The command may publish its own log, and this line must not cause the next one.
      this.#activity = activity + 1
    }
  }
}
