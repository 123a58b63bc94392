// No snapshot may see a write reach a table, and no code may reach LevelDB past the gate that ensures it.

import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import fc from 'fast-check'
import { Level } from 'level'
import { expect, onTestFinished, vi } from 'vitest'
import { openLevel } from '../../../node/leveldb/open-level.ts'
import { type CallKind, SnapshotGate } from '../../../node/leveldb/snapshot-gate.ts'
import { ALL_KEYS, firstOf } from '../../../node/leveldb/sorted-store.ts'
import { test } from '../../fixture.ts'

const ROOT = path.join(import.meta.dirname, '../../..')

interface Call {
  readonly kind: CallKind
  readonly beside: CallKind[]
  readonly end: () => void
}

test('in any history, calls begin in order, and no read overlaps a write and what could flush it', async () => {
  // A number ends one of the running calls. Every other call fails.
  const step = fc.oneof(fc.constantFrom<CallKind>('read', 'write', 'flush'), fc.nat(9))
  const property = fc.asyncProperty(fc.array(step, { minLength: 30 }), async (steps) => {
    const gate = new SnapshotGate()
    const [running, begun]: [Call[], Call[]] = [[], []]
    const kinds = steps.filter((kind) => typeof kind === 'string')

    for (const [place, kind] of steps.entries()) {
      if (typeof kind === 'number') running.splice(kind % running.length, 1)[0]?.end()
      else {
        const { promise, resolve, reject } = Promise.withResolvers<void>()
        const begin = (): Promise<void> => {
          const beside = running.map((other) => other.kind)
          const call = { kind, beside, end: place % 2 === 0 ? resolve : reject }
          for (const other of running) other.beside.push(kind)
          running.push(call)
          begun.push(call)
          return promise
        }
        gate.run(kind, begin).catch(() => {})
      }
      await nextTurn()
    }
    for (; running.length > 0; await nextTurn()) running.pop()!.end()

    expect(begun.map(({ kind }) => kind)).toEqual(kinds)
    for (const { beside } of begun.filter(({ kind }) => kind === 'read')) {
      const others = beside.filter((kind) => kind !== 'read')
      if (others.includes('write')) expect(others).toEqual(['write'])
    }
  })
  await fc.assert(property)
})

test('reads and writes go on during a long compaction', async () => {
  const gate = new SnapshotGate()
  gate.run('flush', () => new Promise(() => {}))
  const kinds = ['read', 'write', 'flush', 'read', 'write'] as const

  const results = await Promise.all(kinds.map((kind) => gate.run(kind, () => kind)))

  expect(results).toEqual(kinds)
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
