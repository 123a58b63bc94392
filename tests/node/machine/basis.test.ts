// An erasure counts only at nodes that have the events which its proposer meant.

import { expect, test } from 'vitest'
import { namesPositions } from '../../../node/capabilities/queue/replicated/ops.ts'
import { encodeRequests } from '../../../node/machine/formats/entry.ts'
import { idKey } from '../../../node/machine/formats/keys.ts'
import { ForgettingNode } from './events/forgetting-node.ts'
import { logOf, TERM } from './events/logs.ts'

const orders = (...ids) => ids.map((event_id) => [{ topic: 'orders', event_id }])
const DONE = [{ answers: [null] }]
const REFUSED = [{ code: 'rebuilding' }]

/** The node means its last event. */
function erasureBy({ machine }) {
  const { appliedIndex, lastPosition, digest } = machine.stats()
  const op = { type: 'erase', erasure: { events: [[lastPosition, 1, 'orders']] } }
  const ops = JSON.stringify([['retention', op, [appliedIndex, lastPosition, digest]]])
  const data = encodeRequests([{ ops, command: null }])
  return (index) => ({ index, term: TERM, proposal: null, type: 'normal', data })
}

/** The result at a node that has applied the log before, at one that restarts in between, and in one apply. */
async function resultsOf(log, erasure) {
  const entry = erasure(log.length + 1)
  const [running, stopped, late] = await Promise.all([1, 2, 3].map(() => ForgettingNode.open()))
  for (const node of [running, stopped]) await node.apply(...log)
  await stopped.purge()
  const restarted = await ForgettingNode.open(stopped.store, await stopped.record())
  const results = [
    await running.apply(entry),
    await restarted.apply(entry),
    await late.apply(...log, entry),
  ]
  return results.map((all) => all.at(-1))
}

async function proposer() {
  const node = await ForgettingNode.open(undefined, null, [], { recentIdsBytes: 0 })
  await node.raise()
  await node.publish(...orders('a', 'b'))
  return node
}

test.each([[[]], [['c', 'a', 'd']]])(
  'every node carries it out, with the events %j in between',
  async (ids) => {
    const node = await proposer()
    const erasure = erasureBy(node)
    await node.publish(...orders(...ids))

    expect(await resultsOf(node.log, erasure)).toMatchObject([DONE, DONE, DONE])
  },
)

test('every intact node refuses it if its proposer has lost an id, and so has other positions', async () => {
  const node = await proposer()
  const batch = node.store.batch()
  batch.del(idKey(0, 'orders', 'a'))
  await batch.write()
  const damaged = await ForgettingNode.open(node.store, await node.record(), node.log)
  await damaged.publish(...orders('a', 'erase-me'))
  const log = [...damaged.log, ...logOf(orders('keep-me', 'later'), damaged.log.length + 1)]

  expect(await resultsOf(log, erasureBy(damaged))).toMatchObject([REFUSED, REFUSED, REFUSED])
})

test('every node refuses it once later ids have expired, whether it has deleted them or not', async () => {
  const node = await proposer()
  const erasure = erasureBy(node)
  await node.publish(...orders('c', 'd', 'e'))
  await node.forgetIds('orders', 4)

  expect(await resultsOf(node.log, erasure)).toMatchObject([REFUSED, REFUSED, REFUSED])
})

test.each(['ack', 'nack', 'redrive'])(
  'a queue op %s needs a basis if it has positions, which may come from ids',
  (type) => {
    expect([[7], undefined].map((positions) => namesPositions({ type, positions }))).toEqual([
      true,
      false,
    ])
  },
)
