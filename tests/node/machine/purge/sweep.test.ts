// When most ids are deleted, a node compacts its indexes and renews its filter, part by part. Meanwhile,
// ids come and go. If the new filter lacked one, that event would be stored twice.

import { expect, test } from 'vitest'
import type { KeyRange } from '../../../../node/leveldb/sorted-store.ts'
import { idKey, topicKey } from '../../../../node/machine/formats/keys.ts'
import { KeyFilter } from '../../../../node/machine/ids/key-filter.ts'
import { Sweep } from '../../../../node/machine/purge/sweep.ts'
import { ForgettingNode } from '../events/forgetting-node.ts'
import { JournalStore } from '../events/journal-store.ts'

const PART_KEYS = 10
const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, n) => from + n)
/** New ids come between the old ones. */
const key = (n: number) => idKey(0, `topic-${n % 7}`, `event-${n}`)
const covers = (key: Uint8Array) => (range: KeyRange) =>
  Buffer.compare(range.gte!, key) <= 0 && Buffer.compare(key, range.lte!) <= 0

async function idsUpTo(count: number) {
  const store = new JournalStore()
  const filter = new KeyFilter()
  await filter.fill(store)
  const sweep = new Sweep(store, filter, PART_KEYS)
  const add = async (from: number, to: number) => {
    const batch = store.batch()
    for (const id of numbers(from, to).map(key)) {
      filter.add(id)
      batch.put(id, Uint8Array.of(1))
    }
    await batch.write()
  }
  const remove = async (from: number, to: number) => {
    const batch = store.batch()
    for (const id of numbers(from, to).map(key)) batch.del(id)
    await batch.write()
    sweep.noteDeleted(to - from)
  }
  await add(0, count)
  const known = (from: number, to: number) =>
    numbers(from, to).filter((n) => filter.mayHold(key(n)))
  return { sweep, add, remove, known }
}

test('nothing is swept until more than half of many ids are deleted', async () => {
  const few = await idsUpTo(20)
  await few.remove(0, 20)
  expect(few.sweep.isUnderWay).toBe(false)

  const many = await idsUpTo(100)
  await many.remove(0, 50)
  expect(many.sweep.isUnderWay).toBe(false)
  await many.remove(50, 51)
  expect(many.sweep.isUnderWay).toBe(true)
})

test('a round compacts every deleted key in small parts, and the filter forgets them', async () => {
  const { sweep, remove, known } = await idsUpTo(200)
  await remove(0, 120)
  const parts: KeyRange[] = []
  while (sweep.isUnderWay) parts.push(await sweep.next())

  const deleted = [...numbers(0, 120).map(key), topicKey(Buffer.from('topic-0'), 1)]
  expect(deleted.filter((key) => !parts.some(covers(key)))).toEqual([])
  expect(parts.length).toBeGreaterThanOrEqual(80 / PART_KEYS)
  expect(known(0, 200)).toEqual(numbers(120, 200))
})

test('the filter lacks no id and stays small, while ids come and go for many rounds', async () => {
  const { sweep, add, remove, known } = await idsUpTo(100)
  for (let oldest = 5; oldest <= 1_000; oldest += 5) {
    await add(oldest + 95, oldest + 100)
    await remove(oldest - 5, oldest)
    if (sweep.isUnderWay) await sweep.next()
    expect(known(oldest, oldest + 100)).toEqual(numbers(oldest, oldest + 100))
    expect(known(0, oldest).length).toBeLessThan(250)
  }
})

test('a node sweeps what it has deleted, and its other ids are still duplicates', async () => {
  const node = await ForgettingNode.open(undefined, null, [], { sweptKeys: 2, recentIdsBytes: 0 })
  const events = (topic: string, count: number) =>
    numbers(0, count).map((n) => ({ topic, event_id: `${n}`, source: 's', payload: {} }))
  await node.publish(events('stays', 5), events('goes', 20))
  await node.forgetIds('goes', 25)
  await node.purge()
  while (await node.machine.maintenance.sweep());

  expect(node.store.compacted.some(covers(topicKey(Buffer.from('goes'), 6)))).toBe(true)
  expect(node.store.compacted.some(covers(idKey(0, 'goes', '0')))).toBe(true)
  const [outcome] = await node.publish(events('stays', 6))
  expect(outcome).toMatchObject({ accepted: 1, positions: Float64Array.of(1, 2, 3, 4, 5, 26) })
})
