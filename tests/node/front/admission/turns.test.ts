// What clients cause is done a little at a time, in the order in which it came.

import { expect, test } from 'vitest'
import { TURN_MS, Turns } from '../../../../node/front/admission/turns.ts'

/** Each piece of work takes as long as a turn may last; the event loop's turns are counted. */
async function done(works: number, msEach: number): Promise<{ order: number[]; turns: number }> {
  let nowMs = 0
  const turns = new Turns(() => nowMs)
  const order: number[] = []
  for (let work = 0; work < works; work += 1) {
    turns.do(() => {
      nowMs += msEach
      order.push(work)
    })
  }
  let count = 1
  for (; order.length < works; count += 1) await new Promise((resolve) => setImmediate(resolve))
  return { order, turns: count }
}

test('what fits into a turn is done at once', async () => {
  expect(await done(TURN_MS, 1)).toMatchObject({ turns: 1 })
})

test('the rest waits for its own turns, and nothing is overtaken', async () => {
  const { order, turns } = await done(20, TURN_MS / 2)

  expect(order).toEqual(Array.from({ length: 20 }, (_, work) => work))
  expect(turns).toBe(10)
})

test('work that comes while others wait is done after them', async () => {
  let nowMs = 0
  const turns = new Turns(() => nowMs)
  const order: string[] = []

  turns.do(() => {
    nowMs += TURN_MS
  })
  turns.do(() => {
    order.push('first')
    turns.do(() => order.push('third'))
  })
  turns.do(() => order.push('second'))
  while (order.length < 3) await new Promise((resolve) => setImmediate(resolve))

  expect(order).toEqual(['first', 'second', 'third'])
})
