// How many events wait for a group: the same number that counting them one by one gives.

import { expect, test } from 'vitest'
import { Backlog } from '../../../../../node/capabilities/queue/local/backlog.ts'
import { parseTopicPattern } from '../../../../../node/util/topic-pattern.ts'
import { startNode } from '../../../harness.ts'

const TOPICS = ['a', 'a.b', 'a.c', 'b', '/a/b']

test('the count is right for any topic and any frontier, also within a batch', async () => {
  const node = await startNode()
  const stored: string[] = []
  for (const size of [1, 7, 3, 12, 1]) {
    const topics = Array.from({ length: size }, (_, place) => TOPICS[(size * place * 7) % 5]!)
    await node.publish(topics.map((topic, place) => ({ topic, event_id: `${size} ${place}` })))
    stored.push(...topics)
  }
  // The last event was stored before, so it has no position of its own.
  const last = (await node.request('/stats')).body.last_position
  const backlog = new Backlog(node.backend.events)

  for (const topic of [...TOPICS, 'none', '**', '>', 'a.*', '*']) {
    const pattern = parseTopicPattern(topic)
    for (let frontier = 0; frontier <= last; frontier += 1) {
      const expected = stored.slice(frontier, last).filter((name) => pattern.matches(name)).length
      const { unread } = await backlog.count({ topic, frontier })
      expect(unread, `${topic} after ${frontier}`).toBe(expected)
    }
  }
})
