// Makes the events that chaos publishes. Some of them were sent before. A few of these have another
// content than the first time.

import type { Event } from '../../../client/contract/api/event.ts'
import { seededRandom } from '../../commands/publish/synthetic.ts'

export type ChaosEvent = Required<Omit<Event, 'timestamp' | 'run_at' | 'delay_sec' | 'key_from'>>

/** How many of the duplicates have another content. */
const CONFLICT_SHARE = 0.03
/** How many events are remembered, so that they can be sent again. */
const RECENT_MAX = 4_000
const BATCH_MAX = 20
const TOPICS = [
  'shop.orders',
  'shop.orders.paid',
  'shop.returns',
  'billing/invoices',
  'system.logs',
  'iot.sensors.heat',
] as const
const PATTERNS = ['shop.**', '*.orders', 'iot.>'] as const

export class Workload {
  readonly #seed: number
  readonly #duplicateShare: number
  readonly #random: () => number
  readonly #recent: ChaosEvent[] = []
  #count = 0

  /** `duplicateShare`: how many of the events were sent before, from 0 to 1. */
  constructor(seed: number, duplicateShare: number) {
    this.#seed = seed
    this.#duplicateShare = duplicateShare
    this.#random = seededRandom(seed)
  }

  chance(share: number): boolean {
    return this.#random() < share
  }

  below(bound: number): number {
    return Math.floor(this.#random() * bound)
  }

  /** Most batches are short. */
  batch(): ChaosEvent[] {
    const count = this.chance(0.5) ? 1 + this.below(3) : 1 + this.below(BATCH_MAX)
    return Array.from({ length: count }, () => this.#event())
  }

  /** An event that was already sent. Null at the very beginning. */
  known(): ChaosEvent | null {
    return this.#recent[this.below(this.#recent.length)] ?? null
  }

  /** A topic, a pattern, or null for all topics. */
  topic(): string | null {
    const places = TOPICS.length + PATTERNS.length + 1
    return [...TOPICS, ...PATTERNS][this.below(places)] ?? null
  }

  #event(): ChaosEvent {
    const known = this.chance(this.#duplicateShare) ? this.known() : null
    if (known !== null) return this.#again(known)
    this.#count += 1
    const event: ChaosEvent = {
      topic: TOPICS[this.below(TOPICS.length)]!,
      event_id: `chaos-${this.#seed}-${this.#count}`,
      source: `service-${1 + this.below(50)}`,
      payload: { number: this.#count, note: 'x'.repeat(this.below(200)) },
    }
    this.#recent[this.#count % RECENT_MAX] = event
    return event
  }

  #again(event: ChaosEvent): ChaosEvent {
    if (!this.chance(CONFLICT_SHARE)) return event
    return { ...event, payload: { ...event.payload, changed: 1 + this.below(3) } }
  }
}
