// A long entry is applied over many turns of the event loop, so that its leader still sends heartbeats.

import { MemoryLevel } from 'memory-level'
import { expect, test } from 'vitest'
import { DedupStateMachine } from '../../../../node/machine/dedup-state-machine.ts'
import { logOf } from './logs.ts'
import { openMachine } from './open-machine.ts'

const LONG = '€'.repeat(120)
const events = (from: number, count: number) =>
  Array.from({ length: count }, (_, at) => ({ topic: `${LONG}${from + at}`, event_id: LONG }))

async function machineWith(onTurn: (machine: DedupStateMachine) => unknown) {
  const store = new MemoryLevel({ keyEncoding: 'view', valueEncoding: 'view' })
  await store.open()
  const nextTurn = async () => void (await onTurn(machine))
  const machine = await DedupStateMachine.open(store, async () => {}, { nextTurn })
  await machine.redoFrom(null)
  return machine
}

test('it yields often, shows no part of the entry meanwhile, and decides as in one turn', async () => {
  // The second entry repeats some of the first, and some of its own.
  const log = logOf([events(0, 3_000), [...events(2_000, 2_500), ...events(4_000, 100)]])
  const shown: number[] = []
  const machine = await machineWith((own) => shown.push(own.stats().unique))
  const atOnce = await openMachine()
  await atOnce.redoFrom(null)

  const results = await machine.apply(log)

  expect(shown.length).toBeGreaterThanOrEqual(15)
  expect(shown.pop()).toBe(4_500)
  expect(new Set(shown)).toEqual(new Set([0]))
  expect(results).toEqual(await atOnce.apply(log))
  expect(machine.stats()).toEqual(atOnce.stats())
  expect(machine.stats()).toMatchObject({ unique: 4_500, duplicates: 1_100, topicsTotal: 4_500 })
  const names = events(0, 4_500).map(({ topic }) => topic)
  expect(machine.stats().topics).toEqual(names.sort().slice(0, 1_000))
})

test('a batch of a thousand ordinary events takes one turn', async () => {
  let turns = 0
  const machine = await machineWith(() => turns++)
  const batch = Array.from({ length: 1_000 }, (_, at) => ({ topic: 'orders', event_id: `o${at}x` }))

  await machine.apply(logOf([batch]))
  await machine.stored()

  expect(machine.stats().unique).toBe(1_000)
  expect(turns).toBe(0)
})
