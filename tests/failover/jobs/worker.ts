// A worker process for jobs.slow.test.ts. It prints how many ms after its time each job arrives.

import { writeSync } from 'node:fs'
import { Sekali } from '../../../client/index.ts'

const sekali = new Sekali({ nodes: process.argv.slice(2) })

sekali.work('jobs', { concurrency: 200, timeoutSeconds: 5 }, ({ id, payload }) => {
  writeSync(1, `${Date.now() - payload.dueMs}\n`)
  // A second result would get another id, so deduplication cannot hide it.
  return { topic: 'results', event_id: `${id} ${process.pid} ${performance.now()}` }
})
process.stdin.on('close', () => process.exit()).resume()
