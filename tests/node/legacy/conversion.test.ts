// Data of a release without checksums get them while the node works. A crash at any moment, also a
// power cut that loses unsynced batches, leaves a store in which each value can be read.

import { expect, test } from 'vitest'
import { beginConversion } from '../../../node/legacy/conversion.ts'
import { CheckedStore } from '../../../node/leveldb/checked-store.ts'
import { APPLIED_MARK, CONVERTED_MARK } from '../../../node/leveldb/marks.ts'
import { pairsOf, type SortedStore } from '../../../node/leveldb/sorted-store.ts'
import { Random } from '../../../raft/core/random.ts'
import { JournalStore } from '../machine/events/journal-store.ts'

const PADDING = 'x'.repeat(2_500)
const EVENTS = { gte: Buffer.from('e'), lte: Buffer.from('f') }
const keyOf = (number: number) => `e${String(number).padStart(4, '0')}`

async function put(store: SortedStore, pairs: Iterable<readonly [string, string]>): Promise<void> {
  const batch = store.batch()
  for (const [key, value] of pairs) batch.put(Buffer.from(key), Buffer.from(value))
  await batch.write()
}

async function contentOf(store: SortedStore): Promise<Map<string, string>> {
  const content = new Map<string, string>()
  for await (const [key, value] of pairsOf(store, EVENTS))
    content.set(Buffer.from(key).toString(), Buffer.from(value).toString())
  return content
}

async function oldStore(values: Iterable<readonly [string, string]>): Promise<JournalStore> {
  const disk = new JournalStore()
  await put(disk, [...values, [APPLIED_MARK.toString(), 'applied']])
  disk.durable = disk.batches
  await beginConversion({ store: disk, makeDurable: disk.makeDurable })
  return disk
}

const openOn = (disk: JournalStore) =>
  CheckedStore.open({ store: disk, makeDurable: disk.makeDurable })

test('everything can be read before, during and after it, also with an old iterator', async () => {
  const values = new Map(
    Array.from({ length: 300 }, (_, i) => [keyOf(i), `${i}${PADDING}`] as const),
  )
  const disk = await oldStore(values)
  const store = await openOn(disk)
  const iterator = store.iterator(EVENTS)
  await iterator.next()
  let steps = 0

  await store.convert(async () => {
    steps += 1
    expect(await contentOf(store)).toEqual(values)
    expect(await store.getMany([APPLIED_MARK])).toEqual([Buffer.from('applied')])
  })

  expect(steps).toBeGreaterThan(5)
  expect(await iterator.nextv(300)).toHaveLength(299)
  expect(await disk.getMany([CONVERTED_MARK])).toEqual([undefined])
  expect(await contentOf(await openOn(disk))).toEqual(values)
})

test('a power cut at any moment leaves only values that were written', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new Random(seed)
    const written = new Map<string, Set<string>>()
    const next = (key: string) => {
      const values = written.get(key) ?? new Set<string>()
      const value = `${key} ${values.size} ${PADDING}`
      written.set(key, values.add(value))
      return [key, value] as const
    }
    let disk = await oldStore(Array.from({ length: 100 }, (_, i) => next(keyOf(2 * i))))

    for (let crash = 0; crash < 4; crash++) {
      const store = await openOn(disk)
      const end = random.below(8)
      let steps = 0
      const work = async () => {
        while (steps < end) {
          const key = keyOf(random.below(200))
          if (random.below(3) > 0) await put(store, [next(key)])
          else {
            const batch = store.batch()
            batch.del(Buffer.from(key))
            await batch.write()
          }
          if (random.below(10) === 0)
            await store.clear({ gte: Buffer.from(key), lte: Buffer.from(keyOf(random.below(200))) })
          await contentOf(store)
        }
      }
      const working = work()
      await store.convert(async () => {
        if (++steps === end) await store.close()
      })
      steps = end
      await working
      disk = await disk.crashed(() => random.below(2) === 0)
      for (const [key, value] of await contentOf(await openOn(disk)))
        expect(written.get(key)).toContain(value)
    }
  }
})
