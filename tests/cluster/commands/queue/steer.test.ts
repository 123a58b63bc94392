// What `sekali queue` says when a change stops early. command.slow.test.ts has the command as a whole.

import { expect, test } from 'vitest'
import { retry } from '../../../../cluster/commands/queue/steer.ts'
import { openJobs } from '../../../client/sdk/job-scene.ts'

test('a retry in a full group says how far it has come, and fails', async () => {
  const { sekali, orders, publish, network } = await openJobs()
  await orders.setUp()
  await publish('abc', { delay_sec: 3_600 })
  const text = '{"status":"ok","redriven":2,"stopped_early":true}'
  network.through = async ({ path }, pass) =>
    path === '/queue/redrive' ? { ...(await pass()), text } : pass()
  const printed = []
  const call = { sekali, print: (line) => printed.push(line) }
  const request = { action: 'retry', topic: 'orders', state: 'scheduled', yes: true }

  await expect(retry(call as never, request as never)).rejects.toThrow('the group is full')

  expect(printed).toEqual(['retried 2 of 3 messages'])
})
