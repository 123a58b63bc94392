// Events with `run_at` or `delay_sec`: stored at once, and delivered at their time.

import { beforeEach, describe, expect, test, vi } from 'vitest'
import { startNodes } from '../../harness.ts'
import { jobsOf, startJobs } from './jobs.ts'

let jobs: ReturnType<typeof jobsOf>

beforeEach(async () => {
  jobs = await startJobs()
})

const many = (count, name, fieldsOf) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`${name}${at}`, fieldsOf(at)]))

test('readers see the event at once, and a group gets it at its time', async () => {
  const run_at = jobs.inSeconds(60)
  await jobs.publish({ reminder: { run_at }, urgent: {} })

  expect((await jobs.node.request('/events/jobs/reminder')).body).toMatchObject({ run_at })
  expect(await jobs.work()).toEqual(['urgent'])
  expect(await jobs.figures()).toMatchObject({ scheduled: 1, waiting: 0, oldest_seconds: null })
  jobs.node.clock.advance(59_999)
  expect(await jobs.work()).toEqual([])

  await jobs.fallDue(5)
  expect(await jobs.figures()).toMatchObject({
    scheduled: 0,
    waiting: 1,
    oldest_seconds: expect.closeTo(5, 0),
  })
  expect((await jobs.take()).messages).toMatchObject([{ id: 'reminder', run_at, deliveries: 1 }])
  expect(await jobs.figures()).toMatchObject({ scheduled: 0, waiting: 0, held: 1, forgotten: 0 })
})

test('a waiting worker gets it, and nothing is written until then', async () => {
  await jobs.setUp()
  await jobs.publish({ soon: { delay_sec: 20 } })
  const dueMs = jobs.node.clock.wallMs() + 20_000
  const { length } = jobs.node.sequencer.entries
  const taken = jobs.take({ wait_sec: 30 })

  await jobs.until(() => jobs.node.clock.wallMs() >= dueMs - 100)
  expect(jobs.node.sequencer.entries).toHaveLength(length)
  await jobs.fallDue(0.1)

  expect((await taken).messages).toMatchObject([{ id: 'soon' }])
})

test('the first copy decides, and a past time means now', async () => {
  await jobs.publish({
    later: { delay_sec: 60 },
    past: { run_at: '2001-01-01T00:00:00+07:00' },
    plain: {},
  })

  const { results } = await jobs.publish({
    later: {},
    past: { delay_sec: 9 },
    plain: { delay_sec: 9 },
  })

  expect(results.map(({ outcome }) => outcome)).toEqual(['duplicate', 'duplicate', 'duplicate'])
  expect(await jobs.work()).toEqual(['past', 'plain'])
})

test('/queue/publish and the results of an ack take a time too', async () => {
  await jobs.send('publish', { id: 'first', payload: {}, delay_sec: 10 })
  await jobs.fallDue(10)
  const { token } = await jobs.take()

  await jobs.send('ack', { token, publish: [{ topic: 'jobs', event_id: 'next', delay_sec: 10 }] })

  expect(await jobs.work()).toEqual([])
  await jobs.fallDue(10)
  expect(await jobs.work()).toEqual(['next'])
})

test.each([
  ['run_at', { run_at: 'tomorrow' }],
  ['run_at', { run_at: 1_800_000_000 }],
  ['run_at', { run_at: '2030-02-30T00:00:00Z' }],
  ['run_at', { run_at: '2030-01-01T09:00:00' }],
  ['delay_sec', { delay_sec: -1 }],
  ['delay_sec', { delay_sec: '60' }],
  ['delay_sec', { delay_sec: 1_800_000_000 }],
  ['delay_sec', { run_at: '2030-01-01T00:00:00Z', delay_sec: 1 }],
])('a bad time names the field %s: %j', async (field, time) => {
  const refused = { status: 422, body: { field } }
  expect(await jobs.node.publish({ topic: 'jobs', event_id: 'a', ...time })).toMatchObject(refused)
  expect(await jobs.queue('publish', { id: 'a', payload: {}, ...time })).toMatchObject(refused)
})

test('a scheduled message does not hold up its ordering key, and then joins the end of its line', async () => {
  await jobs.setUp({ order: 'source' })
  const source = 'ayu'
  await jobs.publish({ reminder: { source, delay_sec: 10 }, first: { source }, second: { source } })
  const { messages, token } = await jobs.take()
  expect(messages).toMatchObject([{ id: 'first' }])

  await jobs.fallDue(11)
  await jobs.publish({ last: { source } })
  expect(await jobs.work()).toEqual([])
  await jobs.send('ack', { token })

  expect(await jobs.work()).toEqual(['second', 'reminder', 'last'])
})

test.each(['jobs', '*'])(
  'thousands come in the order of their times, after an urgent one, in a group of %s',
  async (topic) => {
    for (const round of [0, 1, 2, 3, 4])
      await jobs.publish(many(900, `${round}-`, (at) => ({ delay_sec: 10_000 - 5 * at - round })))
    await jobs.publish({ urgent: {} })

    expect(await jobs.work({ topic })).toEqual(['urgent'])
    expect(await jobs.figures()).toMatchObject({ scheduled: 4_500, waiting: 0 })
    await jobs.fallDue(9_000)
    expect(await jobs.figures()).toMatchObject({ scheduled: 1_000, waiting: 3_500 })

    const expected = Array.from({ length: 4_500 }, (_, at) => `${at % 5}-${Math.floor(at / 5)}`)
    expect(await jobs.work({ topic })).toEqual(expected.slice(1_000).reverse())
    expect(await jobs.figures()).toMatchObject({ scheduled: 1_000, waiting: 0, forgotten: 0 })
  },
)

test('a group that is removed during its change counts none before its new start as forgotten', async () => {
  const late = { group: 'late', start: 'now' }
  await jobs.publish({ before: { delay_sec: 60 } })
  await jobs.setUp(late)
  const { backend } = jobs.node
  vi.spyOn(backend, 'request').mockImplementationOnce(async (ops, deadlineMs) => {
    await jobs.ok(jobs.node.request('/queue/groups?topic=jobs&group=late', { method: 'DELETE' }))
    return backend.request(ops, deadlineMs)
  })

  await jobs.setUp(late)

  expect(await jobs.figures('late')).toMatchObject({ scheduled: 0, forgotten: 0 })
})

test('a pause takes effect while the store stalls', async () => {
  await jobs.setUp()
  await jobs.publish({ one: {} })
  const { events } = jobs.node.backend
  let worked: unknown
  vi.spyOn(events, 'countsUpTo').mockImplementationOnce(async (asked) => {
    worked = await jobs.work()
    return events.countsUpTo(asked)
  })

  await jobs.setUp({ paused: true })

  expect(worked).toEqual([])
})

test('a pause whose client has left during the search of its start undoes no resume', async () => {
  const start = { since: '2020-01-01T00:00:00Z' }
  await jobs.setUp({ start })
  await jobs.publish({ one: {} })
  const client = new AbortController()
  const { events } = jobs.node.backend
  vi.spyOn(events, 'scan').mockImplementationOnce(async (...args) => {
    client.abort()
    await jobs.publish({ two: {} })
    await jobs.setUp({ paused: false })
    return events.scan(...args)
  })

  await jobs.node.request('/queue/groups', {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ topic: 'jobs', start, paused: true }),
    signal: client.signal,
  })

  expect(await jobs.work()).toEqual(['one', 'two'])
})

test('a late pause does not bring back a group that was removed meanwhile', async () => {
  await jobs.setUp()
  await jobs.publish({ one: {} })
  const { backend } = jobs.node
  vi.spyOn(backend, 'request').mockImplementationOnce(async (ops, deadlineMs) => {
    await jobs.ok(jobs.node.request('/queue/groups?topic=jobs', { method: 'DELETE' }))
    return backend.request(ops, deadlineMs).finally(() => jobs.node.clock.advance(60_000))
  })

  await jobs.queue('groups', { paused: true }, 'PUT')

  expect((await jobs.node.request('/queue/groups')).body).toMatchObject({ groups: [] })
})

test('a new group is created although the search of its start has outlasted its client', async () => {
  await jobs.publish({ one: {} })
  const client = new AbortController()
  const { events } = jobs.node.backend
  vi.spyOn(events, 'scan').mockImplementationOnce((...args) => {
    client.abort()
    return events.scan(...args)
  })

  await jobs.node.request('/queue/groups', {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ topic: 'jobs', start: { since: '2020-01-01T00:00:00Z' } }),
    signal: client.signal,
  })

  expect(await jobs.figures()).toMatchObject({ waiting: 1 })
})

test('a new group gets those after its start, also if they fell due before it existed', async () => {
  await jobs.publish({ due: { delay_sec: 1 }, before: { delay_sec: 60 } })
  await jobs.fallDue(1)
  await jobs.setUp({ group: 'late', start: 'now' })
  await jobs.publish({ after: { delay_sec: 30 } })
  expect(await jobs.figures('late')).toMatchObject({ scheduled: 1, waiting: 0, forgotten: 0 })

  await jobs.fallDue(60)

  expect(await jobs.work({ group: 'late' })).toEqual(['after'])
  expect(await jobs.work()).toEqual(['due', 'after', 'before'])
})

test('an ack does not take a scheduled message below the frontier for done', async () => {
  await jobs.publish({ later: { delay_sec: 60 }, now: {} })
  await jobs.work()

  expect((await jobs.queue('ack', { id: 'later' })).body).toMatchObject({ code: 'not_held' })
})

test('a clock that is an hour ahead neither runs a message early nor lengthens a delay', async () => {
  const [leader] = await startNodes(3)
  const ahead = jobsOf(leader)
  for (const peer of ['n2', 'n3'])
    leader.backend.quorumClock.heard(peer, leader.clock.wallMs() - 3_600_000)
  await ahead.publish({
    delayed: { delay_sec: 10 },
    timed: { run_at: ahead.inSeconds(20 - 3_600) },
  })

  expect(await ahead.work()).toEqual([])
  await ahead.fallDue(10)
  expect(await ahead.work()).toEqual(['delayed'])
  await ahead.fallDue(10)
  expect(await ahead.work()).toEqual(['timed'])
})

test('nor does a delay count from it while the third clock is unknown', async () => {
  const [node] = await startNodes(3)
  const torn = jobsOf(node)
  node.backend.quorumClock.heard('n2', node.clock.wallMs() + 3_600_000)
  await torn.publish({ timed: { run_at: torn.inSeconds(60) } })
  let reply: unknown
  torn.queue('publish', { payload: {}, delay_sec: 1 }).then((got) => {
    reply = got
  })

  await torn.until(() => reply !== undefined, 1_000)
  expect(reply).toMatchObject({ status: 503, body: { detail: expect.stringContaining('clocks') } })

  node.backend.quorumClock.heard('n2', node.clock.wallMs())
  await torn.publish({ delayed: { delay_sec: 1 } })
})

test('after the clocks are set back, a time that would run at once is refused, and a rate goes on', async () => {
  await jobs.setUp({ rate: { count: 1, seconds: 1 } })
  await jobs.publish({ due: { delay_sec: 1 } })
  await jobs.fallDue(1)
  expect(await jobs.work()).toEqual(['due'])
  jobs.node.clock.wallShiftMs = -3_600_000

  const { body } = await jobs.queue('publish', { payload: {}, delay_sec: 60 })
  expect(body).toMatchObject({ field: 'delay_sec', detail: expect.stringContaining('set back') })
  await jobs.publish({ due: { delay_sec: 1 }, beyond: { delay_sec: 3_700 }, plain: {} })
  jobs.node.clock.advance(1_000)
  expect(await jobs.work()).toEqual(['plain'])
  await jobs.fallDue(3_700)
  expect(await jobs.work()).toEqual(['beyond'])
})

describe('beside retention', () => {
  const rules = [{ topic: 'jobs', max_age_sec: 3_600 }]

  test.each([{ ids: [{ topic: 'jobs', event_id: 'erased' }] }, { topic: 'jobs' }])(
    'the erasure %j cancels it',
    async (erasure) => {
      await jobs.setUp()
      await jobs.publish({ erased: { delay_sec: 10 } })
      await jobs.ok(jobs.request('/forget', erasure))
      await jobs.publish({ kept: { delay_sec: 10 } })
      expect(await jobs.figures()).toMatchObject({ scheduled: 1, forgotten: 1 })

      await jobs.fallDue(10)

      expect(await jobs.work()).toEqual(['kept'])
      expect(await jobs.figures()).toMatchObject({ scheduled: 0, waiting: 0, forgotten: 1 })
    },
  )

  test('a new event that an age rule would delete first is refused, and a duplicate is not', async () => {
    await jobs.publish({ known: { delay_sec: 7_200 } })
    await jobs.ok(jobs.request('/retention', { rules }, 'PUT'))

    await jobs.publish({ known: { delay_sec: 7_200 }, fits: { delay_sec: 3_000 } })
    const { body } = await jobs.queue('publish', { payload: {}, delay_sec: 7_200 })

    expect(body).toMatchObject({
      field: 'delay_sec',
      detail: expect.stringContaining('retention rule'),
    })
  })

  test('the preview of a rule counts the scheduled events that it would take', async () => {
    await jobs.publish({ taken: { delay_sec: 7_200 }, safe: { delay_sec: 60 } })

    const preview = await jobs.ok(jobs.request('/retention?dry_run=true', { rules }, 'PUT'))

    expect(preview.rules).toMatchObject([{ would_forget: { scheduled: 1 } }])
  })
})
