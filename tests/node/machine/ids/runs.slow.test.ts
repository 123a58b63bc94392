// A node with runs of ids decides as one with a key for each id, whatever interrupts it.

import { expect, test, vi } from 'vitest'
import { FORMAT_MARK } from '../../../../node/leveldb/marks.ts'
import { firstOf } from '../../../../node/leveldb/sorted-store.ts'
import { CONTENT_RANGES, entryKey } from '../../../../node/machine/formats/keys.ts'
import { extentsOf } from '../../../../node/machine/ids/runs.ts'
import { isPack } from '../../../../node/machine/packs/pack.ts'
import fc from '../../../properties.ts'
import { ForgettingNode } from '../events/forgetting-node.ts'

const idOf = (suffix, hash = 'a') => `${hash.repeat(32)}-${suffix}`
const records = (from, count, more = {}) =>
  Array.from({ length: count }, (_, i) => ({ topic: 'logs', event_id: idOf(from + i), ...more }))
const idKeys = ({ store }) => firstOf(store, CONTENT_RANGES.dedup, 9_999)
const accepted = async (node, events) => (await node.publish(events))[0].accepted

async function opened(options = {}, format?) {
  const node = await ForgettingNode.open(undefined, null, [], options)
  await node.raise(format)
  return node
}

async function write({ store }, key, value) {
  const batch = store.batch()
  if (value === null) batch.del(key)
  else batch.put(key, value)
  await batch.write()
}

async function restarted(node, options = {}) {
  return ForgettingNode.open(node.store, await node.record(), node.log, options)
}

test('a request takes one key for each thousand records, and a large part is packed at once', async () => {
  const node = await opened()

  await node.publish(records(0, 900), records(900, 300))

  expect(await idKeys(node)).toHaveLength(2)
  expect((await node.store.getMany([entryKey(1), entryKey(901)])).map(isPack)).toEqual([
    true,
    false,
  ])
  expect(await accepted(await restarted(node), records(0, 1_201))).toBe(1)
})

test('while a rollback is possible, each id has its key, and these still count afterwards', async () => {
  const node = await opened({ filterSavedAfter: 1 }, 6)
  await node.publish(records(0, 10))
  expect(await node.machine.maintenance.saveFilter()).toBe(false)
  expect(await node.store.getMany([FORMAT_MARK])).toEqual([undefined])
  expect(await firstOf(node.store, CONTENT_RANGES.filter, 1)).toEqual([])

  await node.raise()

  expect(await accepted(node, records(0, 20))).toBe(10)
  expect(await idKeys(node)).toHaveLength(11)
  expect([...(await node.store.getMany([FORMAT_MARK]))[0]]).toEqual([5])
})

test('expired ids take their run along', async () => {
  const node = await opened()
  await node.publish(records(0, 10), records(10, 10), [{ topic: 'logs', event_id: 'last' }])

  await node.forgetIds('logs', 21)
  await node.purge()

  expect(await idKeys(node)).toHaveLength(1)
})

test.each([
  ['is missing', async () => [entryKey(1), null]],
  ['is another one', async (node) => [(await idKeys(node))[0][0], extentsOf(new Map([[3, 1]]))]],
])('a member whose event %s is damage, and never new', async (_, damageOf) => {
  const before = await opened()
  await before.publish(records(0, 10), records(10, 10))
  const node = await restarted(before)

  await write(node, ...(await damageOf(node)))

  await expect(node.publish(records(3, 1))).rejects.toMatchObject({ name: 'StoreDamagedError' })
})

test('the log may overtake a complete snapshot in the middle of a run', async () => {
  const [sender, node] = [await opened(), await opened()]
  await sender.publish(records(0, 5), records(5, 5), records(10, 5))
  await node.apply(sender.log[1])
  const restore = vi.spyOn(node.machine, 'restore').mockResolvedValueOnce()
  await node.installFrom(sender, 30_000)

  await node.machine.apply([sender.log[2]])
  await node.machine.restore(restore.mock.calls[0][0])

  expect(await accepted(node, records(0, 15))).toBe(0)
})

test('a rescue gets past duplicates of a damaged group', async () => {
  const before = await opened()
  await before.publish(records(0, 10), records(10, 10))
  const node = await restarted(before, { isRescue: true })

  await write(node, entryKey(1), null)

  expect(await accepted(node, records(0, 25))).toBe(5)
})

test('the keys of runs that came in several parts are swept, too', async () => {
  const node = await opened({ sweptKeys: 1 })
  for (const first of [0, 5, 10, 1_000, 1_005, 1_010]) await node.publish(records(first, 5))

  await node.forgetIds('logs', 30)
  await node.purge()

  expect(await node.machine.maintenance.sweep()).toBe(true)
})

const SAVING = { filterSavedAfter: 1_000, runIdsMin: Number.POSITIVE_INFINITY }

async function withSavedFilter() {
  const node = await opened(SAVING)
  await node.publish(records(0, 5_000))
  await expect.poll(() => node.machine.maintenance.saveFilter()).toBe(true)
  // Both tables are written before these ids come, so only the journal has them.
  await node.machine.maintenance.saveFilter()
  await node.publish(records(5_000, 10))
  while (await node.machine.maintenance.saveFilter());
  await node.publish(records(5_010, 10))
  return node
}

test('after a restart, a saved filter knows all ids, and new ones are not looked up', async () => {
  const node = await restarted(await withSavedFilter(), SAVING)
  const reads = vi.spyOn(node.store, 'getMany')

  await node.publish(records(6_000, 100))

  expect(reads.mock.calls.flat(2).length).toBeLessThan(5)
  expect(await accepted(node, records(0, 5_020))).toBe(0)
})

test.each([false, true])(
  'a later save writes only the table with new keys (after a restart: %s)',
  async (restarts) => {
    const first = await withSavedFilter()
    const node = restarts ? await restarted(first, SAVING) : first
    const batch = node.store.batch.bind(node.store)
    const written = []
    vi.spyOn(node.store, 'batch').mockImplementation(() => {
      const one = batch()
      const put = one.put.bind(one)
      one.put = (key, value) => {
        if (Buffer.from(key).toString('latin1', 0, 2) === 'F\x01') written.push(key[2])
        put(key, value)
      }
      return one
    })

    await node.publish(records(6_000, 1_000))
    while (await node.machine.maintenance.saveFilter());

    expect(written).toEqual([1])
    const again = await restarted(node, SAVING)
    expect(await accepted(again, [...records(0, 5_020), ...records(6_000, 1_000)])).toBe(0)
  },
)

test('a log that overtakes a snapshot, and loses a write, takes no id out of the journal', async () => {
  const [sender, node] = [await withSavedFilter(), await withSavedFilter()]
  await sender.publish(records(7_000, 5), records(7_005, 5))
  const restore = vi.spyOn(node.machine, 'restore').mockResolvedValueOnce()
  await sender.raise()
  await node.installFrom(sender, 30_000)
  const log = [...node.log]
  for (const entry of sender.log.slice(-3, -1)) await node.apply(entry)

  let writes = 0
  const store = await node.store.crashed(() => ++writes > 1)
  const again = await ForgettingNode.open(store, restore.mock.calls[0][0], log, SAVING)

  expect([writes, await accepted(again, records(7_000, 10))]).toEqual([2, 0])
})

test('the ids of a snapshot count once in the filter after a restart', async () => {
  const [sender, node] = [await withSavedFilter(), await withSavedFilter()]
  await sender.publish(records(7_000, 1_000))
  const save = async () => {
    while (await node.machine.maintenance.saveFilter());
  }
  const verify = node.machine.verifyInstall.bind(node.machine)
  node.machine.verifyInstall = () => save().then(verify)
  await node.installFrom(sender)
  await save()

  expect((await restarted(node, SAVING)).machine.idFilterFill).toBe(node.machine.idFilterFill)
})

test('a saved filter that lacks a part is not used, and the scrubber finds a lost journal', async () => {
  const node = await withSavedFilter()
  const keys = (await firstOf(node.store, CONTENT_RANGES.filter, 99)).map(([key]) => key)
  await write(node, keys.at(-2), null)
  const { maintenance } = (await restarted(node, SAVING)).machine
  const scrub = async () => {
    while (!(await maintenance.scrub()));
  }
  await expect(scrub()).rejects.toMatchObject({ code: 'rebuilding' })

  await write(node, keys[1], null)

  expect(await accepted(await restarted(node, SAVING), records(0, 5_020))).toBe(0)
})

const anyTopic = fc.constantFrom('logs.a', 'logs.b')
const anyPart = fc
  .tuple(
    anyTopic,
    fc.constantFrom(0, 60, 995),
    fc.nat(8),
    fc.nat(8),
    fc.constantFrom('', '', '0'),
    fc.nat(1),
    fc.constantFrom('', '', '-0000000a', '-f000000a'),
  )
  .map(([topic, base, from, more, zero, variant, check]) =>
    Array.from({ length: 1 + more }, (_, i) => ({
      ...{ topic, event_id: idOf(`${zero}${base + from + i}${check}`) },
      payload: { variant },
    })),
  )
const anyStep = fc.oneof(
  { weight: 4, arbitrary: fc.array(anyPart, { minLength: 1, maxLength: 3 }) },
  { weight: 5, arbitrary: fc.constantFrom('expire', 'erase', 'purge', 'save', 'power', 'copy') },
)
const SMALL = { runIdsMin: 2, packedAtOnceBytes: 300, filterSavedAfter: 1, sweptKeys: 1 }

test('outcomes and lookups equal those of a node with a key for each id', async () => {
  const histories = [fc.array(anyStep, { minLength: 10, maxLength: 40 }), fc.iterator(fc.boolean())]
  await fc.assert(
    fc.property(...histories, async (steps, coins) => {
      const plain = await opened({ runIdsMin: Number.POSITIVE_INFINITY })
      let node = await opened(SMALL)
      let checkpoint = await node.record()
      for (const step of steps) {
        const to = plain.machine.stats().lastPosition
        if (step === 'expire' && to > 0) await plain.forgetIds('logs.a', to)
        if (step === 'erase' && to > 0)
          await plain.ask({ type: 'erase', erasure: { topic: 'logs.b', from: 0, to } })
        if (step === 'save') await node.machine.maintenance.saveFilter()
        if (step === 'purge') await node.purge()
        if (step === 'copy') {
          const sender = node
          node = await ForgettingNode.open(undefined, null, [], SMALL)
          expect(await node.installFrom(sender, 500)).toBe(true)
        }
        if (step === 'purge' || step === 'copy') checkpoint = await node.record()
        if (step === 'power') {
          const store = await node.store.crashed(() => coins.next().value)
          node = await ForgettingNode.open(
            store,
            checkpoint,
            node.log.slice(0, checkpoint.index),
            SMALL,
          )
        }
        await node.apply(...plain.log.slice(node.log.length))
        if (typeof step === 'string') continue
        const events = step.flat()
        expect(await node.machine.positionsOf(events, true)).toEqual(
          await plain.machine.positionsOf(events),
        )
        expect(await node.publish(events)).toEqual(await plain.publish(events))
        await node.machine.maintenance.saveFilter()
      }
      while (!(await node.machine.maintenance.scrub()));
      expect(node.machine.stats()).toEqual(plain.machine.stats())
    }),
    { numRuns: 25 },
  )
})
