// Finds out which channels want an event, by the topic of the event. A channel is a group of
// clients that follow the same topics.

import type { EventCursor } from '../../../machine/formats/command.ts'
import { levelsOf } from '../../../util/topic-pattern.ts'
import type { Channel } from './channel.ts'

const KEPT_MAX = 100_000

type TopicPlace = Pick<EventCursor, 'bytes' | 'topicAt' | 'eventIdAt'>

export class TopicRouter<Member> {
  readonly #root: Level<Member> = { next: new Map(), channels: new Set() }
  readonly #kept = new Map<string, readonly Channel<Member>[]>()
  #keptCount = 0

  add(channel: Channel<Member>): void {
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

  delete(channel: Channel<Member>): void {
    remove(this.#root, channel, 0)
    this.#forget()
  }

  channelsSortedByFormat({ bytes, topicAt, eventIdAt }: TopicPlace): readonly Channel<Member>[] {
    const text = Buffer.from(bytes.buffer, bytes.byteOffset + topicAt, eventIdAt - topicAt)
    const key = text.toString('latin1')
    const kept = this.#kept.get(key)
    if (kept !== undefined) return kept
    const topic = text.toString()
    const candidates: Channel<Member>[] = []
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

interface Level<Member> {
  readonly next: Map<string, Level<Member>>
  readonly channels: Set<Channel<Member>>
}

function collectCandidates<Member>(
  level: Level<Member>,
  names: readonly string[],
  depth: number,
  found: Channel<Member>[],
): void {
  for (const channel of level.channels) found.push(channel)
  if (depth === names.length) return
  for (const name of [names[depth]!, '*']) {
    const next = level.next.get(name)
    if (next !== undefined) collectCandidates(next, names, depth + 1, found)
  }
}

function remove<Member>(level: Level<Member>, channel: Channel<Member>, depth: number): void {
  const name = channel.pattern.fixed[depth]
  if (name === undefined) {
    level.channels.delete(channel)
    return
  }
  const next = level.next.get(name)!
  remove(next, channel, depth + 1)
  if (next.channels.size === 0 && next.next.size === 0) level.next.delete(name)
}
