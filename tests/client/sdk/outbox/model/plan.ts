// What a seed decides for a whole history. Each leaves out some faults, so that they hide no others.

import type { Dice } from './time.ts'

export const TOPICS = ['a', 'b', 'c', 'd', 'e']
/** Each seed that this divides has more events in its backlog than the client may send at once. */
export const LARGE_EVERY = 100

export type Plan = ReturnType<typeof planOf>

export function planOf(seed: number, { chance, pick }: Dice) {
  const isLarge = seed % LARGE_EVERY === 0
  const shards = isLarge ? 1 : pick(1, 1, 2, 3)
  const limit = (...small: number[]) => (isLarge ? 1e9 : pick(1e9, ...small))
  return {
    isLarge,
    shards,
    places: Object.fromEntries(TOPICS.map((topic, at) => [topic, at % shards])),
    nodes: pick(2, 3, 3),
    hasOutbox: isLarge || chance(0.8),
    inOrder: chance(0.6),
    sizes: {
      bytesMax: limit(600, 2_000),
      compactBytesMin: pick(50, 400, 2_000),
      partEventsMax: seed % 4 === 2 ? 4 : 1_000,
      blockBytes: pick(1, 150, 1_000),
    },
    batchEventsMax: limit(1, 3),
    bodyBytesMax: limit(200, 500),
    namesForbidden: chance(0.7),
    diskMsMax: pick(2, 10, 100),
    shares: {
      diskFaults: pick(0, 0, 0.005, 0.03),
      lostResponses: pick(0, 0.05, 0.2),
      lateAttempts: pick(0, 0.05, 0.2),
      wrongEvents: isLarge ? 0 : pick(0, 0.05, 0.2),
      aborts: pick(0, 0.1, 0.4),
      conditions: pick(0, 0, 0.2),
      outages: pick(0, 0.1, 0.3),
    },
  }
}
