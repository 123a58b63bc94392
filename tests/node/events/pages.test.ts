// Pages that have to look at much do so a little at a time, and few of them at once.

import { expect, test } from 'vitest'
import { Memory } from '../../../node/admission/memory.ts'
import { Pages } from '../../../node/events/pages.ts'
import type { EventReader, PageQuery } from '../../../node/machine/events/types.ts'
import { startNode } from '../harness.ts'

const QUERY: PageQuery = { limit: 10, order: 'asc' }

test('a page that is put together from several looks is the page that one look would give', async () => {
  const node = await startNode()
  const events = Array.from({ length: 3_500 }, (_, id) => ({
    topic: id % 700 === 0 ? 'rare.one' : 'often',
    event_id: `${id}`,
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

test('a page without a match gives up and says where to go on', async () => {
  let looks = 0
  const page = async ({ after = 0, scanMax = 0 }: PageQuery) => {
    looks += 1
    return { events: [], next: after + scanMax, reached: after + scanMax }
  }
  const reader = { page, stats: () => ({ lastPosition: 1_000_000 }) } as unknown as EventReader

  const { next } = await new Pages(reader, new Memory(1)).read(QUERY)

  expect(next).toBe(20_000)
  expect(looks).toBe(20)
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
  const pages = new Pages(reader, new Memory(1))

  const reads = Array.from({ length: 1_008 }, () => pages.read(QUERY))
  await expect(pages.read(QUERY)).rejects.toMatchObject({ code: 'overloaded' })
  gate.resolve()
  await Promise.all(reads)

  expect(most).toBe(8)
  await expect(pages.read(QUERY)).resolves.toMatchObject({ next: null })
})
