// Looks, when a node starts, whether its shard still has the place of all topics that are stored.
// Otherwise the same event could be stored again in another shard.

import type { TopicsPage } from '../../client/contract/api/read.ts'
import { type Shard, Shards } from '../../client/contract/api/shards.ts'
import { topicLevels } from '../../client/contract/api/topic.ts'
import type { EventReader } from '../machine/queries/types.ts'
import { ConfigError } from './config.ts'
import { placesText } from './shard.ts'

const HIGHEST_CHARACTER = '\u{10ffff}'

export async function refuseMovedTopics(
  events: Pick<EventReader, 'topics'>,
  shard: Shard,
): Promise<void> {
  const shards = new Shards(shard)
  const moved = new Set<string>()
  for await (const level of firstLevels(events)) {
    if (shards.of(level) !== shard.number) moved.add(level)
  }
  if (moved.size === 0) return
  const places = placesText(Array.from([...moved].sort(), (level) => [level, shard.number]))
  throw new ConfigError([
    `SHARD: topics that are stored here would belong to another shard. To keep them, add to SHARD_PLACES of all nodes of all shards: ${places}`,
  ])
}

async function* firstLevels(events: Pick<EventReader, 'topics'>): AsyncGenerator<string> {
  let after: string | null = null
  for (;;) {
    const page: TopicsPage = await events.topics(after, 1)
    const [found] = page.topics
    if (found === undefined) return
    yield topicLevels(found.topic)[0]!
    const sameLevel = /^\/?[^./]+[./]/.exec(found.topic)
    after = sameLevel === null ? found.topic : sameLevel[0] + HIGHEST_CHARACTER
  }
}
