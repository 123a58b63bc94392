// Decides when to try again, and how long to wait first. The clock and the random numbers are
// parameters.
//
// A publish can be repeated safely, because its ids stay the same. So the client retries after
// every failure that may go away by itself. Only if a node refuses the request itself, this is
// final.

/** The longest pause after the first failure. It doubles with each further one. */
const FIRST_PAUSE_MS = 50
const PAUSE_MS_MAX = 2_000

/** After one of these, the same request may succeed later. 502 and 504 come from proxies. */
const RETRYABLE_STATUSES: ReadonlySet<number> = new Set([408, 429, 502, 503, 504])

export function shouldRetry(status: number): boolean {
  return RETRYABLE_STATUSES.has(status)
}

/**
 * How long to wait before the next try. The time is random, from 0 up to a limit. So clients that
 * failed together do not all return together. `barredMs`: a node has asked for this pause.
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

/** A proxy's maintenance page may ask for an hour, and be gone after a minute. */
export const PROXY_RETRY_AFTER_MS_MAX = 10_000
