// Who gets the next step of the search lane. Only steps move the clock.

import { expect, test } from 'vitest'
import { parseQuery } from '../../../../client/contract/query/query.mjs'
import { laneAccount, SearchLane } from '../../../../node/capabilities/events/search/lane.ts'
import { nextTurn } from '../../../../node/front/admission/turns.ts'

const EXPENSIVE_MS = 60

function startLane() {
  let nowMs = 0
  const lane = new SearchLane({ isBusy: false }, () => nowMs, nextTurn)
  /** The reader takes some steps, and resolves with its longest wait for one. */
  const reader = (how: 'run' | 'later', query = 'a') => {
    const account = laneAccount({ query: parseQuery(query) })
    return async (steps: number, stepMs: number): Promise<number> => {
      let longestMs = 0
      for (let step = 0; step < steps; step++) {
        const askedMs = nowMs
        await lane[how](async () => {
          longestMs = Math.max(longestMs, nowMs - askedMs)
          nowMs += stepMs
        }, account)
      }
      return longestMs
    }
  }
  return { lane, reader }
}

test.each(['run', 'later'] as const)(
  'an old cheap stream waits for a few steps of 200 new expensive ones, which call %s()',
  async (how) => {
    const { reader } = startLane()
    const cheap = reader('later')
    await cheap(500, 1)

    const crowd = Array.from({ length: 200 }, () => reader(how)(3, EXPENSIVE_MS))

    expect(await cheap(500, 1)).toBeLessThanOrEqual(3 * EXPENSIVE_MS)
    await Promise.all(crowd)
  },
)

test('when a large event wakes streams that were all cheap, the one with few terms goes first', async () => {
  const { reader } = startLane()
  const many = Array.from({ length: 200 }, () => reader('later', 'a b c d e f g h'))
  const few = reader('later')
  await Promise.all([...many, few].map((read) => read(5, 1)))

  const crowd = many.map((read) => read(1, EXPENSIVE_MS))

  expect(await few(1, 5)).toBeLessThanOrEqual(3 * EXPENSIVE_MS)
  await Promise.all(crowd)
})

test('cheap streams that fill the lane do not starve an expensive reader', async () => {
  const { reader } = startLane()
  const crowd = Array.from({ length: 20 }, () => reader('later')(100, 1))

  expect(await reader('run')(10, EXPENSIVE_MS)).toBeLessThanOrEqual(EXPENSIVE_MS + 2 * 20)
  await Promise.all(crowd)
})

test('a step that fails does not stop the lane', async () => {
  const { lane } = startLane()

  const failed = lane.run(() => Promise.reject(new Error('damaged')), laneAccount())
  const next = lane.run(async () => 'done', laneAccount())

  await expect(failed).rejects.toThrow('damaged')
  expect(await next).toBe('done')
})
