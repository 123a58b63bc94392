// What 3,000 old log files cost a follower that also has one recent log: in folders of their own, and in one.
//
//   node tests/tools/benchmarks/quiet-files.ts

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { startCluster } from '../../../cluster/testing.ts'

const SEKALI = path.join(import.meta.dirname, '../../../cluster/sekali.mjs')
const FILES = 3_000
const SECONDS = 60

/** In hundredths of a second. */
function cpuTicksOf(pid) {
  const [user, system] = fs.readFileSync(`/proc/${pid}/stat`, 'utf8').split(' ').slice(13)
  return Number(user) + Number(system)
}

async function measure(pattern) {
  const root = fs.mkdtempSync(path.join(tmpdir(), 'sekali-quiet-'))
  const logs = path.join(root, 'log')
  const write = (number, time) => {
    const file = path.join(logs, pattern.replace('N', number))
    fs.mkdirSync(path.dirname(file), { recursive: true })
    fs.appendFileSync(file, `${time.toISOString()} INFO run ${number}\n`)
    fs.utimesSync(file, time, time)
  }
  for (let number = 0; number < FILES; number++)
    write(number, new Date(Date.now() - 30 * 86_400_000))
  write(FILES, new Date())
  const cluster = await startCluster({ nodes: 1 })
  const env = { ...process.env, SEKALI_NODES: cluster.nodes[0], XDG_STATE_HOME: root }
  const follower = spawn(process.execPath, [SEKALI, 'ship', logs], { env, stdio: 'ignore' })
  const secondsUntil = async (count) => {
    const startMs = performance.now()
    while ((await (await fetch(`${cluster.nodes[0]}/stats`)).json()).last_position < count)
      await sleep(200)
    return Math.round((performance.now() - startMs) / 1_000)
  }
  try {
    const fill = await secondsUntil(FILES + 1)
    await sleep(15_000)
    const before = cpuTicksOf(follower.pid)
    await sleep(1_000 * SECONDS)
    const percent = ((cpuTicksOf(follower.pid) - before) / SECONDS).toFixed(1)
    const open = fs
      .globSync(`/proc/${follower.pid}/fd/*`)
      .filter((link) => fs.readlinkSync(link).startsWith(logs))
    write(7, new Date())
    const late = await secondsUntil(FILES + 2)
    console.log(
      `${pattern}: stored in ${fill} s; ${percent} % of a core, ${open.length} open; a new line took ${late} s`,
    )
  } finally {
    follower.kill()
    await once(follower, 'exit')
    await cluster.close()
    fs.rmSync(root, { recursive: true })
  }
}

await Promise.all(['run-N/task.log', 'task-N.log'].map(measure))
