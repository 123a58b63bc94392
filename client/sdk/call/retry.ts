// How long a try may take, and how long to wait before the next one.

import type { Tries } from './tries.ts'

/** The longest pause after the first failure. It doubles with each further one. */
const FIRST_PAUSE_MS = 50
const PAUSE_MS_MAX = 2_000
/** A proxy's maintenance page may ask for an hour, although the next request reaches another node. */
export const PROXY_RETRY_AFTER_MS_MAX = 2_000

/** Behind one address, a retry may reach the same silent node. Short tries give more chances. */
const SHORT = { share: 1 / 3, triesMax: 6, bodyLengthMax: 32 * 1024 }
/** A node responds within its deadline of 10 s, so a longer try helps only on a slow link. */
const DOUBLINGS_AFTER_RESPONSE_MAX = 2
/** Without a deadline, a long try at a node that hangs would outlast the outage. */
const ENDLESS = { factorMax: 2, longTryMs: 12_000, longTryEvery: 4 }

/**
 * How long to wait before the next try. The time is random, from 0 up to a limit. So clients that
 * failed together do not all return together. `barredMs`: the node has asked for this pause.
 */
export function pauseBeforeTry(failures: number, barredMs: number, random: () => number): number {
  // Many clients get the same Retry-After at the same time, so a random time is added to it.
  if (barredMs > 0) return barredMs + random() * FIRST_PAUSE_MS
  if (failures === 0) return 0
  return random() * Math.min(PAUSE_MS_MAX, FIRST_PAUSE_MS * 2 ** (failures - 1))
}

/** Milliseconds from now. 0 if the header is missing or not valid (RFC 9110, section 10.2.3). */
export function parseRetryAfter(header: string | null, nowMs: number): number {
  if (header === null) return 0
  const seconds = Number(header)
  const ms = Number.isNaN(seconds) ? Date.parse(header) - nowMs : seconds * 1000
  return Math.max(0, ms || 0)
}

/**
 * The time for the next try, as a multiple of `tryMs`. If the disks of a cluster need 5 s, the answer
 * to each first try comes too late. So after each try that took too long, the next may take twice the time.
 */
export function timeFactor(tries: Tries, isBalanced: boolean, bodyLength: number): number {
  const mayBeShort = tries.timeouts > 0 && tries.shortTries < SHORT.triesMax
  if (isBalanced && mayBeShort && bodyLength <= SHORT.bodyLengthMax) return SHORT.share
  return 2 ** tries.doublings
}

interface EndlessTry {
  readonly tryMs: number
  readonly bodyLength: number
  /** True if the try ends as soon as its node is replaced as the leader. */
  readonly isWatched: boolean
  readonly isPublish: boolean
}

/**
 * The limit of `timeFactor` in a call without a deadline. A commit may need the node's 10 s, also for a duplicate.
 * The leader gets this time. A client may be unable to reach it directly, so some tries of a publish get it anywhere.
 */
export function endlessFactorMax({ doublings }: Tries, next: EndlessTry): number {
  if (next.bodyLength > SHORT.bodyLengthMax) return Number.POSITIVE_INFINITY
  const isTurn = doublings % ENDLESS.longTryEvery === DOUBLINGS_AFTER_RESPONSE_MAX
  const isLong = next.isWatched || (next.isPublish && isTurn)
  return Math.max(ENDLESS.factorMax, isLong ? ENDLESS.longTryMs / next.tryMs : 0)
}

export function noteTimeout(tries: Tries, factor: number): void {
  if (factor < 1) tries.shortTries += 1
  else tries.doublings += 1
}

export function noteResponse(tries: Tries): void {
  tries.doublings = Math.min(tries.doublings, DOUBLINGS_AFTER_RESPONSE_MAX)
  if (tries.doublings === DOUBLINGS_AFTER_RESPONSE_MAX) tries.shortTries = 0
}
