// What `forget` says of topics and their events.

import type { KeptTopic } from '../../../client/contract/api/retention.ts'
import { withTopicsBelow } from '../../../client/contract/api/topic.ts'
import { grouped } from '../common/format.ts'

const TOPICS_NAMED_MAX = 20

export const counted = (count: number, noun: string): string =>
  `${grouped(count)} ${noun}${count === 1 ? '' : 's'}`

export const eventsIn = (topics: readonly KeptTopic[]): number =>
  topics.reduce((sum, { events }) => sum + events, 0)

/** The largest first. */
export function topicLines(topics: readonly KeptTopic[]): string[] {
  const sorted = topics
    .filter(({ events }) => events > 0)
    .sort((one, other) => other.events - one.events)
  const lines = sorted
    .slice(0, TOPICS_NAMED_MAX)
    .map(({ topic, events }) => `  ${topic}: ${counted(events, 'event')}`)
  const rest = sorted.slice(TOPICS_NAMED_MAX)
  if (rest.length === 0) return lines
  return [
    ...lines,
    `  and ${counted(eventsIn(rest), 'event')} in ${counted(rest.length, 'more topic')}`,
  ]
}

export function belowLines(topic: string, below: readonly KeptTopic[]): string[] {
  if (below.length === 0) return []
  return [
    `the topics below ${topic} are not included; for them, write '${withTopicsBelow(topic)}':`,
    ...topicLines(below),
  ]
}
