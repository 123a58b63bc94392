// The size of a lookup follows the speed of the link.

import { expect, onTestFinished, test, vi } from 'vitest'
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
    expect(await store.hasOwnIds(LINES)).toEqual(LINES.map((_, number) => number % 2 === 0))
  return sizes
}

test.each([0, 3_000])('with a round trip of %i ms, a lookup soon takes one request', async (ms) => {
  expect(await lookUp(0.01, ms)).toEqual([128, 256, 512, 104, 1_000])
})

test('on a slow link, the requests shrink until they fit into an attempt', async () => {
  const [first, ...others] = await lookUp(30)

  expect(first).toBe(128)
  expect(Math.max(...others)).toBe(64)
})
