// A snapshot goes on after a restart, a power cut, a purge at its sender, and with another sender.

import { beforeEach, expect, test } from 'vitest'
import { DedupStateMachine } from '../../../../node/machine/dedup-state-machine.ts'
import type { Checkpoint } from '../../../../raft/core/types.ts'
import { ForgettingNode } from './forgetting-node.ts'
import { contentsOf, type JournalStore } from './journal-store.ts'
import type { TestEvent } from './logs.ts'

const TOPICS = ['a', 'a', 'b', 'a', 'a', 'b', 'b', 'b']
const event = (topic: string, id: number): TestEvent => {
  return { topic, event_id: `${id}`, source: 's', payload: { text: 'x'.repeat(200) } }
}

let sender: ForgettingNode
/** It has the same log, and never purges. */
let other: ForgettingNode
let receiver: ForgettingNode

beforeEach(async () => {
  sender = await ForgettingNode.open()
  other = await ForgettingNode.open()
  receiver = await ForgettingNode.open()
  for (const node of [sender, other]) {
    await node.raise()
    await node.publish(...TOPICS.map((topic, id) => [event(topic, id)]))
  }
})

async function receiveUpTo(position: number): Promise<void> {
  const offer = sender.machine.offer()
  for (let at = await receiver.machine.beginInstall(offer, 'n1'); at < position;)
    at = await receiver.machine.installChunk((await sender.machine.readChunk(offer, at, 1)).data)
}

async function restart(store: JournalStore, checkpoint: Checkpoint | null = null): Promise<void> {
  receiver = await ForgettingNode.open(store, checkpoint)
}

const resumesAt = (offer = sender.machine.offer()): Promise<number> =>
  receiver.machine.beginInstall(offer)

async function expectWholeCopyOf(node: ForgettingNode): Promise<void> {
  expect(await receiver.installFrom(node)).toBe(true)
  expect(await receiver.machine.maintenance.scrub()).toBe(true)
  expect(await receiver.machine.topics(null, 9)).toEqual(await other.machine.topics(null, 9))
  expect((await receiver.machine.countsUpTo([['a', 8]]))[0].events).toBe(4)
}

async function expireIds(): Promise<void> {
  for (const node of [sender, other]) await node.forgetIds('a', 5)
  await sender.purge()
}

test('a clean stop keeps all that has arrived, and no read sees it', async () => {
  await receiver.apply(...sender.log.slice(0, 3))
  const checkpoint = await receiver.record()
  await receiveUpTo(6)
  await receiver.machine.close()
  await restart(await receiver.store.crashed(() => false), checkpoint)

  expect(await receiver.machine.positionsOf([{ topic: 'a', event_id: '3' }])).toEqual([null])
  expect(await resumesAt()).toBe(6)
  await expectWholeCopyOf(sender)
})

test('a power cut at any moment costs only what was not saved', async () => {
  receiver = await ForgettingNode.open(undefined, null, [], { unsavedBytesMax: 800 })
  await receiveUpTo(8)

  const positions = new Set<number>()
  for await (const left of receiver.store.cutAfterEach(0)) {
    await restart(left)
    positions.add(await resumesAt())
    await expectWholeCopyOf(sender)
  }
  expect([...positions]).toEqual([0, 3, 6])
})

test('an entry drops the saved part, and a power cut meanwhile leaves no point without its events', async () => {
  await receiveUpTo(4)
  await receiver.machine.close()
  await restart(receiver.store)
  const { store } = receiver
  const before = store.batches
  await receiver.apply(sender.log[0]!)

  for await (const left of store.cutAfterEach(before)) {
    await restart(left)
    await expectWholeCopyOf(sender)
  }
})

test('a low disk drops the saved part only before its transfer has resumed', async () => {
  const eventKeys = async () =>
    (await contentsOf(receiver.store)).filter((one) => /^[detn]/.test(one))
  await receiveUpTo(4)
  await receiver.machine.close()
  await restart(receiver.store)
  await resumesAt()
  await receiver.machine.dropSavedInstall()
  expect(await eventKeys()).not.toEqual([])

  await restart(receiver.store)
  await receiver.machine.dropSavedInstall()
  expect(await eventKeys()).toEqual([])
  expect(await resumesAt()).toBe(0)
})

test.each([true, false])(
  'a rebuild resumes only in a store that was emptied: %s',
  async (isEmptied) => {
    if (isEmptied) await receiver.machine.empty()
    await receiveUpTo(4)
    await receiver.machine.close()
    const machine = await DedupStateMachine.open(receiver.store, receiver.store.makeDurable)

    expect(await machine.resumeRebuild()).toBe(isEmptied)
    if (isEmptied) expect(await machine.beginInstall(sender.machine.offer())).toBe(4)
  },
)

test('another sender continues behind deleted events', async () => {
  await expireIds()
  await receiveUpTo(6)

  expect(await resumesAt(other.machine.offer())).toBe(6)
  await expectWholeCopyOf(other)
})

test('the transfer starts over if the next sender lacks the tombstone that counts deleted events', async () => {
  await expireIds()
  await receiveUpTo(3)

  await expectWholeCopyOf(other)
})

test('an offer that does not know why content is missing continues nothing', async () => {
  const older = other.machine.offer()
  await expireIds()
  await receiveUpTo(6)

  expect(await resumesAt(older)).toBe(0)
})

test('an offer is outdated when a peer that has purged more has filled its store again', async () => {
  const older = other.machine.offer()
  await expireIds()
  await other.machine.empty()
  await other.installFrom(sender)

  expect((await other.machine.readChunk(older, 0, 1_000)).data).toHaveLength(0)
})

test('a gap that overtakes the transfer costs only the events of its block', async () => {
  const block = 65_536
  const filler = Array.from({ length: block }, (_, id) => ({ ...event('c', id), payload: {} }))
  await sender.publish(filler, ...[1, 2, 3].map((id) => [event('d', id)]))
  await sender.forgetIds('c', block + 8)
  await sender.purge()
  await receiveUpTo(block + 9)
  await sender.forgetIds('d', block + 11)
  await sender.purge()

  const offer = sender.machine.offer()
  const { data } = await sender.machine.readChunk(offer, await resumesAt(offer), 1)
  expect(await receiver.machine.installChunk(data)).toBe(block + 9)
  expect(await resumesAt(offer)).toBe(block + 8)
  expect(await receiver.installFrom(sender)).toBe(true)
  expect(await receiver.machine.maintenance.scrub()).toBe(true)
})
