// Erases a topic or one id in one shard. Both need no right to read, and succeed when they are repeated.

import { isPattern, patternFault, withTopicsBelow } from '../../../client/contract/api/topic.ts'
import type { ShardCall } from '../common/one-call.ts'
import { belowLines, counted, eventsIn, topicLines } from './lines.ts'

/** False if the id is not known. */
export async function forgetEvent(call: ShardCall, topic: string, id: string): Promise<boolean> {
  const { results = [] } = await call.sekali.retention.forget({ ids: [{ topic, event_id: id }] })
  const { position } = results[0]!
  if (position !== null) {
    call.print(`the event at position ${position} is forgotten`)
    return true
  }
  call.print('there is no such event')
  for (const line of patternFault(topic) === null ? await topicsBelow(call, topic) : [])
    call.print(line)
  return false
}

/** False if no topic of this name has ever had an event. */
export async function forgetTopic(
  call: ShardCall,
  topic: string,
  isConfirmed: boolean,
): Promise<boolean> {
  const { sekali, print } = call
  const { topics, below } = await sekali.retention.previewForget(topic)
  const events = counted(eventsIn(topics), 'event')
  if (topics.length === 0) print(`${topic} has never had an event`)
  else if (!isConfirmed) print(`this would forget ${events} of ${topic}`)
  else {
    const { forgotten_to } = await sekali.retention.forget({ topic })
    print(`${topic} is forgotten up to position ${forgotten_to}; it had ${events} left`)
  }
  for (const line of isPattern(topic) ? topicLines(topics) : []) print(line)
  for (const line of belowLines(topic, below)) print(line)
  return topics.length > 0
}

/** The lines that name them. */
export async function topicsBelow(call: ShardCall, topic: string): Promise<string[]> {
  if (withTopicsBelow(topic) === null) return []
  return belowLines(topic, (await call.sekali.retention.previewForget(topic)).below)
}
