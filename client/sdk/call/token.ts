// The token of a client. A function is asked before the first request, and again after a refusal.

import type { SekaliError } from '../../errors.ts'
import { hostOf } from './host.ts'
import type { Ports } from './ports.ts'
import { orAborted } from './span.ts'
import type { Attempt } from './tries.ts'

export type TokenSource = string | (() => string | Promise<string>)

/** Later refusals of one call ask the function at most this often. */
const ASK_AGAIN_MS = 1_000
/** For so long, the same refusal needs no second opinion. */
const AGREED_MS = 1_000
/** What a header can carry. */
const TOKEN = /^[!-~]+$/

export class Token {
  /** The token to send, unless `isDue`. */
  value: string | undefined
  isDue: boolean
  /** True while `value` stands in for a token that the function has failed to give. */
  isStandIn = false
  readonly #source: TokenSource | undefined
  readonly #ports: Ports
  readonly #warn: (text: string) => void
  #asking: Promise<void> | null = null
  #askedMs = Number.NEGATIVE_INFINITY
  #agreed: { readonly attempt: Attempt; readonly untilMs: number } | null = null

  constructor(source: TokenSource | undefined, ports: Ports, warn: (text: string) => void) {
    this.#warn = warn
    this.#source = source
    this.#ports = ports
    this.isDue = typeof source === 'function'
    this.value = typeof source === 'function' ? undefined : source
  }

  /** If the function fails or hangs, an earlier token is sent: it may be good for other calls. */
  async renew(signal: AbortSignal): Promise<void> {
    try {
      await orAborted(this.#askOnce(), signal)
    } catch (error) {
      if (this.value === undefined) throw error
      if (!this.isStandIn && !signal.aborted) {
        this.#warn(`sends its earlier token, because ${(error as Error).message}`)
      }
      this.isDue = false
      this.isStandIn = true
      signal.throwIfAborted()
    }
  }

  /** No request waits for this. */
  replaceStandIn(): void {
    if (this.isStandIn && this.#isAskedLongAgo) this.#askOnce().catch(() => {})
  }

  /** Requests at the same time share one call of the function, unless it hangs. */
  #askOnce(): Promise<void> {
    if (this.#asking !== null && !this.#isAskedLongAgo) return this.#asking
    const asking = this.#ask().finally(() => {
      if (this.#asking === asking) this.#asking = null
    })
    this.#asking = hostOf(this.#ports).shared(asking)
    return asking
  }

  noteRefusal(
    refused: string | undefined,
    { code, message }: SekaliError,
    isFirstOfCall: boolean,
  ): NonNullable<Attempt['refusal']> {
    if (typeof this.#source === 'function') {
      if (refused === this.value && (isFirstOfCall || this.#isAskedLongAgo)) this.isDue = true
      if (isFirstOfCall || (this.isStandIn && code === 'unauthenticated')) return 'awaitsToken'
    }
    if (this.#agreed === null || this.#ports.monotonicMs() >= this.#agreed.untilMs) return 'new'
    const { token, cause } = this.#agreed.attempt
    return token === refused && (cause as Error).message === message ? 'agreed' : 'new'
  }

  /** For a refusal that has ended its call. */
  noteAgreed(attempt: Attempt): void {
    if (attempt.refusal !== 'new') return
    this.#agreed = { attempt, untilMs: this.#ports.monotonicMs() + AGREED_MS }
  }

  get #isAskedLongAgo(): boolean {
    return this.#ports.monotonicMs() - this.#askedMs >= ASK_AGAIN_MS
  }

  async #ask(): Promise<void> {
    this.#askedMs = this.#ports.monotonicMs()
    let given: unknown
    try {
      given = await (this.#source as () => unknown)()
    } catch (cause) {
      throw new Error(`the function for the token has failed: ${cause}`, { cause })
    }
    // A token that is read from a file ends with a newline.
    const token = typeof given === 'string' ? given.trim() : ''
    if (!TOKEN.test(token)) throw new Error('the function for the token has returned no token')
    this.value = token
    this.isDue = false
    this.isStandIn = false
  }
}
