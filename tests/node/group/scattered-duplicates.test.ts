// A batch with duplicates from many log requests takes several entries, and has the outcome of one.

import { expect, test } from 'vitest'
import { pass, useNewestFormat } from '../capabilities/retention/tools.ts'
import { startNode } from '../harness.ts'

const REQUESTS = 40
const LINES = 260

const record = (request, line, more = {}) => ({
  topic: 'logs',
  event_id: `${`${request}`.padEnd(32, 'a')}-${line}`,
  ...more,
})

test('its results keep their order, and its new events share one entry', async () => {
  const node = await startNode()
  await useNewestFormat([node])
  for (let request = 0; request < REQUESTS; request++)
    await node.publish(Array.from({ length: LINES }, (_, line) => record(request, line)))
  const old = Array.from({ length: REQUESTS }, (_, request) => record(request, 7)).reverse()
  const changed = record(REQUESTS - 1, 8, { payload: { other: true } })
  const fresh = [record(0, LINES), record(99, 0)]
  const before = node.machine.stats()

  const response = node.publish([fresh[0], ...old, changed, fresh[1], fresh[0]])
  await pass([node], 4)

  const last = before.lastPosition
  const { results } = (await response).body
  expect(results.map(({ position }) => position)).toEqual([
    last + 1,
    ...old.map((_, place) => last - (place + 1) * LINES + 8),
    last - LINES + 9,
    last + 2,
    last + 1,
  ])
  expect(results.filter(({ conflict }) => conflict)).toMatchObject([{ event_id: changed.event_id }])
  const { appliedIndex, digest, duplicates } = node.machine.stats()
  expect([appliedIndex - before.appliedIndex, duplicates]).toEqual([2, REQUESTS + 2])
  expect(node.machine.digestsAt(appliedIndex - 1).events).toBe(digest)
})
