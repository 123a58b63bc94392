// What a node says of the events, locks, cached values, groups and rules in an old data directory.

import { call } from './content.ts'

/** In the shape of `answers` in replay.json, where each release has a part of it. */
export async function answersOf(url: string, cacheKeys: readonly string[]) {
  const stats = await call(`${url}/stats?consistency=linearizable`)
  const { locks } = await call(`${url}/locks/state?consistency=linearizable`)
  const cache = {}
  for (const key of cacheKeys)
    cache[key] = await call(
      `${url}/cache/get?${new URLSearchParams({ key, consistency: 'local' })}`,
    )
  const groups = {}
  for (const state of (await call(`${url}/queue/groups`)).groups) {
    const { topic, group } = state
    const { messages } = await call(`${url}/queue/dead?${new URLSearchParams({ topic, group })}`)
    groups[`${topic} ${group}`] = { ...state, dead_messages: messages }
  }
  const { rules } = await call(`${url}/retention`)
  const { shard } = await call(`${url}/cluster`)
  return { stats, locks, lock_names: Object.keys(locks).sort(), cache, groups, rules, shard }
}
