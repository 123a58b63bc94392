// Filters and histograms as the client sends and sums them, and the merge of shards, newest first.

import { expect, test } from 'vitest'
import type { StoredEvent } from '../../../../client/contract/api/event.ts'
import type { EventsPage } from '../../../../client/contract/api/read.ts'
import type { HttpAnswer } from '../../../../client/sdk/platform/transport.ts'
import { mergedPages, NEWEST_FIRST } from '../../../../client/sdk/shards/merged-pages.ts'
import { positionsAfter } from '../../../../client/sdk/shards/places.ts'
import fc from '../../../properties.ts'
import { A, B, json, World } from '../world.ts'

const SINCE = '2026-03-04T10:00:00.000Z'

const stored = (position: number, topic = 'logs', receivedMs = 0): StoredEvent => ({
  ...{ position, topic, event_id: `e${position}`, timestamp: SINCE, source: '', payload: {} },
  received_at: new Date(receivedMs).toISOString(),
})

const queryOf = (path: string) => new URLSearchParams(path.split('?')[1])

function streamOf(text: string): HttpAnswer {
  const chunks = [new TextEncoder().encode(text)].values()
  const stream = { next: async () => chunks.next(), close() {} }
  return { status: 200, text: '', header: () => null, stream }
}

test('filters are sent as repeated parameters, with all digits', async () => {
  const world = new World()
  world.script(A, () => json(200, { events: [], next: null }))
  const where = { 'a.id': 9007199254740993n, url: 'http://x', gone: null }
  const events = world.client().events({ contains: ['a&b', '+ é'], where, since: new Date(SINCE) })

  await world.drive(events.next())

  const query = queryOf(world.asked[0]!.path)
  expect(query.getAll('contains')).toEqual(['a&b', '+ é'])
  expect(query.getAll('where')).toEqual(['a.id:9007199254740993', 'url:http://x', 'gone:null'])
  expect(query.get('since')).toBe(SINCE)
})

test('a follower from a time gets events that the client has seen, and keeps its filters at the next node', async () => {
  const world = new World()
  world.script(A, () => json(200, { events: [], next: null }, { 'sekali-position': '90' }))
  const sekali = world.client()
  await world.drive(sekali.events().next())
  const paths: string[] = []
  world.open = async (_, { path }) => {
    const position = 4 + paths.push(path)
    const start = paths.length === 1 ? 'event: start\nid: 4\ndata: {}\n\n' : ''
    return streamOf(`${start}id: ${position}\ndata: ${JSON.stringify(stored(position))}\n\n`)
  }
  const stream = sekali.follow({ since: SINCE, contains: 'x', where: { a: 1 } })

  const got = [await world.drive(stream.next()), await world.drive(stream.next())]

  expect(got.map(({ value }) => value!.position)).toEqual([5, 6])
  const filters = { since: SINCE, contains: 'x', where: 'a:1' }
  const sent = paths.map((path) => Object.fromEntries(queryOf(path)))
  expect(sent).toEqual([filters, { ...filters, after: '5', history: 'first' }])
})

test('a histogram is the sum of its pages, for the same intervals at each node', async () => {
  const world = new World()
  const range = { since: SINCE, until: '2026-03-04T10:02:00.000Z', step_ms: 60_000 }
  const page = (counts: number[], next: string | null) => () =>
    json(200, { ...range, counts, next, last_position: 9 })
  world.script(A, page([1, 2], '7'), 'hangs')
  world.script(B, page([0, 0], '3'), page([10, 20], null))

  const sum = await world.drive(world.client().histogram({ since: SINCE, stepMs: 60_000 }))

  expect(sum).toEqual({ ...range, counts: [11, 22] })
  const queries = world.asked.map(({ path }) => queryOf(path))
  expect(queries.map((query) => query.get('after'))).toEqual([null, '7', '7', '3'])
  expect(new Set(queries.map((query) => query.get('until'))).size).toBe(1)
})

test('pages do not go on in another history, where their cursor would skip events', async () => {
  const world = new World()
  const restored = { 'sekali-history': 'h2' }
  world.script(
    A,
    () => json(200, { events: [stored(4)], next: '4' }),
    () =>
      json(
        409,
        { code: 'history_changed', detail: 'restored', shared_position: 2, retryable: false },
        restored,
      ),
  )
  const events = world.client().events()
  await world.drive(events.next())

  expect(await world.failure(events.next())).toMatchObject({ code: 'history_changed' })
  const histories = world.asked.map(({ path }) => queryOf(path).get('history'))
  expect(histories).toEqual([null, 'first'])
})

/** For each position of a shard: the milliseconds since the one before, or null if it is no match. */
const gaps = fc.array(fc.option(fc.nat(3), { freq: 2 }), { maxLength: 12 })

test('shards are merged newest first, and each page can be resumed without a gap or a repeat', async () => {
  const shardsOf = fc.array(gaps, { minLength: 1, maxLength: 3 })
  const size = fc.integer({ min: 1, max: 5 })
  await fc.assert(
    fc.property(shardsOf, size, size, fc.boolean(), async (all, scan, pageSize, resumes) => {
      const matches = all.map((shard, number) => {
        let ms = 0
        return shard.flatMap((gap, i) => {
          ms += gap ?? 0
          return gap === null ? [] : stored(i + 1, `${number}`, ms)
        })
      })
      async function* pagesOf(shard: number, after = all[shard]!.length + 1) {
        for (let end = after; ; end -= scan) {
          const isIn = ({ position }: StoredEvent) => position < end && position >= end - scan
          const next = end - scan > 1 ? String(end - scan) : null
          yield { events: matches[shard]!.filter(isIn).reverse(), next }
        }
      }
      const open = (place?: string) => {
        const from = place === undefined ? [] : positionsAfter(place, [...all.keys()])
        const shards = all.map((_, i) => ({ shard: i, after: from[i], pages: pagesOf(i, from[i]) }))
        return mergedPages(shards, NEWEST_FIRST, pageSize)
      }

      const read: StoredEvent[] = []
      for (let pages = open(); ;) {
        const { events, next }: EventsPage = (await pages.next()).value!
        expect(events.length).toBeLessThanOrEqual(pageSize)
        read.push(...events)
        if (next === null) break
        if (resumes) pages = open(next)
      }

      const times = read.map(({ received_at }) => received_at)
      expect(times).toEqual(times.toSorted().reverse())
      const byShard = all.map((_, shard) => read.filter(({ topic }) => topic === `${shard}`))
      expect(byShard.map((events) => events.reverse())).toEqual(matches)
    }),
  )
})
