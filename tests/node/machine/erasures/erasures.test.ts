// Erasures take no memory once they are purged, and survive restarts, snapshots and power cuts.

import { expect, test } from 'vitest'
import { ErasureIndex } from '../../../../node/machine/erasures/erasure-index.ts'
import { Scope } from '../../../../node/machine/erasures/scope.ts'
import { entryKey } from '../../../../node/machine/formats/keys.ts'
import fc from '../../../properties.ts'
import { ForgettingNode } from '../events/forgetting-node.ts'
import { JournalStore } from '../events/journal-store.ts'

const PEOPLE = 40
const person = (number: number, id: string) => ({
  topic: `people.${number}.mail`,
  event_id: id,
  payload: { text: `SECRET-${number}-${id}` },
})
const numbers = Array.from({ length: PEOPLE }, (_, number) => number)

/** Each person has two events. Of all but the last person, one way or another erases both. */
async function erasedNode(): Promise<ForgettingNode> {
  const node = await ForgettingNode.open(undefined, null, [], { purgeStepEvents: 64 })
  await node.publish(...['a', 'b'].map((id) => numbers.map((number) => person(number, id))))
  for (const number of numbers.slice(0, -1)) {
    const topic = `people.${number}.mail`
    const events = [1 + number, 1 + PEOPLE + number].map((at) => [at, 100, topic] as const)
    const names = [topic, `people.${number}.**`, `*.${number}.mail`]
    const erasure =
      number % 4 === 3 ? { events } : { topic: names[number % 4]!, from: 0, to: 2 * PEOPLE }
    await node.ask({ type: 'erase', erasure })
  }
  return node
}

async function expectOnlyLast(node: ForgettingNode, isPurged: boolean) {
  const { events } = await node.machine.page({ limit: 100, order: 'asc' })
  expect(
    Buffer.concat(events)
      .toString()
      .match(/SECRET-\d+/g),
  ).toEqual(['SECRET-39', 'SECRET-39'])
  while (!(await node.machine.maintenance.scrub()));
  if (!isPurged) return
  expect((await node.snapshot()).toString().match(/SECRET/g)).toHaveLength(2)
  expect([node.machine.cuts.isEmpty, node.machine.records.store.count]).toEqual([true, 1])
}

test('after the purge, one record is all that stays in memory, also after a restart', async () => {
  const node = await erasedNode()
  await expectOnlyLast(node, false)
  await expectOnlyLast(await ForgettingNode.open(node.store, await node.record(), node.log), false)

  await node.purge()

  await expectOnlyLast(node, true)
  await expectOnlyLast(await ForgettingNode.open(node.store, await node.record(), node.log), true)
})

test('a node that has the events already gets the erasures with a snapshot', async () => {
  const sender = await erasedNode()
  const receiver = await ForgettingNode.open()
  await receiver.apply(...sender.log.slice(0, 2))
  await sender.purge()

  expect(await receiver.installFrom(sender, 300)).toBe(true)

  await expectOnlyLast(receiver, false)
  await receiver.purge()
  await expectOnlyLast(receiver, true)
})

test('a read that began before the purge shows no erased event', async () => {
  const node = await erasedNode()
  const block = await node.machine.block(0, 1_000_000)

  await node.purge()

  expect(Array.from(block!.events(), ({ position }) => position)).toEqual([PEOPLE, 2 * PEOPLE])
})

test('a tombstone that no erasure explains is damage', async () => {
  const node = await erasedNode()
  await node.purge()
  await node.store.clear({ gte: Buffer.from('xt'), lte: Buffer.from('xu') })

  await expect(node.machine.maintenance.scrub()).rejects.toMatchObject({ code: 'rebuilding' })
})

test.each(['content', 'ids'])(
  '%s that a crash has left uncompacted are compacted after it',
  async (what) => {
    const node = await ForgettingNode.open()
    await node.publish([person(1, 'a')], [person(1, 'b')], [person(2, 'a')])
    if (what === 'ids') await node.forgetIds('people.1.mail', 2)
    else await node.ask({ type: 'erase', erasure: { topic: 'people.1.mail', from: 0, to: 2 } })
    const checkpoint = await node.record()
    while ((await node.snapshot()).includes('SECRET-1')) await node.machine.maintenance.purge()
    expect(node.store.compacted).toEqual([])

    const after = await ForgettingNode.open(
      await node.store.crashed(() => true),
      checkpoint,
      node.log,
    )
    await after.purge()

    expect(after.store.compacted).toContainEqual({ gte: entryKey(1), lte: entryKey(2) })
  },
)

const name = fc.constantFrom('a', 'b', 'n', 'a b')
const textOf = (level: fc.Arbitrary<string>, tail: readonly string[]) =>
  fc
    .tuple(
      fc.constantFrom('', '', '/'),
      fc.array(level, { minLength: 1, maxLength: 3 }),
      fc.constantFrom('.', '/'),
      fc.constantFrom(...tail),
    )
    .map(
      ([start, levels, separator, end]) => start + [...levels, end].filter(Boolean).join(separator),
    )
const patterns = fc.oneof(
  textOf(name, ['']),
  textOf(fc.oneof(name, fc.constant('*')), ['', '**', '>']),
  fc.constant('**'),
)

test('the index finds what a comparison with every erasure finds', async () =>
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(patterns, fc.integer({ min: 1, max: 99 }))),
      patterns,
      async (erased, text) => {
        const store = new JournalStore()
        const writer = new ErasureIndex(store)
        for (const [topic, to] of erased) {
          const batch = store.batch()
          await writer.add([{ topic, from: 0, to }], batch)
          await batch.write()
        }
        const index = new ErasureIndex(store)
        await index.load()
        const scope = new Scope(text)
        const highest = (how: 'covers' | 'overlaps') =>
          Math.max(
            0,
            ...erased.filter(([topic]) => new Scope(topic)[how](scope)).map(([, to]) => to),
          )

        expect(await index.upTo([scope])).toEqual([highest('covers')])
        expect(await index.touching(scope)).toBe(highest('overlaps'))
      },
    ),
    { numRuns: 300 },
  ))

test('a search that begins before a batch is written sees its erasures', async () => {
  const store = new JournalStore()
  const index = new ErasureIndex(store)

  await index.add([{ topic: 'people.1', from: 0, to: 7 }], store.batch())

  expect(await index.touching(new Scope('people.*'))).toBe(7)
})

test('a long search is remembered, and sees later erasures', async () => {
  const node = await ForgettingNode.open()
  await node.publish([person(0, 'a'), person(0, 'b')])
  const erase = (topic: string, to: number) =>
    node.ask({ type: 'erase', erasure: { topic, from: 0, to } })
  for (let number = 0; number < 70; number += 1) await erase(`people.${number}`, 1)
  const scope = new Scope('people.*')
  expect(await node.machine.touchedTo(scope)).toBe(1)

  await erase('people.x', 2)

  expect(await node.machine.touchedTo(scope)).toBe(2)
})

test.each(
  ['received', 'resumable', 'verified'].flatMap((phase) => [
    [phase, 'log'],
    [phase, 'snapshot'],
  ]),
)(
  'an empty node keeps no erasure of a %s snapshot for the %s of another cluster',
  async (phase, way) => {
    const former = await ForgettingNode.open()
    await former.publish([person(1, 'a')], [person(2, 'a')], [person(2, 'b')])
    // As after a restore, both clusters have the same events, so a transfer can resume.
    const other = await ForgettingNode.open()
    for (const entry of former.log) await other.apply(entry)
    await former.ask({ type: 'erase', erasure: { topic: 'people.2.mail', from: 0, to: 3 } })
    await other.ask({ type: 'erase', erasure: { topic: 'people.1.mail', from: 0, to: 3 } })
    const options = phase === 'resumable' ? { unsavedBytesMax: 1 } : {}
    const { machine, store } = await ForgettingNode.open(undefined, null, [], options)
    const offer = former.machine.offer()
    for (let at = await machine.beginInstall(offer); !machine.installComplete();)
      at = await machine.installChunk((await former.machine.readChunk(offer, at, 100)).data)
    if (phase === 'verified') await machine.verifyInstall()

    const joined = await ForgettingNode.open(store)
    if (way === 'snapshot') expect(await joined.installFrom(other)).toBe(true)
    else for (const entry of other.log) await joined.apply(entry)

    expect(await joined.machine.forgottenTo(new Scope('people.1.mail'))).toBe(3)
    expect(await joined.machine.forgottenTo(new Scope('people.2.mail'))).toBe(0)
  },
)
