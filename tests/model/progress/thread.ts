// Runs histories against a queue with small limits, and perhaps with a planted bug, until one fails.

import { parentPort, workerData } from 'node:worker_threads'
import { editWhileLoading } from '../../simulation/run/edit-source.ts'

const SMALL = {
  GROUPS_MAX: 2,
  UNFINISHED_PER_GROUP_MAX: 8,
  QUEUE_BYTES_MAX: 2_000,
  GROUP_BYTES_MIN: 2_000,
  REASONS_BYTES_MAX: 2_000,
  DEAD_BYTES_MAX: 2_150,
  CHANGED_PER_ENTRY_MAX: 3,
  QUEUE_MARKS_MAX: 3,
  PARKED_MAX: 2_000,
  PARKED_PER_GROUP_MIN: 10,
  PARKED_PER_RECORD_MAX: 5,
}

/** For the histories of backlogs, which need more room than the spare messages of their workers take. */
const ROOMY = { QUEUE_BYTES_MAX: 800_000, GROUP_BYTES_MIN: 4_000 }
const READ_AHEAD = {
  file: 'node/capabilities/queue/local/read-ahead.ts',
  find: /const READ_AHEAD_BYTES_MAX = .*/,
  put: `const READ_AHEAD_BYTES_MAX = ${ROOMY.QUEUE_BYTES_MAX / 2}`,
}

const { ofBacklogs } = workerData
const limits = Object.entries(ofBacklogs ? ROOMY : SMALL).map(([name, value]) => ({
  file: 'node/capabilities/queue/replicated/limits.ts',
  find: new RegExp(`const ${name} = .*`),
  put: `const ${name} = ${value}`,
}))
editWhileLoading([...limits, ...(ofBacklogs ? [READ_AHEAD] : []), ...workerData.edits])
const { runBacklogs, runHistory } = await import('./history.ts')
const run = ofBacklogs ? runBacklogs : runHistory

const remedies = new Set()
let violation = null
for (let seed = 1; seed <= workerData.seeds && violation === null; seed += 1) {
  await run(seed, remedies).catch((error) => {
    violation = `seed ${seed}: ${error.message}`
  })
}
parentPort.postMessage({ violation, remedies: [...remedies].sort() })
