// Deletes all events of this node if some are damaged or missing, or only the newest events if a
// snapshot has not arrived completely. Another node then sends the deleted events again.

import { lastOf, type SortedStore } from '../../leveldb/sorted-store.ts'
import { openCommand } from '../formats/command.ts'
import {
  CONTENT_RANGES,
  entryKey,
  entryPosition,
  nameKey,
  positionIn,
  returnedKey,
  topicKey,
  topicState,
} from '../formats/keys.ts'
import { readSetOf } from '../formats/read-set.ts'
import { deferringTopicKey, schedulePairsOf } from '../formats/schedule-keys.ts'
import { idsIn, removeIds } from '../ids/stored-ids.ts'
import type { Packs } from '../packs/packs.ts'

export async function clearContent(store: SortedStore): Promise<void> {
  for (const range of Object.values(CONTENT_RANGES)) await store.clear(range)
}

export async function dropAbove(packs: Packs, position: number): Promise<void> {
  const { store } = packs
  const deferring = new Set<string>()
  for await (const groups of packs.toDeleteAbove(position)) {
    const { topics } = readSetOf([...groups.values()].map(openCommand))
    const names = topics.map((topic) => nameKey(topic.bytes))
    const marks = topics.map((topic) => deferringTopicKey(topic.bytes))
    const stored = await store.getMany([...names, ...marks])
    const staleMarks: Uint8Array[] = []
    // A damaged chunk can defer an event, and so mark a topic that is older than the snapshot.
    for (const [i, { key, bytes }] of topics.entries()) {
      if (stored[names.length + i] === undefined || deferring.has(key)) continue
      if (await hasDeferredUpTo(store, bytes, position)) deferring.add(key)
      else staleMarks.push(marks[i]!)
    }
    const batch = store.batch()
    await removeIds(store, batch, {
      events: [...groups].flatMap(([first, value]) => idsIn(first, value)),
      isGone: (other) => other > position,
      mayShareKey: (_, isInRun) => !isInRun,
    })
    names.forEach((name, i) => {
      const first = stored[i]
      if (first !== undefined && positionIn(first) > position) batch.del(name)
    })
    for (const mark of staleMarks) batch.del(mark)
    for (const [first, value] of groups) {
      for (const topic of readSetOf([openCommand(value)]).topics)
        batch.del(topicKey(topic.bytes, first))
      for (const cursor = openCommand(value); cursor.next();)
        for (const [key] of schedulePairsOf(cursor, first + cursor.seen - 1)) batch.del(key)
      batch.del(entryKey(first))
    }
    await batch.write()
  }
  await store.clear({ gte: returnedKey(position + 1), lte: CONTENT_RANGES.returned.lte })
}

async function hasDeferredUpTo(
  store: SortedStore,
  topic: Uint8Array,
  position: number,
): Promise<boolean> {
  const last = await lastOf(store, { gte: topicKey(topic, 0), lte: topicKey(topic, position) })
  return last !== undefined && topicState(last[1]).deferred > 0
}

export async function endsAt(store: SortedStore, position: number): Promise<boolean> {
  if (position === 0) return true
  const last = await lastOf(store, { gte: entryKey(0), lte: entryKey(position) })
  if (last === undefined) return false
  const [key, events] = last
  const lastPosition = entryPosition(key) + openCommand(events).count - 1
  return lastPosition === position
}
