// Made-up events, for `sekali publish` and `sekali bench`. The same seed gives the same events, and
// some of them come again.
//
// An event has about 340 bytes of JSON.

import type { Event } from '../../../client/contract/api/event.ts'
import type { OutgoingEvent } from '../../shipper/outgoing.ts'

export interface SyntheticOptions {
  readonly events: number
  /** How many of all events are copies, from 0 to 1. */
  readonly duplicateShare: number
  readonly topics: readonly string[]
  readonly sources: number
  readonly seed: number
  /** Milliseconds since 1970, for the timestamps. */
  readonly wallClock: () => number
}

/** A copy is made of one of so many last events. So the memory does not grow. */
const RECENT_MAX = 10_000
const LEVELS = ['DEBUG', 'INFO', 'WARN', 'ERROR'] as const

/** If an event comes again, it is the same object. */
export function* syntheticEvents(options: SyntheticOptions): Generator<OutgoingEvent> {
  const random = seededRandom(options.seed)
  const recent: Event[] = []
  let distinct = 0
  for (let number = 1; number <= options.events; number += 1) {
    const again = recent.length > 0 && random() < options.duplicateShare
    const event = again ? recent[Math.floor(random() * recent.length)]! : makeEvent(random, options)
    if (!again) recent[distinct++ % RECENT_MAX] = event
    yield { type: 'event', event, place: `event ${number}` }
  }
}

function makeEvent(random: () => number, options: SyntheticOptions): Event {
  const below = (bound: number): number => Math.floor(random() * bound)
  const hex = (digits: number): string =>
    below(16 ** digits)
      .toString(16)
      .padStart(digits, '0')
  const topic = options.topics[below(options.topics.length)]!
  const eventId = `${hex(8)}-${hex(4)}-4${hex(3)}-${'89ab'[below(4)]}${hex(3)}-${hex(4)}${hex(8)}`
  return {
    topic,
    event_id: eventId,
    timestamp: new Date(options.wallClock()).toISOString(),
    source: `svc-${below(options.sources)}`,
    payload: {
      level: LEVELS[below(LEVELS.length)],
      message: `request ${hex(8)} handled by worker ${below(64)} in region eu-west-${below(3)}`,
      trace: hex(8) + hex(8),
      status: 200 + below(300),
      duration_ms: below(10_000) / 10,
      path: `/api/v1/items/${below(100_000)}`,
      retry: false,
      user: `u${below(1_000_000)}`,
    },
  }
}

/**
 * Returns a function that gives random numbers from 0 up to 1. With the same seed, they are the
 * same on every machine. The algorithm is called sfc32.
 */
export function seededRandom(seed: number): () => number {
  let a = seed | 0
  let b = Math.trunc(seed / 2 ** 32) ^ 0x9e3779b9
  let c = 0x243f6a88
  let d = 0xb7e15162
  const next = (): number => {
    const sum = (((a + b) | 0) + d) | 0
    d = (d + 1) | 0
    a = b ^ (b >>> 9)
    b = (c + (c << 3)) | 0
    c = ((c << 21) | (c >>> 11)) + sum
    c |= 0
    return (sum >>> 0) / 2 ** 32
  }
  for (let round = 0; round < 20; round += 1) next()
  return next
}
