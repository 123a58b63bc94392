// The table of rights in docs/guides/workers.md: what each right allows with real nodes, and what it does not.

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, onTestFinished, vi } from 'vitest'
import { hashToken } from '../../node/front/access/access.ts'
import { test } from '../fixture.ts'

const RIGHTS = {
  api: { publish: ['jobs'] },
  reader: { read: ['jobs'] },
  worker: { work: ['jobs'] },
  chain: { work: ['jobs'], publish: ['results'] },
  observer: { may: ['observe'] },
  support: { read: ['jobs'], may: ['observe'] },
}

test('an API, a worker and an operator need the rights of the table', async ({
  directory,
  newCluster,
}) => {
  const CLIENTS_FILE = path.join(directory, 'clients.json')
  const clients = Object.entries(RIGHTS).map(([name, rights]) => {
    return { name, tokens: [{ sha256: hashToken(name) }], ...rights }
  })
  writeFileSync(CLIENTS_FILE, JSON.stringify({ clients }))
  vi.stubEnv('SEKALI_TOKEN', 'observer')
  onTestFinished(() => void vi.unstubAllEnvs())
  const cluster = await newCluster({ count: 1, env: { CLIENTS_FILE } })
  const as = (token: keyof typeof RIGHTS) => cluster.client({ token })
  const groupOf = (token: keyof typeof RIGHTS) => as(token).queue.group('jobs', 'g')
  const reader = as('reader')
  const isRefused = (call) => expect(call).rejects.toMatchObject({ code: 'forbidden' })
  const runs = async (token, id, state, handler) => {
    await as('api').topic('jobs').publish(id, {})
    const worker = as(token)
      .topic('jobs')
      .work({ group: 'g', onError() {} }, handler)
    await expect.poll(() => reader.queue.states('jobs', id)).toMatchObject([{ state }])
    await worker.stop()
  }

  await runs('chain', 'a', 'done', () => ({ topic: 'results' }))
  await runs('worker', 'b', 'done', () => {})
  await runs('worker', 'c', 'dead', () => ({ topic: 'results' }))
  await isRefused(as('api').queue.states('jobs', 'a'))

  expect(await as('observer').queue.groups()).toMatchObject([{ done: 2, dead: 1 }])
  await isRefused(groupOf('observer').page('dead'))
  const deadFor = async (token) => (await groupOf(token).page('dead', { preview: true })).messages
  expect((await deadFor('reader'))[0]).not.toHaveProperty('reason')
  for (const token of ['support', 'worker'])
    expect(await deadFor(token)).toMatchObject([
      { payload_start: '{}', reason: expect.any(String) },
    ])

  await isRefused(groupOf('api').discard({ id: 'c' }))
  await isRefused(groupOf('support').remove({ force: true }))
  const operator = groupOf('worker')
  await operator.pause()
  expect(await operator.redrive()).toEqual({ count: 1 })
  expect(await operator.discard({ id: 'c' })).toEqual({ count: 1 })
  expect(await operator.replay({ name: 'fix', id: 'a' })).toEqual({ count: 1 })
  expect(await operator.remove({ force: true })).toHaveLength(1)
})
