// The program that runs one node.
//
// This file reads the environment, the command line and the clocks. Other code gets them as
// arguments, so that tests can pass other values.

import { randomBytes, randomInt } from 'node:crypto'
import { readFileSync, statSync, writeSync } from 'node:fs'
import { flushCompileCache } from 'node:module'
import { LastCopyError, LogDamageError } from '../raft/ports.ts'
import { ConfigError, printConfig, readConfig } from './config/config.ts'
import { adviceFor, EXIT, exitCodeOf } from './exit-codes.ts'
import { prepareBuffers } from './front/admission/memory.ts'
import { SALT_BYTES } from './machine/formats/command.ts'
import { type RunningNode, startNode } from './node.ts'
import { createLog, type Log } from './util/log.ts'
import { mapStacksOnlyWhenAsked, stackOf } from './util/stack.ts'

// The log and the database share the threads of Node.js. With 8 threads instead of 4, the log
// rarely waits for the database.
process.env.UV_THREADPOOL_SIZE ??= '8'

const SALTS_AT_ONCE = 256

/** A running node can find these, and a supervisor must learn that a restart does not help. */
const TOLD_TO_SUPERVISOR: readonly number[] = [
  EXIT.foreignDirectory,
  EXIT.newerFormat,
  EXIT.lastCopyDamaged,
]

/** Set by the node itself, when it restarts to repair its store. */
const DAMAGE = process.env.SEKALI_DAMAGE
/** A repair must not lead straight to the next one, nor undo a stop. */
let mayRepair = DAMAGE === undefined

const USAGE = `Usage: node node/main.ts [--print-config]

One node of a cluster. It is configured by its environment: NODE_ID, PEERS, PORT, DATA_DIR, … (docs/reference/settings.md).
  --print-config   show what is in force, without secrets, and exit
  --help           this text
`

const say = (text: string): void => {
  writeSync(2, `${text}\n`)
}

async function main(): Promise<void> {
  mapStacksOnlyWhenAsked()
  prepareBuffers()
  // `sekali node` leaves its word in place, so that the same arguments can start the node again.
  const [flag, ...more] = process.argv.slice(process.argv[2] === 'node' ? 3 : 2)
  if (flag === '--help') return void writeSync(1, USAGE)
  if ((flag !== undefined && flag !== '--print-config') || more.length > 0) {
    say(`sekali: unknown argument ${JSON.stringify(more[0] ?? flag)}; see --help`)
    process.exit(EXIT.configuration)
  }
  const { config, warnings } = configuration()
  if (flag === '--print-config') return void writeSync(1, `${printConfig(config)}\n`)
  if (process.platform === 'win32') {
    say('sekali: a node needs Linux, macOS or WSL, because Windows cannot fsync a directory')
    process.exit(EXIT.configuration)
  }

  const monotonicMs = () => performance.now()
  const log = createLog({ level: config.logLevel, nodeId: config.nodeId, monotonicMs })
  for (const warning of warnings) log.warn('configuration', { warning })
  process.on('unhandledRejection', (error) => dieOf(error, log))
  process.on('uncaughtException', (error) => dieOf(error, log))
  process.on('SIGHUP', () => {}) // If the terminal is closed, the node continues.
  let node: RunningNode
  try {
    node = await startNode(config, {
      log,
      wallMs: Date.now,
      monotonicMs,
      random: Math.random,
      drawStoreId: () => randomBytes(16).toString('hex'),
      drawLife: () => randomInt(2 ** 47),
      drawSalt: salts(),
      version: ownVersion(),
      damage: DAMAGE,
      onFatal: (error) => dieOf(error, log),
    })
  } catch (error) {
    const canDoWithoutLog =
      config.isRescue && config.rescueFrom === null && error instanceof LogDamageError
    restartIfRepairable(canDoWithoutLog ? new LastCopyError(error) : error, log)
    log.flush()
    const code = exitCodeOf(error)
    say(`sekali ${config.nodeId}: ${messagesOf(error)}${adviceFor(error)}`)
    process.exit(code)
  }
  log.info('listening', { host: config.host, port: node.port, fsync: config.fsync })
  mayRepair = true
  flushCompileCache()
  stopWhenAsked(node, log)
}

/** To ask the system for each salt would take 2 % of the time of a single publish. */
function salts(): () => Uint8Array {
  let left = Buffer.alloc(0)
  return () => {
    if (left.length === 0) left = randomBytes(SALTS_AT_ONCE * SALT_BYTES)
    const salt = left.subarray(0, SALT_BYTES)
    left = left.subarray(SALT_BYTES)
    return salt
  }
}

function ownVersion(): string {
  const manifest = readFileSync(new URL('../package.json', import.meta.url), 'utf8')
  return JSON.parse(manifest).version
}

function configuration(): ReturnType<typeof readConfig> {
  try {
    return readConfig(process.env, (path) => ({
      text: readFileSync(path, 'utf8'),
      mode: statSync(path).mode,
    }))
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    for (const line of error.lines) say(`sekali: ${line}`)
    process.exit(EXIT.configuration)
  }
}

function stopWhenAsked(node: RunningNode, log: Log): void {
  let stopped: Promise<void> | null = null
  let hadSignal = false
  const stop = (exit: () => void) => {
    stopped ??= node.stop()
    stopped.then(exit, (error) => dieOf(error, log))
  }
  void node.removed.then((error) =>
    stop(() => {
      say(`sekali: ${error.message}`)
      process.exit(exitCodeOf(error))
    }),
  )
  const onSignal = (signal: NodeJS.Signals) => {
    if (hadSignal) process.exit(EXIT.bug)
    hadSignal = true
    mayRepair = false
    log.info('signal', { signal })
    // Ctrl-C comes from a person, who does not wait for load balancers.
    const drained = signal === 'SIGTERM' ? node.drain() : Promise.resolve()
    void drained.then(() => stop(() => process.exit(EXIT.ok)))
  }
  process.on('SIGTERM', onSignal)
  process.on('SIGINT', onSignal)
}

/**
 * Replaces this process by a new node with the same pid, which first reads the events from the files
 * (restore/repair.ts). So nothing writes to them meanwhile, and it needs no supervisor.
 */
function restartIfRepairable(error: unknown, log: Log): void {
  if (!(error instanceof LastCopyError) || !mayRepair) return
  const damage = messagesOf(error.cause).replaceAll('\0', '')
  if (damage === DAMAGE) return
  log.error('the last copy of the store is damaged, so the node restarts from its events', {
    error: damage,
  })
  log.flush()
  const { execPath, execArgv, argv, env } = process
  process.execve?.(execPath, [execPath, ...execArgv, ...argv.slice(1)], {
    ...env,
    SEKALI_DAMAGE: damage,
  })
}

function dieOf(error: unknown, log: Log): void {
  restartIfRepairable(error, log)
  const code = exitCodeOf(error)
  log.error('fatal', { error: messagesOf(error), code })
  log.flush()
  say(`sekali: ${messagesOf(error)}${adviceFor(error)}`)
  if (TOLD_TO_SUPERVISOR.includes(code)) process.exit(code)
  if (code === EXIT.bug && error instanceof Error) say(stackOf(error))
  // Stop immediately, because the node must not write to the disk after a serious error.
  process.kill(process.pid, 'SIGKILL')
  process.abort() // needed in containers: process 1 cannot kill itself with SIGKILL
}

function messagesOf(error: unknown): string {
  const words: string[] = []
  for (let cause = error; cause instanceof Error; cause = cause.cause) words.push(cause.message)
  return (words.length > 0 ? words.join(': ') : String(error)).replaceAll('\n', ' ')
}

await main()
