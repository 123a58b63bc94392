// One shipper takes over the state directory of another. That state names inodes and paths, which no archive
// can keep, so the code of the release writes it anew each time.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { gzipSync } from 'node:zlib'
import { eventsOf } from './content.ts'

const TOPIC = 'shipped.followed'
/** A copy is recognised by its first 100 lines. */
const LINES_AT_ONCE = 150
const PATIENCE_MS = 120_000

interface Run {
  readonly words: readonly string[]
  readonly signal: NodeJS.Signals
}

/** It is stopped as a service manager would stop it, so it saves its checkpoints. */
const SHIP: Run = { words: ['ship'], signal: 'SIGTERM' }

export interface Takeover {
  readonly written: number
  readonly stored: number
  readonly distinct: number
}

/** `before` and `after` are checkouts. Between their runs, each log grows, and two are rotated. `first`: the run of `before`. */
export async function takeOver(
  url: string,
  before: string,
  after: string,
  directory: string,
  first: Run = SHIP,
): Promise<Takeover> {
  const home = mkdtempSync(path.join(directory, 'follower-'))
  const log = (name: string): string => path.join(home, 'logs', name)
  let written = 0
  const writeToEach = (): void => {
    for (const name of ['grown.log', 'renamed.log', 'copied.log'])
      appendFileSync(
        log(name),
        Array.from({ length: LINES_AT_ONCE }, () => lineOf(written++)).join(''),
      )
  }
  const stored = async (): Promise<string[]> =>
    (await eventsOf(url, { topic: TOPIC })).map(
      ({ payload }) => /payment \d+/.exec(JSON.stringify(payload))![0],
    )
  const hasAll = async (): Promise<boolean> => new Set(await stored()).size >= written

  mkdirSync(log('.'))
  writeToEach()
  await follow(url, before, home, hasAll, first)

  writeToEach()
  renameSync(log('renamed.log'), log('renamed.log.1'))
  // Only the state tells that this copy, with its new inode, continues a known file.
  writeFileSync(log('copied.log.1.gz'), gzipSync(readFileSync(log('copied.log'))))
  truncateSync(log('copied.log'))
  writeToEach()
  await follow(url, after, home, hasAll, SHIP)

  const lines = await stored()
  return { written, stored: lines.length, distinct: new Set(lines).size }
}

function lineOf(number: number): string {
  const time = new Date(Date.UTC(2026, 0, 4) + 250 * number).toISOString()
  return `time=${time} level=error msg="payment ${number} failed"\n`
}

async function follow(
  url: string,
  code: string,
  home: string,
  isDone: () => Promise<boolean>,
  { words, signal }: Run,
): Promise<void> {
  const env = { ...process.env, SEKALI_SETUP: '1', SEKALI_NODES: url, XDG_STATE_HOME: home }
  const command = [
    path.join(code, 'cluster/sekali.mjs'),
    ...words,
    path.join(home, 'logs'),
    '--topic',
    TOPIC,
  ]
  const child = spawn(process.execPath, command, { cwd: home, env })
  const ended = once(child, 'close')
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text))
  const deadline = performance.now() + PATIENCE_MS
  try {
    while (!(await isDone())) {
      if (child.exitCode !== null || performance.now() > deadline)
        throw new Error(`the shipper of ${code} has not stored all lines:\n${output}`)
      await sleep(200)
    }
  } finally {
    child.kill(signal)
    await ended
  }
}
