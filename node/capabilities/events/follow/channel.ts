// A channel is a group of subscribers that follow the same topics in the same format. The node
// writes each new event in this format only once, and sends the same bytes to all members.

import { parseTopicPattern, type TopicPattern } from '../../../util/topic-pattern.ts'
import type { EventFormat } from './stream-text.ts'

export class Channel<Member> {
  readonly members = new Set<Member>()
  readonly format: EventFormat
  readonly pattern: TopicPattern
  #parts: Uint8Array[] = []

  constructor(topic: string | null, format: EventFormat) {
    this.format = format
    this.pattern = parseTopicPattern(topic ?? '**')
  }

  add(rendered: Uint8Array): void {
    this.#parts.push(rendered)
  }

  take(): readonly Uint8Array[] {
    const parts = this.#parts
    this.#parts = []
    return parts
  }
}
