// Remembers which groups of events have megabytes, so that a reader fetches each of them alone. The
// index of a topic does not tell. Of a group from before this process, it is known once it was read.

import type { SortedStore } from '../../leveldb/sorted-store.ts'

export const LARGE_GROUP_BYTES = 1024 * 1024
const REMEMBERED_MAX = 100_000

/** First positions, the oldest first. A wrong one costs only a read. */
const byStore = new WeakMap<SortedStore, Set<number>>()

export function noteGroup(store: SortedStore, firstPosition: number, bytes: number): void {
  if (bytes < LARGE_GROUP_BYTES) return
  const large = byStore.get(store) ?? new Set()
  byStore.set(store, large.add(firstPosition))
  if (large.size > REMEMBERED_MAX) large.delete(large.values().next().value!)
}

/** How many of these groups to fetch together: up to the first large one. */
export function countToFetch(store: SortedStore, firstPositions: readonly number[]): number {
  const large = byStore.get(store)
  return firstPositions.findIndex((first) => large?.has(first)) + 1 || firstPositions.length
}
