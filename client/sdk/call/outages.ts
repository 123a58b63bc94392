// Says when calls have had no success for a while, again once a minute, and when they work again.

import type { Clock } from './ports.ts'

/** Longer than any pause that the failure of one node causes. */
const OUTAGE_MS = 12_000
const REMINDER_MS = 60_000

/** Reads go on without a majority, so their success says nothing about writes. */
export type Kind = 'read' | 'write'

interface Run {
  readonly sinceMs: number
  readonly lastMs: number
}

export class Outages {
  readonly #clock: Clock
  readonly #warn: (text: string) => void
  readonly #hasTimer: boolean
  /** Calls that keep trying, each with the time at which it counts as stalled. */
  readonly #trying = new Map<object, number>()
  /** Failures without a success in between. They may belong to many calls with short deadlines. */
  readonly #runs = new Map<Kind, Run>()
  #cause = ''
  #reportedMs: number | null = null
  #timer: { readonly atMs: number; readonly cancel: () => void } | null = null

  /** `warn` gets a predicate, such as "works again". Without a timer, it speaks only when a try ends. */
  constructor(clock: Clock, warn: (text: string) => void, hasTimer = true) {
    this.#hasTimer = hasTimer
    this.#clock = clock
    this.#warn = warn
  }

  /** A try of `call`, which began at `startMs`, has failed. */
  failed(call: object, kind: Kind, startMs: number, cause: string): void {
    const lastMs = this.#clock.monotonicMs()
    const run = this.#runs.get(kind)
    const sinceMs = run !== undefined && lastMs - run.lastMs < REMINDER_MS ? run.sinceMs : lastMs
    this.#runs.set(kind, { sinceMs, lastMs })
    this.#cause = cause
    const dueMs = this.#trying.get(call) ?? Math.min(startMs, sinceMs) + OUTAGE_MS
    if (this.#hasTimer) {
      this.#trying.set(call, dueMs)
      this.#plan(dueMs)
    } else if (this.#reportMs(dueMs) <= lastMs) this.#report()
  }

  succeeded(call: object, kind: Kind): void {
    if (this.#runs.size === 0 && this.#trying.size === 0 && this.#reportedMs === null) return
    this.ended(call)
    if (kind === 'write') this.#runs.clear()
    else this.#runs.delete(kind)
    if (this.#reportedMs === null || this.#runs.size > 0 || this.#isStalled) return
    this.#reportedMs = null
    this.#timer?.cancel()
    this.#timer = null
    this.#plan(this.#firstDueMs)
    this.#warn('works again')
  }

  /** No timer outlives the last call. */
  ended(call: object): void {
    if (!this.#trying.delete(call) || this.#trying.size > 0) return
    this.#timer?.cancel()
    this.#timer = null
  }

  get #firstDueMs(): number {
    let firstMs = Number.POSITIVE_INFINITY
    for (const dueMs of this.#trying.values()) firstMs = Math.min(firstMs, dueMs)
    return firstMs
  }

  get #isStalled(): boolean {
    return this.#firstDueMs <= this.#clock.monotonicMs()
  }

  #reportMs(dueMs: number): number {
    return this.#reportedMs === null ? dueMs : Math.max(dueMs, this.#reportedMs + REMINDER_MS)
  }

  #plan(dueMs: number): void {
    const atMs = this.#reportMs(dueMs)
    if (atMs >= (this.#timer?.atMs ?? Number.POSITIVE_INFINITY)) return
    this.#timer?.cancel()
    const cancel = this.#clock.after(Math.max(0, atMs - this.#clock.monotonicMs()), () => {
      this.#timer = null
      if (this.#isStalled) this.#report()
      this.#plan(this.#firstDueMs)
    })
    this.#timer = { atMs, cancel }
  }

  #report(): void {
    this.#reportedMs = this.#clock.monotonicMs()
    this.#warn(`cannot work, and keeps trying: ${this.#cause}`)
  }
}
