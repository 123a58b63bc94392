// How the queue, the cache and retention decided in the log formats in which no node serves. Today, every
// rule is false. None may change: nodes that have applied different parts of an old log would fork.
// tests/released/replay.slow.test.ts replays such logs.

export interface OldRules {
  /** All groups share one small room, and dead messages stay among the others. */
  readonly sharedRoom: boolean
  /** Groups neither count forgotten messages nor mark suspects. */
  readonly uncountedLosses: boolean
  /** Erasures are records, and share half of today's room with the rules. Every node's vote counts. */
  readonly erasureRecords: boolean
  /** Groups have no cursor for deferred events. */
  readonly noSchedule: boolean
  /** Retries go before all waiting messages, and no message notes when it began to wait. */
  readonly untimedRetries: boolean
  /** Dead messages keep their keys and all reasons, and take the room of live ones. */
  readonly heavyDeadLetters: boolean
  /** A discard leaves no mark that says so. */
  readonly unmarkedDiscards: boolean
  /** Keys take no turns, so an ordered group delivers its oldest message first. */
  readonly noTurns: boolean
  /** The cache does not remember the writes that it has replaced. */
  readonly noReplacedWrites: boolean
  /** Replaces the reason of a message whose lease has expired. */
  readonly leaseExpiredReason: string | null
}

/** Stored reasons keep this text. */
export const OLD_LEASE_EXPIRED = 'the time of its worker ran out'

const rulesByFormat = new Map<number, OldRules>()

const rulesOf = (format: number): OldRules => ({
  sharedRoom: format < 2,
  uncountedLosses: format < 3,
  erasureRecords: format < 3,
  noSchedule: format < 8,
  untimedRetries: format < 9,
  heavyDeadLetters: format < 9,
  unmarkedDiscards: format < 9,
  noTurns: format < 10,
  noReplacedWrites: format < 10,
  leaseExpiredReason: format < 9 ? OLD_LEASE_EXPIRED : null,
})

export const oldRulesOf = ({ format }: { readonly format: number }): OldRules =>
  rulesByFormat.getOrInsertComputed(format, rulesOf)

/** With `sharedRoom`, for all groups together. */
export const SHARED_ROOM_BYTES = 16 * 1024 * 1024
