// GET /queue/messages and /queue/reasons: what has become of an event, and which messages are in a state.

import { beforeEach, expect, test } from 'vitest'
import { readClients } from '../../../../client/contract/files/clients-file.ts'
import { hashToken } from '../../../../node/front/access/access.ts'
import { startOnOldLog } from '../../harness.ts'
import { jobsOf, oneInEachState, startJobs } from './jobs.ts'

let jobs: ReturnType<typeof jobsOf>

beforeEach(async () => {
  jobs = await startJobs()
})

const get = (query, route = 'messages') =>
  jobs.node.request(`/queue/${route}?${new URLSearchParams({ topic: 'jobs', ...query })}`)
const statuses = async (query) => (await jobs.ok(get(query))).messages

async function listed(query) {
  const { messages, next } = await jobs.ok(get(query))
  expect(messages.length).toBeLessThanOrEqual(query.limit)
  const rest = next === null ? [] : await listed({ ...query, after: next })
  return [...messages.map(({ id }) => id), ...rest]
}

test('an event has a state in each group that matches it', async () => {
  await oneInEachState(jobs)
  await jobs.setUp({ topic: '*', group: 'late', start: 'now' })
  await jobs.setUp({ topic: 'other' })
  const inAnHour = expect.toSatisfy(
    (time) => time >= jobs.inSeconds(3_600) && time <= jobs.inSeconds(3_602),
  )
  const details = {
    done: { position: 1 },
    dead: { failures: 1, reason: 'no such customer' },
    retrying: { failures: 1, reason: 'the bank is down', due_at: inAnHour },
    held: { due_at: inAnHour },
    scheduled: { due_at: jobs.inSeconds(60) },
    waiting: {},
    unread: { state: 'waiting' },
  }

  for (const [id, detail] of Object.entries(details))
    expect(await statuses({ id })).toMatchObject([
      { group: 'default', state: id, id, ...detail },
      { group: 'late', group_topic: '*', state: 'skipped' },
    ])
  expect(await statuses({ position: 2, group: 'default' })).toMatchObject([{ id: 'dead' }])
})

test.each([1, 2, 3, 100])(
  'pages of %i list each message once, as the figures count them',
  async (limit) => {
    await jobs.publish({ skipped: { delay_sec: 500 } })
    await jobs.setUp({ start: 'now' })
    await oneInEachState(jobs)
    await jobs.publish({
      second: { delay_sec: 2 },
      first: { delay_sec: 1 },
      early: { delay_sec: 3 },
      discarded: { delay_sec: 99 },
      sooner: { delay_sec: 30 },
      last: {},
    })
    await jobs.send('redrive', { state: 'scheduled', id: 'early' })
    await jobs.send('discard', { id: 'discarded' })
    await jobs.fallDue(5)
    const expected = {
      scheduled: ['sooner', 'scheduled'],
      waiting: ['waiting', 'unread', 'early', 'last', 'first', 'second'],
      held: ['held'],
      retrying: ['retrying'],
      dead: ['dead'],
      done: ['done', 'discarded'],
    }

    for (const [state, ids] of Object.entries(expected)) {
      expect(await listed({ state, limit })).toEqual(ids)
      expect(await jobs.figures()).toMatchObject({ [state]: ids.length })
    }
    expect(await listed({ state: 'skipped', limit })).toEqual(['skipped'])
  },
)

test('a group from before the log format is unsure only about the events from that time', async () => {
  const setUp = {
    type: 'setUp',
    topic: 'jobs',
    group: 'default',
    start: 'now',
    after: 1,
    settings: {},
  }
  jobs = jobsOf(await startOnOldLog([setUp]))
  await jobs.publish({ old: {} })
  await jobs.publish({ new: {} })
  await jobs.work()

  expect(await listed({ state: 'unknown', limit: 9 })).toEqual(['old'])
  expect(await listed({ state: 'done', limit: 9 })).toEqual(['new'])
})

test('dead messages are counted and listed by the patterns of their reasons, until they are erased', async () => {
  await jobs.publish({ a: {}, b: {}, c: {} })
  for (const reason of ['about Ayu', 'no customer 17', 'no customer 4711'])
    await jobs.fail({ mode: 'dead', reason })
  const common = { pattern: 'no customer <*>', count: 2, example: 'no customer 17' }

  expect((await get({}, 'reasons')).body.reasons).toMatchObject([common, { count: 1 }])
  expect(await listed({ state: 'dead', reason: common.pattern, limit: 1 })).toEqual(['b', 'c'])

  await jobs.ok(jobs.request('/forget', { ids: [{ topic: 'jobs', event_id: 'a' }] }))
  expect((await get({}, 'reasons')).body).toEqual({ reasons: [common], others: 0 })
  expect((await get({ id: 'a' })).body.code).toBe('event_forgotten')
})

test('another status or exit code is another reason', async () => {
  const reasons = ['HTTP 503', 'HTTP 404', 'exit code 1', 'the command ended with code 137: killed']
  await jobs.publish({ a: {}, b: {}, c: {}, d: {} })
  for (const reason of reasons) await jobs.fail({ mode: 'dead', reason })

  expect((await get({}, 'reasons')).body.reasons.map(({ pattern }) => pattern)).toEqual(reasons)
  expect(await listed({ state: 'dead', reason: 'HTTP 404', limit: 9 })).toEqual(['b'])
})

test.each([
  [{ read: ['jobs'] }, { groups: 1, state: 'dead', reasons: 403 }],
  [
    { read: ['jobs'], may: ['observe'] },
    { groups: 2, state: 'dead', reason: 'secret', reasons: 200 },
  ],
  [{ work: ['jobs'] }, { groups: 1, state: 'dead', reason: 'secret', reasons: 200 }],
  [{ may: ['observe'] }, { groups: 2, reasons: 403 }],
  [{ read: ['other'] }, { groups: 1, reasons: 403 }],
  [{ publish: ['jobs'] }, { reasons: 403 }],
])('a client with %j sees %j', async (rights, seen) => {
  await jobs.publish({ a: {} })
  await jobs.fail({ mode: 'dead', reason: 'secret' })
  await jobs.setUp({ topic: 'other' })
  const clients = [{ name: 'ayu', tokens: [{ sha256: hashToken('t') }], ...rights }]
  jobs.node.api.access.replace(readClients(JSON.stringify({ clients })))
  const ask = (route) =>
    jobs.node.request(`/queue/${route}`, { headers: { authorization: 'Bearer t' } })

  const { state, reason } = (await ask('messages?topic=jobs&id=a')).body.messages?.[0] ?? {}
  const groups = (await ask('groups')).body.groups?.length
  const reasons = (await ask('reasons?topic=jobs')).status

  expect({ groups, state, reason, reasons }).toEqual(seen)
  const [anywhere] = (await ask('messages?topic=**&id=a')).body.messages ?? []
  expect([anywhere?.state, anywhere?.reason]).toEqual([state, reason])
  expect((await ask('messages?topic=jobs&state=dead&reason=secret')).status).toBe(reasons)
})

test('a message that hangs in its worker has an age, although none waits', async () => {
  await jobs.publish({ a: {} })
  await jobs.take()
  jobs.node.clock.advance(600_000)

  expect(await jobs.figures()).toMatchObject({
    oldest_seconds: null,
    oldest_unfinished_seconds: 600,
  })
})

test.each([
  ['id', {}],
  ['id', { id: 'misspelt' }],
  ['position', { position: 1, topic: 'other' }],
  ['position', { position: 2 }],
  ['id', { id: 'a', topic: 'other.*' }],
  ['group', { id: 'a', group: 'misspelt' }],
  ['group', { state: 'dead' }],
  ['state', { id: 'a', state: 'dead' }],
  ['state', { state: 'failed' }],
  ['limit', { id: 'a', limit: 1 }],
  ['reason', { state: 'held', reason: 'x' }],
  ['discarded', { state: 'dead', discarded: true }],
  ['after', { state: 'scheduled', after: 1 }],
])('the error names %s for %j', async (field, query) => {
  await jobs.publish({ a: {} })

  expect((await get(query)).body).toMatchObject({ field })
})
