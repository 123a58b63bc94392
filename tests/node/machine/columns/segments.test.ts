// Segments spare reads, leave nothing of forgotten values, and may be missing or damaged.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { parseQuery } from '../../../../client/contract/query/query.mjs'
import { Counting } from '../../../../node/capabilities/events/search/counting.ts'
import { CheckedStore } from '../../../../node/leveldb/checked-store.ts'
import { openLevel } from '../../../../node/leveldb/open-level.ts'
import { Segments } from '../../../../node/machine/columns/segments.ts'
import { EventGroups } from '../../../../node/machine/formats/event-groups.ts'
import { filesWith } from '../../../unpacked.ts'
import { ForgettingNode } from '../events/forgetting-node.ts'
import { JournalStore } from '../events/journal-store.ts'
import { storedSegments, wrongSegments } from './wrong-segments.ts'

const OPTIONS = { blockPositions: 10, spanBlocks: 5 }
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
const index = async ({ machine }: ForgettingNode) => {
  while (await machine.maintenance.pack());
}
const stored = async (store) => [...(await storedSegments(store, OPTIONS)).keys()]
const ERASE = { type: 'erase', erasure: { topic: 'logs.billing.error', from: 0, to: RARE } }

/** Positions 1 to 105, in groups of seven. */
async function filled(store = new JournalStore(), options = {}) {
  const node = await ForgettingNode.open(store, null, [], { ...OPTIONS, ...options })
  await node.raise()
  await node.publish(...numbers(0, 15).map((group) => numbers(1 + 7 * group, 7).map(event)))
  await index(node)
  return node
}

async function find({ machine }: ForgettingNode, filters) {
  const reads = vi.spyOn(EventGroups.prototype, 'all')
  const { events } = await machine.page({ ...filters, limit: 100, order: 'asc' })
  const read = reads.mock.calls.map(([{ from, to }]) => `${from}-${to}`)
  reads.mockRestore()
  return { found: events.map((json) => JSON.parse(String(json)).position), read }
}

async function count({ machine }: ForgettingNode, filters = {}): Promise<number> {
  const counting = new Counting(machine, filters, { sinceMs: 0, stepMs: 1e9, intervals: 1 }, 1e9)
  while (!counting.isDone) await counting.step()
  return counting.result().groups.counts[0]
}

const ONE_EVENT = { found: [RARE], read: ['57-57', '101-105'] }
const BY_CARD = { where: [`user.card:${4_000 + RARE}`] }

test.each([
  { topic: 'logs.*.error' },
  { source: 'rare' },
  { sinceMs: 57_000, untilMs: 57_001 },
  { query: { type: 'level', levels: ['error', 'fatal'] } },
  { contains: ['4057'] },
  { contains: ['ÉCHEC de'] },
  BY_CARD,
])('%j reads its match, and the unfinished block', async (filters) => {
  expect(await find(await filled(), filters)).toEqual(ONE_EVENT)
})

test.each([
  ['57', [57]],
  ['evt_106', [106, 120]],
  ['evt_11*', numbers(110, 10)],
  ['EVT_106', []],
])('event_id:%s matches the id or the field, with or without a column', async (id, found) => {
  const node = await filled()
  const named = numbers(106, 50).map((number) => ({
    ...event(number),
    event_id: `evt_${number}`,
    ...(number === 120 && { payload: { event_id: 'evt_106' } }),
  }))
  await node.publish(named)
  await index(node)

  expect(await find(node, { query: parseQuery(`event_id:${id}`) })).toMatchObject({ found })
})

test('new blocks get small segments at once, which become one when their span is whole', async () => {
  const node = await filled()
  const publish = (from, length) =>
    node.publish(numbers(from, length).map(event)).then(() => index(node))

  await publish(106, 10)
  await publish(116, 10)
  expect(await stored(node.store)).toEqual(['1-50', '51-100', '101-110', '111-120'])
  await publish(126, 40)
  expect(await stored(node.store)).toEqual(['1-50', '51-100', '101-150', '151-160'])
})

test('a restart loads the segments up to its checkpoint, and builds the others again', async () => {
  const before = await filled()
  const checkpoint = await before.record()
  await before.publish(numbers(106, 20).map(event))
  await index(before)

  const node = await ForgettingNode.open(before.store, checkpoint, before.log.slice(0, -1), OPTIONS)
  while (await node.machine.maintenance.loadCatalog());

  expect(await stored(node.store)).toEqual(['1-50', '51-100'])
  expect(await find(node, BY_CARD)).toEqual(ONE_EVENT)
  await node.apply(before.log.at(-1)!)
  await index(node)
  expect(node.machine.summaries()).toEqual({ built: 12, pending: 0 })
})

test('the indexes of an older release stay while it could return, except for purged events', async () => {
  const node = await ForgettingNode.open(undefined, null, [], OPTIONS)
  await node.raise(5)
  await node.publish(...numbers(0, 7).map((group) => numbers(1 + 10 * group, 10).map(event)))
  const batch = node.store.batch()
  for (const letter of Buffer.from('sw'))
    for (const block of [0, 4, 5, 6])
      batch.put(Buffer.of(letter, 0, 0, 0, 0, 0, block), Buffer.of(3))
  await batch.write()

  await node.ask(ERASE)
  await node.purge()
  await index(node)
  expect(await stored(node.store)).toEqual(['1-10', '41-50', '61-70'])

  await node.raise()
  await index(node)
  expect(await stored(node.store)).toEqual(['1-50', '51-70'])
})

test('a search of another time does not scan the events whose columns a purge has taken', async () => {
  const node = await filled()
  await node.ask(ERASE)
  await node.purge()

  expect((await find(node, { sinceMs: 101_000 })).read).toEqual(['101-105'])
  expect((await find(node, { sinceMs: 100_000 })).read).toEqual(['51-100', '101-105'])
})

test('a moving rule rebuilds only the piece at its watermark, and the pieces are merged behind it', async () => {
  const node = await filled()
  const saves = vi.spyOn(Segments.prototype, 'save')
  onTestFinished(() => saves.mockRestore())
  const builtAfter = async (to: number) => {
    saves.mockClear()
    await node.forgetIds('logs.web0.info', to, 0)
    await node.purge()
    await index(node)
    return saves.mock.calls.map(([{ from, to }]) => `${from}-${to}`)
  }

  expect(await builtAfter(21)).toHaveLength(5)
  expect(await builtAfter(24)).toEqual(['21-30'])
  expect(await builtAfter(27)).toEqual(['21-30'])
  expect(await builtAfter(60)).toContain('1-50')
  expect([await count(node), await wrongSegments(node.store, OPTIONS)]).toEqual([86, []])
})

test('deleted events keep no segment', async () => {
  const node = await filled()
  await node.forgetIds('logs.**', 98)
  await node.purge()
  await index(node)

  // The last event of each topic stays as a tombstone.
  expect(await stored(node.store)).toEqual(['57-60', '92-100'])
  expect([await count(node), node.machine.summaries().pending]).toEqual([7, 0])
})

test('one step builds purged segments again beside new ones, and publishers do not wait for them', async () => {
  const node = await filled()
  const { maintenance } = node.machine
  await node.ask({ type: 'erase', erasure: { topic: 'logs.web0.info', from: 0, to: 12 } }, ERASE)
  await node.purge()
  await node.publish(numbers(106, 10).map(event))
  expect([maintenance.packing().pendingBlocks, maintenance.packBacklog()]).toEqual([11, 10])

  await maintenance.pack()

  expect(maintenance.packing().pendingBlocks).toBe(0)
})

test.each([1, 2, 3])(
  'a count is right if a purge and a rebuild come before its read %i',
  async (at) => {
    const node = await filled()
    await node.ask(ERASE)
    const { read } = Segments.prototype
    const reads = vi.spyOn(Segments.prototype, 'read').mockImplementation(async function (wanted) {
      if (reads.mock.calls.length === at) await node.purge().then(() => index(node))
      return read.call(this, wanted)
    })
    onTestFinished(() => reads.mockRestore())

    expect(await count(node, { contains: ['40', 'card'] })).toBe(98)
    expect(reads.mock.calls.length).toBeGreaterThan(at)
  },
)

test.each([
  ['a search', 'damaged head'],
  ['a start', 'damaged head'],
  ['a search', 'damaged part'],
  ['a search', 'missing part'],
])('%s that meets a %s has its segment built again', async (who, what) => {
  const raw = new JournalStore()
  const checked = await CheckedStore.open({ store: raw, makeDurable: raw.makeDurable })
  const store = Object.assign(checked, { makeDurable: raw.makeDurable }) as never
  let node = await filled(store)
  const [before, checkpoint] = [await storedSegments(store, OPTIONS), await node.record()]
  const { key } = before.get('51-100').at(what.endsWith('head') ? 0 : -2)
  const batch = raw.batch()
  if (what.startsWith('missing')) batch.del(key)
  else batch.put(key, Buffer.alloc(60, 1))
  await batch.write()

  if (who === 'a start') node = await ForgettingNode.open(store, checkpoint, node.log, OPTIONS)
  expect((await find(node, BY_CARD)).found).toEqual([RARE])
  await index(node)

  expect(await storedSegments(store, OPTIONS)).toEqual(before)
  expect(await find(node, BY_CARD)).toEqual(ONE_EVENT)
})

test.each(['erased', 'erased after a restart', 'expired', 'sent again as a tombstone'])(
  'an event that was %s is in no dictionary, head or filter of any file, but only after the purge',
  async (how) => {
    const directory = mkdtempSync(path.join(tmpdir(), 'sekali-segments-'))
    const { store, ...database } = await openLevel(directory)
    onTestFinished(() => store.close().then(() => rmSync(directory, { recursive: true })))
    let node = await filled(Object.assign(store, database) as never)
    const parts = (await storedSegments(store, OPTIONS))
      .get('51-100')
      .map(({ value }) => Buffer.from(value))
    const dictionary = parts.find((part) => part.includes('91C04D5FA'))
    const traces = [
      '91C04D5FA',
      ...[dictionary, parts[0], ...parts.slice(-3, -1)].map((part) => part.toString('latin1')),
    ]
    const onDisk = () => traces.filter((trace) => filesWith(directory, trace).length > 0)
    if (how.endsWith('restart'))
      node = await ForgettingNode.open(node.store, await node.record(), node.log, OPTIONS)
    const forgets = how.endsWith('tombstone') ? await filled() : node
    await (how === 'expired' ? forgets.forgetIds('logs.billing.error', RARE) : forgets.ask(ERASE))
    await database.compact({})
    expect([onDisk(), await count(forgets)]).toEqual([traces, 104])

    await forgets.purge()
    if (forgets !== node) {
      node = await ForgettingNode.open(node.store, null, [], OPTIONS)
      expect(await node.installFrom(forgets, 10_000)).toBe(true)
    }
    await index(node)

    expect([onDisk(), await count(node), await wrongSegments(store, OPTIONS)]).toEqual([
      [],
      104,
      [],
    ])
    expect(await find(node, BY_CARD)).toEqual({ found: [], read: ['101-105'] })
  },
)
