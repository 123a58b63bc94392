// A worker in a process of its own, for work.slow.test.ts: for each event of `jobs` it stores one result.

import { setTimeout as sleep } from 'node:timers/promises'
import { Sekali } from '../../client/sekali.ts'

/** So a worker that is killed has begun something. */
const WORK_MS = 50

const [nodes = '', concurrency = '1'] = process.argv.slice(2)
const sekali = new Sekali({ nodes })
const options = {
  ...{ concurrency: Number(concurrency), timeoutSeconds: 5 },
  onError: () => {}, // nodes are killed all the time
}

sekali.work('jobs', options, async ({ payload, source, deliveries }) => {
  await sleep(WORK_MS)
  if (payload.isPoison === true) throw new Error('this one can never be done')
  return { topic: 'results', source, payload: { job: payload.job, deliveries } }
})
