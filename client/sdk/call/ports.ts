// What the SDK needs from outside: time, random numbers and the network. Tests replace them.

import { HttpTransport } from '#platform'
import type { SekaliError } from '../../errors.ts'
import { type EventIdPorts, systemIdPorts } from '../base/event-id.ts'
import { Quarantine } from '../base/quarantine.ts'
import type { Transport, TransportOptions } from '../platform/transport.ts'

export interface Clock {
  /** A clock for measuring. Only differences matter. */
  monotonicMs(): number
  /** Milliseconds since 1970. */
  wallMs(): number
  /** Calls back once, after `ms`. The function that it returns cancels this. */
  after(ms: number, callback: () => void): () => void
}

export interface Ports extends Clock, EventIdPorts {
  readonly transport: Transport
  /** @internal Shared by all clients that die together. By default, each worker has its own. */
  readonly quarantine?: Quarantine
  /** @internal Resolves in the next turn of the event loop. By default, the platform does that. */
  readonly nextTurn?: () => Promise<void>
  /** @internal Like `Span.outlastsRefusals`, for any call of a command that cannot read its events again. */
  readonly outlastsRefusal?: (error: SekaliError, writes: boolean) => boolean
  /** Like `after`, but never keeps the program alive. Where no timer can do that, it does nothing. */
  whenIdle?(ms: number, callback: () => void): () => void
  /** Random numbers from 0 up to 1. */
  random(): number
}

/** The longest time for setTimeout. With a longer one, it would fire at once. */
const TIMER_MS_MAX = 2 ** 31 - 1
/** If a timer is later than this, the program has stood still. */
const LATE_MS = 50

const quarantine = new Quarantine()

export function systemPorts(options: TransportOptions = {}): Ports {
  return {
    ...systemIdPorts(),
    transport: new HttpTransport(options),
    quarantine,
    whenIdle,
    monotonicMs: () => performance.now(),
    after: (ms, callback) => {
      const dueMs = performance.now() + ms
      // Answers that came while the program stood still are read before their time is over.
      const fire = (): void => {
        if (performance.now() - dueMs < LATE_MS) callback()
        else timer = setTimeout(callback, 0)
      }
      let timer = setTimeout(fire, Math.min(Math.max(0, Math.ceil(ms)), TIMER_MS_MAX))
      return () => clearTimeout(timer)
    },
    random: Math.random,
  }
}

function whenIdle(ms: number, callback: () => void): () => void {
  const timer = setTimeout(callback, ms)
  const { unref } = timer as { unref?: () => void }
  if (unref === undefined) clearTimeout(timer)
  else unref.call(timer)
  return () => clearTimeout(timer)
}
