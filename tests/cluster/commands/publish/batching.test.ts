// Lines share calls, and keep their order and their own errors.

import { expect, test } from 'vitest'
import { Batching } from '../../../../cluster/commands/publish/batching.ts'

test.each([
  [-1, 3],
  [1_200, 1_502],
])('with a refused line at %i, all others are stored in order', async (bad, callsMax) => {
  const stored = []
  let calls = 0
  const publish = async (given) => {
    const ids = [given].flat().map(({ event_id }) => Number(event_id))
    calls += 1
    await new Promise(setImmediate)
    if (ids.includes(bad)) throw new Error('refused')
    stored.push(...ids)
    return Array.isArray(given) ? ids : ids[0]
  }
  const batching = new Batching({ publish, ready: Promise.resolve() }, 30_000)
  const all = [...Array(2_500).keys()]
  const outcomes = []

  for (const id of all) {
    await batching.ready
    outcomes.push(
      batching
        .publish({ topic: 'logs', event_id: `${id}`, payload: { line: 'x' } })
        .catch(() => null),
    )
  }

  expect(await Promise.all(outcomes)).toEqual(all.map((id) => (id === bad ? null : id)))
  expect(stored).toEqual(all.filter((id) => id !== bad))
  expect(calls).toBeLessThanOrEqual(callsMax)
})
