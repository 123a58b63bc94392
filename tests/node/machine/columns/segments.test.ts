// Summaries spare reads, leave nothing of forgotten values, and may be missing or damaged.

import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { CheckedStore } from '../../../../node/leveldb/checked-store.ts'
import { openLevel } from '../../../../node/leveldb/open-level.ts'
import { firstOf } from '../../../../node/leveldb/sorted-store.ts'
import { SUMMARY_KEYS } from '../../../../node/machine/columns/blocks.ts'
import { EventGroups } from '../../../../node/machine/formats/event-groups.ts'
import { ForgettingNode } from '../events/forgetting-node.ts'
import { JournalStore } from '../events/journal-store.ts'

const { of: summaryKey, range: summaryKeys } = SUMMARY_KEYS
const OPTIONS = { blockPositions: 10 }
const RARE = 57
const event = (number: number) => ({
  topic: number === RARE ? 'logs.billing.error' : `logs.web${number % 3}.info`,
  event_id: `${number}`,
  source: number === RARE ? 'rare' : 'web',
  timestamp: new Date(1_000 * number).toISOString(),
  payload: {
    user: { card: 4_000 + number },
    ...(number === RARE && { level: 'error', note: 'Échec de 0B7E2-91C04D5FA' }),
  },
})
const numbers = (from: number, count: number) => Array.from({ length: count }, (_, i) => from + i)
const summarize = async ({ machine }: ForgettingNode) => {
  while (await machine.maintenance.summarize());
}
const stored = (store) => firstOf(store, summaryKeys(0), 1_000)

/** Positions 1 to 105, in groups of seven. */
async function filled(store = new JournalStore(), options = {}) {
  const node = await ForgettingNode.open(store, null, [], { ...OPTIONS, ...options })
  await node.raise()
  await node.publish(...numbers(0, 15).map((group) => numbers(1 + 7 * group, 7).map(event)))
  await summarize(node)
  return node
}

async function find({ machine }: ForgettingNode, filters) {
  const reads = vi.spyOn(EventGroups.prototype, 'all')
  const { events } = await machine.page({ ...filters, limit: 100, order: 'asc' })
  const read = reads.mock.calls.map(([{ from, to }]) => `${from}-${to}`)
  reads.mockRestore()
  return { found: events.map((json) => JSON.parse(String(json)).position), read }
}

const ONE_BLOCK = { found: [RARE], read: ['51-60', '101-105'] }
const BY_CARD = { where: [`user.card:${4_000 + RARE}`] }

test.each([
  { topic: 'logs.*.error' },
  { source: 'rare' },
  { sinceMs: 57_000, untilMs: 57_001 },
  BY_CARD,
])('%j reads one block, and the unfinished one', async (filters) => {
  expect(await find(await filled(), filters)).toEqual(ONE_BLOCK)
})

test.each([
  ['4057', '51-60'],
  ['b7e2-91c04d5f', '51-60'],
  ['ÉCHEC de', '57-60'],
])('the text %s reads only the positions %s, once there is a text index', async (text, read) => {
  const node = await filled()
  while (await node.machine.maintenance.pack());

  expect(await find(node, { contains: [text] })).toEqual({ found: [RARE], read: [read, '101-105'] })
})

test('a rare level reads only the part of its block that has it', async () => {
  const query = { type: 'level', levels: ['error', 'fatal'] }

  expect(await find(await filled(), { query })).toEqual({
    found: [RARE],
    read: ['57-57', '101-105'],
  })
})

test('a restart loads the summaries up to its checkpoint, and builds the others again', async () => {
  const before = await filled()
  const checkpoint = await before.record()
  await before.publish(numbers(106, 20).map(event))
  await summarize(before)

  const node = await ForgettingNode.open(before.store, checkpoint, before.log.slice(0, -1), OPTIONS)
  while (await node.machine.maintenance.summarize({ mayWrite: false }));

  expect(await stored(node.store)).toHaveLength(10)
  expect(await find(node, BY_CARD)).toEqual(ONE_BLOCK)
  await node.apply(before.log.at(-1)!)
  expect(await node.machine.maintenance.summarize({ mayWrite: false })).toBe(false)
  await summarize(node)
  expect(node.machine.summaries()).toEqual({ built: 12, pending: 0 })
})

test('none is written while an older release could open the store and purge past them', async () => {
  const node = await ForgettingNode.open(undefined, null, [], OPTIONS)
  await node.publish(numbers(1, 30).map(event))

  await summarize(node)
  expect(await stored(node.store)).toEqual([])

  await node.raise()
  await summarize(node)
  expect(await stored(node.store)).toHaveLength(3)
})

test('blocks of deleted events keep no summary', async () => {
  const node = await filled()
  await node.forgetIds('logs.**', 98)
  await node.purge()
  await summarize(node)

  // The last event of each topic stays as a tombstone: 57, and 96 to 98.
  expect(node.machine.summaries().built).toBeLessThanOrEqual(4)
  expect(await stored(node.store)).toHaveLength(node.machine.summaries().built)
})

test.each(['summarize', 'pack'] as const)(
  'a step of %s builds erased blocks again, although it finds a new one, too',
  async (step) => {
    const node = await filled()
    const { maintenance } = node.machine
    const pending = () =>
      step === 'pack' ? maintenance.packing().pendingBlocks : maintenance.summaries().pending
    while (await maintenance.pack());
    await node.ask(
      { type: 'erase', erasure: { topic: 'logs.web0.info', from: 0, to: 12 } },
      { type: 'erase', erasure: { topic: 'logs.billing.error', from: 0, to: RARE } },
    )
    await node.purge()
    await node.publish(numbers(106, 10).map(event))
    expect(pending()).toBe(5)

    await maintenance[step]()

    expect(pending()).toBe(0)
  },
)

test.each(['a search', 'a start'])(
  'a damaged summary that %s meets is built again',
  async (who) => {
    const raw = new JournalStore()
    const checked = await CheckedStore.open({ store: raw, makeDurable: raw.makeDurable })
    const store = Object.assign(checked, { makeDurable: raw.makeDurable }) as never
    let node = await filled(store)
    const [before, checkpoint] = [await stored(store), await node.record()]
    const batch = raw.batch()
    batch.put(summaryKey(5), Buffer.alloc(60, 1))
    await batch.write()

    if (who === 'a start') node = await ForgettingNode.open(store, checkpoint, node.log, OPTIONS)
    expect((await find(node, BY_CARD)).found).toEqual([RARE])
    await summarize(node)

    expect(await stored(store)).toEqual(before)
    expect(await find(node, BY_CARD)).toEqual(ONE_BLOCK)
  },
)

test.each(['erased', 'expired', 'sent again as a tombstone'])(
  'no file of LevelDB has the summary of an event that was %s',
  async (how) => {
    const directory = mkdtempSync(path.join(tmpdir(), 'sekali-summaries-'))
    const { store, ...database } = await openLevel(directory)
    onTestFinished(() => store.close().then(() => rmSync(directory, { recursive: true })))
    let node = await filled(Object.assign(store, database) as never)
    const [summary] = await store.getMany([summaryKey(5)])
    const isOnDisk = () =>
      readdirSync(directory).some((file) =>
        readFileSync(path.join(directory, file)).includes(summary!),
      )
    await database.compact({})
    expect(isOnDisk()).toBe(true)

    const forgets = how === 'sent again as a tombstone' ? await filled() : node
    if (how === 'expired') await forgets.forgetIds('logs.billing.error', RARE)
    else
      await forgets.ask({
        type: 'erase',
        erasure: { topic: 'logs.billing.error', from: 0, to: RARE },
      })
    await forgets.purge()
    if (forgets !== node) {
      node = await ForgettingNode.open(node.store, null, [], OPTIONS)
      expect(await node.installFrom(forgets, 10_000)).toBe(true)
    }
    await summarize(node)

    expect(isOnDisk()).toBe(false)
    expect(await find(node, BY_CARD)).toEqual({ found: [], read: ['101-105'] })
  },
)
