// GET /queue/stats: the totals of the groups that the caller may list.

import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import { readClients } from '../../../../client/contract/files/clients-file.ts'
import { oneInEachState, startJobs } from './jobs.ts'

const NONE = {
  scheduled: 0,
  waiting: 0,
  held: 0,
  retrying: 0,
  dead: 0,
  done: 0,
  discarded: 0,
  forgotten: 0,
}

test('a queue without groups has no messages', async () => {
  const jobs = await startJobs()
  await jobs.publish({ unread: {} })

  const { body } = await jobs.node.request('/queue/stats')

  expect(body).toEqual({ groups: 0, ...NONE, oldest_seconds: null })
})

test('the totals are the sums over the groups, with the longest wait', async () => {
  const jobs = await startJobs()
  await oneInEachState(jobs)
  await jobs.setUp({ group: 'audit' })
  await jobs.setUp({ topic: 'empty' })
  await jobs.send('discard', { id: 'unread' })
  jobs.node.clock.advance(200)
  const { groups } = (await jobs.node.request('/queue/groups')).body
  const sumOf = (name) => [name, groups.reduce((sum, group) => sum + group[name], 0)]

  const { body } = await jobs.node.request('/queue/stats')

  expect(body).toEqual({
    groups: 3,
    ...Object.fromEntries(Object.keys(NONE).map(sumOf)),
    oldest_seconds: groups[1].oldest_seconds,
  })
  expect(body).toMatchObject({ scheduled: 2, held: 1, retrying: 1, dead: 1, done: 2, discarded: 1 })
  expect(body.oldest_seconds).toBeGreaterThan(0)
})

test('the totals leave out the topics of others', async () => {
  const jobs = await startJobs()
  await oneInEachState(jobs)
  await jobs.setUp({ topic: 'own' })
  const client = { name: 'own', tokens: [{ sha256: hash('sha256', 't') }], work: ['own'] }
  jobs.node.api.access.replace(readClients(JSON.stringify({ clients: [client] })))

  const { body } = await jobs.node.request('/queue/stats', {
    headers: { authorization: 'Bearer t' },
  })

  expect(body).toEqual({ groups: 1, ...NONE, oldest_seconds: null })
})
