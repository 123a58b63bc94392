// Ships 20 files to a new node of each checkout: by `ship`, or by `publish --lines --parse` without that.
//
//   node tests/tools/scale/shippers.ts CHECKOUT[,CHECKOUT] LINES [follow] [--data DIR]
//
// The checkouts take turns of four files, so that a slow minute of the machine slows all. With `follow`, each file
// grows by five lines a second. DIR is kept, and files in DIR/log are shipped instead of the shop's lines.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Level } from 'level'
import { holdsWithin } from '../../../cluster/commands/common/poll.ts'
import { leasePorts } from '../../../cluster/local/ports.ts'
import { diskBytesOf, usageOf } from '../../../cluster/verify/bench/accounting.ts'
import { recordOf, textOf } from './shop.ts'

const FILES = 20
const FILES_A_TURN = 4
const WAIT_MS = 3_600_000
const { values, positionals } = parseArgs({
  options: { data: { type: 'string' } },
  allowPositionals: true,
})
const [checkouts, given, follows] = positionals
const lines = Number(given)
if (lines % 2_000 !== 0) throw new Error('give checkouts, and a multiple of 2,000 lines')
const directory = values.data ?? fs.mkdtempSync(path.join(tmpdir(), 'sekali-shippers-'))
const logs = path.join(directory, 'log')

class Side {
  spent = { seconds: 0, shipperSeconds: 0, nodeSeconds: 0 }

  constructor(checkout, home, port) {
    this.checkout = checkout
    this.home = home
    this.url = `http://127.0.0.1:${port}`
    this.command = fs.existsSync(path.join(checkout, 'cluster/commands/ship.ts'))
      ? ['ship', ...(follows ? [] : ['--once'])]
      : ['publish', '--parse', ...(follows ? ['--follow'] : [])]
    this.node = this.start(['node'], {
      NODE_ID: 'n1',
      PORT: port,
      PEERS: `n1=http://127.0.0.1:${port + 1}`,
      DATA_DIR: path.join(home, 'n1'),
    })
  }

  start(words, more = {}) {
    const env = { ...process.env, STARTER_PID: process.pid, XDG_STATE_HOME: this.home, ...more }
    const program = path.resolve(this.checkout, 'cluster/sekali.mjs')
    const child = spawn(process.execPath, [program, ...words], { env, stdio: 'ignore' })
    return { child, closed: once(child, 'close') }
  }

  async shows(route, pattern) {
    return pattern.test(await fetch(this.url + route).then((response) => response.text(), String))
  }

  async until(what, holds) {
    if (!(await holdsWithin(WAIT_MS, holds, 250))) throw new Error(`${this.checkout}: no ${what}`)
  }

  hasAll = () => this.shows('/stats', new RegExp(`"unique_processed":${lines}\\b`))

  /** The node's CPU time includes the compression that it does afterwards. */
  async ship(paths) {
    const startMs = performance.now()
    const before = usageOf(this.node.child.pid).cpuSeconds
    const named = paths.flatMap((one) => (this.command[0] === 'ship' ? one : ['--lines', one]))
    const { child, closed } = this.start([...this.command, ...named, '--nodes', this.url])
    if (follows) await write(1, 200)
    let shipperSeconds = 0
    await this.until('end of the shipper', async () => {
      if (child.exitCode !== null) return true
      shipperSeconds = usageOf(child.pid)?.cpuSeconds ?? shipperSeconds
      return follows && this.hasAll()
    })
    const seconds = (performance.now() - startMs) / 1_000
    child.kill()
    if ((await closed)[0] !== 0) throw new Error(`${this.checkout}: the shipper has failed`)
    await this.until('rest', () => this.shows('/metrics', /^sekali_pack_pending_blocks 0$/m))
    const nodeSeconds = usageOf(this.node.child.pid).cpuSeconds - before
    const turn = { seconds, shipperSeconds, nodeSeconds }
    for (const name in turn) this.spent[name] += turn[name]
    console.log(
      this.command[0],
      JSON.stringify(turn, (_, n) => n.toFixed?.(1) ?? n),
    )
  }

  async report() {
    if (!(await this.hasAll())) throw new Error(`${this.checkout} has not stored ${lines} lines`)
    this.node.child.kill()
    await this.node.closed
    const { seconds, shipperSeconds, nodeSeconds } = this.spent
    console.log(this.command[0], {
      'lines a second': Math.round(lines / seconds),
      "µs of the shipper's CPU time for a line": Math.round((1e6 * shipperSeconds) / lines),
      "µs of the node's": Math.round((1e6 * nodeSeconds) / lines),
      'bytes for a line': Math.round((await this.storedBytes()) / lines),
    })
  }

  /** A store that is kept stays as the node has left it. */
  async storedBytes() {
    const location = path.join(this.home, 'n1/state')
    if (values.data !== undefined) return diskBytesOf(location)
    const store = new Level(location, { keyEncoding: 'buffer', compression: false })
    await store.open()
    await store.compactRange(Buffer.of(0), Buffer.of(255))
    await store.close()
    return diskBytesOf(location)
  }
}

async function write(length, everyMs) {
  for (let first = 0; first < lines / FILES; first += length) {
    for (let file = 0; file < FILES; file++) {
      const records = Array.from({ length }, (_, at) =>
        recordOf((file * lines) / FILES + first + at),
      )
      fs.appendFileSync(path.join(logs, `app${file}.log`), textOf(records))
    }
    await sleep(everyMs)
  }
}

if (follows && checkouts.includes(',')) throw new Error('follow takes one checkout')
if (fs.mkdirSync(logs, { recursive: true }) && !follows) await write(100, 0)
const sides = []
for (const [place, checkout] of checkouts.split(',').entries()) {
  const home = path.join(directory, String(place))
  const side = new Side(checkout, home, (await leasePorts()).basePort)
  await side.until('start', () => side.shows('/cluster', /"log_format":(?:[7-9]|\d\d)/))
  sides.push(side)
}
const paths = follows ? [logs] : fs.readdirSync(logs).map((name) => path.join(logs, name))
for (let first = 0; first < paths.length; first += FILES_A_TURN)
  for (const side of sides) await side.ship(paths.slice(first, first + FILES_A_TURN))
for (const side of sides) await side.report()
if (values.data === undefined) fs.rmSync(directory, { recursive: true })
process.exit()
