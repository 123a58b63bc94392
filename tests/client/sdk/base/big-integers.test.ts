// An integer that a number cannot hold is a bigint in each call, against real nodes.

import { expect, test } from 'vitest'
import { z } from 'zod'
import { openJobs } from '../job-scene.ts'

const ID = 820982911946154509n
const payload = { id: ID, total: 12.5, items: 3 }

test.each([1, 3])('events, jobs and results keep it, with %i shards', async (shards) => {
  const { sekali, publish, work, until } = await openJobs({ shards })
  await publish('abc', { payload })

  const orders = work('orders', (job) => ({ topic: 'users', payload: job.payload }))
  const users = work('users')
  await until(() => users.got.length === 3)

  const events = await Array.fromAsync(sekali.events())
  const read = [...orders.got, ...users.got, ...events, await sekali.get('orders', 'a')]
  expect(read.map((one) => one.payload)).toEqual(Array(13).fill(payload))
})

test('counts tell neighbours apart', async () => {
  const { sekali, publish } = await openJobs()
  await publish('a', { payload })
  await publish('b', { payload: { id: ID + 1n } })

  const { groups } = await sekali.count({ by: 'id' })
  const { fields } = await sekali.fields({})

  const values = [{ value: `${ID}` }, { value: `${ID + 1n}` }]
  expect(groups).toMatchObject(values)
  expect(fields.find(({ name }) => name === 'id').values).toMatchObject(values)
})

test('a typed topic checks what a worker will read', async () => {
  const { sekali } = await openJobs()
  const exact = sekali.topic('orders', z.object({ id: z.coerce.bigint() }))

  await exact.publish('large', { id: ID })
  await exact.publish('small', { id: 7n })

  const events = await Array.fromAsync(sekali.events())
  expect(events.map((event) => event.payload)).toEqual([{ id: ID }, { id: 7 }])
  await expect(
    sekali.topic('orders', z.object({ id: z.number() })).publish('number', { id: 2 ** 60 }),
  ).rejects.toMatchObject({ code: 'invalid_event', facts: { field: 'payload.id' } })
})

test.each([
  [ID, ID],
  [{ list: [ID, 7n] }, { list: [ID, 7] }],
])('the writer and a reader of the cache get the same value: %o', async (given, value) => {
  const { sekali, client } = await openJobs()

  const written = await sekali.cache().set('k', given)
  const loaded = await sekali.cache().get('other', { load: () => given })
  const read = await client({ parsePayload: () => ({}) })
    .cache()
    .get('k')

  expect([written.value, loaded.value, read.value]).toEqual([value, value, value])
})

test('with JSON.parse as parsePayload, it is a number', async () => {
  const { client, publish } = await openJobs()
  await publish('a', { payload })

  const event = await client({ parsePayload: JSON.parse }).get('orders', 'a')

  expect(event.payload.id).toBe(Number(ID))
})
