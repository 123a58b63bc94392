// Finds the events that GET /queue/messages names by an id or a position.

import type { MessagesQuery } from '../../../../client/contract/api/queue-states.ts'
import { SekaliError } from '../../../../client/errors.ts'
import type { Caller } from '../../../front/access/caller.ts'
import { badParameter } from '../../../front/http/query.ts'
import type { EventReader } from '../../../machine/queries/types.ts'
import { parseTopicPattern } from '../../../util/topic-pattern.ts'
import { readEach } from '../local/due-events.ts'
import { previewOf, type Subject, subjectOf } from '../local/statuses.ts'

const TOPICS_FOR_ID_MAX = 50_000
const EVENTS_OF_ID_MAX = 100
const TOPICS_A_PAGE = 1_000

/** Never empty. It looks only in topics that the caller may see. */
export async function eventsNamed(
  events: EventReader,
  { topic, id, position, preview }: MessagesQuery,
  caller: Caller,
): Promise<Subject[]> {
  const pattern = parseTopicPattern(topic)
  const isWanted = (name: string): boolean =>
    pattern.matches(name) && (caller.may('read', name) || caller.may('work', name))
  const named = position === undefined ? [] : [position]
  if (id !== undefined) {
    for await (const topics of pattern.exact ? [[topic]] : topicPages(events, isWanted)) {
      const found = await events.positionsOf(topics.map((name) => ({ topic: name, event_id: id })))
      if (named.push(...found.filter((at) => at !== null)) > EVENTS_OF_ID_MAX)
        throw badParameter(
          'topic',
          `must be narrower: more than ${EVENTS_OF_ID_MAX} topics have this id`,
        )
    }
  }
  const stored = named.filter((at) => at <= events.stats().lastPosition)
  const found = await readEach(events, stored, preview ? previewOf : subjectOf)
  const kept = [...found.values()].filter((event) => isWanted(event.topic))
  if (kept.length > 0) return kept
  const field = id === undefined ? 'position' : 'id'
  if (id !== undefined && stored.length > 0)
    throw new SekaliError(
      'event_forgotten',
      'the event was erased or has expired, so no group has it',
      {
        field,
      },
    )
  throw new SekaliError('event_not_found', `${topic} has no event with this ${field}`, { field })
}

async function* topicPages(
  events: EventReader,
  isWanted: (topic: string) => boolean,
): AsyncGenerator<string[]> {
  let after: string | null = null
  for (let read = 0; read < TOPICS_FOR_ID_MAX; read += TOPICS_A_PAGE) {
    const { topics, next } = await events.topics(after, TOPICS_A_PAGE, isWanted)
    yield topics.map(({ topic }) => topic)
    if (next === null) return
    after = next
  }
  throw badParameter(
    'topic',
    `must be the exact topic of the event, because there are more than ${TOPICS_FOR_ID_MAX} topics`,
  )
}
