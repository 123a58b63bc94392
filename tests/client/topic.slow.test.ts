// Typed topics, and the rules of a worker that need a virtual clock. tests/python/test_workers.py has the others.

import * as v from 'valibot'
import { describe, expect, test, vi } from 'vitest'
import { z } from 'zod'
import { messageOf } from '../../client/index.ts'
import { openJobs } from './sdk/job-scene.ts'
import { problem } from './sdk/world.ts'

const due = new Date('2030-01-07T09:00:00Z')
const toDate = v.pipe(
  v.string(),
  v.transform((text) => new Date(text)),
)

describe.each([
  ['zod', z.object({ amount: z.number(), due: z.coerce.date() })],
  ['async Valibot', v.objectAsync({ amount: v.number(), due: toDate })],
])('a topic with a schema of %s', (_, schema) => {
  test('gives its output to handlers and followers', async () => {
    const { sekali, until } = await openJobs()
    const got = []
    const options = { delay_sec: 2, run_at: null, timestamp: due }
    await sekali.topic('orders.eu', schema).publish('a', { amount: 5, due }, options)

    sekali.topic('orders.*', schema).work({ group: 'mailer' }, (job) => void got.push(job))
    await until(() => got.length > 0)

    const payload = { amount: 5, due }
    expect(got).toMatchObject([{ id: 'a', group: 'mailer', timestamp: due.toJSON(), payload }])
    sekali.follow = (query) => sekali.events(query)
    expect(await Array.fromAsync(sekali.topic('orders.*', schema).follow())).toMatchObject([
      { payload },
    ])
  })

  test('builds a checked result, which is stored once under its default id', async () => {
    const { sekali, publish, work, reaches, stateOf } = await openJobs()
    const invoices = sekali.topic('invoices', schema)
    await publish('a')

    work('orders', () => invoices.eventAsync({ amount: 5, due }, { source: 'acme', run_at: null }))
    await reaches('a', 'done')

    expect(await sekali.get('invoices', `default/${(await stateOf('a')).key}/0`)).toMatchObject({
      source: 'acme',
      payload: { amount: 5, due: due.toJSON() },
    })
    await expect(invoices.eventAsync({ amount: 'much', due })).rejects.toThrow('payload.amount')
  })

  test('refuses a wrong payload, and retries a stored one', async () => {
    const { sekali, publish, reaches, stateOf } = await openJobs()
    const orders = sekali.topic('orders', schema)
    const payload = { amount: 'much', due }

    await expect(orders.publish('a', payload)).rejects.toMatchObject({
      code: 'invalid_event',
      facts: { field: 'payload.amount' },
    })
    expect(await publish('a', { payload })).toMatchObject([{ outcome: 'accepted' }])
    orders.work({ group: 'mailer', onError: () => {} }, () => {})
    await reaches('a', 'retrying')

    expect((await stateOf('a')).reason).toMatch(/^PayloadError: amount: /)
  })
})

test('event() throws in the handler what would otherwise kill its job', async () => {
  const { sekali } = await openJobs()
  const invoices = sekali.topic('invoices', z.object({ amount: z.number() }))
  const payload = { amount: 5 }

  expect(invoices.event(payload)).toStrictEqual({ topic: 'invoices', payload })
  expect(invoices.event(payload, { event_id: 'i-1' }).event_id).toBe('i-1')
  expect(() => invoices.event({ amount: Number.NaN })).toThrow('payload.amount')
  expect(() => invoices.event(payload, { event_id: undefined })).toThrow('event_id is undefined')
  expect(() => invoices.event(payload, { delay_sec: -1 })).toThrow('delay_sec must be')
  expect(() => invoices.event(payload, { id: 'i-1' })).toThrow('no option id')
  expect(() => sekali.topic('a').event({ ids: new Set([1]) })).toThrow('payload.ids')
  expect(() => sekali.topic('a.*').event({})).toThrow('is a pattern')
  expect(() => sekali.topic('a', v.objectAsync({ id: v.string() })).event({})).toThrow('eventAsync')
})

test('a field that is null counts as absent, except where that would change the meaning', async () => {
  const { sekali, orders, publish, work, reaches } = await openJobs()
  const nulls = { source: null, timestamp: null, payload: null, run_at: null, delay_sec: null }
  await publish('ab', nulls)
  await orders.setUp({ order: null, maxDeliveries: null })

  expect(await orders.discard({ id: 'b', topic: null, positions: null, shard: null })).toEqual({
    count: 1,
  })
  work('orders', () => ({ topic: 'invoices', event_id: 'i-1', ...nulls }), { concurrency: null })
  await reaches('a', 'done')

  const [again] = await publish('a')
  expect([again.outcome, again.conflict]).toEqual(['duplicate', undefined])
  expect(await Array.fromAsync(sekali.events({ topic: 'invoices', source: null }))).toHaveLength(1)
  await expect(publish([null])).rejects.toThrow('event_id is null')
  await expect(orders.redrive({ id: null })).rejects.toThrow('needs either id or positions')
})

test('a topic refuses what its workers could not use', async () => {
  const { sekali } = await openJobs()

  await expect(
    sekali.topic('a', z.object({ due: z.date() })).publish('1', { due }),
  ).rejects.toThrow('payload.due')
  await expect(sekali.topic('a.*').publish('1', {})).rejects.toThrow('is a pattern')
  await expect(sekali.topic('a').publish('1', {}, { delay: 1 })).rejects.toThrow('no option delay')
  expect(() => sekali.topic('a').work(() => {})).toThrow('needs a group')
  expect(() => sekali.topic('a', {})).toThrow('Standard Schema')
})

test('a publish refuses only values whose content JSON would drop', async () => {
  const { sekali, client } = await openJobs()
  const event = (value) => ({ topic: 'orders', payload: { list: [{}, value] } })
  const filled = new Map([[1, 2]])

  for (const value of [
    filled,
    filled.keys(),
    new Headers({ a: 'b' }),
    new ArrayBuffer(1),
    new Blob(['a']),
  ])
    await expect(sekali.publish(event(value))).rejects.toThrow('payload.list.1 is of the type')
  for (const value of [
    new Map(),
    [],
    Object.create(null),
    Object.assign(new Set([1]), { toJSON: () => [1] }),
  ])
    await sekali.publish(event(value))
  await client({ stringifyPayload: JSON.stringify }).publish(event(filled))
})

test('a message for a unit test has a key that follows its content', () => {
  expect(messageOf({ due }, { deliveries: 3 })).toMatchObject({
    payload: { due },
    deliveries: 3,
    key: messageOf({ due }).key,
  })
  expect(messageOf({ amount: 1n }).key).not.toBe(messageOf({ amount: 2n }).key)
})

test.each([
  [
    'hangs',
    1,
    ({ signal }) =>
      new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason))),
  ],
  ['has no leader', 1, () => problem({ code: 'no_leader' })],
  ['refuses connections', 3, () => Promise.reject(new Error('refused'))],
])(
  'a worker whose node %s says so in 15 s, then once a minute, with %i shards',
  async (_, shards, fault) => {
    const { work, network, pass } = await openJobs({ shards })
    const lines = []
    const healthy = network.through
    network.through = fault

    const { errors } = work('orders', undefined, { onWarning: (line) => lines.push(line) })
    await pass(15_000)
    expect(lines).toEqual([expect.stringMatching(/cannot work.*http:\/\/shard/)])
    await pass(60_000)
    expect(lines).toHaveLength(2)
    network.through = healthy
    await pass(130_000)

    expect(lines.slice(2)).toEqual(['the worker of orders, group default, works again'])
    expect(errors).toEqual([])
  },
)

test('neither parsePayload nor onRetry can end a worker', async () => {
  const { client, publish, network, reaches } = await openJobs()
  using warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
  await publish('a', { payload: { isBad: true } })
  await publish('b')
  const faults = [problem({ code: 'no_leader' }), problem({ code: 'internal' })]
  network.through = ({ path }, pass) =>
    (path.startsWith('/queue/consume') && faults.shift()) || pass()
  const parsePayload = (json) => JSON.parse(json.replace('true', ''))

  client({ parsePayload, onRetry: () => JSON.parse('') }).work(
    'orders',
    { concurrency: 2, maxDeliveries: 1 },
    () => {},
  )

  await reaches('a', 'dead')
  await reaches('b', 'done')
  expect(warn.mock.calls[0]).toContain('onRetry has failed')
})

test('a worker over several topics may have no limit on its concurrency', async () => {
  const { sekali, until } = await openJobs()
  const topics = ['orders', 'refunds']
  const got = []
  for (const topic of topics) await sekali.publish({ topic, event_id: topic })

  const options = { concurrency: Number.POSITIVE_INFINITY }
  const worker = sekali.work(topics, options, ({ id }) => void got.push(id))
  await until(() => got.length === 2)

  expect(got.sort()).toEqual(topics)
  void worker.stop()
})
