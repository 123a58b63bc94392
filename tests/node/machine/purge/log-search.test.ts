// Which entry of the Raft log is the last one with forgotten content.

import { beforeEach, expect, test, vi } from 'vitest'
import { queue } from '../../../../node/capabilities/queue/index.ts'
import { retention } from '../../../../node/capabilities/retention/index.ts'
import { encodeRequests } from '../../../../node/machine/formats/entry.ts'
import { entryKey } from '../../../../node/machine/formats/keys.ts'
import { ForgettingNode } from '../events/forgetting-node.ts'
import { TERM } from '../events/logs.ts'

const event = (topic: string, event_id: string, text = 'first') => ({
  topic,
  event_id,
  source: 's',
  payload: { text },
})

let node: ForgettingNode
const last = (isForErasure = true) =>
  node.machine.maintenance.lastWithForgotten(node.log, isForErasure)
const eraseB = () => node.ask({ type: 'erase', erasure: { topic: 'b', from: 0, to: 2 } })

/** The positions 1, 2 and 3 are in the entries 2, 3 and 4. */
beforeEach(async () => {
  const tenants = { retention: retention.replicated, queue: queue.replicated }
  node = await ForgettingNode.open(undefined, null, [], { tenants })
  await node.raise()
  await node.publish([event('a', '1')], [event('b', '1')], [event('a', '2')])
})

test.each([
  ['a topic', eraseB],
  ['an event', () => node.ask({ type: 'erase', erasure: { events: [[2, 10, 'b']] } })],
  ['a rule', () => node.forgetIds('b', 2, 0)],
  ['a rule for ids', () => node.forgetIds('b', 2)],
])('it finds what %s has forgotten, before and after the purge', async (_, forget) => {
  expect(await last()).toBe(0)

  await forget()
  expect(await last()).toBe(3)
  await node.purge()
  expect(await last()).toBe(3)
})

test('a retry of an erased event counts, but no new event of its topic, and no retry of a kept one', async () => {
  await eraseB()
  await node.publish([event('b', '1')], [event('b', '2')], [event('a', '1', 'a conflict')])

  expect(await last()).toBe(6)
})

test('an event counts whose id has come again, but no conflict with the new one', async () => {
  await node.forgetIds('b', 2)
  await node.purge()
  await node.publish([event('b', '1', 'second')], [event('b', '1', 'a conflict')])

  expect(await last()).toBe(3)
})

test.each([
  [{ type: 'nack', positions: [2], reason: 'quoted' }, false, 6],
  [{ type: 'nack', positions: [1], reason: 'quoted' }, true, 3],
  [{ type: 'nack', positions: [2] }, true, 3],
  [{ type: 'nack', reason: 'quoted' }, true, 6],
  [{ type: 'nack', reason: 'quoted' }, false, 3],
  [{ type: 'stock', matches: [[2, 'its source']] }, false, 6],
  [{ type: 'stock', matches: [[1, 'its source'], [2]] }, true, 3],
])(
  'with the op %j in entry 6 (for an erasure: %s), it finds entry %i',
  async (op, isForErasure, index) => {
    await eraseB()
    const data = encodeRequests([
      { ops: JSON.stringify([['queue', { group: 99, token: 1, ...op }]]), command: null },
    ])
    await node.apply({ index: 6, term: TERM, proposal: null, type: 'normal', data })

    expect(await last(isForErasure)).toBe(index)
  },
)

test('it looks up only a few ids of events that are stored in a row', async () => {
  await eraseB()
  await node.publish(
    ...Array.from({ length: 10 }, (_, entry) =>
      Array.from({ length: 50 }, (_, id) => event('a', `${entry}-${id}`)),
    ),
  )
  const lookups = vi.spyOn(node.store, 'getMany')

  expect(await last()).toBe(3)
  expect(lookups.mock.calls.flatMap(([keys]) => keys).length).toBeLessThan(30)
})

test('it fails if the store has lost an event that the log still has', async () => {
  await eraseB()
  const batch = node.store.batch()
  batch.del(entryKey(1))
  await batch.write()

  await expect(last()).rejects.toMatchObject({ code: 'rebuilding' })
})
