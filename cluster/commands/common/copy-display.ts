// Shows how far a long copy has come: on a terminal in one line that is drawn again, and in a pipe now and then.

import { type CopyProgress, PROGRESS_LINE_MS } from '../../../client/contract/api/copy-progress.ts'
import { grouped, percent, seconds } from './format.ts'
import { Screen } from './screen.ts'

const REDRAW_MS = 500

export function copyText({ position, last_position, seconds_left }: CopyProgress): string {
  const left = seconds_left === null ? '' : `, ${seconds(seconds_left)} left`
  return `copied ${percent(position, last_position)} of ${grouped(last_position)} events${left}`
}

/** A copy that ends soon shows nothing. */
export class CopyDisplay {
  readonly #screen: Screen
  #shownMs: number | null = null

  constructor(screen = new Screen(process.stderr)) {
    this.#screen = screen
  }

  show(name: string, progress: CopyProgress, nowMs = performance.now()): void {
    const { redraws } = this.#screen
    this.#shownMs ??= nowMs
    if (nowMs - this.#shownMs < (redraws ? REDRAW_MS : PROGRESS_LINE_MS)) return
    this.#shownMs = nowMs
    const line = `${name}: ${copyText(progress)}`
    if (redraws) this.#screen.draw(`${line}\n`)
    else this.#screen.print(line)
  }

  /** Call this before anything else is printed. */
  clear(): void {
    this.#screen.clear()
  }
}
