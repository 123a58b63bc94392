// What a group tells retention, so that a rule can spare the jobs that it has yet to run.

import type { Consumer } from '../../../machine/records/contract.ts'
import { TopicPattern } from '../../../util/topic-pattern.ts'
import type { Group } from './group.ts'
import { isAhead } from './steering.ts'

export class GroupAsConsumer implements Consumer {
  readonly number: number
  readonly name: string
  readonly pattern: TopicPattern
  readonly #group: Group

  constructor(group: Group) {
    this.number = group.number
    this.name = group.record.group
    this.pattern = new TopicPattern(group.record.topic)
    this.#group = group
  }

  get frontier(): number {
    return this.#group.frontier
  }

  oldest(): { unfinished: number; dead: number } {
    const { messages, parked, deadLetters } = this.#group
    const [letter] = deadLetters.after(0)
    const oldest = { unfinished: Infinity, dead: letter?.position ?? Infinity }
    for (const { state, position } of messages.values()) {
      const kind = state === 'dead' ? 'dead' : 'unfinished'
      oldest[kind] = Math.min(oldest[kind], position)
    }
    // The bound of a part depends on when it was loaded, so it may only spare the decoding.
    for (const part of parked.parts.all) {
      if (part.min < oldest.unfinished)
        oldest.unfinished = Math.min(oldest.unfinished, ...parked.parts.positionsOf(part))
    }
    return oldest
  }

  isAhead(position: number, runAtMs: number | undefined): boolean {
    return isAhead(runAtMs === undefined ? [position] : [position, null, runAtMs], this.#group)
  }

  stateOf(position: number): 'unfinished' | 'dead' | null {
    const group = this.#group
    if (group.deadLetters.get(position) || group.messages.get(position)?.state === 'dead')
      return 'dead'
    return group.has(position) ? 'unfinished' : null
  }
}
