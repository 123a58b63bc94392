// No snapshot may see a write reach a table, and no code may reach LevelDB past the gate that ensures it.

import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import * as fc from 'fast-check'
import { Level } from 'level'
import { expect, onTestFinished, vi } from 'vitest'
import { gatedLevel, type NativeLevel } from '../../../node/leveldb/gated-level.ts'
import { openLevel } from '../../../node/leveldb/open-level.ts'
import { SnapshotGate } from '../../../node/leveldb/snapshot-gate.ts'
import { ALL_KEYS, firstOf } from '../../../node/leveldb/sorted-store.ts'
import { WriteGuard } from '../../../node/leveldb/write-guard.ts'
import { test } from '../../fixture.ts'

const ROOT = path.join(import.meta.dirname, '../../..')

type Kind = 'read' | 'change'

interface Call {
  readonly kind: Kind
  readonly place: number
  readonly beside: Kind[]
  readonly end: () => void
}

test('in any history, no read waits or overlaps two changes, and changes run one by one in order', async () => {
  // A number ends one of the running calls. Every other call fails.
  const step = fc.oneof(fc.constantFrom<Kind>('read', 'change'), fc.nat(9))
  const property = fc.property(fc.array(step, { minLength: 30 }), async (steps) => {
    const gate = new SnapshotGate()
    const [running, begun]: [Call[], Call[]] = [[], []]

    for (const [place, kind] of steps.entries()) {
      if (typeof kind === 'number') running.splice(kind % running.length, 1)[0]?.end()
      else {
        const { promise, resolve, reject } = Promise.withResolvers<void>()
        const begin = (): Promise<void> => {
          const beside = running.map((other) => other.kind)
          const call = { kind, place, beside, end: place % 2 === 0 ? resolve : reject }
          for (const other of running) other.beside.push(kind)
          running.push(call)
          begun.push(call)
          return promise
        }
        gate[kind](begin).catch(() => {})
        if (kind === 'read') expect(begun.at(-1)?.place).toBe(place)
      }
      await nextTurn()
    }
    for (; running.length > 0; await nextTurn()) running.pop()!.end()

    expect(begun.filter(({ kind }) => kind === 'change').map(({ place }) => place)).toEqual(
      steps.flatMap((kind, place) => (kind === 'change' ? [place] : [])),
    )
    for (const { kind, beside } of begun) {
      const changes = beside.filter((other) => other === 'change')
      expect(changes.length).toBeLessThanOrEqual(kind === 'read' ? 1 : 0)
    }
  })
  await fc.assert(property)
})

test('a compaction delays writes only until it has replaced the memtable, and a stalled write delays no read', async ({
  directory,
}) => {
  const native = new Level(directory, { keyEncoding: 'view', valueEncoding: 'view' }) as NativeLevel
  await native.open()
  const compactRange = native.compactRange.bind(native)
  const moment = () => Promise.withResolvers<void>()
  const [called, replacing, stalled, room, ending] = [
    moment(),
    moment(),
    moment(),
    moment(),
    moment(),
  ]
  native.compactRange = async (start, end) => {
    called.resolve()
    await replacing.promise
    await compactRange(start, end)
    await ending.promise
  }
  const guard = new WriteGuard(directory)
  const writes = vi.spyOn(guard, 'run').mockImplementation(() => {
    stalled.resolve()
    return room.promise
  })
  const level = gatedLevel(native, guard)
  const read = () => level.getMany([Buffer.from('e')])

  const compacted = level.compactRange(ALL_KEYS.gte, ALL_KEYS.lte)
  const written = [level.batch().write(), level.batch().write()]
  await called.promise
  await read()
  await new Promise((resolve) => setTimeout(resolve, 100))
  expect(writes).not.toHaveBeenCalled()

  replacing.resolve()
  await stalled.promise
  expect(await read()).toEqual([undefined])

  room.resolve()
  await Promise.all(written)
  ending.resolve()
  await compacted
  await level.close()
})

test('a slow lookup lets one write pass, and delays the next write and a flush', async ({
  directory,
}) => {
  const { store, makeDurable } = await openLevel(directory)
  const lookup = Promise.withResolvers<never[]>()
  const slow = vi.spyOn(Level.prototype, 'getMany').mockReturnValueOnce(lookup.promise)
  onTestFinished(() => slow.mockRestore())
  const ended: string[] = []
  const write = (): Promise<void> => {
    const batch = store.batch()
    batch.del(Buffer.from('e'))
    return batch.write()
  }

  const read = store.getMany([]).then(() => ended.push('read'))
  await write()
  const later = [makeDurable(), write()].map((call) => call.then(() => ended.push('later')))
  await new Promise((resolve) => setTimeout(resolve, 200))
  lookup.resolve([])
  await Promise.all([read, ...later])
  await store.close()

  expect(ended).toEqual(['read', 'later', 'later'])
})

test("a range is cleared without the binding's clear(), also if the store closes meanwhile", async ({
  directory,
}) => {
  const native = vi.spyOn(Level.prototype, 'clear')
  onTestFinished(() => native.mockRestore())
  const { store } = await openLevel(directory)
  const batch = store.batch()
  for (let number = 1_000; number <= 4_000; number++)
    batch.put(Buffer.from(`t${number}`), Buffer.of(1))
  await batch.write()

  const cleared = store.clear({ gte: Buffer.from('t1001'), lte: Buffer.from('t3999') })
  await Promise.all([cleared, store.close()])

  const again = await openLevel(directory)
  const left = await firstOf(again.store, { ...ALL_KEYS, gte: Buffer.from('t') }, 3)
  await again.store.close()
  expect(left.map(([key]) => Buffer.from(key).toString())).toEqual(['t1000', 't4000'])
  expect(native).not.toHaveBeenCalled()
})

test('only gated-level.ts calls the open LevelDB of a store', () => {
  const textOf = (file: string): string => readFileSync(path.join(ROOT, file), 'utf8')
  const files = globSync('{node,cluster}/**/*.ts', { cwd: ROOT })

  const users = files.filter((file) => /from '(classic-)?level'|\bNativeLevel\b/.test(textOf(file)))
  const calls = textOf('node/leveldb/open-level.ts').match(/\bnative\.\w+/g)

  expect(users.map((file) => file.split(path.sep).slice(-2).join('/')).sort()).toEqual([
    'first-release/store.ts', // It only reads, and only the database of release 0.1.
    'leveldb/directory-lock.ts', // Its database is empty.
    'leveldb/gated-level.ts',
    'leveldb/native-batches.ts',
    'leveldb/open-level.ts',
  ])
  expect(calls).toEqual(['native.open'])
})
