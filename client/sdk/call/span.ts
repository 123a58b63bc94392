// The time of one call: a deadline for all its tries together, and the signals that can end it
// earlier.
//
// After each wait, the span removes its timers and listeners. So nothing remains after the call.

import type { Clock } from './ports.ts'

export class Span {
  /** Set for the calls of a worker, which has no deadline to learn of an outage by. */
  onFailure: ((cause: string) => void) | undefined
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

  /** Does what a signal does. An AbortController would take a tenth of the time of a publish. */
  abort(reason: unknown): void {
    this.#aborted ??= { reason }
    for (const aborted of this.#waits) aborted(reason)
  }

  /** If one of the signals has aborted, throws its reason. */
  throwIfAborted(): void {
    if (this.#aborted !== null) throw this.#aborted.reason
    for (const signal of this.#signals) signal.throwIfAborted()
  }

  /** Calls `late` at the deadline or `aborted` after a signal. Returns a function to cancel. */
  onEnd(late: () => void, aborted: (reason: unknown) => void): () => void {
    const leftMs = this.leftMs()
    const cancel = Number.isFinite(leftMs) ? this.#clock.after(leftMs, late) : null
    const stop = this.#listen(aborted)
    return () => {
      cancel?.()
      stop()
    }
  }

  /** Rejects with the reason of a signal. */
  async sleep(ms: number): Promise<void> {
    this.throwIfAborted()
    await new Promise<void>((resolve, reject) => {
      const cancel = this.#clock.after(ms, () => {
        stop()
        resolve()
      })
      const stop = this.#listen((reason) => {
        cancel()
        stop()
        reject(reason)
      })
    })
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
    const cancel = this.#clock.after(ms, () =>
      controller.abort(new DOMException('no answer in time', 'TimeoutError')),
    )
    const giveUp = (reason: unknown): void => controller.abort(reason)
    const stop = this.#listen(giveUp)
    try {
      return await work(controller.signal, giveUp)
    } finally {
      cancel()
      stop()
    }
  }

  #listen(aborted: (reason: unknown) => void): () => void {
    const stops = this.#signals.map((signal) => onAbort(signal, () => aborted(signal.reason)))
    this.#waits.add(aborted)
    return () => {
      this.#waits.delete(aborted)
      for (const stop of stops) stop()
    }
  }
}

/** A listener for one signal. It calls the functions of all calls that wait for this signal. */
class Callbacks extends Set<() => void> {
  handleEvent(): void {
    for (const callback of this) callback()
  }
}

const callbacksOf = new WeakMap<AbortSignal, Callbacks>()

/**
 * Adds one listener to a signal, even if many calls share the signal. Thousands of listeners are
 * slow, and Node.js 20 warns about more than ten. The function that it returns removes the
 * callback.
 */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  const callbacks = callbacksOf.get(signal) ?? new Callbacks()
  callbacksOf.set(signal, callbacks)
  if (callbacks.size === 0) signal.addEventListener('abort', callbacks)
  callbacks.add(callback)
  return () => {
    callbacks.delete(callback)
    if (callbacks.size === 0) signal.removeEventListener('abort', callbacks)
  }
}
