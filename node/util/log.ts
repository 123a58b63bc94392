// Writes what happens in a node to standard output, as lines of JSON. If the same message comes
// very often, some lines are left out. The log compares only the text of the messages. So put names
// and other changing values into `facts`. Audit lines are exempt from that limit.

import { Utf8Stream } from 'node:fs'
import { terminalSafe } from './show-input.ts'

/** For a reader that stalls. Only audit lines can fill it quickly, and it holds tens of thousands. */
const LOG_BUFFER_BYTES_MAX = 16 * 1024 * 1024
const FLUSH_TRIES_MAX = 10
export const LOG_LINES_PER_MESSAGE = 10
export const LOG_WINDOW_MS = 10_000

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'silent'] as const
type LogLevel = (typeof LOG_LEVELS)[number]

/** Most programs that read logs know these numbers for the levels. */
const LEVELS = { debug: 20, info: 30, warn: 40, error: 50, silent: 100 } as const

type Facts = Readonly<Record<string, string | number | boolean | null | undefined>>

export type AuditFacts = Readonly<Record<string, Facts[string] | readonly unknown[]>>

export interface Log {
  debug(message: string, facts?: Facts): void
  info(message: string, facts?: Facts): void
  warn(message: string, facts?: Facts): void
  error(message: string, facts?: Facts): void
  /** Has the level `info`, but is written however often it comes, and at every level but `silent`. */
  audit(message: string, facts: AuditFacts): void
  flush(): void
}

export interface LogOptions {
  readonly level: LogLevel
  readonly nodeId: string
  readonly monotonicMs: () => number
  readonly output?: Output
}

interface Output {
  write(line: string): void
  flushSync(): void
}

export function createLog({ level, nodeId, monotonicMs, output = standardOutput() }: LogOptions) {
  const admit = limitByMessage(monotonicMs)
  const write = (name: LogLevel, msg: string, facts: AuditFacts): void => {
    const head = { level: LEVELS[name], time: new Date().toISOString(), node: nodeId }
    output.write(`${terminalSafe(JSON.stringify({ ...head, ...facts, msg }))}\n`)
  }
  const tell =
    (name: Exclude<LogLevel, 'silent'>) =>
    (msg: string, facts: Facts = {}): void => {
      if (LEVELS[name] < LEVELS[level]) return
      const leftOutBefore = admit(msg)
      if (leftOutBefore === null) return
      write(name, msg, leftOutBefore === 0 ? facts : { ...facts, left_out: leftOutBefore })
    }
  const log: Log = {
    debug: tell('debug'),
    info: tell('info'),
    warn: tell('warn'),
    error: tell('error'),
    audit: (msg, facts) => {
      if (level !== 'silent') write('info', msg, facts)
    },
    flush: () => {
      try {
        output.flushSync()
      } catch {
        // Nobody reads the output any more, so these lines are lost.
      }
    },
  }
  return log
}

function limitByMessage(monotonicMs: () => number): (message: string) => number | null {
  const windows = new Map<string, { startMs: number; lines: number; leftOut: number }>()
  return (message) => {
    const nowMs = monotonicMs()
    const window = windows.get(message)
    if (window === undefined || nowMs - window.startMs >= LOG_WINDOW_MS) {
      windows.set(message, { startMs: nowMs, lines: 1, leftOut: 0 })
      return window?.leftOut ?? 0
    }
    if (window.lines < LOG_LINES_PER_MESSAGE) {
      window.lines += 1
      return 0
    }
    window.leftOut += 1
    return null
  }
}

function standardOutput(): Output {
  let triesLeft = Number.POSITIVE_INFINITY
  const output = new Utf8Stream({
    fd: 1,
    // Given strings, it repeats the first bytes of a character that a full pipe has cut in two.
    contentMode: 'buffer',
    sync: false,
    maxLength: LOG_BUFFER_BYTES_MAX,
    retryEAGAIN: () => triesLeft-- > 0,
  })
  const write = (line: string) => output.write(Buffer.from(line))
  let dropped = 0
  output.on('drop', () => {
    dropped += 1
  })
  output.on('drain', () => {
    if (dropped === 0) return
    write(`{"level":40,"dropped":${dropped},"msg":"log lines were dropped"}\n`)
    dropped = 0
  })
  // The node ignores errors here, so it continues to run if nobody reads its output any more.
  output.on('error', () => {})
  return {
    write,
    flushSync: () => {
      triesLeft = FLUSH_TRIES_MAX
      output.flushSync()
    },
  }
}
