// Ids are forgotten, too, if a rule says so. Some nodes have deleted such events already, and others have
// not. All of them must give the same answers.

import { beforeEach, expect, test, vi } from 'vitest'
import { Blocks } from '../../../../node/machine/columns/blocks.ts'
import { keyRanges } from '../../../../node/machine/columns/keys.ts'
import { entryKey } from '../../../../node/machine/formats/keys.ts'
import { IMAGE_KEYS } from '../../../../node/machine/images.ts'
import { ForgettingNode } from '../events/forgetting-node.ts'
import { contentsOf } from '../events/journal-store.ts'
import type { TestEvent } from '../events/logs.ts'

const event = (topic: string, event_id: string, more = {}): TestEvent => {
  return { topic, event_id, source: 's', payload: { text: 'x'.repeat(20) }, ...more }
}
const cloudEvent = (topic: string, id: string) => event(topic, id, { cloudevent: true })
const EVENTS = [
  [event('a', '1'), event('b', '2'), cloudEvent('a', '3')],
  [event('a', '4')],
  [event('a', '5'), cloudEvent('a', '6')],
  [event('c', '7')],
  [event('a', '8')],
]
const LAST = 8

/** `slow` has the same log as `node`, but never purges. */
let node: ForgettingNode
let slow: ForgettingNode
const both = () => [node, slow]

beforeEach(async () => {
  node = await ForgettingNode.open()
  slow = await ForgettingNode.open()
  for (const one of both()) await one.publish(...EVENTS)
})

/** Everything that all nodes have, unlike images and marks. */
const eventsIn = async ({ store }: ForgettingNode) =>
  (await contentsOf(store)).filter((pair) => /^[detn]/.test(pair))

const keysOf = async ({ store }: ForgettingNode, kind: string) =>
  (await contentsOf(store)).filter((pair) => pair.startsWith(kind)).length

test('a forgotten id is new again, whatever the node has deleted', async () => {
  for (const one of both()) await one.forgetIds('a', LAST)
  await node.purge()
  expect([await keysOf(slow, 'd'), await keysOf(node, 'd')]).toEqual([8, 3])

  for (const one of both()) {
    const again = [event('a', '1'), event('b', '2'), cloudEvent('a', '3'), event('a', '8')]
    const [outcome] = await one.publish(again)
    expect(outcome).toMatchObject({ accepted: 3, positions: Float64Array.of(9, 2, 10, 11) })
    const [same] = await one.publish([event('a', '1', { payload: {} }), cloudEvent('a', '3')])
    expect(same).toMatchObject({ accepted: 0, positions: Float64Array.of(9, 10) })
    expect(one.machine.stats()).toMatchObject({ unique: 11, duplicates: 3, conflicts: 1 })
  }
  expect(node.machine.stats()).toEqual(slow.machine.stats())
  await slow.purge()
  await node.purge()
  expect(await eventsIn(slow)).toEqual(await eventsIn(node))
  for (const one of both()) expect(await one.machine.maintenance.scrub()).toBe(true)
})

test('the lookup and the retry of a batch of CloudEvents do not read its group for each event', async () => {
  const batch = Array.from({ length: 200 }, (_, id) => cloudEvent(id % 2 ? 'a' : 'b', `c-${id}`))
  await node.publish(batch)
  await node.forgetIds('a', LAST + batch.length)
  const known = batch.map(({ topic }, place) => (topic === 'a' ? null : LAST + place + 1))
  const again = batch.toReversed()
  const reads = vi.spyOn(node.store, 'iterator')

  const ids = again.map(({ source, event_id }) => ({ source, id: event_id }))
  expect(await node.machine.positionsOf(ids)).toEqual(known.toReversed())
  expect(await node.publish(again)).toMatchObject([{ accepted: 100 }])
  expect(reads).toHaveBeenCalledTimes(2)
})

test('readers see no difference between a forgotten id and one that never was', async () => {
  const ids = [
    { topic: 'a', event_id: '1' },
    { source: 's', id: '3' },
    { topic: 'b', event_id: '2' },
    { topic: 'a', event_id: '8' },
  ]
  for (const one of both()) await one.forgetIds('a', 7)
  await node.purge()

  for (const { machine } of both()) {
    expect(await machine.positionsOf(ids)).toEqual([null, null, 2, 8])
    expect(
      await machine.at([1, 2, 3, 4, 8], ({ eventIdAt, sourceAt, bytes }) =>
        bytes.subarray(eventIdAt, sourceAt),
      ),
    ).toMatchObject([{ length: 0 }, { length: 1 }, { length: 0 }, { length: 0 }, { length: 1 }])
    expect((await machine.page({ limit: 10, order: 'desc' })).events).toHaveLength(3)
    expect((await machine.page({ topic: 'a', limit: 10, order: 'asc' })).events).toHaveLength(1)
    expect((await machine.countsUpTo([['a', 8]]))[0].events).toBe(6)
    expect((await machine.countsUpTo([['a', 3]]))[0].events).toBe(5)
    expect(await machine.topics(null, 10)).toMatchObject({
      topics: [{ topic: 'a', events: 6, last_position: 8 }, { topic: 'b' }, { topic: 'c' }],
    })
  }
})

test('many deleted events take hardly any room', async () => {
  const bytesOf = async () => (await eventsIn(node)).join().length
  const events = Array.from({ length: 50 }, (_, id) => [event('logs', `more-${id}`)])
  const before = await bytesOf()
  for (let round = 0; round < 3; round += 1) {
    await node.publish(
      ...events.map(([one]) => [{ ...one!, event_id: `${round} ${one!.event_id}` }]),
    )
    await node.forgetIds('logs', node.machine.stats().lastPosition)
    await node.purge()
  }

  expect(node.machine.stats().unique).toBe(158)
  expect(await bytesOf()).toBeLessThan(before + 1_500)
  expect(await node.machine.maintenance.scrub()).toBe(true)
})

// On a busy node, each compaction takes seconds. With one for each step, the disk filled up.
test('many steps share one compaction, which covers all that they have deleted', async () => {
  const entries = Array.from({ length: 25 }, (_, entry) =>
    Array.from({ length: 1_000 }, (_, id) => event('logs', `${entry}-${id}`)),
  )
  await node.publish(...entries)
  await node.ask({ type: 'forgetTopic', topic: 'logs', to: LAST + 25_000 })
  await node.purge()
  await node.forgetIds('logs', LAST + 25_000)
  await node.purge()

  const all = { gte: entryKey(1), lte: entryKey(LAST + 25_000) }
  const [heads, ...pages] = keyRanges(new Blocks(), 1, 65_536)
  const once = [all, ...pages, heads]
  expect(node.store.compacted.filter((range) => range !== IMAGE_KEYS)).toEqual([...once, ...once])
})

test('another node gets a snapshot, from the start or from the middle of what is deleted', async () => {
  const fresh = await ForgettingNode.open()
  const late = await ForgettingNode.open()
  await late.publish(...EVENTS.slice(0, 2))
  await node.forgetIds('**', LAST - 1)
  await node.publish([event('a', '1')])
  await node.purge()

  for (const other of [fresh, late]) {
    expect(await other.installFrom(node)).toBe(true)
    expect(other.machine.stats()).toEqual(node.machine.stats())
    expect(await other.machine.topics(null, 10)).toEqual(await node.machine.topics(null, 10))
    await other.publish([event('a', '1'), event('a', '4')])
    expect(other.machine.stats()).toMatchObject({ unique: 10, duplicates: 1 })
    await other.purge()
    expect(await other.machine.maintenance.scrub()).toBe(true)
  }
})

test('a node decides the same again after a restart, also about an id that has come back', async () => {
  const checkpoint = await node.record()
  await node.publish([event('a', '1', { payload: {} })])
  await node.forgetIds('a', LAST)
  await node.publish([event('a', '1'), cloudEvent('a', '3')], [event('a', '1')])
  const expected = node.machine.stats()

  const after = await ForgettingNode.open(node.store, checkpoint)
  await after.machine.apply(node.log.slice(checkpoint.index))
  expect(after.machine.stats()).toEqual(expected)
  expect(expected).toMatchObject({ unique: 10, duplicates: 2, conflicts: 1 })
})

test('after a power cut at any moment, the same events are deleted', async () => {
  // Two steps, and the second one rewrites a group that the first one has changed.
  await node.forgetIds('a', LAST)
  await node.forgetIds('b', LAST)
  await node.publish([event('a', '1')])
  const checkpoint = await node.record()
  const { store, log } = node
  const durable = store.batches
  await node.purge()
  const expected = await eventsIn(node)

  for await (const left of store.cutAfterEach(durable)) {
    const after = await ForgettingNode.open(left, checkpoint, log)
    await after.purge()
    expect(await after.machine.maintenance.scrub()).toBe(true)
    expect(await eventsIn(after)).toEqual(expected)
  }
})

test('a node that has lost its log cannot go on with what is left', async () => {
  await node.forgetIds('a', LAST)
  await node.purge()

  await expect(ForgettingNode.open(node.store)).rejects.toThrow(
    'the store needs records from index',
  )
})

// The scrubber is paced by its progress, and would leave all its work to the end of the period.
test('deleted events do not count as progress of the scrubber', async () => {
  const payload = { text: 'x'.repeat(30_000) }
  await node.publish(Array.from({ length: 2_000 }, (_, id) => event('logs', `${id}`)))
  await node.forgetIds('logs', LAST + 2_000)
  await node.purge()
  for (let id = 0; id < 40; id++) await node.publish([event('kept', `${id}`, { payload })])
  const { maintenance } = node.machine
  // The last event of `logs` stays as a tombstone.
  const before = LAST + 1

  for (let round = 0; round < 2; round++) {
    const eventsRead = []
    while (!(await maintenance.scrub()))
      eventsRead.push(Math.round(maintenance.scrubbed * (before + 40)))

    expect(eventsRead).toEqual([9, 18, 27, 36].map((kept) => before + kept))
  }
})
