// The time of one call: a deadline for all its tries together, and the signals that can end it
// earlier.
//
// After each wait, the span removes its timers and listeners. So nothing remains after the call.

import type { Outages } from './outages.ts'
import type { Clock } from './ports.ts'

export class Span {
  /** Set for the calls of a worker, which reports its outages itself. */
  outages: Outages | undefined
  /** For what the client has promised to keep: only the refusal of an event is final. */
  outlastsRefusals = false
  readonly #clock: Clock
  readonly #endMs: number
  readonly #signals: readonly AbortSignal[]
  /** What abort() calls. */
  readonly #waits = new Set<(reason: unknown) => void>()
  #aborted: { readonly reason: unknown } | null = null

  constructor(
    clock: Clock,
    deadlineMs = Number.POSITIVE_INFINITY,
    signals: readonly (AbortSignal | undefined)[] = [],
  ) {
    this.#clock = clock
    this.#endMs = clock.monotonicMs() + deadlineMs
    this.#signals = signals.filter((signal) => signal !== undefined)
  }

  /** The time until the deadline. It is 0 or less after the deadline. */
  leftMs(): number {
    return this.#endMs - this.#clock.monotonicMs()
  }

  /** The same deadline and signals, and these. The abort() of either span does not end the other. */
  child(...signals: readonly (AbortSignal | undefined)[]): Span {
    const child = new Span(this.#clock, this.leftMs(), [...this.#signals, ...signals])
    child.outages = this.outages
    child.outlastsRefusals = this.outlastsRefusals
    return child
  }

  /** Waits for work that goes on by itself. Rejects after `ms` (TimeoutError), or with the reason of a signal. */
  wait<Result>(work: Promise<Result>, ms = this.leftMs()): Promise<Result> {
    work.catch(() => {}) // It may fail when nobody waits any more.
    return this.within(ms, (signal) => orAborted(work, signal))
  }

  /** Does what a signal does. An AbortController would take a tenth of the time of a publish. */
  abort(reason: unknown): void {
    this.#aborted ??= { reason }
    for (const aborted of this.#waits) aborted(reason)
  }

  get isAborted(): boolean {
    return this.#aborted !== null || this.#signals.some(({ aborted }) => aborted)
  }

  /** If one of the signals has aborted, throws its reason. */
  throwIfAborted(): void {
    if (this.#aborted !== null) throw this.#aborted.reason
    for (const signal of this.#signals) signal.throwIfAborted()
  }

  /** Calls `late` at the deadline or `aborted` after a signal. Returns a function to cancel. */
  onEnd(late: () => void, aborted: (reason: unknown) => void): () => void {
    return this.#watch(this.leftMs(), late, aborted)
  }

  /** Rejects with the reason of a signal. */
  async sleep(ms: number): Promise<void> {
    this.throwIfAborted()
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const stop = this.#watch(ms, resolve, reject)
    try {
      await promise
    } finally {
      stop()
    }
  }

  /**
   * The signal for the work aborts after `ms` (TimeoutError), when the call is aborted, or when the
   * work calls `giveUp`.
   */
  async within<Result>(
    ms: number,
    work: (signal: AbortSignal, giveUp: (reason: unknown) => void) => Promise<Result>,
  ): Promise<Result> {
    this.throwIfAborted()
    const controller = new AbortController()
    const late = (): void => controller.abort(new DOMException('no answer in time', 'TimeoutError'))
    const giveUp = (reason: unknown): void => controller.abort(reason)
    const stop = this.#watch(ms, late, giveUp)
    try {
      return await work(controller.signal, giveUp)
    } finally {
      stop()
    }
  }

  #watch(ms: number, late: () => void, aborted: (reason: unknown) => void): () => void {
    const cancel = Number.isFinite(ms) ? this.#clock.after(ms, late) : null
    const stops = this.#signals.map((signal) => onAbort(signal, () => aborted(signal.reason)))
    this.#waits.add(aborted)
    return () => {
      cancel?.()
      this.#waits.delete(aborted)
      for (const stop of stops) stop()
    }
  }
}

export function orAborted<Result>(work: Promise<Result>, signal: AbortSignal): Promise<Result> {
  return new Promise((resolve, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason), { once: true })
    work.then(resolve, reject)
  })
}

/** A listener for one signal. It calls the functions of all calls that wait for this signal. */
class Callbacks extends Set<() => void> {
  handleEvent(): void {
    for (const callback of this) callback()
  }
}

/** A signal that takes no listeners. */
export interface Polled {
  poll(callback: () => void): () => void
}

const callbacksOf = new WeakMap<AbortSignal, Callbacks>()

/**
 * Adds one listener to a signal, even if many calls share the signal. Thousands of listeners are
 * slow. The function that it returns removes the callback.
 */
export function onAbort(signal: AbortSignal | Polled, callback: () => void): () => void {
  if ('poll' in signal) return signal.poll(callback)
  const callbacks = callbacksOf.get(signal) ?? new Callbacks()
  callbacksOf.set(signal, callbacks)
  if (callbacks.size === 0) signal.addEventListener('abort', callbacks)
  callbacks.add(callback)
  return () => {
    callbacks.delete(callback)
    if (callbacks.size === 0) signal.removeEventListener('abort', callbacks)
  }
}
