// Responses with large jobs count towards the node's memory before they are built.

import { expect, test } from 'vitest'
import { startJobs } from './jobs.ts'

const MIB = 1024 * 1024
const IDS = [...'abcdefgh']

async function withLargeJobs() {
  const jobs = await startJobs({ pendingBytesMax: 4 * MIB })
  for (const id of IDS) await jobs.publish({ [id]: { payload: { text: 'x'.repeat(600_000) } } })
  return jobs
}

test('a response takes at most half of the memory, and the other jobs follow in order', async () => {
  const jobs = await withLargeJobs()

  const { messages } = await jobs.take()

  expect(messages.map(({ id }) => id)).toEqual([...'abc'])
  expect(await jobs.figures()).toMatchObject({ held: 3, retrying: 0 })
  expect(await jobs.work()).toEqual([...'defgh'])
})

test('a backlog of large jobs is found in several reads, and each job once', async () => {
  const jobs = await startJobs()
  const ids = [...'abcdefghijklmnopqrst']
  for (const id of ids) await jobs.publish({ [id]: { payload: { text: 'x'.repeat(900_000) } } })

  expect(await jobs.work()).toEqual(ids)
  expect(await jobs.figures()).toMatchObject({ done: 20, waiting: 0 })
})

test('a page of dead jobs ends there too, and says where to go on', async () => {
  const jobs = await withLargeJobs()
  for (const _ of IDS) await jobs.fail({ mode: 'dead' })

  const { messages, next } = await jobs.ok(jobs.node.request('/queue/dead?topic=jobs'))

  expect([messages.length, Number(next)]).toEqual([3, 3])
})

test('a worker that waits while the memory fills gets 429, and its job stays in the queue', async () => {
  const jobs = await startJobs()
  await jobs.setUp({ paused: true })
  await jobs.publish({ a: { payload: { text: 'x'.repeat(600_000) } } })
  const waiting = jobs.queue('consume', { wait_sec: 20 })
  const { memory, backend } = jobs.node.api
  const { at } = backend.events
  backend.events.at = (...parts) => {
    backend.events.at = at
    memory.owe(memory.bytesMax)
    return at.apply(backend.events, parts)
  }

  await jobs.setUp({ paused: false })

  expect((await waiting).body).toMatchObject({ code: 'overloaded' })
  memory.giveBack(memory.bytesMax)
  expect(await jobs.work()).toEqual(['a'])
  expect(memory.bytes).toBe(0)
})
