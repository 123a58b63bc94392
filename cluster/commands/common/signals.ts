// Ctrl-C and similar signals. The first one asks for a clean end, and the second one for an
// immediate end.

import { performance } from 'node:perf_hooks'
import { setTimeout as wait } from 'node:timers/promises'

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
/** Under npm, one Ctrl-C arrives twice. Two signals within this time count as one. */
const SAME_WISH_MS = 500

export interface StopWish {
  /** Resolves at the first signal. */
  readonly asked: Promise<void>
  readonly isAsked: () => boolean
  /** Ends earlier if a signal comes. */
  readonly sleep: (ms: number) => Promise<void>
  /** After this, signals have their default effect again. */
  readonly release: () => void
}

interface StopOptions {
  readonly ignoresHangUp?: boolean
  /** Its abort counts as a first signal. */
  readonly signal?: AbortSignal
}

/** `atOnce` is called at the second signal. */
export function listenForStop(atOnce: () => void, options: StopOptions = {}): StopWish {
  const { ignoresHangUp = false } = options
  const { promise: asked, resolve } = Promise.withResolvers<void>()
  const controller = new AbortController()
  let firstAtMs: number | null = null
  const onSignal = (signal: NodeJS.Signals): void => {
    if (ignoresHangUp && signal === 'SIGHUP') return
    const nowMs = performance.now()
    if (firstAtMs === null) {
      firstAtMs = nowMs
      controller.abort()
      resolve()
    } else if (nowMs - firstAtMs > SAME_WISH_MS) {
      atOnce()
    }
  }
  for (const signal of SIGNALS) process.on(signal, onSignal)
  options.signal?.addEventListener('abort', () => {
    if (firstAtMs === null) onSignal('SIGTERM')
  })
  return {
    asked,
    isAsked: () => firstAtMs !== null,
    // Promise.race with `asked` would be shorter. But `asked` would then remember every sleep, and
    // the memory would grow.
    sleep: (ms) => wait(ms, undefined, { signal: controller.signal }).catch(() => {}),
    release: () => {
      for (const signal of SIGNALS) process.removeListener(signal, onSignal)
    },
  }
}
