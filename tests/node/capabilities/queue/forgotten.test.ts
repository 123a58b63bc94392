// Messages whose events are forgotten: a group counts them once, and has them in no other figure or record.

import { beforeEach, expect, test, vi } from 'vitest'
import { BACKLOG_READ_MAX } from '../../../../node/capabilities/queue/replicated/limits.ts'
import { QueueMachine } from '../../../../node/capabilities/queue/replicated/queue-machine.ts'
import { startNode, startOnOldLog, type TestNode } from '../../harness.ts'

let node: TestNode

beforeEach(async () => {
  node = await startNode()
})

async function send(path: string, body: object, method = 'POST') {
  const headers = { 'content-type': 'application/json' }
  const reply = await node.request(path, { method, headers, body: JSON.stringify(body) })
  expect(reply.status, reply.text).toBe(200)
  return reply.body
}

const publish = (topic: string, ...ids: string[]) =>
  send(
    '/publish',
    ids.map((event_id) => ({ topic, event_id })),
  )
const setUp = (topic: string, more = {}) => send('/queue/groups', { topic, ...more }, 'PUT')
const consume = (topic: string, max = 1) => send('/queue/consume', { topic, max })
const forgetIds = (topic: string, ...ids: string[]) =>
  send('/forget', { ids: ids.map((event_id) => ({ topic, event_id })) })
const groups = async () => (await node.request('/queue/groups')).body.groups
const records = () => node.machine.records.store.lines().map(String).join()

/** Time passes until it is so. */
async function until(isSo: () => boolean | Promise<boolean>): Promise<void> {
  for (let steps = 0; !(await isSo()); steps += 1) {
    expect(steps).toBeLessThan(500)
    node.clock.advance(1_000)
    await new Promise((resolve) => setImmediate(resolve))
    await node.replica.settle()
  }
}

test.each(['jobs.a', 'jobs.*', '**'])(
  'a group of %s counts what was forgotten while it waited, once',
  async (topic) => {
    await publish('jobs.a', 'before')
    await send('/forget', { topic: 'jobs.a' })
    await setUp(topic)
    await publish('jobs.a', '1', '2')
    expect(await groups()).toMatchObject([{ waiting: 2, forgotten: 0, oldest_seconds: 0 }])

    await send('/forget', { topic: 'jobs.a' })
    expect(await groups()).toMatchObject([{ waiting: 0, forgotten: 2, oldest_seconds: null }])
    await publish('jobs.a', '3', '4')
    await forgetIds('jobs.a', '3')
    expect(await groups()).toMatchObject([{ waiting: 1, forgotten: 3 }])

    await send('/queue/ack', { topic, token: (await consume(topic, 9)).token })
    expect(await groups()).toMatchObject([{ waiting: 0, held: 0, forgotten: 3 }])
    expect((await node.request('/metrics')).text).toContain(
      `sekali_queue_group_forgotten_total{topic="${topic}",group="default"} 3`,
    )
  },
)

test('also when a rule has deleted the events with their ids', async () => {
  await setUp('jobs')
  await publish('jobs', '1', '2', '3')
  await send(
    '/retention',
    { rules: [{ topic: 'jobs', max_age_sec: 60, max_id_age_sec: 60, also_unfinished: true }] },
    'PUT',
  )
  await until(async () => (await node.request('/events/jobs/3')).status === 404)
  for (
    let step = await node.machine.maintenance.purge();
    step !== 'done';
    step = await node.machine.maintenance.purge()
  ) {
    if (step === 'checkpoint') await node.machine.recorded((await node.machine.checkpoint())!.index)
  }
  await publish('jobs', '1')

  expect((await consume('jobs', 9)).messages).toHaveLength(1)
  expect(await groups()).toMatchObject([{ waiting: 0, held: 1, forgotten: 3 }])
})

test('what is done, or before the start of the group, does not count', async () => {
  await publish('jobs', 'before')
  await setUp('jobs', { start: 'now' })
  await publish('jobs', 'done')
  await send('/queue/ack', { topic: 'jobs', token: (await consume('jobs')).token })

  await send('/forget', { topic: 'jobs' })

  expect(await groups()).toMatchObject([{ waiting: 0, forgotten: 0 }])
})

test('waiting, delayed and dead messages leave the records by themselves; a held one when it comes back', async () => {
  await publish('jobs', 'dead', 'delayed', 'held', 'waiting', 'kept')
  const nack = async (token: number, how: object) =>
    send('/queue/nack', { topic: 'jobs', token, reason: 'about Ayu', ...how })
  await nack((await consume('jobs')).token, { mode: 'dead' })
  await nack((await consume('jobs')).token, { delay_sec: 3_600 })
  const { token } = await send('/queue/consume', { topic: 'jobs', visibility_timeout_sec: 3_600 })
  const [group] = node.backend.machine(QueueMachine).groups

  await forgetIds('jobs', 'dead', 'delayed', 'held', 'waiting')
  await until(() => !records().includes('Ayu'))
  await until(() => group!.messages.size === 2)
  await nack(token, { mode: 'dead' })
  await until(() => !records().includes('Ayu'))

  expect(await groups()).toMatchObject([
    { waiting: 1, held: 0, retrying: 0, dead: 0, forgotten: 4 },
  ])
})

test('a group from before log format 3 counts from the upgrade on', async () => {
  node = await startOnOldLog([
    { type: 'setUp', topic: 'jobs', group: 'default', after: 0, settings: {} },
  ])
  await publish('jobs', 'done', 'waits')
  await send('/queue/ack', { topic: 'jobs', token: (await consume('jobs')).token })
  await publish('jobs', 'new')
  await until(() => records().includes('base'))

  await send('/forget', { topic: 'jobs' })

  expect(await groups()).toMatchObject([{ waiting: 0, forgotten: 2 }])
})

test('the oldest waiting message is found behind many other events', async () => {
  await setUp('jobs.*')
  await publish('logs', ...Array.from({ length: BACKLOG_READ_MAX + 1 }, (_, id) => `${id}`))
  await publish('jobs.a', '1')

  node.clock.advance(5_000)

  expect(await groups()).toMatchObject([{ waiting: 1, oldest_seconds: 5 }])
})

test('groups are listed in the order of their creation, also after the records are loaded again', async () => {
  const topics = [...'lkjihgfedcba']
  for (const topic of topics) await setUp(topic)
  const { records } = node.machine

  records.load(records.store.lines().map(String).reverse(), records.totals)

  expect((await groups()).map(({ topic }: { topic: string }) => topic)).toEqual(topics)
})

test.each([
  ['is logged', false, 1],
  ['is no fault while the node stops', true, 0],
])('a failed read of the sweep %s', async (_, isStopping, faults) => {
  await publish('jobs', 'held')
  await send('/queue/consume', { topic: 'jobs', visibility_timeout_sec: 3_600 })
  await forgetIds('jobs', 'held')
  const read = vi.spyOn(node.backend.events, 'at').mockImplementationOnce(async () => {
    if (isStopping) node.backend.stopTaking()
    throw new Error('Database is not open')
  })

  await until(() => read.mock.calls.length > 0)

  expect((node.faults as string[]).splice(0)).toHaveLength(faults)
})
