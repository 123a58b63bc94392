// A channel is a group of subscribers that follow the same topics with the same filters in the same format.
// The node writes each new event in this format only once, and sends the same bytes to all members.

import { type Demand, demandOf } from '../../../machine/search/anchors.ts'
import type { Filters } from '../../../machine/search/filters.ts'
import { parseTopicPattern, type TopicPattern } from '../../../util/topic-pattern.ts'
import type { EventFormat } from './stream-text.ts'

export class Channel<Member> {
  readonly members = new Set<Member>()
  readonly format: EventFormat
  readonly pattern: TopicPattern
  /** Without the topic, which `pattern` has. */
  readonly search: (Demand & { readonly filters: Filters }) | undefined
  /** The same for channels that differ only in their filters. */
  readonly routeKey: string
  readonly key: string
  /** Since the last take(), an event was not tested for it. */
  isSkipped = false
  #parts: Uint8Array[] = []

  constructor(topic: string | null, format: EventFormat, filters?: Filters) {
    this.format = format
    this.pattern = parseTopicPattern(topic ?? '**')
    this.search = filters && { ...demandOf(filters), filters: { ...filters, topic: undefined } }
    this.routeKey = JSON.stringify([format.name, topic])
    this.key = this.routeKey + JSON.stringify(filters ?? null)
  }

  add(rendered: Uint8Array): void {
    this.#parts.push(rendered)
  }

  /** Null if it was skipped. */
  take(): readonly Uint8Array[] | null {
    const parts = this.isSkipped ? null : this.#parts
    this.#parts = []
    this.isSkipped = false
    return parts
  }
}
