// Packing changes the size of a store and nothing else, whatever interrupts it.

import { hash } from 'node:crypto'
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { CheckedStore } from '../../../../node/leveldb/checked-store.ts'
import { FORMAT_MARK } from '../../../../node/leveldb/marks.ts'
import { openLevel } from '../../../../node/leveldb/open-level.ts'
import { firstOf } from '../../../../node/leveldb/sorted-store.ts'
import { CONTENT_RANGES, entryKey, PACKED_KEY } from '../../../../node/machine/formats/keys.ts'
import { isPacked } from '../../../../node/machine/packs/pack.ts'
import { Packs } from '../../../../node/machine/packs/packs.ts'
import { ZSTD_IN_PLACE, ZSTD_IN_THREADS } from '../../../../node/machine/packs/zstd.ts'
import { filesWith, unpacking } from '../../../unpacked.ts'
import { ForgettingNode } from '../events/forgetting-node.ts'
import { JournalStore } from '../events/journal-store.ts'

const OPTIONS = { blockPositions: 10, packedAtOnceBytes: Number.POSITIVE_INFINITY }
/** Two groups are enough. */
const AT_ONCE = { ...OPTIONS, packedAtOnceBytes: 8_000 }
const SECRET_AT = 57
const line = (number) => `GET /orders/${number} was answered in time `.repeat(20)
const eventOf = (number, textOf = line) => ({
  topic: number === SECRET_AT ? 'people' : 'logs',
  event_id: `${number}`,
  payload: { text: number === SECRET_AT ? 'TOP-SECRET' : textOf(number) },
})
/** Groups of seven events. */
const groups = (from, to, textOf = line) =>
  Array.from({ length: to - from }, (_, group) =>
    Array.from({ length: 7 }, (_, i) => eventOf(1 + 7 * (from + group) + i, textOf)),
  )
const ERASE = { type: 'erase', erasure: { topic: 'people', from: 0, to: SECRET_AT } } as const

async function filled(store = new JournalStore(), options = {}, events = groups(0, 15)) {
  const node = await ForgettingNode.open(store, null, [], { ...OPTIONS, ...options })
  await node.raise()
  await node.publish(...events)
  return node
}

async function pack(node: ForgettingNode) {
  while (await node.machine.maintenance.pack());
  return node
}

const packedGroups = async ({ store }) =>
  (await firstOf(store, CONTENT_RANGES.entry, 1_000)).filter(([, value]) => isPacked(value)).length

async function shownBy(node: ForgettingNode) {
  const { machine } = node
  while (!(await machine.maintenance.scrub()));
  const queries = [{}, { order: 'desc' }, { topic: 'logs' }, { topic: 'logs', eventId: '33' }]
  const pages = queries.map((query) => machine.page({ limit: 999, order: 'asc', ...query }))
  const texts = (await Promise.all(pages)).map(({ events }) => events.join())
  return [machine.stats(), texts, hash('sha256', await node.snapshot())]
}

async function onDisk(events?, options = OPTIONS) {
  const directory = mkdtempSync(path.join(tmpdir(), 'sekali-packs-'))
  const { store, ...database } = await openLevel(directory)
  onTestFinished(() => store.close().then(() => rmSync(directory, { recursive: true })))
  const threaded = { ...options, zstd: ZSTD_IN_THREADS }
  const node = await filled(Object.assign(store, database), threaded, events)
  await database.compact({})
  const files = () => readdirSync(directory).map((name) => path.join(directory, name))
  const data = () => files().filter((file) => /\.(ldb|log)$/.test(file))
  return {
    node,
    directory,
    bytes: () => data().reduce((sum, file) => sum + statSync(file).size, 0),
  }
}

test.each([
  [200, false],
  [5, true],
])('one plain group beside %i packed ones is worth a compaction: %s', async (count, compacts) => {
  const compact = vi.fn()
  const random = (number) => hash('sha512', `${number}`).repeat(6)
  const node = await filled(new JournalStore(), { ...AT_ONCE, compact }, groups(0, 1, random))
  await node.machine.stored()
  await node.publish(...groups(1, 1 + count, random))
  await node.machine.stored()
  while (await node.machine.maintenance.pack({ compactsNow: false }));

  await pack(node)

  expect(compact.mock.calls.length > 0).toBe(compacts)
  expect(await packedGroups(node)).toBe(1 + count)
})

test('reads, digests and snapshots are the same after packing, and the room comes back', async () => {
  const { node, bytes } = await onDisk()
  const [before, bytesBefore] = [await shownBy(node), bytes()]

  await pack(node)
  await node.record()

  expect(await shownBy(node)).toEqual(before)
  expect(await packedGroups(node)).toBe(13)
  expect(bytes()).toBeLessThan(bytesBefore / 2)
  const { logicalBytes, storedBytes, pendingBlocks } = node.machine.packing()
  expect([logicalBytes > 10 * storedBytes, pendingBlocks]).toEqual([true, 0])
  expect([...(await node.store.getMany([FORMAT_MARK]))[0]]).toEqual([5])
})

test('a restart of a packed store shows no backlog while it loads its indexes', async () => {
  const before = await pack(await filled())
  const node = await ForgettingNode.open(before.store, await before.record(), before.log, OPTIONS)
  const { maintenance } = node.machine

  do expect(maintenance.packBacklog() ?? 0).toBe(0)
  while (await maintenance.pack())
})

test('events of random bytes take no more room with packs and a text index', async () => {
  const random = (number) =>
    hash('shake256', `${number}`, { outputLength: 3_000, outputEncoding: 'base64' })
  const { node, bytes } = await onDisk(groups(0, 15, random))
  const before = bytes()

  await pack(node)

  expect(bytes()).toBeLessThan(before)
})

test('nothing is packed or indexed while a rollback is possible', async () => {
  const node = await ForgettingNode.open(undefined, null, [], AT_ONCE)
  await node.raise(4)
  await node.publish(...groups(0, 15))
  const other = await ForgettingNode.open(undefined, null, [], OPTIONS)
  await other.installFrom(node, 20_000)

  expect(await node.machine.maintenance.pack()).toBe(false)
  expect([await packedGroups(node), await packedGroups(other)]).toEqual([0, 0])
})

test.each(['erased', 'expired'])(
  'an event that is %s stays in its pack until the purge, and is in no file afterwards',
  async (how) => {
    const { node, directory } = await onDisk()
    await pack(node)
    const isOnDisk = () => filesWith(directory, 'TOP-SECRET').length > 0
    await (how === 'erased' ? node.ask(ERASE) : node.forgetIds('people', SECRET_AT))
    await node.store.compact({})
    expect(isOnDisk()).toBe(true)

    await node.purge()
    await pack(node)

    expect(isOnDisk()).toBe(false)
    expect(await packedGroups(node)).toBe(13)
  },
)

test('a power cut after any write of packing or of its purge loses nothing', async () => {
  const node = await filled(undefined, {}, groups(0, 9))
  await node.ask(ERASE)
  // The purge makes its plan now, so that this checkpoint is enough for it.
  await node.machine.maintenance.purge()
  const checkpoint = await node.record()
  await node.publish(...groups(9, 15))
  const from = node.store.batches
  await pack(node)
  while ((await node.machine.maintenance.purge()) === 'more');
  await pack(node)
  const due = await shownBy(node)

  let cuts = 0
  for await (const store of node.store.cutAfterEach(from)) {
    const { index } = checkpoint
    const again = await ForgettingNode.open(store, checkpoint, node.log.slice(0, index), OPTIONS)
    await again.apply(...node.log.slice(index))
    await (await pack(again)).purge()
    expect(await shownBy(again)).toEqual(due)
    expect((await pack(again)).machine.packing()).toEqual(node.machine.packing())
    cuts += 1
  }
  expect(cuts).toBeGreaterThan(10)
})

test('the groups of a large write are packed before it, and a small write waits for the job', async () => {
  const node = await filled(undefined, AT_ONCE, groups(0, 14))
  await node.publish(...groups(14, 15))
  const plain = await filled(undefined, {}, groups(0, 14))
  await plain.publish(...groups(14, 15))

  expect([await packedGroups(node), await packedGroups(plain)]).toEqual([14, 0])
  expect(await shownBy(node)).toEqual(await shownBy(plain))
})

test('a write whose packing fails stores its groups plain', async () => {
  const zstd = { ...ZSTD_IN_PLACE, decompress: async () => null }
  const node = await filled(undefined, { ...AT_ONCE, zstd })

  expect(await packedGroups(node)).toBe(0)
  expect(await shownBy(node)).toEqual(await shownBy(await filled()))
})

test('an erased event that was packed before its write is in no file after the purge', async () => {
  const { node, directory } = await onDisk(undefined, AT_ONCE)
  const isOnDisk = () => filesWith(directory, 'TOP-SECRET').length > 0
  await pack(node)
  await node.ask(ERASE)
  expect(isOnDisk()).toBe(true)

  await node.purge()

  expect(isOnDisk()).toBe(false)
})

test('power cuts lose nothing if the replay packs the groups with other neighbours', async () => {
  const node = await filled(undefined, AT_ONCE, groups(0, 3))
  const checkpoint = await node.record()
  const from = node.store.batches
  for (let first = 3; first < 15; first += 3) await node.publish(...groups(first, first + 3))
  await pack(node)
  const due = await shownBy(node)
  const { index } = checkpoint
  const replayed = async (store, entries) => {
    const again = await ForgettingNode.open(store, checkpoint, node.log.slice(0, index), AT_ONCE)
    while (again.log.length < node.log.length)
      await again.apply(...node.log.slice(again.log.length, again.log.length + entries))
    return pack(again)
  }

  let cuts = 0
  for await (const store of node.store.cutAfterEach(from)) {
    const again = await replayed(store, 2)
    const last = await replayed(await again.store.crashed((batch) => batch % 2 === cuts % 2), 5)
    expect([await shownBy(again), await shownBy(last)]).toEqual([due, due])
    cuts += 1
  }
  expect(cuts).toBeGreaterThan(10)
})

test('a snapshot is packed as it arrives, and one that is broken off leaves nothing', async () => {
  const sender = await filled()
  const node = await ForgettingNode.open(undefined, null, [], OPTIONS)
  const offer = sender.machine.offer()
  await node.machine.beginInstall(offer)
  await node.machine.installChunk((await sender.machine.readChunk(offer, 0, 30_000)).data)
  expect(await packedGroups(node)).toBeGreaterThan(1)

  const again = await ForgettingNode.open(node.store, null, [], OPTIONS)
  const { filter: _mayHaveMore, ...ranges } = CONTENT_RANGES
  for (const range of Object.values(ranges)) expect(await firstOf(node.store, range, 1)).toEqual([])
  await again.installFrom(sender, 30_000)

  expect(await packedGroups(again)).toBe(15)
  expect(await shownBy(again)).toEqual(await shownBy(sender))
})

test('the log may overtake a complete snapshot, whose packs then leave no second copy', async () => {
  const sender = await filled()
  const node = await ForgettingNode.open(undefined, null, [], OPTIONS)
  vi.spyOn(node.machine, 'restore').mockResolvedValue()
  await node.installFrom(sender, 30_000)

  await node.apply(...sender.log.slice(0, 3))
  expect(await packedGroups(node)).toBe(10)
  await node.apply(...sender.log.slice(3))

  expect(await packedGroups(node)).toBe(0)
  expect(await shownBy(node)).toEqual(await shownBy(sender))
})

test('a reader with an old pointer gets the group from the pack that the purge has written', async () => {
  const node = await pack(await filled())
  const iterator = unpacking(node.store).iterator({ gte: entryKey(64), lte: entryKey(64) })
  const [before] = await unpacking(node.store).getMany([entryKey(64)])

  await node.forgetIds('logs', 21)
  await node.purge()

  expect(Buffer.compare((await iterator.next())[1], before)).toBe(0)
})

test('a pack that does not unpack to its events replaces nothing, and is no damage', async () => {
  const compress = (content) => ZSTD_IN_PLACE.compress(Buffer.from(content).fill('x', 200, 201))
  const onDamage = vi.fn()
  const node = await filled(undefined, { zstd: { ...ZSTD_IN_PLACE, compress }, onDamage })

  await expect(pack(node)).rejects.toThrow('does not unpack to its events')

  expect([await packedGroups(node), onDamage.mock.calls]).toEqual([0, []])
})

test.each(['missing', 'cut'])('a pack that is %s is damage, and not a gap', async (how) => {
  const onDamage = vi.fn()
  const node = await pack(await filled(undefined, { onDamage }))
  const [stored] = await node.store.getMany([entryKey(1)])
  const batch = node.store.batch()
  if (how === 'missing') batch.del(entryKey(1))
  else batch.put(entryKey(1), stored.subarray(0, -9))
  await batch.write()

  await expect(node.machine.at([33])).rejects.toMatchObject({ code: 'rebuilding' })

  expect(onDamage).toHaveBeenCalledOnce()
})

test('topics whose earlier events are all in different packs expire in several writes, also across a power cut', async () => {
  const topics = Array.from({ length: 140 }, (_, number) => `users.${number}`)
  const ballast = (id) => ({ topic: 'logs', event_id: id, payload: { text: 'x'.repeat(70_000) } })
  const events = (event_id) => topics.map((topic) => ({ topic, event_id }))
  let node = await filled(
    undefined,
    {},
    events('old').map((event) => [event, ballast(event.topic)]),
  )
  await node.forgetIds('users.*', 280)
  await node.purge()
  await node.publish(events('new'))
  await pack(node)
  const { digest } = node.machine.stats()
  const writes = vi.spyOn(Packs.prototype, 'replacing')
  onTestFinished(() => writes.mockRestore())

  await node.forgetIds('users.*', 420)
  const checkpoint = await node.record()
  while (writes.mock.calls.length === 0) await node.machine.maintenance.purge()
  node = await ForgettingNode.open(
    await node.store.crashed(() => false),
    checkpoint,
    node.log,
    OPTIONS,
  )
  await node.purge()

  expect(writes.mock.calls.map(([changed]) => changed.size)).toEqual([121, 21])
  expect(await firstOf(node.store, CONTENT_RANGES.dedup, 999)).toHaveLength(280)
  const other = await ForgettingNode.open(undefined, null, [], OPTIONS)
  expect(await other.installFrom(node, 1_000_000)).toBe(true)
  expect([
    other.machine.stats().digest,
    (await other.machine.countsUpTo([['users.139', 420]]))[0].events,
  ]).toEqual([digest, 2])
})

test('a start that finds the progress of packing damaged counts the packs again', async () => {
  const raw = new JournalStore()
  const { makeDurable } = raw
  const store = Object.assign(await CheckedStore.open({ store: raw, makeDurable }), { makeDurable })
  const node = await pack(await filled(store))
  const checkpoint = await node.record()
  const batch = raw.batch()
  batch.put(PACKED_KEY, Buffer.from('damaged'))
  await batch.write()

  const again = await pack(await ForgettingNode.open(store, checkpoint, node.log, OPTIONS))

  expect(again.machine.packing()).toEqual(node.machine.packing())
})

test('requests get turns while columns are built, but not more often than the clock asks', async () => {
  const turnsIf = async (msPerLook) => {
    const nextTurn = vi.fn(async () => {})
    let nowMs = 0
    const monotonicMs = () => {
      nowMs += msPerLook
      return nowMs
    }
    const events = groups(0, 2, () => 'x'.repeat(20_000))
    const { machine } = await filled(undefined, { nextTurn, monotonicMs }, events)
    nextTurn.mockClear()
    while (await machine.maintenance.pack());
    expect(machine.summaries()).toEqual({ built: 1, pending: 0 })
    return nextTurn.mock.calls.length
  }

  expect([await turnsIf(0), await turnsIf(5)]).toEqual([1, 10])
})

test('a stop does not wait for the index of a block of large events', async () => {
  const nextTurn = vi.fn(async () => {})
  const { machine } = await filled(
    undefined,
    { nextTurn },
    groups(0, 2, () => 'x'.repeat(300_000)),
  )
  nextTurn.mockImplementationOnce(async () => void machine.close())

  await expect(pack({ machine })).rejects.toMatchObject({ code: 'stopping' })
})
