// A node whose event loop is watched: node/main.ts, and beside it a timer that notes every long turn. It counts CPU time
// of the main thread, so that a busy machine makes no turn longer. TURNS_FILE gets a line for each: when, and how long.

import { appendFileSync } from 'node:fs'

const NOTED_MS_MIN = 10

const file = process.env.TURNS_FILE
if (file === undefined) throw new Error('TURNS_FILE is not set')
delete process.env.TURNS_FILE // the node refuses what it does not know

await import('../../node/main.ts')

let before = process.threadCpuUsage()
setInterval(() => {
  const { user, system } = process.threadCpuUsage(before)
  const turnMs = (user + system) / 1_000
  if (turnMs >= NOTED_MS_MIN) appendFileSync(file, `${Date.now()} ${turnMs.toFixed(1)}\n`)
  before = process.threadCpuUsage()
}, 1).unref()
