// The scrubber finds what no checksum shows: values that are missing, and a store whose values are right
// each for itself, but not together.

import { beforeEach, expect, test } from 'vitest'
import { DedupStateMachine } from '../../../../node/machine/dedup-state-machine.ts'
import { IS_DEFERRED, KEY_SPACE_AT, openCommand } from '../../../../node/machine/formats/command.ts'
import { entryKey, idKey, nameKey, positionValue } from '../../../../node/machine/formats/keys.ts'
import { ANY_TOPIC, scheduleKey } from '../../../../node/machine/formats/schedule-keys.ts'
import { ForgettingNode } from './forgetting-node.ts'
import { JournalStore } from './journal-store.ts'
import { logOf } from './logs.ts'

let store: JournalStore
let machine: DedupStateMachine
let found: string[]

beforeEach(async () => {
  store = new JournalStore()
  found = []
  const onDamage = (error: Error) => found.push(error.message)
  machine = await DedupStateMachine.open(store, store.makeDurable, { onDamage })
  await machine.redoFrom(null)
  await machine.apply(logOf([[{ topic: 'a', event_id: '1' }], [{ topic: 'b', event_id: '2' }]]))
  await machine.stored()
})

async function change(key: Uint8Array, value: Uint8Array | null): Promise<void> {
  const batch = store.batch()
  if (value === null) batch.del(key)
  else batch.put(key, value)
  await batch.write()
}

test('a whole store, also when it has grown since the last part', async () => {
  expect(await machine.maintenance.scrub()).toBe(true)
  await machine.apply(logOf([[{ topic: 'a', event_id: '3' }]], 3))
  await machine.stored()

  expect(await machine.maintenance.scrub()).toBe(true)
  expect(found).toEqual([])
})

test.each([
  ['an event', entryKey(1), null, 'the event at position 1 is missing'],
  ['the last event', entryKey(2), null, 'the event at position 2 is missing'],
  ['an id', idKey(0, 'b', '2'), null, 'no id leads to the event at position 2'],
  ['an id of another event', idKey(0, 'b', '2'), positionValue(1), 'no id leads to the event at'],
  ['a topic', nameKey(Buffer.from('a')), null, 'no topic leads to the events from position 1 on'],
])('%s is missing or wrong', async (_, key, value, fault) => {
  await change(key, value)

  await expect(machine.maintenance.scrub()).rejects.toMatchObject({ code: 'rebuilding' })
  expect(found).toEqual([expect.stringContaining(fault)])
})

test.each([Buffer.from('a'), ANY_TOPIC])('a key of the schedule is missing: %#', async (topic) => {
  const run_at = '2030-01-01T00:00:00Z'
  const entries = logOf([[{ topic: 'a', event_id: 'later', run_at }]], 3)
  for (const event = openCommand(entries[0].data); event.next();)
    event.bytes[event.start + KEY_SPACE_AT] |= IS_DEFERRED
  await machine.apply(entries)
  await machine.stored()
  expect(await machine.maintenance.scrub()).toBe(true)

  await change(scheduleKey(topic, [Date.parse(run_at), 3]), null)

  await expect(machine.maintenance.scrub()).rejects.toMatchObject({ code: 'rebuilding' })
  expect(found).toEqual([expect.stringContaining('the schedule lacks an event')])
})

test('an event with other content and a right checksum', async () => {
  const [value] = await store.getMany([entryKey(2)])
  const other = Uint8Array.from(value!)
  other[other.length - 1]! ^= 1
  await change(entryKey(2), other)

  await expect(machine.maintenance.scrub()).rejects.toMatchObject({ code: 'rebuilding' })
  expect(found).toEqual([expect.stringContaining('the events have the digest')])
})

test('a round ends although events come faster than it reads them', async () => {
  const node = await ForgettingNode.open()
  const large = () => [
    { topic: 't', event_id: `${node.log.length}`, payload: { text: 'x'.repeat(300_000) } },
  ]
  for (let time = 0; time < 2; time++) await node.publish(large())

  const ends = []
  for (let part = 0; part < 3; part++) {
    ends.push(await node.machine.maintenance.scrub())
    for (let time = 0; time < 2; time++) await node.publish(large())
  }

  expect(ends).toEqual([false, false, true])
})

test('a round whose end the purge has joined into a gap finds no damage', async () => {
  const node = await ForgettingNode.open()
  const large = () => [
    { topic: 't', event_id: `${node.log.length}`, payload: { text: 'x'.repeat(300_000) } },
  ]
  for (let time = 0; time < 3; time++) await node.publish(large())
  expect(await node.machine.maintenance.scrub()).toBe(false)
  for (let time = 0; time < 3; time++) await node.publish(large())
  await node.forgetIds('t', 6)
  await node.purge()

  expect([
    await node.machine.maintenance.scrub(),
    await node.machine.maintenance.scrub(),
  ]).toContain(true)
})

test('the second round progresses evenly through kept events that lie between deleted ones', async () => {
  const node = await ForgettingNode.open()
  const payload = { text: 'x'.repeat(66_000) }
  for (let id = 0; id < 20; id++) {
    const logs = Array.from({ length: 49 }, (_, at) => ({
      topic: 'logs',
      event_id: `${id}x${at}x`,
    }))
    await node.publish(logs, [{ topic: 'audit', event_id: `${id}`, payload }])
  }
  await node.forgetIds('logs', 1_000)
  await node.purge()
  const { maintenance } = node.machine
  while (!(await maintenance.scrub()));

  const progress = []
  while (!(await maintenance.scrub())) progress.push(maintenance.scrubbed.toFixed(1))

  expect(progress).toEqual(['0.2', '0.4', '0.6', '0.8', '1.0'])
})
