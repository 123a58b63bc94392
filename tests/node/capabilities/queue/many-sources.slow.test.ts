// A fair or ordered group whose backlog has more sources than the group has room for.

import { expect, test } from 'vitest'
import { QueueMachine } from '../../../../node/capabilities/queue/replicated/queue-machine.ts'
import { startJobs } from './jobs.ts'

const SOURCES = 105_000
/** So many of these messages fit into the 8 MiB of a group that reads ahead alone. */
const AHEAD = 48_000

test('leaves room for a redrive, and still delivers every job', async () => {
  const jobs = await startJobs()
  await jobs.setUp({ order: 'source' })
  for (let first = 0; first < SOURCES; first += 1_000) {
    const ids = Array.from({ length: 1_000 }, (_, at) => `customer-${first + at}`)
    await jobs.publish(Object.fromEntries(ids.map((id) => [id, { source: id }])))
  }
  await jobs.send('nack', { token: (await jobs.take({ max: 500 })).token, mode: 'dead' })
  const group = jobs.node.backend.machine(QueueMachine).group('jobs', 'default')
  // Each take could load 2,000 more, so these would fill the group.
  for (let takes = 0; takes < 60; takes += 1) {
    await jobs.take({ max: 1 })
    await jobs.until(() => group.counts.waiting >= Math.min(takes * 2_000, AHEAD))
  }

  expect(await jobs.send('redrive')).toMatchObject({ redriven: 500 })
  expect(group.counts.waiting).toBeLessThan(AHEAD + 1_000)
  expect(new Set(await jobs.work()).size).toBe(SOURCES - 60)
})
