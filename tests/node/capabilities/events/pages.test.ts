// Pages that have to look at much do so a little at a time, and few of them at once.

import { expect, test } from 'vitest'
import { SearchLane } from '../../../../node/capabilities/events/search/lane.ts'
import { Pages } from '../../../../node/capabilities/events/search/pages.ts'
import { Memory } from '../../../../node/front/admission/memory.ts'
import { Turns } from '../../../../node/front/admission/turns.ts'
import type { EventReader, PageQuery } from '../../../../node/machine/queries/types.ts'
import { startNode } from '../../harness.ts'

const QUERY: PageQuery = { limit: 10, order: 'asc' }

function pagesOf(events: EventReader, monotonicMs = () => 0) {
  const lane = new SearchLane({ isBusy: false }, monotonicMs)
  const turns = new Turns(monotonicMs)
  return new Pages({ events, memory: new Memory(1), monotonicMs, turns, lane })
}

/** Each step takes 10 ms and finds nothing. The topic `quick` ends after one step. */
function endlessStore() {
  const seen = { nowMs: 0, steps: 0, running: 0 }
  const page = async ({ topic, after = 0, scanMax = 0 }: PageQuery) => {
    seen.running += 1
    await new Promise(setImmediate)
    seen.running -= 1
    seen.steps += 1
    seen.nowMs += 10
    return {
      events: [],
      next: topic === 'quick' ? null : after + scanMax,
      reached: after + scanMax,
    }
  }
  const reader = { page, stats: () => ({ lastPosition: 1e9 }) } as unknown as EventReader
  return { seen, pages: pagesOf(reader, () => seen.nowMs) }
}

test('a page that is put together from several looks is the page that one look would give', async () => {
  const node = await startNode()
  const events = Array.from({ length: 3_500 }, (_, id) => ({
    topic: id % 700 === 0 ? 'rare.one' : 'often',
    event_id: `${id}`,
    payload: { text: 'x'.repeat(2_000) },
  }))
  await node.publish(events)

  const { body } = await node.request('/events?topic=rare.*&limit=4')
  const rest = await node.request(`/events?topic=rare.*&after=${body.next}`)
  const backwards = await node.request('/events?topic=rare.*&order=desc')

  const ids = (page: typeof body) =>
    page.events.map((event: { event_id: string }) => event.event_id)
  expect(ids(body)).toEqual(['0', '700', '1400', '2100'])
  expect(ids(rest.body)).toEqual(['2800'])
  expect(rest.body.next).toBe(null)
  expect(ids(backwards.body)).toEqual(['2800', '2100', '1400', '700', '0'])
})

test('a page without a match ends after a second, and says where to go on', async () => {
  const { seen, pages } = endlessStore()

  expect((await pages.read(QUERY)).next).toBe(4_000_000)
  expect(seen.nowMs).toBe(1_000)
})

test('a search stops when its client has gone', async () => {
  const { seen, pages } = endlessStore()

  await pages.read(QUERY, () => seen.steps >= 5)

  expect(seen.steps).toBe(5)
})

test('twenty searches run one step at a time, and keep no other reader waiting', async () => {
  const { seen, pages } = endlessStore()
  const searches = Promise.all(Array.from({ length: 20 }, () => pages.read(QUERY)))
  while (pages.searches < 20) await new Promise(setImmediate)

  const before = seen.steps
  await pages.read({ ...QUERY, topic: 'quick' })

  expect(seen.steps - before).toBeLessThanOrEqual(3)
  while (pages.searches > 0) {
    expect(seen.running).toBeLessThanOrEqual(1)
    await new Promise(setImmediate)
  }
  await searches
})

test('a few pages are read at once, the others wait, and too many are refused', async () => {
  let reading = 0
  let most = 0
  const gate = Promise.withResolvers<void>()
  const page = async () => {
    reading += 1
    most = Math.max(most, reading)
    await gate.promise
    reading -= 1
    return { events: [], next: null, reached: 0 }
  }
  const reader = { page, stats: () => ({ lastPosition: 0 }) } as unknown as EventReader
  const pages = pagesOf(reader)

  const reads = Array.from({ length: 1_008 }, () => pages.read(QUERY))
  await expect(pages.read(QUERY)).rejects.toMatchObject({ code: 'overloaded' })
  gate.resolve()
  await Promise.all(reads)

  expect(most).toBe(8)
  await expect(pages.read(QUERY)).resolves.toMatchObject({ next: null })
})
