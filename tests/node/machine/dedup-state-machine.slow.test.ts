// The state machine's contract, on LevelDB and in memory.

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, test, vi } from 'vitest'
import { openLevel } from '../../../node/leveldb/open-level.ts'
import type { Database } from '../../../node/leveldb/sorted-store.ts'
import { DedupStateMachine } from '../../../node/machine/dedup-state-machine.ts'
import { scanDigest } from './events/digest-scan.ts'
import { contentsOf, JournalStore } from './events/journal-store.ts'
import { logOf } from './events/logs.ts'
import { type StoreWorld, stateMachineContract } from './events/state-machine-contract.ts'

stateMachineContract('in memory', async (): Promise<StoreWorld> => {
  const store = new JournalStore()
  let machine: DedupStateMachine | null = null
  return {
    async open() {
      machine = await DedupStateMachine.open(store, store.makeDurable)
      return machine
    },
    async contents() {
      await machine?.stored()
      return contentsOf(store)
    },
    faults: async () => (await scanDigest(machine!, store)).faults,
    close: async () => {},
  }
})

stateMachineContract('on LevelDB', async (): Promise<StoreWorld> => {
  const directory = await mkdtemp(path.join(tmpdir(), 'sekali-store-'))
  let opened: Database | null = null
  let machine: DedupStateMachine | null = null
  return {
    async open() {
      await opened?.store.close()
      opened = await openLevel(directory)
      machine = await DedupStateMachine.open(opened.store, opened.makeDurable)
      return machine
    },
    async contents() {
      await machine?.stored()
      return contentsOf(opened!.store)
    },
    faults: async () => (await scanDigest(machine!, opened!.store)).faults,
    async close() {
      await opened?.store.close()
      await rm(directory, { recursive: true })
    },
  }
})

describe('while a batch is on its way to the store', () => {
  const EVENT = { topic: 'a', event_id: '1' }
  const asked = { limit: 10, order: 'asc' } as const

  async function answered() {
    const store = new JournalStore()
    const machine = await DedupStateMachine.open(store, store.makeDurable, { recentIdsBytes: 0 })
    await machine.redoFrom(null)
    const held = store.hold()
    const [outcome] = await machine.apply(logOf([[EVENT]]))
    return { machine, held, outcome, store }
  }

  test('its outcomes are known, and whoever reads waits until they can be seen', async () => {
    const { machine, held, outcome } = await answered()
    const order: string[] = []
    const page = machine.page(asked).finally(() => order.push('read'))
    const checkpoint = machine.checkpoint().finally(() => order.push('checkpoint'))
    void machine.stored().then(() => order.push('stored'))

    expect(outcome).toMatchObject({ count: 1 })
    expect(machine.stats()).toMatchObject({ appliedIndex: 1, lastPosition: 1 })
    await new Promise((resolve) => setImmediate(resolve))
    expect(order).toEqual([])

    held.resolve()
    expect((await page).events).toHaveLength(1)
    expect(await checkpoint).toMatchObject({ index: 1 })
    expect(order[0]).toBe('stored')
  })

  test('the next entries are decided with its ids, and share the next batch', async () => {
    const { machine, held, store } = await answered()
    const first = machine.stored()
    const other = { ...EVENT, event_id: '2' }
    await machine.apply(logOf([[EVENT, other]], 2))
    await machine.apply(logOf([[other]], 3))
    expect(machine.stats()).toMatchObject({ lastPosition: 2, duplicates: 2 })

    held.resolve()
    await first
    const batch = vi.spyOn(store, 'batch')
    await machine.apply(logOf([[{ ...EVENT, event_id: '3' }]], 4))
    expect(batch).not.toHaveBeenCalled()
    expect((await machine.page(asked)).events).toHaveLength(3)
  })

  test('that fails, stored() and every read fail', async () => {
    const { machine, held } = await answered()
    const stored = machine.stored()
    const page = machine.page(asked)
    held.reject(new Error('no space left'))

    await expect(stored).rejects.toThrow('no space left')
    await expect(page).rejects.toThrow('no space left')
  })
})
