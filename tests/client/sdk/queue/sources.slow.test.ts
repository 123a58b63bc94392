// Fair groups, and the calls of `sekali.queue` about the jobs of one source.

import { expect, test } from 'vitest'
import { GiveUp, RetryLater } from '../../../../client/index.ts'
import { openJobs } from '../job-scene.ts'

const numbered = (prefix, length) => Array.from({ length }, (_, number) => `${prefix}${number}`)
const idsOf = (group, state, source) =>
  Array.fromAsync(group.messages(state, { source }), ({ id }) => id)

test('a worker makes its group fair, and only an explicit false ends that', async () => {
  const { orders, publish, work, until } = await openJobs()
  await publish('abcd', { source: 'big' })
  await publish('x', { source: 'small' })

  const { ids } = work('orders', undefined, { fair: true })
  await until(() => ids().length === 5)

  expect(ids()).toEqual([...'axbcd'])
  await orders.setUp({ maxDeliveries: 3 })
  expect(await orders.info()).toMatchObject([{ fair: true }])
  await orders.setUp({ fair: false })
  expect((await orders.info())[0].fair).toBeFalsy()
})

test('a source is discarded without its held and dead jobs, and without other sources', async () => {
  const { orders, publish, work, reaches, sleep } = await openJobs()
  await publish(['dead', 'retrying', 'held', 'waiting'], { source: 'big' })
  await publish(['scheduled'], { source: 'big', delay_sec: 3_600 })
  await publish(['other'], { source: 'small' })
  await publish(['nameless'])
  work('orders', ({ id }) => {
    if (id === 'held') return sleep(3_600_000)
    throw id === 'dead' ? new GiveUp('no') : new RetryLater(3_600)
  })
  await reaches('held', 'held')

  expect(await orders.discard({ source: 'big' })).toEqual({ count: 3 })

  expect(await orders.info()).toMatchObject([
    { scheduled: 0, waiting: 2, held: 1, retrying: 0, dead: 1 },
  ])
  expect(await idsOf(orders, 'waiting', '')).toEqual(['nameless'])
  expect(await orders.discard({ source: 'big', state: 'dead' })).toEqual({ count: 1 })
  expect(await orders.discard({ source: '' })).toEqual({ count: 1 })
  expect(await idsOf(orders, 'waiting')).toEqual(['other'])
})

test('a discard leaves the jobs alone that are not in its state, and is listed', async () => {
  const { orders, publish } = await openJobs()
  await orders.setUp()
  await publish('ab')

  expect(await orders.discard({ id: 'a', state: 'dead' })).toEqual({ count: 0 })
  expect(await orders.discard({ id: 'b', state: ['dead', 'waiting'] })).toEqual({ count: 1 })

  const { messages } = await orders.page('done', { discarded: true })
  expect(messages).toMatchObject([{ id: 'b', discarded: true }])
  expect((await orders.page('done', { discarded: false })).messages).toEqual([])
})

test.each([
  { source: undefined },
  { source: null, state: 'waiting' },
  { source: 7 },
  { source: 'big', id: 'a' },
  { source: 'big', state: 'held' },
  { id: 'a', state: [] },
])('a discard of %o is refused', async (which) => {
  const { orders, publish } = await openJobs()
  await orders.setUp()
  await publish('a', { source: 'big' })

  await expect(orders.discard(which)).rejects.toThrow(/source|state/)
  await expect(orders.redrive({ source: which.source })).rejects.toThrow(TypeError)
  expect(await orders.info()).toMatchObject([{ waiting: 1 }])
})

test('a discard gets ahead of busy workers, and its deadline is that of one request', async () => {
  const { orders, publish, network, nodes, world } = await openJobs()
  await orders.setUp({ fair: true })
  await publish(numbered('job', 2_500), { source: 'big' })
  let taken = 0
  network.through = async ({ path }, pass) => {
    if (path !== '/queue/discard') return pass()
    const { body } = await nodes[0].request('/queue/consume', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ topic: 'orders', max: 5, visibility_timeout_sec: 3_600 }),
    })
    taken += body.messages.length
    world.clock.advance(200)
    return pass()
  }

  const { count } = await orders.discard({ source: 'big', deadlineMs: 500 })

  // One request for each thousand, because a held job does not make the node refuse the others.
  expect(taken).toBe(15)
  expect(count).toBe(2_500 - taken)
  expect(await orders.info()).toMatchObject([{ waiting: 0, held: taken }])
})

test('an interrupted discard says how far it came, and can be repeated', async () => {
  const { orders, publish, network, world } = await openJobs()
  await orders.setUp()
  await publish(numbered('job', 1_200), { source: 'big' })
  const refused = Object.assign(new Error('connect'), { code: 'ECONNREFUSED' })
  network.through = ({ path }, pass) => (path.includes('after=') ? Promise.reject(refused) : pass())

  const failure = await world.failure(orders.discard({ source: 'big', deadlineMs: 2_000 }))

  expect(String(failure)).toContain('it has discarded 1000 messages before')
  expect(failure.code).toBe('outcome_unknown')
  network.through = (_, pass) => pass()
  expect(await orders.discard({ source: 'big' })).toEqual({ count: 200 })
})

test('sources are summed, listed and discarded over all shards', async () => {
  const { sekali, publish } = await openJobs({ shards: 3 })
  const all = sekali.queue.group('**')
  await all.setUp({ fair: true })
  for (const topic of ['users', 'orders']) {
    await publish('abc', { topic, source: `only in ${topic}` })
    await publish('xy', { topic, source: 'in both' })
  }

  expect(await all.sources({ limit: 1 })).toEqual({
    sources: [{ source: 'in both', waiting: 4, held: 0, retrying: 0 }],
    others: 6,
    uncounted: 0,
  })
  expect(await idsOf(all, 'waiting', 'in both')).toEqual([...'xyxy'])
  expect(await all.discard({ source: 'in both' })).toEqual({ count: 4 })
  expect(await idsOf(all, 'waiting')).toEqual([...'abcabc'])
})
