// Writes and rotates a log, which `sekali ship` follows as a process of its own. That process is killed now and then.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, closeSync, mkdirSync, openSync, renameSync, rmSync } from 'node:fs'
import path from 'node:path'
import { commandFile } from '../../commands/common/command-file.ts'
import { FOLLOWER_FLAGS } from '../../node-flags.mjs'
import type { Soak } from './context.ts'
import { logLineOf, markOf, topicOf } from './flows.ts'

const WRITE_EVERY_MS = 500
const RATE_SHARE = 0.2
const ROTATIONS_PER_RETENTION = 3
/** They must go before their ids expire, or their lines could come back. */
const ROTATED_FILES_KEPT = 3
/** Other variables, such as RATE_PER_SEC, are meant for another program. */
const INHERITED = ['SEKALI_TOKEN', 'NODE_EXTRA_CA_CERTS', 'NODE_OPTIONS']

export class Shipping {
  readonly #soak: Soak
  readonly #directory: string
  readonly #log: string
  #shipper: ChildProcess | null = null
  #rotations = 0
  /** Each of these lines must arrive once. */
  written = 0

  constructor(soak: Soak, directory: string) {
    this.#soak = soak
    this.#directory = directory
    this.#log = path.join(directory, 'log', 'app.log')
    mkdirSync(path.dirname(this.#log), { recursive: true })
    soak.every(WRITE_EVERY_MS, 'writing a log', () => this.#write())
    soak.every(soak.retentionMs / ROTATIONS_PER_RETENTION, 'a rotation', () => this.#rotate())
    this.#start()
    soak.every(0, 'the shipper', () => this.#restartLater())
  }

  /** Call this when the readers have all lines, or the run has failed. */
  async stop(): Promise<void> {
    const shipper = this.#shipper
    this.#shipper = null
    if (shipper?.kill('SIGKILL')) await once(shipper, 'exit')
  }

  #write(): void {
    const count = Math.ceil((RATE_SHARE * this.#soak.options.rate * WRITE_EVERY_MS) / 1_000)
    const lines = Array.from({ length: count }, (_, at) => {
      return `time=${new Date().toISOString()} ${logLineOf(markOf('ship', this.written + at))}\n`
    })
    appendFileSync(this.#log, lines.join(''))
    this.written += count
    this.#soak.count('lines written for the shipper', count)
  }

  #rotate(): void {
    this.#rotations += 1
    renameSync(this.#log, `${this.#log}.${this.#rotations}`)
    rmSync(`${this.#log}.${this.#rotations - ROTATED_FILES_KEPT}`, { force: true })
    this.#write()
  }

  /** The last shipper outlives the load, because it has lines left to send. */
  async #restartLater(): Promise<void> {
    const soak = this.#soak
    await soak.sleep((0.5 + soak.random()) * soak.retentionMs)
    if (soak.isOver) return
    await this.stop()
    if (soak.random() < 0.5) this.#rotate()
    this.#start()
    soak.count('kills of the shipper')
  }

  #start(): void {
    const soak = this.#soak
    const nodes = [...soak.engine.urls.values()].join(',')
    const parameters = [path.dirname(this.#log), '--topic', topicOf('ship'), '--nodes', nodes]
    const outputFile = path.join(this.#directory, 'output.log')
    const output = openSync(outputFile, 'a')
    // Ctrl-C must not reach it. STARTER_PID ends it if this process is killed.
    const shipper = spawn(
      process.execPath,
      [...FOLLOWER_FLAGS, commandFile('ship'), ...parameters],
      {
        env: {
          STARTER_PID: String(process.pid),
          XDG_STATE_HOME: path.resolve(this.#directory, 'state'),
          ...Object.fromEntries(INHERITED.map((name) => [name, process.env[name]])),
        },
        stdio: ['ignore', output, output],
        detached: true,
      },
    )
    closeSync(output)
    this.#shipper = shipper
    shipper.on('error', (error) => soak.fail(`the shipper: ${error.message}`))
    shipper.once('exit', (code, signal) => {
      if (this.#shipper === shipper)
        soak.fail(`the shipper has ended with ${signal ?? `exit code ${code}`}; see ${outputFile}`)
    })
  }
}
