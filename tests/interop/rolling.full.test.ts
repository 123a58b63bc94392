// Real loggers and logrotate begin new files while `ship` is stopped and started. Each log is named to it in
// three ways. In the end, each line that was written is stored once, or a warning has named its file.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import { breachesOf, linesIn, logsIn } from '../cluster/shipper/accounts.ts'
import { clusterOfFile, directoryOfFile } from '../fixture.ts'
import { program, run } from '../programs.ts'

const SEKALI = path.join(import.meta.dirname, '../../cluster/sekali.mjs')
const SERVICE = path.join(import.meta.dirname, 'rolling-service.ts')
const NPM_PACKAGES = [
  'winston@3.19.0',
  'winston-daily-rotate-file@5.0.0',
  'pino@10.4.0',
  'pino-roll@4.0.0',
]
const LOGGERS = ['winston by date', 'winston by size', 'winston by size, zipped', 'pino-roll']
const DIRECTIVES = ['create compress delaycompress', 'copytruncate compress']
const STOPS = 4
const PACE_MS = 30

const directory = directoryOfFile()
const cluster = await clusterOfFile({ count: 1 })

beforeAll(async () => {
  const options = ['--prefix', directory, '--ignore-scripts', '--no-audit']
  const { code, output } = await run('npm', ['install', ...options, ...NPM_PACKAGES])
  expect(code, output).toBe(0)
}, 300_000)

interface Log {
  readonly folder: string
  write(message: string): Promise<unknown>
  /** The loggers decide that themselves. */
  rotate?(): Promise<void>
}

function folderFor(name: string): string {
  const folder = path.join(directory, 'log', name.replaceAll(/\W+/g, '-'))
  fs.mkdirSync(folder, { recursive: true, mode: 0o755 })
  return folder
}

function loggerOf(name: string): Log {
  const folder = folderFor(name)
  const child = spawn(process.execPath, [SERVICE, directory, name, folder], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  onTestFinished(() => void child.kill('SIGKILL'))
  const answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  return {
    folder,
    write(message) {
      child.stdin.write(`${message}\n`)
      return answers.next()
    },
  }
}

function logrotateOf(directives: string): Log {
  const folder = folderFor(directives)
  const [file, rules] = [path.join(folder, 'app.log'), `${folder}.conf`]
  const lines = ['rotate 100', 'missingok', 'notifempty', ...directives.split(' ')]
  fs.writeFileSync(rules, `${file} {\n${lines.join('\n')}\n}\n`, { mode: 0o644 })
  return {
    folder,
    write: (message) => fs.promises.appendFile(file, `${new Date().toISOString()} ${message}\n`),
    async rotate() {
      const options = ['--force', '--state', `${rules}.state`, rules]
      const { code, output } = await run(program('logrotate', 'logrotate'), options)
      expect(code, output).toBe(0)
    },
  }
}

/** Each has its own topic and state. */
class Shipper {
  readonly warnings: string[] = []
  readonly #topic: string
  readonly #paths: readonly string[]

  constructor(topic: string, paths: readonly string[]) {
    this.#topic = topic
    this.#paths = paths
  }

  /** `ended` and `stop` resolve with the exit code and the output. */
  start(...options: string[]) {
    const state = path.join(directory, this.#topic)
    const env = { ...process.env, SEKALI_NODES: cluster.urls[0], XDG_STATE_HOME: state }
    const words = [SEKALI, 'ship', ...this.#paths, '--topic', this.#topic, ...options]
    const child = spawn(process.execPath, words, { env })
    onTestFinished(() => void child.kill('SIGKILL'))
    let output = ''
    child.stdout.on('data', (text) => (output += text))
    createInterface({ input: child.stderr }).on('line', (text) => {
      if (text.startsWith(directory)) this.warnings.push(text)
    })
    const ended = once(child, 'close').then(([code]) => ({ code, output }))
    return { ended, stop: () => child.kill('SIGTERM') && ended }
  }

  async storedOf({ folder }: Log): Promise<string[]> {
    const events = await Array.fromAsync(cluster.client().events({ topic: this.#topic }))
    return events.flatMap(({ payload }) =>
      payload.file.startsWith(`${folder}/`) ? payload.line : [],
    )
  }

  async breachesIn(logs: readonly Log[]): Promise<string[]> {
    const { warnings } = this
    const found = logs.map(async (log) =>
      breachesOf({ folder: log.folder, stored: await this.storedOf(log), warnings }),
    )
    return (await Promise.all(found)).flat()
  }
}

test('each line is stored once, or its file is named', async () => {
  const logs = [...LOGGERS.map(loggerOf), ...DIRECTIVES.map(logrotateOf)]
  let count = 0
  const counts = () => logs.map(({ folder }) => logsIn(folder).flatMap(linesIn).length)
  const write = async (lines: number) => {
    for (; lines > 0; lines--) {
      // winston writes no time, so its files can begin with the same lines.
      const message = ++count % 5 === 0 ? `order ${count}` : 'GET /health 200'
      await Promise.all([...logs.map((log) => log.write(message)), sleep(PACE_MS)])
      // A logger writes in the background. If the next line made winston compress before, this one would be lost.
      await expect.poll(counts).toEqual(logs.map(() => count))
      if (count % 30 === 0) await Promise.all(logs.map((log) => log.rotate?.()))
    }
  }
  // Only one, because a file that is rotated before the first start is not sent.
  await write(1)
  const newest = ({ folder }: Log) => logsIn(folder).findLast((file) => file.endsWith('.log'))!
  const folders = new Shipper(
    'folders',
    logs.map(({ folder }) => folder),
  )
  const globs = new Shipper(
    'globs',
    logs.map(({ folder }) => `${folder}/app*.log`),
  )
  const files = new Shipper('files', logs.map(newest))
  const shippers = [folders, globs, files]
  const catchUp = async () => {
    for (const one of shippers)
      await expect.poll(() => one.breachesIn(logs), { interval: 500, timeout: 60_000 }).toEqual([])
  }

  for (let stops = 0; stops <= STOPS; stops++) {
    if (stops > 0) await write(120)
    const running = shippers.map((one) => one.start())
    await catchUp()
    await write(60)
    await catchUp()
    for (const { stop } of running) expect(await stop()).toMatchObject({ code: 0 })
  }

  for (const one of shippers) expect(await one.breachesIn(logs)).toEqual([])
  for (const { folder } of logs) expect(logsIn(folder).length, folder).toBeGreaterThan(5)
  // A warning is no excuse where the lines have times, or the files their dates.
  for (const log of logs.filter(({ folder }) => !folder.includes('by-size')))
    for (const one of [folders, globs]) expect(await one.storedOf(log)).toHaveLength(count)
  const { code, output } = await globs.start('--list').ended
  const listed = output.split('\n').map((row) => row.split(/ +/)[1])
  expect(listed).toEqual(expect.arrayContaining(logs.flatMap(({ folder }) => logsIn(folder))))
  expect(code, output).toBe(0)
}, 600_000)
