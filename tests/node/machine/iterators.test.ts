// LevelDB's binding keeps the room that an iterator was asked for until a major GC, so short reads ask for little.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { Level } from 'level'
import { expect, onTestFinished, test, vi } from 'vitest'
import { openLevel } from '../../../node/leveldb/open-level.ts'
import { batchesOf, pairsOf } from '../../../node/leveldb/sorted-store.ts'

const key = (number: number) => Buffer.from(`e${String(number).padStart(9, '0')}`)

test.each([
  [2, 16],
  [3_000, 1_000],
])('a read of %i pairs asks for at most %i at once', async (count, expected) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'sekali-iterators-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const { store } = await openLevel(directory)
  const keys = Array.from({ length: count }, (_, number) => key(number))
  const batch = store.batch()
  for (const one of keys) batch.put(one, Buffer.of(1))
  await batch.write()
  const sizes: number[] = []
  const open = Level.prototype.iterator
  const spy = vi.spyOn(Level.prototype, 'iterator').mockImplementation(function (
    this: Level,
    range,
  ) {
    const iterator = open.call(this, range)
    const nextv = iterator.nextv.bind(iterator)
    iterator.next = () => expect.unreachable('it asks for 1,000 pairs')
    iterator.nextv = (size: number) => nextv(sizes[sizes.push(size) - 1]!)
    return iterator
  })
  onTestFinished(() => spy.mockRestore())
  const range = { gte: key(0), lte: key(count) }

  const [single, batched]: [Buffer[], Buffer[]] = [[], []]
  for await (const [found] of pairsOf(store, range)) single.push(Buffer.from(found))
  for await (const pairs of batchesOf(store, range)) {
    batched.push(...pairs.map(([found]) => Buffer.from(found)))
  }
  await store.close()

  expect([single, batched]).toEqual([keys, keys])
  expect(Math.max(...sizes)).toBe(expected)
})
