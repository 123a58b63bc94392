// The size of a lookup or a batch follows the speed of the link.

import { expect, onTestFinished, test, vi } from 'vitest'
import { SekaliError } from '../../../client/errors.ts'
import { Batching } from '../../../cluster/commands/publish/batching.ts'
import { LineStore } from '../../../cluster/shipper/lines/stored-lines.ts'

const LINES = Array.from({ length: 1_000 }, (_, number) => ({ shipId: String(number) }))

/** The cluster has the even ids. Returns the sizes of the requests. */
async function lookUp(msPerId, roundTripMs = 0) {
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => vi.useRealTimers())
  const sizes = []
  async function seen(ids) {
    sizes.push(ids.length)
    vi.advanceTimersByTime(roundTripMs + msPerId * ids.length)
    return ids.map(({ event_id }) => ({ position: event_id % 2 === 0 ? 1 : null }))
  }
  const store = new LineStore({ seen }, 'logs', true)
  await store.mayRead()
  sizes.length = 0
  for (let round = 0; round < 2; round++)
    expect(await store.hasIds(LINES)).toEqual(LINES.map((_, number) => number % 2 === 0))
  return sizes
}

test.each([0, 3_000])('with a round trip of %i ms, a lookup soon takes one request', async (ms) => {
  expect(await lookUp(0.01, ms)).toEqual([128, 256, 512, 104, 1_000])
})

test('on a slow link, the requests shrink until they fit into an attempt', async () => {
  const [first, ...others] = await lookUp(45)

  expect(first).toBe(128)
  expect(45 * Math.max(...others)).toBeLessThan(5_000)
})

/** A request that outlasts its deadline fails. */
function newLink(msPerLine) {
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => vi.useRealTimers())
  const link = {
    msPerLine,
    wastedMs: 0,
    async send(lines, { deadlineMs = 30_000 } = {}) {
      const ms = link.msPerLine * [lines].flat().length
      vi.advanceTimersByTime(Math.min(ms, deadlineMs))
      if (ms <= deadlineMs) return lines
      link.wastedMs += deadlineMs
      throw new SekaliError('unreachable', 'no answer in time')
    },
  }
  return link
}

test('a link that turns slow costs one attempt of a lookup, and a dead one ends it', async () => {
  const link = newLink(0)
  const store = new LineStore({ seen: link.send }, 'logs', true)
  await store.hasIds(LINES)

  link.msPerLine = 40
  expect(await store.hasIds(LINES)).toHaveLength(LINES.length)
  expect(link.wastedMs).toBe(5_000)

  link.msPerLine = Number.POSITIVE_INFINITY
  await expect(store.hasIds(LINES)).rejects.toThrow('no answer in time')
})

const EVENTS = Array.from({ length: 3_000 }, (_, number) => ({ event_id: String(number) }))

test('batches shrink for a slow link, keep their order, and grow again', async () => {
  const link = newLink(10)
  const batches = []
  async function publish(events, options) {
    batches.push(await link.send(events, options))
    return events
  }
  const batching = new Batching({ publish }, 30_000)
  const publishAll = () => Promise.all(EVENTS.map((event) => batching.publish(event)))

  expect(await publishAll()).toEqual(EVENTS)
  expect(batches.flat()).toEqual(EVENTS)
  expect(batches.length).toBeLessThan(30)
  expect(link.wastedMs).toBe(5_000)

  link.msPerLine = 0
  await publishAll()
  expect(batches.at(-2)).toHaveLength(1_000)
})

test('a very slow link spends little of its time on batches that are too large', async () => {
  const link = newLink(90)
  const batching = new Batching({ publish: link.send }, 30_000)

  await Promise.all(EVENTS.map((event) => batching.publish(event)))

  expect(link.wastedMs).toBeLessThan(0.15 * 90 * EVENTS.length)
})

test('slow commits keep no batch small', async () => {
  const link = newLink(0)
  const latenciesMs = [0, 3_000, 0]
  const sizes = []
  function publish(events) {
    sizes.push(events.length)
    vi.advanceTimersByTime(latenciesMs.shift() ?? 1_300)
    return link.send(events)
  }
  const batching = new Batching({ publish }, 30_000)

  await Promise.all(
    Array(10)
      .fill(EVENTS)
      .flat()
      .map((event) => batching.publish(event)),
  )

  expect(sizes).toContain(32)
  expect(sizes.at(-2)).toBe(1_000)
})

test('on a dead link, each event ends with its own error', async () => {
  const batching = new Batching({ publish: newLink(Number.POSITIVE_INFINITY).send }, 30_000)

  const ends = await Promise.allSettled(EVENTS.map((event) => batching.publish(event)))

  expect(ends.filter(({ reason }) => reason?.code !== 'unreachable')).toEqual([])
})
