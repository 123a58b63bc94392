// The edits of a group that repeat no job, and the refusal of those that would.

import { beforeEach, expect, test } from 'vitest'
import { patternFault, patternsOverlap } from '../../../../client/contract/api/topic.ts'
import { TopicPattern } from '../../../../node/util/topic-pattern.ts'
import { type jobsOf, oneInEachState, startJobs } from './jobs.ts'

let jobs: ReturnType<typeof jobsOf>

beforeEach(async () => {
  jobs = await startJobs()
})

const refusal = async (settings) => (await jobs.queue('groups', settings, 'PUT')).body

test('an exclusive group is not created beside one of its name with an overlapping topic', async () => {
  await jobs.setUp({ topic: 'pay.paid' })
  const { length } = jobs.node.sequencer.entries

  expect(await refusal({ topic: 'pay.*', exclusive: true })).toMatchObject({
    status: 409,
    code: 'group_overlaps',
    detail: expect.stringContaining('a list of pay.paid'),
  })
  expect(jobs.node.sequencer.entries).toHaveLength(length)

  await jobs.setUp({ topic: 'pay.refunded', exclusive: true })
  await jobs.setUp({ topic: 'pay.*', group: 'audit', exclusive: true })
  await jobs.setUp({ topic: 'pay.*' })
  await jobs.setUp({ topic: 'pay.*', exclusive: true })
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
