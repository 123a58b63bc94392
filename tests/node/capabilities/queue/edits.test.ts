// The edits of a group that repeat no job, and the refusal of those that would.

import { hash } from 'node:crypto'
import { beforeEach, expect, test } from 'vitest'
import { patternFault, patternsOverlap } from '../../../../client/contract/api/topic.ts'
import { readClients } from '../../../../client/contract/files/clients-file.ts'
import { OVERLAPS_LOG_FORMAT } from '../../../../node/machine/formats/log-format.ts'
import { TopicPattern } from '../../../../node/util/topic-pattern.ts'
import { startNode, startNodes } from '../../harness.ts'
import { jobsOf, oneInEachState, startJobs } from './jobs.ts'

let jobs: ReturnType<typeof jobsOf>

beforeEach(async () => {
  jobs = await startJobs()
})

const refusal = async (settings) => (await jobs.queue('groups', settings, 'PUT')).body

const topicsOfGroups = async (node = jobs.node) =>
  (await node.request('/queue/groups')).body.groups.map(({ topic }) => topic)

test('a group is not created beside one of its name with an overlapping topic', async () => {
  await jobs.setUp({ topic: 'pay.paid' })
  const { length } = jobs.node.sequencer.entries

  const answers = [
    await refusal({ topic: 'pay.*' }),
    await refusal({ topic: 'pay.*', exclusive: false }),
    (await jobs.queue('consume', { topic: '**' })).body,
  ]

  const detail = expect.stringContaining('a list of pay.paid')
  expect(answers).toMatchObject(Array(3).fill({ status: 409, code: 'group_overlaps', detail }))
  expect(jobs.node.sequencer.entries).toHaveLength(length)
  await jobs.setUp({ topic: 'pay.refunded' })
  await jobs.setUp({ topic: 'pay.*', group: 'audit' })
})

test.each([
  ['PUT', 'groups'],
  ['POST', 'consume'],
])('%s /queue/%s names the remedies first, and no topic of others', async (method, route) => {
  await jobs.setUp({ topic: '*.secret' })
  const client = { name: 'own', tokens: [{ sha256: hash('sha256', 't') }], work: ['pay.*'] }
  jobs.node.api.access.replace(readClients(JSON.stringify({ clients: [client] })))

  const { body, text } = await jobs.node.request(`/queue/${route}`, {
    method,
    headers: { authorization: 'Bearer t', 'content-type': 'application/json' },
    body: JSON.stringify({ topic: 'pay.*' }),
  })

  expect(body.code).toBe('group_overlaps')
  expect(body.detail).toMatch(
    /^choose another group name.*sekali queue remove.*PUT \/queue\/groups/,
  )
  expect(text).not.toContain('secret')
})

test('groups that overlap on purpose go on like any other, and a removed one is in no way', async () => {
  await jobs.setUp({ topic: 'pay.paid' })

  await jobs.setUp({ topic: 'pay.*', allow_overlap: true })

  for (const topic of ['pay.paid', 'pay.*']) {
    await jobs.setUp({ topic, max_deliveries: 2 })
    await jobs.take({ topic })
    await jobs.node.request(`/queue/groups?topic=${topic}`, { method: 'DELETE' })
  }
  await jobs.setUp({ topic: 'pay.**' })
  expect(await topicsOfGroups()).toEqual(['pay.**'])
})

test('of two overlapping groups that are created at once, one is refused', async () => {
  const nodes = await startNodes(2)
  const { length } = nodes[0].sequencer.entries

  const replies = await Promise.all([
    jobsOf(nodes[0]).queue('groups', { topic: 'pay.paid' }, 'PUT'),
    jobsOf(nodes[1]).queue('consume', { topic: 'pay.*' }),
  ])

  expect(replies.map(({ body }) => body.code).sort()).toEqual(['group_overlaps', undefined])
  // Both have passed the check of their node.
  expect(nodes[0].sequencer.entries.length - length).toBeGreaterThanOrEqual(2)
  for (const node of nodes) expect(await topicsOfGroups(node)).toHaveLength(1)
})

test('during an upgrade, a node refuses an overlap, but applies that of an older node', async () => {
  const old = jobsOf(await startNode({ logFormatMax: OVERLAPS_LOG_FORMAT - 1 }))
  await old.setUp({ topic: 'pay.paid' })
  const op = { type: 'setUp', topic: 'pay.*', group: 'default', after: 0, settings: {} }

  expect((await old.queue('groups', { topic: 'pay.*' }, 'PUT')).body.code).toBe('group_overlaps')
  await old.node.backend.request([['queue', op]], Number.POSITIVE_INFINITY)
  await old.setUp({ topic: 'pay.**', allow_overlap: true })

  expect(await topicsOfGroups(old.node)).toEqual(['pay.paid', 'pay.*', 'pay.**'])
})

test('a change of order keeps progress, schedule, cancellations and dead letters', async () => {
  await oneInEachState(jobs)
  await jobs.publish({ cancelled: { delay_sec: 60 } })
  await jobs.send('discard', { id: 'cancelled' })
  const before = await jobs.figures()

  expect(await refusal({ order: 'source' })).toMatchObject({
    field: 'order',
    detail: expect.stringContaining('change_order'),
  })
  await jobs.setUp({ order: 'source', change_order: true })

  expect(await jobs.figures()).toEqual({ ...before, order: 'source' })
  await jobs.fallDue(60)
  expect((await jobs.work()).sort()).toEqual(['scheduled', 'unread', 'waiting'])
  await jobs.publish({ first: { source: 'a' }, second: { source: 'a' } })
  expect((await jobs.take()).messages).toMatchObject([{ id: 'first' }])
})

test('a refusal names its field, and a pause need not create a group', async () => {
  await jobs.setUp()

  expect(await refusal({ start: 'now' })).toMatchObject({ code: 'group_exists', field: 'start' })
  expect(await refusal({ group: 'misspelt', paused: true, create_group: false })).toMatchObject({
    code: 'group_not_found',
  })
})

test('the client and the node agree on which patterns overlap', () => {
  const levels = ['a', 'b', '*', '>', '**']
  const pairs = levels.flatMap((one) => levels.map((other) => `${one}.${other}`))
  const patterns = [...levels, ...pairs, 'a.b.a', 'a/b', 'a/*', '/a', '/a/*', '/*'].filter(
    (pattern) => patternFault(pattern) === null,
  )
  for (const one of patterns) {
    const atNode = (other) => new TopicPattern(one).overlaps(new TopicPattern(other))
    const atClient = (other) => patternsOverlap(one, other)
    expect(patterns.filter(atClient), one).toEqual(patterns.filter(atNode))
  }
})
