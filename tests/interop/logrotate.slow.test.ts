// One command follows the files of a machine, while logrotate rotates them and the command is killed. The first
// is `publish` of release 0.5, and each later one `ship` or `publish`. Some lines are written in two halves, and
// one file loses its tail as in a power cut.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { seededRandom } from '../../cluster/commands/publish/synthetic.ts'
import { clusterOfFile, directoryOfFile } from '../fixture.ts'
import { program, run } from '../programs.ts'
import { codeOf } from '../released/releases.ts'
import { volume } from '../volume.ts'

const SEKALI = path.join(import.meta.dirname, '../../cluster/sekali.mjs')
/** Of the releases from which `ship` takes over. */
const PUBLISH = ['publish', '--parse', '--follow', '--lines']
const FILES = volume(20, 200)
const LATE_FILES = FILES / 5
const KILLS = volume(4, 20)
const RECORDS_PER_SECOND = volume(100, 200)
const RSS_BYTES_MAX = 150e6
const BANNER = '2026-01-01T00:00:00Z INFO shop 1.0 has opened this file'
/** The directives of logrotate. Each way has a folder of its name. */
const WAYS = ['create', 'copytruncate'].flatMap((way) =>
  ['', '-compress', '-compress-delaycompress'].map((packing) => way + packing),
)

const directory = directoryOfFile()
const logs = path.join(directory, 'log')
const cluster = await clusterOfFile({ count: 1 })
const sekali = cluster.client()
/** How often each line was written: all but the banner once. */
const written = new Map<string, number>()
/** Of the lines that a rotation has cut in two. */
const halves: string[] = []
/** It is odd while logrotate runs. */
let rotation = 0

test('each line that is still in some file is in exactly one event', async () => {
  const random = seededRandom(1)
  const released = path.join(codeOf('856617d', directory), 'cluster/sekali.mjs')
  const following = path.join(codeOf('5556d54', directory), 'cluster/sekali.mjs')
  const unsynced = new UnsyncedLog()
  const writers = Array.from({ length: FILES - LATE_FILES }, (_, index) => new Writer(index))
  let turn = 0
  const writing = setInterval(() => {
    for (let left = RECORDS_PER_SECOND / 50; left > 0; left--)
      writers[turn++ % writers.length]!.write(random() < 0.2)
  }, 20)
  onTestFinished(() => clearInterval(writing))
  const rotate = async (times: number) => {
    for (; times > 0; times--) {
      rotation += 1
      await logrotate()
      for (const writer of writers) writer.reopen()
      rotation += 1
    }
  }
  const appear = () => {
    for (let left = LATE_FILES / 4; left > 0 && writers.length < FILES; left--)
      writers.push(new Writer(writers.length))
  }
  const peaks: number[] = []

  for (let round = 0; round < KILLS; round++) {
    const command = start(
      round === 0
        ? [released, ...PUBLISH]
        : round === 2
          ? [following, ...PUBLISH]
          : [SEKALI, 'ship'],
    )
    await command.ships(writers[0]!.write())
    appear()
    if (round % 4 === 0) await rotate(2)
    const rotating = rotate(round % 4 === 1 ? 1 : 0)
    await command.ships(unsynced.write(3))
    unsynced.sync()
    await command.ships(unsynced.write(3))
    await command.ships(writers[0]!.write())
    peaks.push(await command.end('SIGKILL'))
    unsynced.loseTail()
    await rotating
    appear()
    await rotate([0, 1, 0, 2][round % 4]!)
  }
  const command = start([SEKALI, 'ship'])
  await command.ships(writers[0]!.write())
  clearInterval(writing)
  for (const writer of writers) writer.complete()
  const { existing, torn } = readFiles()
  await expect
    .poll(async () => surplus(existing, await stored()), { interval: 500, message: 'lost lines' })
    .toEqual([])
  peaks.push(await command.end('SIGTERM'))

  const lines = await stored()
  const peakBytes = Math.max(...peaks)
  console.log(
    `${writers.length} files, ${KILLS} kills: of ${written.size} lines, ${existing.size} are in files ` +
      `and ${lines.size} in events; peak RSS ${Math.round(peakBytes / 1e6)} MB`,
  )
  expect(surplus(lines, count([...torn, ...halves], written)), 'doubled or invented lines').toEqual(
    [],
  )
  expect(peakBytes).toBeLessThanOrEqual(RSS_BYTES_MAX)
}, 1_200_000)

/** Keeps its file open as a daemon does, so it writes to the rotated one until it is told. */
class Writer {
  readonly #name: string
  readonly #hasBanner: boolean
  #descriptor: number
  #records = 0
  #half: { begun: string; rest: string; rotation: number } | undefined

  constructor(index: number) {
    this.#name = `${WAYS[index % WAYS.length]}/app${index}.log`
    this.#hasBanner = index % 5 === 1
    this.#descriptor = this.#open()
    onTestFinished(() => fs.closeSync(this.#descriptor))
    this.write()
  }

  /** Returns the first line of the record. `mayBeHalved`: the end of its last line comes with the next write. */
  write(mayBeHalved = false): string {
    this.complete()
    const mark = `${this.#name}:${++this.#records}`
    const hasTrace = this.#records % 7 === 0
    const first = `${new Date().toISOString()} ${hasTrace ? 'ERROR' : 'INFO'} order (${mark})`
    const lines = [first]
    if (hasTrace) lines.push(`java.io.IOException: ${mark}`, `\tat Shop.pay(${mark})`)
    if (this.#hasBanner && fs.fstatSync(this.#descriptor).size === 0) lines.unshift(BANNER)
    // A file whose only whole line is the banner cannot be told from the next one that begins with it.
    const isHalved = mayBeHalved && lines[0] !== BANNER
    const text = lines.join('\n')
    const begun = lines.at(-1)!.slice(0, -4)
    const rest = lines.at(-1)!.slice(-4)
    if (isHalved) this.#half = { begun, rest, rotation }
    fs.writeSync(this.#descriptor, isHalved ? text.slice(0, -rest.length) : `${text}\n`)
    count(lines, written)
    return first
  }

  complete(): void {
    const half = this.#half
    if (half === undefined) return
    fs.writeSync(this.#descriptor, `${half.rest}\n`)
    if (half.rotation !== rotation || rotation % 2 === 1) halves.push(half.begun, half.rest)
    this.#half = undefined
  }

  reopen(): void {
    this.complete()
    fs.closeSync(this.#descriptor)
    this.#descriptor = this.#open()
  }

  #open(): number {
    const file = path.join(logs, this.#name)
    fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o755 })
    return fs.openSync(file, 'a')
  }
}

/** A power cut takes what was written since sync(), from this file and from the command's memory of its size. */
class UnsyncedLog {
  readonly #file = path.join(logs, 'unsynced/app.log')
  #synced = new Map<string, Buffer>()
  #records = 0

  constructor() {
    fs.mkdirSync(path.dirname(this.#file), { recursive: true })
    // A change in the first hundred lines would make it another file.
    this.write(150)
  }

  /** Returns the last line. */
  write(length: number): string {
    const line = () => `${new Date().toISOString()} INFO order (unsynced:${++this.#records})`
    const lines = Array.from({ length }, line)
    fs.appendFileSync(this.#file, `${lines.join('\n')}\n`)
    count(lines, written)
    return lines.at(-1)!
  }

  sync(): void {
    const { dev, ino } = fs.statSync(this.#file)
    const memory = path.join(directory, `sekali/published/${dev}-${ino}.json`)
    this.#synced = new Map([this.#file, memory].map((file) => [file, fs.readFileSync(file)]))
  }

  loseTail(): void {
    for (const [file, bytes] of this.#synced) fs.writeFileSync(file, bytes)
  }
}

async function logrotate(): Promise<void> {
  const file = path.join(directory, 'logrotate.conf')
  const rules = WAYS.map((way) => `${logs}/${way}/*.log {\n${way.replaceAll('-', '\n')}\n}\n`)
  fs.writeFileSync(file, `rotate ${2 * KILLS}\n${rules.join('')}`, { mode: 0o644 })
  const options = ['--force', '--state', `${file}.state`, file]
  const { code, output } = await run(program('logrotate', 'logrotate'), options)
  expect(code, output).toBe(0)
}

function start(words: readonly string[]) {
  // With SEKALI_SETUP, the release does not install its dependencies over ours.
  const env = {
    ...process.env,
    SEKALI_SETUP: '1',
    SEKALI_NODES: cluster.urls[0],
    XDG_STATE_HOME: directory,
  }
  const command = [...words, `${logs}/**/*.log`]
  const child = spawn(process.execPath, command, { env, stdio: ['ignore', 'ignore', 'pipe'] })
  const closed = once(child, 'close')
  onTestFinished(() => void child.kill('SIGKILL'))
  let said = ''
  child.stderr.on('data', (text) => (said += text))
  return {
    async ships(line: string): Promise<void> {
      const isStored = async () =>
        (await Array.fromAsync(sekali.events({ q: `"${line}"` }))).length > 0
      await expect.poll(() => child.exitCode !== null || isStored(), { message: line }).toBe(true)
      expect(child.exitCode, said).toBeNull()
    },
    /** Resolves with its peak RSS in bytes. */
    async end(signal: NodeJS.Signals): Promise<number> {
      expect(child.exitCode, said).toBeNull()
      const status = fs.readFileSync(`/proc/${child.pid}/status`, 'utf8')
      child.kill(signal)
      await closed
      return Number(/VmHWM:\s+(\d+)/.exec(status)![1]) * 1024
    },
  }
}

/** A copy that was made during a write can end within a line. That part may be shipped or not. */
function readFiles() {
  const existing = new Map<string, number>()
  const torn = fs.globSync(`${logs}/*/*`).map((file) => {
    const bytes = fs.readFileSync(file)
    const lines = String(file.endsWith('.gz') ? gunzipSync(bytes) : bytes).split('\n')
    count(lines.slice(0, -1), existing)
    return lines.at(-1)!
  })
  return { existing, torn: torn.filter((part) => part !== '') }
}

async function stored(): Promise<Map<string, number>> {
  const counts = new Map<string, number>()
  for await (const { payload } of sekali.events()) count(payload.line.split('\n'), counts)
  return counts
}

function count(lines: readonly string[], counts: Map<string, number>): Map<string, number> {
  for (const line of lines) counts.set(line, (counts.get(line) ?? 0) + 1)
  return counts
}

/** The first lines that are more frequent in `these` than in `those`. */
function surplus(these: Map<string, number>, those: Map<string, number>): string[] {
  const all = [...these]
    .filter(([line, times]) => times > (those.get(line) ?? 0))
    .map(([line, times]) => `${times} against ${those.get(line) ?? 0}: ${line}`)
  return all.length > 30 ? [...all.slice(0, 30), `${all.length} in all`] : all
}
