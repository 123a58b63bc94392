// Ships 20 files to a new node of this or another checkout: by `ship`, or by `publish --lines --parse` without that.
//
//   npx node tests/tools/scale/shippers.ts CHECKOUT LINES [follow]
//
// With `follow`, each file grows by five lines a second. The bytes are those of the compacted store.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Level } from 'level'
import { holdsWithin } from '../../../cluster/commands/common/poll.ts'
import { leasePorts } from '../../../cluster/local/ports.ts'
import { diskBytesOf, usageOf } from '../../../cluster/verify/bench/accounting.ts'
import { recordOf, textOf } from './shop.ts'

const FILES = 20
const WAIT_MS = 3_600_000
const [checkout, given, follows] = process.argv.slice(2)
const lines = Number(given)
if (lines % 2_000 !== 0) throw new Error('give a checkout, and a multiple of 2,000 lines')
const directory = fs.mkdtempSync(path.join(tmpdir(), 'sekali-shippers-'))
const { basePort } = await leasePorts()
const url = `http://127.0.0.1:${basePort}`

function start(words, more = {}) {
  const env = { ...process.env, STARTER_PID: process.pid, XDG_STATE_HOME: directory, ...more }
  const program = path.resolve(checkout, 'cluster/sekali.mjs')
  const child = spawn(process.execPath, [program, ...words], { env, stdio: 'ignore' })
  return { pid: child.pid, stop: () => child.kill() && once(child, 'close') }
}

async function until(route, pattern, everyTime = () => {}) {
  const holds = async () => {
    everyTime()
    return pattern.test(await fetch(url + route).then((response) => response.text(), String))
  }
  if (!(await holdsWithin(WAIT_MS, holds, 250))) throw new Error(`${route} never shows ${pattern}`)
}

async function write(length, everyMs) {
  for (let first = 0; first < lines / FILES; first += length) {
    for (let file = 0; file < FILES; file++) {
      const records = Array.from({ length }, (_, at) =>
        recordOf((file * lines) / FILES + first + at),
      )
      fs.appendFileSync(path.join(directory, `log/app${file}.log`), textOf(records))
    }
    await sleep(everyMs)
  }
}

fs.mkdirSync(path.join(directory, 'log'))
const peers = `n1=http://127.0.0.1:${basePort + 1}`
const node = start(['node'], {
  NODE_ID: 'n1',
  PORT: basePort,
  PEERS: peers,
  DATA_DIR: path.join(directory, 'n1'),
})
if (!follows) await write(100, 0)
await until('/cluster', /"log_format":(?:[7-9]|\d\d)/)
const command = fs.existsSync(path.join(checkout, 'cluster/commands/ship.ts'))
  ? ['ship', ...(follows ? [] : ['--once'])]
  : ['publish', '--parse', ...(follows ? ['--follow'] : [])]
const startMs = performance.now()
const before = usageOf(node.pid).cpuSeconds
const shipper = start([...command, path.join(directory, 'log'), '--nodes', url])
if (follows) await write(1, 200)
let shipperSeconds = 0
await until('/stats', new RegExp(`"unique_processed":${lines}\\b`), () => {
  if (fs.existsSync(`/proc/${shipper.pid}`))
    shipperSeconds = usageOf(shipper.pid)?.cpuSeconds ?? shipperSeconds
})
const seconds = (performance.now() - startMs) / 1_000
await until('/metrics', /^sekali_pack_pending_blocks 0$/m)
const nodeSeconds = usageOf(node.pid).cpuSeconds - before
await Promise.all([shipper.stop(), node.stop()])
const store = new Level(path.join(directory, 'n1/state'), {
  keyEncoding: 'buffer',
  compression: false,
})
await store.open()
await store.compactRange(Buffer.of(0), Buffer.of(255))
await store.close()
console.log(command[0], {
  'lines a second': Math.round(lines / seconds),
  "µs of the shipper's CPU time for a line": Math.round((1e6 * shipperSeconds) / lines),
  "µs of the node's": Math.round((1e6 * nodeSeconds) / lines),
  'bytes for a line': Math.round(diskBytesOf(store.location) / lines),
})
fs.rmSync(directory, { recursive: true })
process.exit()
