// The limits and defaults of push(), which delivers the messages of a group to an HTTP endpoint.

/** A request without a response after this time has failed. */
export const PUSH_RESPONSE_MS_MAX = 15_000
/** The rest of a response is not read. */
export const PUSH_RESPONSE_BYTES_MAX = 4_096
/** Nor is what comes later than this after the status, which alone decides the outcome. */
export const PUSH_BODY_MS_MAX = 1_000
/** A message that cannot be sent for so long is released: meanwhile, its event may be forgotten. */
export const PUSH_HOLD_MS_MAX = 60_000
/** After a 429 with a longer Retry-After, the message waits in the queue instead of at the pusher. */
export const PUSH_PAUSE_SECONDS_MAX = 10
/** The old secret and the new one, during a rotation. */
export const PUSH_SECRETS_MAX = 2
export const PUSH_SECRET_BYTES_MIN = 16
/** Of the command. Each request in flight has a connection of its own. */
export const PUSH_CONCURRENCY_MAX = 1_000
export const PUSH_TRIES_DEFAULT = 10
/** The wait after each failure of a message. The last one repeats. */
export const PUSH_RETRY_SECONDS_DEFAULT: readonly number[] = [
  5, 300, 1_800, 7_200, 18_000, 36_000, 43_200,
]
