// What an operator sees of jobs that wait: their ages, their content, and whether anything is running.

import { beforeEach, expect, test } from 'vitest'
import { PREVIEW_BYTES_MAX } from '../../../../client/contract/api/queue-states.ts'
import { type jobsOf, startJobs } from './jobs.ts'

let jobs: ReturnType<typeof jobsOf>

beforeEach(async () => {
  jobs = await startJobs()
  await jobs.setUp()
})

const pass = (seconds) => jobs.node.clock.advance(1_000 * seconds)
const messages = async (query) =>
  (await jobs.ok(jobs.node.request(`/queue/messages?topic=jobs&${query}`))).messages

test.for([
  ['dead', () => jobs.fail({ mode: 'dead' })],
  ['retrying', () => jobs.fail({ delay_sec: 9_000 })],
  ['scheduled', () => {}],
  ['done', () => jobs.work()],
])('a message that was %s is as old as its new wait', async ([state, getThere]) => {
  await jobs.publish({ a: state === 'scheduled' ? { delay_sec: 9_000 } : {} })
  await getThere()
  pass(3_600)

  if (state === 'done') await jobs.send('replay', { name: 'again', positions: [1] })
  else await jobs.send('redrive', { state })
  pass(7)

  expect(await jobs.figures()).toMatchObject({ waiting: 1, oldest_seconds: 7 })
})

test('a released message is as old as its new wait, and stays as long unfinished', async () => {
  await jobs.publish({ a: {} })
  const { token } = await jobs.take()
  pass(600)

  await jobs.send('nack', { token, mode: 'release' })
  pass(7)

  expect(await jobs.figures()).toMatchObject({ oldest_seconds: 7, oldest_unfinished_seconds: 607 })
})

test('a new job takes turns with the retries of a worker that acks and takes in one request', async () => {
  await jobs.publish(Object.fromEntries(Array.from({ length: 100 }, (_, id) => [id, {}])))
  await jobs.send('nack', { token: (await jobs.take()).token, delay_sec: 1 })
  await jobs.until(async () => (await jobs.figures()).waiting === 100)
  let taken = await jobs.take({ max: 1 })

  await jobs.publish({ new: {} })

  let deliveries = 0
  for (; taken.messages[0].id !== 'new'; deliveries += 1)
    taken = await jobs.send('ack', { token: taken.token, consume: { max: 1 } })
  expect(deliveries).toBeLessThan(50)
})

test('an old backlog is stalled until a worker comes', async () => {
  await jobs.publish({ a: {}, b: {} })
  pass(59)
  expect(await jobs.figures()).not.toHaveProperty('stalled')
  pass(1)
  expect(await jobs.figures()).toMatchObject({ stalled: true })

  await jobs.send('ack', { token: (await jobs.take({ max: 1 })).token })
  expect(await jobs.figures()).not.toHaveProperty('stalled')
})

test.for([
  { paused: true },
  { rate: { count: 1, seconds: 3_600 } },
  { order: 'topic', change_order: true },
])('a backlog is not stalled if %j explains it', async (settings) => {
  await jobs.setUp({ ...settings, paused: false })
  await jobs.publish({ a: {}, b: {} })
  await jobs.fail({ delay_sec: 3_600 })
  await jobs.setUp(settings)
  await jobs.take()
  for (const seconds of [60, 60]) pass(seconds)

  const figures = await jobs.figures()
  expect(figures).toMatchObject({ waiting: 1, oldest_seconds: 120 })
  expect(figures).not.toHaveProperty('stalled')
})

test('a cancelled job says so, and one that has run early does not', async () => {
  await jobs.publish({ cancelled: { delay_sec: 60 }, early: { delay_sec: 60 } })
  await jobs.send('discard', { id: 'cancelled' })
  await jobs.send('redrive', { state: 'scheduled' })
  await jobs.work()

  expect(await messages('id=cancelled')).toMatchObject([{ state: 'done', discarded: true }])
  expect((await messages('id=early'))[0]).not.toHaveProperty('discarded')
})

test('a preview has the source, and whole characters of the payload', async () => {
  await jobs.publish({ a: { source: 'shop', payload: { t: 'é€'.repeat(100) } } })

  const [{ source, payload_start }] = await messages('state=waiting&preview=true')

  expect(source).toBe('shop')
  expect(payload_start).toMatch(/^\{"t":"[é€]+…$/)
  expect(Buffer.byteLength(payload_start.slice(0, -1))).toBeLessThanOrEqual(PREVIEW_BYTES_MAX)
  expect((await messages('state=waiting'))[0]).not.toHaveProperty('payload_start')
})

test('a group over many topics is counted once a minute, and says when', async () => {
  const events = Array.from({ length: 501 }, (_, id) => [id, { topic: `jobs.${id}` }])
  await jobs.publish(Object.fromEntries(events))
  await jobs.setUp({ topic: 'jobs.*', group: 'wide' })
  const first = await jobs.figures('wide')
  expect(first).toMatchObject({ waiting: 501, counted_at: jobs.inSeconds(0) })

  await jobs.publish({ more: { topic: 'jobs.0' } })
  await jobs.take({ topic: 'jobs.*', group: 'wide', max: 10 })
  expect(await jobs.figures('wide')).toMatchObject({ waiting: 491, held: 10 })

  pass(60)
  expect(await jobs.figures('wide')).toMatchObject({ waiting: 492, counted_at: jobs.inSeconds(0) })
})

test('a poll for no message ends when one is available, and writes nothing', async () => {
  const polled = jobs.take({ max: 0, wait_sec: 30 })
  await jobs.publish({ a: {} })
  const { length } = jobs.node.sequencer.entries

  expect((await polled).messages).toEqual([])
  expect(jobs.node.sequencer.entries).toHaveLength(length)
  expect(await jobs.work()).toEqual(['a'])
})
