// Finds out which channels want an event, by the topic of the event. A channel is a group of
// clients that follow the same topics.

import type { EventCursor } from '../../../machine/formats/command.ts'
import { levelsOf } from '../../../util/topic-pattern.ts'
import type { Channel } from './channel.ts'

const KEPT_MAX = 100_000

export type Route = Pick<Channel<unknown>, 'pattern' | 'format'>

type TopicPlace = Pick<EventCursor, 'bytes' | 'topicAt' | 'eventIdAt'>

export class TopicRouter<Target extends Route> {
  readonly #root: Level<Target> = { next: new Map(), channels: new Set() }
  readonly #kept = new Map<string, readonly Target[]>()
  #keptCount = 0

  add(channel: Target): void {
    let level = this.#root
    for (const name of channel.pattern.fixed) {
      let next = level.next.get(name)
      if (next === undefined) {
        next = { next: new Map(), channels: new Set() }
        level.next.set(name, next)
      }
      level = next
    }
    level.channels.add(channel)
    this.#forget()
  }

  delete(channel: Target): void {
    remove(this.#root, channel, 0)
    this.#forget()
  }

  sortedByFormat({ bytes, topicAt, eventIdAt }: TopicPlace): readonly Target[] {
    const text = Buffer.from(bytes.buffer, bytes.byteOffset + topicAt, eventIdAt - topicAt)
    const key = text.toString('latin1')
    const kept = this.#kept.get(key)
    if (kept !== undefined) return kept
    const topic = text.toString()
    const candidates: Target[] = []
    collectCandidates(this.#root, levelsOf(topic), 0, candidates)
    const found = candidates
      .filter(({ pattern }) => pattern.matches(topic))
      .sort((a, b) => a.format.name.localeCompare(b.format.name))
    this.#keptCount += 1 + found.length
    if (this.#keptCount > KEPT_MAX) this.#forget()
    this.#kept.set(key, found)
    return found
  }

  #forget(): void {
    this.#kept.clear()
    this.#keptCount = 0
  }
}

interface Level<Target> {
  readonly next: Map<string, Level<Target>>
  readonly channels: Set<Target>
}

function collectCandidates<Target>(
  level: Level<Target>,
  names: readonly string[],
  depth: number,
  found: Target[],
): void {
  for (const channel of level.channels) found.push(channel)
  if (depth === names.length) return
  for (const name of [names[depth]!, '*']) {
    const next = level.next.get(name)
    if (next !== undefined) collectCandidates(next, names, depth + 1, found)
  }
}

function remove<Target extends Route>(level: Level<Target>, channel: Target, depth: number): void {
  const name = channel.pattern.fixed[depth]
  if (name === undefined) {
    level.channels.delete(channel)
    return
  }
  const next = level.next.get(name)!
  remove(next, channel, depth + 1)
  if (next.channels.size === 0 && next.next.size === 0) level.next.delete(name)
}
