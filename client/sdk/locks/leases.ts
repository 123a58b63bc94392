// Everything that this client holds for a limited time: locks, and messages of the queue. All of it
// is renewed in the background.
//
// If renewing fails, the client must stop before the cluster gives the lock or message to another
// client. So it counts from the moment at which it asked for the lease, and stops after 90 % of it.

import { SekaliError } from '../../errors.ts'
import type { Clock } from '../call/ports.ts'
import { onAbort } from '../call/span.ts'

/** The client stops using a lock or message after this part of its lease. */
export const RELIED_ON = 0.9
/** After this part of the lease, it is renewed. */
const RENEWED_AFTER = 1 / 3
/** During a lease, the client checks this many times how much of the lease is over. */
const LOOKS = 20
/** If the program stood still for this part of a lease, then this is why the lease has ended. */
const STILL = 1 / 3
const REPLACED = 'its cluster has been replaced'

/**
 * Returns a function that says how much time has passed since now. It uses two clocks and believes
 * the one that shows more time, because one of them may stop while the machine sleeps.
 */
export function stopwatch(clock: Pick<Clock, 'monotonicMs' | 'wallMs'>): () => number {
  const monotonicMs = clock.monotonicMs()
  const wallMs = clock.wallMs()
  return () => Math.max(clock.monotonicMs() - monotonicMs, clock.wallMs() - wallMs)
}

/** A lock, or the messages of one answer. */
export interface Held {
  /** The number by which the cluster knows it. */
  readonly token: number
  /** For people. */
  readonly name: string
  /** Aborts when another client may have it. */
  readonly lost: AbortController
  /** Of the cluster that has granted it. */
  readonly tenure: AbortSignal
}

interface Lease {
  readonly ttlMs: number
  /** How long ago the client asked for it. */
  passedMs: () => number
  /** After a long wait, only the first renewal tells when it ends. */
  isConfirmed: boolean
  readonly stopWatching: () => void
}

/** The time for a renewal, and the time after which the first of its leases is lost. */
export interface Renewal {
  readonly tokens: readonly number[]
  readonly deadlineMs: number
  readonly urgentMs: number
  readonly tenure: AbortSignal
}

/** Returns the tokens that have ended. If it rejects, all leases continue until their end. */
type Renew = (renewal: Renewal) => Promise<readonly number[]>

export class Leases<Thing extends Held> {
  readonly #clock: Clock
  readonly #tokensMax: number
  readonly #renewTokens: Renew
  readonly #leases = new Map<Thing, Lease>()
  #renewal: Promise<void> | null = null
  #cancelLook: (() => void) | null = null
  /** How late the next check is. It is late if the program stands still, or if it is frozen. */
  #lateMs: () => number = () => 0

  /** `tokensMax`: how many leases one request can renew. */
  constructor(clock: Clock, tokensMax: number, renew: Renew) {
    this.#clock = clock
    this.#tokensMax = tokensMax
    this.#renewTokens = renew
  }

  get things(): readonly Thing[] {
    return [...this.#leases.keys()]
  }

  /** True if no lease has time left. This touches no timer and no signal. */
  get areOver(): boolean {
    return [...this.#leases.values()].every((lease) => leftMs(lease) <= 0)
  }

  /** `passedMs` says how long ago the client asked. After a long time, this renews the lease. */
  async begin(thing: Thing, ttlMs: number, passedMs: () => number): Promise<void> {
    const isConfirmed = passedMs() < ttlMs * RENEWED_AFTER
    const stopWatching = onAbort(thing.tenure, () => this.#lose(thing, REPLACED))
    const lease = { ttlMs, passedMs, isConfirmed, stopWatching }
    this.#leases.set(thing, lease)
    askFirst(thing.lost.signal, () => this.#endIfOver(thing))
    if (!isConfirmed) await this.#renew([thing], ttlMs, ttlMs)
    lease.isConfirmed = true
    this.#look()
  }

  /** Returns false if it has already ended. */
  end(thing: Thing): boolean {
    const wasHeld = this.#delete(thing)
    this.#look()
    return wasHeld
  }

  /** Renews what is due now, without waiting for the timer. */
  async whenRenewed(): Promise<void> {
    this.#look()
    await this.#renewal
  }

  /** Ends all renewals. */
  close(): void {
    this.#cancelLook?.()
  }

  /** Ends the leases that are over, renews all others when it is time, and plans the next check. */
  #look(): void {
    this.#cancelLook?.()
    this.#cancelLook = null
    for (const thing of this.things) this.#endIfOver(thing)
    const leases = [...this.#leases.values()].filter(({ isConfirmed }) => isConfirmed)
    if (leases.length === 0) return
    const isDue = leases.some(({ ttlMs, passedMs }) => passedMs() >= ttlMs * RENEWED_AFTER)
    if (isDue && this.#renewal === null) {
      const left = leases.map(leftMs)
      this.#renewal = this.#renew(this.things, Math.max(...left), Math.min(...left)).then(() => {
        this.#renewal = null
      })
    }
    const pauses = leases.map((lease) => Math.min(lease.ttlMs / LOOKS, leftMs(lease)))
    const pauseMs = Math.min(...pauses)
    const passedMs = stopwatch(this.#clock)
    this.#lateMs = () => passedMs() - pauseMs
    this.#cancelLook = this.#clock.after(pauseMs, () => this.#look())
  }

  /** The clock decides, not the timer: it cannot fire while the program computes. */
  #endIfOver(thing: Thing): void {
    if (thing.tenure.aborted) this.#lose(thing, REPLACED)
    const lease = this.#leases.get(thing)
    if (!lease?.isConfirmed || leftMs(lease) > 0) return
    const lateMs = this.#lateMs()
    const wasStill = lateMs > lease.ttlMs * STILL
    const why = wasStill
      ? `the program stood still for ${(lateMs / 1_000).toFixed(1)} s`
      : 'the cluster did not answer in time'
    this.#lose(thing, `its lease was not renewed, because ${why}`)
  }

  async #renew(things: readonly Thing[], deadlineMs: number, urgentMs: number): Promise<void> {
    const requests: Promise<void>[] = []
    for (let start = 0; start < things.length; start += this.#tokensMax) {
      const some = things.slice(start, start + this.#tokensMax)
      requests.push(this.#renewSome(some, deadlineMs, urgentMs))
    }
    await Promise.all(requests)
  }

  async #renewSome(things: readonly Thing[], deadlineMs: number, urgentMs: number): Promise<void> {
    const passedMs = stopwatch(this.#clock)
    const tokens = things.map(({ token }) => token)
    const { tenure } = things[0]!
    const gone = await this.#renewTokens({ tokens, deadlineMs, urgentMs, tenure }).catch(() => null)
    if (gone === null) return
    for (const thing of things) {
      const lease = this.#leases.get(thing)
      if (gone.includes(thing.token)) this.#lose(thing, 'its time is over')
      else if (lease !== undefined) lease.passedMs = passedMs
    }
  }

  #lose(thing: Thing, why: string): void {
    if (this.#delete(thing)) thing.lost.abort(new SekaliError('not_held', `${thing.name}: ${why}`))
  }

  #delete(thing: Thing): boolean {
    this.#leases.get(thing)?.stopWatching()
    return this.#leases.delete(thing)
  }
}

/** Whoever reads the signal learns what is true now, even if no timer could fire yet. */
export function askFirst(signal: AbortSignal, look: () => void): void {
  const ask = (name: 'aborted' | 'reason') => ({
    get: () => {
      look()
      return Reflect.get(AbortSignal.prototype, name, signal)
    },
  })
  const throwIfAborted = () => {
    look()
    AbortSignal.prototype.throwIfAborted.call(signal)
  }
  Object.defineProperties(signal, {
    aborted: ask('aborted'),
    reason: ask('reason'),
    throwIfAborted: { value: throwIfAborted },
  })
}

function leftMs({ ttlMs, passedMs }: Lease): number {
  return ttlMs * RELIED_ON - passedMs()
}
