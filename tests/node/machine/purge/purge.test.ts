// The content of forgotten events leaves the database. What stays must be enough to know the ids for
// good, to start again, and to fill another node.

import { beforeEach, expect, test, vi } from 'vitest'
import { nextTurn } from '../../../../node/front/admission/turns.ts'
import { Blocks } from '../../../../node/machine/columns/blocks.ts'
import { keyRanges } from '../../../../node/machine/columns/keys.ts'
import { Scope } from '../../../../node/machine/erasures/scope.ts'
import { EventJournal } from '../../../../node/machine/event-journal.ts'
import { openCommand } from '../../../../node/machine/formats/command.ts'
import { CONTENT_RANGES, entryKey } from '../../../../node/machine/formats/keys.ts'
import { stripped } from '../../../../node/machine/formats/stripped.ts'
import { IMAGE_KEYS } from '../../../../node/machine/images.ts'
import { ForgettingNode } from '../events/forgetting-node.ts'
import { contentsOf, JournalStore } from '../events/journal-store.ts'
import { logOf, type TestEvent } from '../events/logs.ts'

const text = 'not for everybody'
const event = (topic: string, event_id: string, more = {}): TestEvent => {
  return { topic, event_id, source: 's', payload: { text }, ...more }
}
const EVENTS = [
  [event('a', '1'), event('b', '2'), event('a', '3', { cloudevent: true })],
  [event('a', '4')],
  [event('c', '5')],
]

let node: ForgettingNode
const textsIn = async () => (await node.snapshot()).toString().split(text).length - 1

beforeEach(async () => {
  node = await ForgettingNode.open()
  await node.publish(...EVENTS)
})

test('with a new erasure before each step, every round compacts the images, and then rests', async () => {
  const compact = vi.fn()
  node = await ForgettingNode.open(undefined, null, [], { compact })
  await node.raise()
  const rounds: number[] = []
  for (let to = 1; to <= 100 && rounds.length < 3; to++) {
    await node.publish([event('a', `${to}`)])
    await node.ask({ type: 'erase', erasure: { topic: 'a', from: to - 1, to } })
    const step = await node.machine.maintenance.purge()
    if (step === 'checkpoint') await node.record()
    if (step === 'rest')
      rounds.push(compact.mock.calls.filter(([keys]) => keys === IMAGE_KEYS).length)
  }

  expect(rounds).toEqual([1, 2, 3])
})

test('a compaction of the images that keeps failing does not stop the purge of events', async () => {
  const compact = async (keys) => {
    if (keys === IMAGE_KEYS) throw new Error('no room')
  }
  node = await ForgettingNode.open(undefined, null, [], { compact })
  await node.raise()
  let failures = 0
  for (let to = 1; to <= 3; to++) {
    await node.publish([event('a', `${to}`)])
    await node.ask({ type: 'erase', erasure: { topic: 'a', from: to - 1, to } })
    for (let step = 0; step < 20; step++) {
      const result = await node.machine.maintenance.purge().catch(() => failures++)
      if (result === 'checkpoint') await node.record()
    }
  }

  expect(failures).toBeGreaterThan(2)
  expect(node.machine.records.cuts.unpurged.size).toBe(0)
})

test('strips only what is forgotten, and the ids stay with their fingerprints', async () => {
  const before = node.machine.stats()
  const whole = await textsIn()
  await node.ask({ type: 'forgetTopic', topic: 'a', to: 4 })
  await node.purge()

  const { digest, unique } = node.machine.stats()
  expect({ digest, unique }).toEqual({ digest: before.digest, unique: before.unique })
  expect([whole, await textsIn()]).toEqual([5, 2])
  expect(await node.machine.maintenance.scrub()).toBe(true)

  const [same] = await node.publish([...EVENTS[0]!, event('a', '4')])
  expect(same).toMatchObject({ accepted: 0, positions: Float64Array.of(1, 2, 3, 4) })
  expect(node.machine.stats().conflicts).toBe(0)
  await node.publish([event('a', '1', { payload: {} })])
  expect(node.machine.stats().conflicts).toBe(1)
})

test('a rule that forgets little can wait, unlike an erasure, and only that holds the clean index back', async () => {
  const { maintenance } = node.machine
  const state = () => [maintenance.purgeNeed(), maintenance.cleanIndex === node.log.length]
  await node.raise()
  await node.purge()

  await node.forgetIds('a', 1, 0)
  expect(state()).toEqual(['little', true])
  await node.ask({ type: 'erase', erasure: { topic: 'c', from: 0, to: 5 } })
  expect(state()).toEqual(['erased', false])
  await node.forgetIds('a', 4, 0)
  expect(state()).toEqual(['much', false])
  await node.purge()
  expect(state()).toEqual(['little', true])
})

test('waits for a checkpoint that knows what is forgotten', async () => {
  await node.record()
  await node.ask({ type: 'forgetEvents', positions: [2] })

  expect(await node.machine.maintenance.purge()).toBe('checkpoint')
  expect(await node.machine.maintenance.purge()).toBe('checkpoint')
  expect(await textsIn()).toBe(5)
  await node.record()
  expect(await node.machine.maintenance.purge()).toBe('more')
})

test('waits for no reader of an older snapshot, which ends only where content is missing', async () => {
  const offer = node.machine.offer()
  const read = (after: number) => node.machine.readChunk(offer, after, 100)
  await node.ask({ type: 'forgetTopic', topic: '**', to: 3 })
  await node.record()
  expect((await read(0)).next).toBe(3)

  expect(await node.machine.maintenance.purge()).toBe('more')
  await node.purge()
  expect(await read(0)).toEqual({ next: 0, data: new Uint8Array(0) })
  expect((await read(3)).next).toBeGreaterThan(3)
})

test('another node gets what is left, and then knows as much', async () => {
  await node.ask({ type: 'forgetTopic', topic: '**', to: 4 })
  await node.purge()
  const other = await ForgettingNode.open()

  expect(await other.installFrom(node)).toBe(true)
  expect(other.machine.stats()).toEqual(node.machine.stats())
  expect(await other.machine.topics(null, 10)).toEqual(await node.machine.topics(null, 10))
  const all = { limit: 10, order: 'asc' } as const
  expect(await other.machine.page(all)).toEqual(await node.machine.page(all))
  expect(await other.machine.maintenance.scrub()).toBe(true)
  await other.publish([event('a', '1'), event('a', '3', { cloudevent: true })])
  expect(other.machine.stats()).toMatchObject({ unique: 5, duplicates: 2, conflicts: 0 })
})

test('a stripped value that changes on its way is refused', async () => {
  await node.ask({ type: 'forgetTopic', topic: '**', to: 5 })
  await node.purge()
  const { machine: other } = await ForgettingNode.open()
  await other.beginInstall(node.machine.offer())
  const data = await node.snapshot()
  data[data.length - 20]! ^= 1
  await other.installChunk(data)

  expect(await other.verifyInstall()).toBe(false)
})

test('after a power cut at any moment, the purge ends with the same values', async () => {
  await node.ask({ type: 'forgetTopic', topic: 'a', to: 4 })
  await node.ask({ type: 'forgetEvents', positions: [5] })
  const checkpoint = await node.record()
  const { store } = node
  const durable = store.batches
  await node.purge()
  const expected = await node.snapshot()

  for await (const left of store.cutAfterEach(durable)) {
    const after = await ForgettingNode.open(left, checkpoint, node.log)
    await after.purge()
    expect(await after.snapshot()).toEqual(expected)
    expect(await after.machine.maintenance.scrub()).toBe(true)
  }
})

test('a node that has lost its log, and gets whole events again, strips them again', async () => {
  await node.ask({ type: 'forgetTopic', topic: '**', to: 5 })
  await node.purge()
  const expected = await node.snapshot()
  const { store, log } = node
  node = await ForgettingNode.open(store)
  await node.apply(...log)
  expect(await textsIn()).toBe(5)

  await node.purge()
  expect(await node.snapshot()).toEqual(expected)
})

test('a step that writes while the store is emptied leaves nothing in it', async () => {
  const { store, machine } = node
  await node.ask({ type: 'forgetTopic', topic: '**', to: 5 })
  await node.record()
  const slow = store.hold()
  const step = machine.maintenance.purge()
  await vi.waitFor(() => expect(store.waiting).toBe(1), { interval: 1, timeout: 60_000 })

  store.hold().resolve()
  const emptied = machine.empty()
  for (let turn = 0; turn < 100; turn += 1) await nextTurn()
  slow.resolve()
  await Promise.allSettled([step, emptied])
  expect((await contentsOf(store)).filter((pair) => /^[detnp]/.test(pair))).toEqual([])
})

test('an event that lost its content, although nobody wants that, is damage', async () => {
  const { store, machine } = node
  const [value] = await store.getMany([entryKey(5)])
  const batch = store.batch()
  batch.put(entryKey(5), stripped(openCommand(value!), 5, () => 'stripped')!)
  await batch.write()

  const damaged = { code: 'rebuilding' }
  await expect(machine.page({ limit: 10, order: 'asc' })).rejects.toMatchObject(damaged)
  await expect(machine.maintenance.scrub()).rejects.toMatchObject(damaged)
})

test.each(['content', 'ids'])(
  'the purge of the %s of one topic gets past a value that fills a whole step',
  async (what) => {
    node = await ForgettingNode.open(undefined, null, [], { purgeStepEvents: 16 })
    const others = ['1', '2', '3'].map((id) => event('clicks', id, { payload: {} }))
    const between = event('clicks', 'between', { payload: {} })
    await node.publish(
      [event('a', '1'), ...others],
      [between],
      [event('a', '2')],
      [event('b', '1')],
    )

    if (what === 'ids') await node.forgetIds('a', 6)
    else await node.ask({ type: 'forgetTopic', topic: 'a', to: 6 })
    await node.ask({ type: 'forgetTopic', topic: 'b', to: 7 })
    await node.purge()

    expect(await textsIn()).toBe(0)
  },
)

test('the search by age gets past any amount of events that a fast clock has stamped', async () => {
  const large = (id: number) => [
    event('fast', `${id}`, { payload: { text: 'x'.repeat(1_000_000) } }),
  ]
  const future = logOf(
    Array.from({ length: 18 }, (_, id) => large(id)),
    1_000_000,
  )
  await node.apply(
    ...future.map((entry, place) => ({ ...entry, index: node.log.length + 1 + place })),
  )
  await node.publish([event('late', '1')])

  const found = await node.machine.survey().tooOld(new Scope('**'), 5, 60_000, 100_000)

  expect(found.to).toBe(24)
})

test('the events of an abandoned snapshot are compacted away, since no purge will find them', async () => {
  const store = new JournalStore()
  const journal = new EventJournal({ store, makeDurable: store.makeDurable }, 2, {
    compact: store.compact,
  })

  await journal.dropAbove(1_027)

  expect(store.compacted).toEqual([
    { gte: entryKey(5), lte: CONTENT_RANGES.entry.lte },
    ...keyRanges(new Blocks(), 1),
  ])
})

test('the purge seeks many erased topics at once, and misses none of them', async () => {
  const topics = Array.from({ length: 100 }, (_, number) => `people.${number}`)
  await node.publish(...topics.map((topic) => [event(topic, '1')]))
  await node.ask(
    ...topics.map((topic) => ({ type: 'erase', erasure: { topic, from: 0, to: 105 } }) as const),
  )
  let [open, most] = [0, 0]
  const iterator = node.store.iterator.bind(node.store)
  vi.spyOn(node.store, 'iterator').mockImplementation((range) => {
    const one = iterator(range)
    const close = one.close.bind(one)
    most = Math.max(most, ++open)
    return Object.assign(one, { close: () => close().finally(() => open--) })
  })

  await node.purge()

  expect(most).toBeGreaterThanOrEqual(64)
  expect([await textsIn(), node.machine.cuts.unpurged.size]).toEqual([5, 0])
})
