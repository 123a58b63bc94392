// What a handler can say, how long it may take, and how a worker follows its group.

import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { GiveUp, RetryLater } from '../../../../client/index.ts'
import { openJobs } from '../job-scene.ts'

const PUSH = {
  group: 'default',
  url: 'https://crm.test',
  secret: btoa('0123456789abcdef0123456789abcdef'),
  onError: () => {},
}
const eventsOf = (sekali, topic) => Array.fromAsync(sekali.events({ topic }))

describe('RetryLater', () => {
  test('counts no failure, and reports none', async () => {
    const { publish, work, until } = await openJobs()
    await publish('a')

    const { got, errors } = work('orders', () => Promise.reject(new RetryLater(2.2)), {
      maxDeliveries: 1,
    })
    await until(() => got.length === 3)

    expect(got[1].atMs - got[0].atMs).toBeGreaterThanOrEqual(3_000)
    expect(errors).toEqual([])
  })

  test('keeps its wait within what nodes take', () => {
    expect([-5, 0, 0.1, 86_400].map((wait) => new RetryLater(wait).seconds)).toEqual([
      1, 1, 1, 43_200,
    ])
    expect(() => new RetryLater(Number.NaN)).toThrow('a number of seconds')
  })
})

const refused = Object.assign(new Error('connect ECONNREFUSED ::1:5432'), { code: 'ECONNREFUSED' })
const cycle = new Error('round')
cycle.cause = cycle

test.each([
  ['no paper', new Error('no paper')],
  ['no such customer', new GiveUp('no such customer')],
  [
    `Failed query; caused by ${refused.message}`,
    new Error('Failed query\nparams: 1', { cause: refused }),
  ],
  [
    `TypeError: fetch failed; caused by ${refused.message}`,
    new TypeError('fetch failed', { cause: new AggregateError([refused]) }),
  ],
  [`AggregateError; caused by ${refused.message}`, new AggregateError([refused])],
  [
    `${'😀'.repeat(79)}; caused by ${refused.message}`,
    new Error('😀'.repeat(200), { cause: refused }),
  ],
  ['card_declined: no funds', { code: 'card_declined', message: 'no funds' }],
  ['Declined', new (class Declined extends Error {})()],
  ['503: busy', { status: 503, error: 'busy' }],
  ['{ password }', { password: 'secret' }],
  ['undefined', undefined],
  ['round', cycle],
])('the reason of a dead message is %j', async (reason, thrown) => {
  const { publish, work, reaches, stateOf } = await openJobs()
  await publish('a')

  work('orders', () => Promise.reject(thrown), { maxDeliveries: thrown instanceof GiveUp ? 9 : 1 })
  await reaches('a', 'dead')

  expect(await stateOf('a')).toMatchObject({ reason, failures: 1 })
})

test('a failure is logged with its id, topic, group and error', async () => {
  const { publish, work, reaches } = await openJobs()
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
  onTestFinished(() => warn.mockRestore())
  await publish(['evt_%d'])

  work('orders', () => Promise.reject(refused), { group: 'mail', onError: undefined })
  await reaches('evt_%d', 'retrying')

  expect(warn.mock.calls).toEqual([
    ['sekali: %s:', 'message evt_%d of orders, group mail, delivery 1', refused],
  ])
})

test.each([1, 3])(
  'maxSeconds fails a slow handler, drops its result and goes on, with %i shards',
  async (shards) => {
    const { sekali, publish, work, reaches, stateOf, sleep, pass } = await openJobs({ shards })
    await publish(['hung', 'late', 'quick'])
    const signals = []
    const handler = async ({ id }, { signal }) => {
      signals.push(signal)
      await sleep({ hung: 1e9, late: 4_000, quick: 1_500 }[id])
      return { topic: 'users', event_id: id }
    }

    const { worker } = work('orders', handler, { maxSeconds: 2, maxDeliveries: 1 })
    await reaches('quick', 'done')
    await pass(3_000)
    await worker.stop()

    expect(await stateOf('hung')).toMatchObject({
      state: 'dead',
      reason: 'TimeoutError: not done after 2 s',
    })
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, true, false])
    expect(await eventsOf(sekali, 'users')).toMatchObject([{ event_id: 'quick' }])
  },
)

test('the context of a handler serves as the options of a call', async () => {
  const { sekali, publish, work, until, stateOf } = await openJobs()
  await publish('a')

  const { errors } = work('orders', async (_, context) => {
    await sekali.publish({ topic: 'users' }, context)
  })
  await until(async () => errors.length > 0 || (await stateOf('a')).state === 'done')

  expect(errors).toEqual([])
})

describe('a replay', () => {
  test.each(['default', 'g'.repeat(215)])(
    'stores corrections only with newResults (%#)',
    async (group) => {
      const { sekali, publish, work, reaches } = await openJobs({ shards: 3 })
      await publish('a')
      const { errors } = work('orders', ({ replay }) => ({ topic: 'users', payload: { replay } }), {
        group,
      })
      const long = 'n'.repeat(64)

      for (const replay of [{ name: 'plain' }, { name: long, newResults: true }]) {
        await reaches('a', 'done')
        await sekali.queue.group('orders', group).replay({ id: 'a', ...replay })
      }
      await reaches('a', 'done')

      expect(errors).toMatchObject([
        { code: 'result_conflict', message: expect.stringContaining('newResults') },
      ])
      expect(
        (await eventsOf(sekali, 'users')).map(({ event_id }) => event_id.split('/')[2]),
      ).toEqual(['0', `0@${long}`])
    },
  )

  test('is pushed with a new webhook-id only with newResults', async () => {
    const { sekali, orders, publish, reaches } = await openJobs()
    await publish('a')
    const ids = []
    const fetch = async (_, { headers }) => new Response(String(ids.push(headers['webhook-id'])))
    sekali.push('orders', { ...PUSH, fetch })

    for (const replay of [{ name: 'plain' }, { name: 'v1.2 é', newResults: true }]) {
      await reaches('a', 'done')
      await orders.replay({ id: 'a', ...replay })
    }
    await reaches('a', 'done')

    expect(ids).toEqual([ids[0], ids[0], expect.stringMatching(`^${ids[0]}_[0-9a-f]{16}$`)])
  })
})

describe('a message that waits in the process', () => {
  async function slowOverShards(settings) {
    const scene = await openJobs({ shards: 3 })
    const all = scene.sekali.queue.group('**')
    await all.setUp(settings)
    for (const topic of ['users', 'payments', 'orders']) await scene.publish('abc', { topic })
    return { ...scene, all, ...scene.work('**', () => scene.sleep(3_000)) }
  }

  test('for its turn does not begin after a pause', async () => {
    const { all, got, until, pass, errors } = await slowOverShards({})
    await until(() => got.length === 1)

    await all.pause()
    await pass(10_000)
    expect(got).toHaveLength(1)
    await all.resume()
    await until(() => got.length === 9)

    expect(got.filter(({ deliveries }) => deliveries > 1)).toEqual([])
    expect(errors).toEqual([])
  })

  test('for longer than the window of a rate starves no shard', async () => {
    const { got, until } = await slowOverShards({ rate: { count: 1, seconds: 1 } })

    await until(() => got.length === 3)

    expect(new Set(got.map(({ topic }) => topic)).size).toBe(3)
  })

  test('for a busy endpoint does not join a burst', async () => {
    const { sekali, orders, publish, until, world } = await openJobs()
    await orders.setUp({ rate: { count: 1, seconds: 1 } })
    await publish('abcdefgh')
    const times = []
    const fetch = async () => {
      const status = times.push(world.nowMs) === 1 ? 429 : 200
      return new Response(null, { status, headers: { 'retry-after': '10' } })
    }

    sekali.push('orders', { ...PUSH, fetch, concurrency: 8 })
    await until(() => times.length >= 9)

    expect(times.at(-1) - times[1]).toBeGreaterThanOrEqual(6_000)
  })
})

describe('a busy worker ends when its group is removed', () => {
  test.each([
    ['succeeds', { start: 'now', order: 'source' }],
    ['fails', { start: 'now' }],
    ['succeeds', {}],
  ])('if its handler %s, with %o', async (outcome, options) => {
    const { sekali, orders, nodes, publish, work, world } = await openJobs()
    await publish(['old'])
    await orders.setUp({ start: 'now', ...options })
    await publish(['new'])
    const handler = async () => {
      await nodes[0].request('/queue/groups?topic=orders', { method: 'DELETE' })
      if (outcome === 'fails') throw new Error('no paper')
    }

    const { worker, ids, errors } = work('orders', handler, options)

    expect(await world.failure(worker.ended)).toMatchObject({ code: 'group_not_found' })
    expect(ids()).toEqual(['new'])
    expect(errors.join()).not.toContain('timeoutSeconds')
    expect(await sekali.queue.groups()).toEqual([])
  })
})
