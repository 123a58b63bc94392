// The real side of a history: node processes with their folders, the client, and the commands.

import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, watch, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type * as Client from '../../client/index.ts'
import { leasePorts, type PortLease } from '../../cluster/local/ports.ts'
import { KEYS_LOG_FORMAT } from '../../node/machine/formats/log-format.ts'
import type { Checkout, Program } from './checkout.ts'
import { must, PLACES, Violation } from './model.ts'
import type { Machine } from './preload.ts'
import type { Ran } from './shell.ts'

export const DAY_MS = 86_400_000
/** A shard has this many client ports, and then as many peer ports. */
const SLOTS = 8
const LOOK_AGAIN_MS = { first: 20, max: 400 }
const KIB = 1024

const SMALL_SETTINGS = {
  FSYNC: 'off',
  BODY_BYTES_MAX: 768 * KIB,
  EVENT_BYTES_MAX: 256 * KIB,
  BATCH_EVENTS_MAX: 2_500,
  FRAME_BYTES_MAX: 1024 * KIB,
  SEGMENT_BYTES: 1024 * KIB,
  CHECKPOINT_BYTES: 1024 * KIB,
  LOG_KEEP_BYTES: 0,
  DISK_RESERVE_BYTES: 4096 * KIB,
}

/** Standard Webhooks' secret of every hook. A hook is named after the first level of its topics. */
export const HOOK_KEY = Buffer.from('model')
/** Of the hooks `a-batch` and `b-batch`, which split their deliveries. */
export const HOOK_TOKEN = 'model'

const ENV = { NODE_COMPILE_CACHE: path.join(tmpdir(), 'node-compile-cache') }

/** Shared by all worlds. */
const idleShells: ChildProcess[] = []

export function closeShells(): void {
  for (const shell of idleShells.splice(0)) shell.kill('SIGKILL')
}

export interface Setting {
  readonly checkout: Checkout
  /** How long something that must happen may take. Only a failing history waits for so long. */
  readonly patienceMs: number
  /** Kinds of steps to skip, for a release that lacks their feature. */
  readonly without?: readonly string[]
}

export interface Run {
  readonly child: ChildProcess
  readonly output: { stdout: string; stderr: string }
  /** The exit code, or null after a signal. */
  readonly ended: Promise<number | null>
}

/** A node and its ports. */
interface Seat {
  readonly id: string
  readonly port: number
}

const peerOf = ({ id, port }: Seat): string => `${id}=http://127.0.0.1:${port + SLOTS}`

export class Node implements Seat {
  readonly id: string
  readonly port: number
  readonly url: string
  readonly directory: string
  machine: Machine
  /** Null while it is meant to be down. */
  run: Run | null = null
  /** The members when it went down. */
  knew: readonly string[] = []
  readonly #world: World
  readonly #env: object

  constructor(world: World, { id, port }: Seat, env: object) {
    this.#world = world
    this.id = id
    this.port = port
    this.url = `http://127.0.0.1:${port}`
    this.directory = mkdtempSync(path.join(world.directory, 'node-'))
    this.machine = { clockOffsetMs: world.offsetMs, isDiskLow: false }
    const files = { DATA_DIR: this.directory, HOOKS_FILE: world.hooksFile }
    this.#env = { ...SMALL_SETTINGS, NODE_ID: id, PORT: port, ...files, ...env }
  }

  /** A process with the settings of this node. */
  launch(env: object = {}): Run {
    return this.#world.launch('node', [], {
      ...this.#env,
      MODEL_MACHINE: JSON.stringify(this.machine),
      ...env,
    })
  }

  start(): void {
    const run = this.launch()
    this.run = run
    void run.ended.then((code) => {
      if (this.run !== run) return
      const lastWords = `${run.output.stdout.slice(-300)}${run.output.stderr.slice(-1_000)}`
      this.#world.fail(new Violation('a node keeps running', `exit code ${code}: ${lastWords}`))
    })
  }

  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const { run } = this
    this.run = null
    this.#world.disruptions += 1
    run?.child.kill(signal)
    await run?.ended
  }

  async set(change: Partial<Machine>): Promise<void> {
    this.machine = { ...this.machine, ...change }
    if (this.run === null) return
    const { child, ended } = this.run
    child.send(this.machine, () => {})
    const signal = AbortSignal.timeout(this.#world.patienceMs)
    await Promise.race([once(child, 'message', { signal }), ended])
  }

  /** Calls back when LevelDB writes to a table: at a start, a flush, a compaction or a purge. */
  onTable(callback: () => void): { close(): void } {
    const state = path.join(this.directory, 'state')
    return watch(state, (_, file) => file?.endsWith('.ldb') && callback()).on('error', () => {})
  }

  fetch(route: string, init: RequestInit = {}): Promise<Response> {
    return fetch(this.url + route, { signal: AbortSignal.timeout(this.#world.patienceMs), ...init })
  }

  async json<Body>(
    route: string,
    body?: unknown,
    parse: (text: string) => unknown = JSON.parse,
  ): Promise<Body> {
    const post = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    }
    const response = await this.fetch(route, body === undefined ? {} : post)
    if (!response.ok) throw new Error(`${this.url}${route}: ${await response.text()}`)
    return parse(await response.text()) as Body
  }

  /** The values of a metric. A checkout may lack it. */
  async metric(name: string): Promise<number[]> {
    const lines = (await (await this.fetch('/metrics')).text()).split('\n')
    return lines
      .filter((line) => line.split(/[ {]/)[0] === name)
      .map((line) => Number(line.split(' ').at(-1)))
  }
}

export class World {
  readonly directory = mkdtempSync(path.join(tmpdir(), 'sekali-model-'))
  readonly checkout: Checkout
  readonly patienceMs: number
  /** By shard. */
  readonly nodes: Node[][] = []
  /** How far the right clocks are ahead of this machine's. */
  offsetMs = 0
  /** Counts stops of nodes. A call that has overlapped with none has no excuse. */
  disruptions = 0
  sekali!: Client.Sekali
  /** Rejects when something goes wrong beside the steps. */
  readonly failed: Promise<never>
  readonly fail: (violation: Violation) => void
  /** Ends the kill that waits for its moment, if there is one. */
  disarm: () => Promise<void> = async () => {}
  readonly #runs = new Set<Run>()
  /** Those under way, each with what kills it. */
  readonly #commands = new Map<Promise<Ran>, () => void>()
  readonly #closing = new AbortController()
  readonly #splits: boolean
  readonly #resends: boolean
  #lease!: PortLease
  #shards = 1

  constructor({ checkout, patienceMs, without }: Setting) {
    this.#splits = !without?.includes('webhookBatches')
    this.#resends = !without?.includes('resend')
    this.checkout = checkout
    this.patienceMs = patienceMs
    const { promise, reject } = Promise.withResolvers<never>()
    this.failed = promise
    this.fail = reject
    promise.catch(() => {})
  }

  async open(shards: number, size: number): Promise<void> {
    this.#lease = await leasePorts()
    this.#shards = shards
    mkdirSync(this.backups)
    const secrets = [`whsec_${HOOK_KEY.toString('base64')}`]
    const splitting = {
      ...{ kind: 'custom', token_header: 'x-token', secrets: [HOOK_TOKEN] },
      ...{ split: 'events', id_field: 'id', type_field: 'type' },
    }
    const hooks = ['a', 'b'].flatMap((topic) => [
      { name: topic, kind: 'standard', topic, secrets },
      ...(this.#splits ? [{ name: `${topic}-batch`, topic, ...splitting }] : []),
    ])
    writeFileSync(this.hooksFile, JSON.stringify({ hooks }), { mode: 0o600 })
    for (let shard = 0; shard < shards; shard += 1) this.found(shard, size)
    await this.connect()
  }

  get hooksFile(): string {
    return path.join(this.directory, 'hooks.json')
  }

  get backups(): string {
    return path.join(this.directory, 'backups')
  }

  /** A port of this world. Nodes have those below 32. */
  port(offset: number): number {
    return this.#lease.basePort + offset
  }

  /** Starts a new cluster as this shard. */
  found(shard: number, size: number, env: object = {}): void {
    const seats = Array.from({ length: size }, (_, slot) => ({
      id: `n${slot}`,
      port: this.port(2 * SLOTS * shard + slot),
    }))
    this.nodes[shard] = seats.map((seat) => this.#started(shard, seat, seats, env))
  }

  /** Starts a machine that knows one member. It may have the address of a removed node. */
  newcomer(shard: number, id: string, known: Node, choice: number): Node {
    const free = Array.from({ length: SLOTS }, (_, slot) =>
      this.port(2 * SLOTS * shard + slot),
    ).filter((port) => !this.nodes[shard]!.some((node) => node.port === port))
    const seat = { id, port: free[choice % free.length]! }
    return this.#started(shard, seat, [seat, known], {})
  }

  #started(shard: number, seat: Seat, peers: readonly Seat[], env: object): Node {
    const SHARD_PLACES = Object.entries(PLACES)
      .map((entry) => entry.join(':'))
      .join()
    const sharding = this.#shards > 1 && { SHARD: `${shard}/${this.#shards}`, SHARD_PLACES }
    const node = new Node(this, seat, { PEERS: peers.map(peerOf).join(), ...sharding, ...env })
    node.start()
    return node
  }

  /** As the client takes them. */
  get addresses(): { shards: string[][] } | { nodes: string[] } {
    const shards = this.nodes.map((nodes) => nodes.map(({ url }) => url))
    return shards.length > 1 ? { shards } : { nodes: shards[0]! }
  }

  /** Waits for the nodes, and replaces the client, which remembers positions and members. */
  async connect(): Promise<void> {
    const nodes = this.nodes.flat().filter(({ run, machine }) => run && !machine.isDiskLow)
    await this.ready(nodes)
    // A new cluster takes the newest log format when all its nodes have met. Until then, keys have the time of arrival.
    for (const node of this.#resends ? nodes : [])
      await this.eventually('a new cluster takes the newest log format', async () => {
        const { log_format } = await node.json<{ log_format: number }>('/cluster')
        if (log_format < KEYS_LOG_FORMAT) throw new Error(`it has ${log_format}`)
      })
    const { Sekali }: typeof Client = await import(this.checkout('client'))
    await this.sekali?.close()
    this.sekali = new Sekali({ ...this.addresses, deadlineMs: this.patienceMs })
  }

  async ready(nodes: readonly Node[]): Promise<void> {
    for (const node of nodes)
      await this.eventually('a node becomes ready', () => node.json('/readyz'))
  }

  /** Repeats `attempt` while it throws. A Violation ends it at once. */
  async eventually<Value>(
    check: string,
    attempt: () => Promise<Value>,
    patienceMs = this.patienceMs,
  ): Promise<Value> {
    const untilMs = performance.now() + patienceMs
    for (
      let pauseMs = LOOK_AGAIN_MS.first;
      ;
      pauseMs = Math.min(1.5 * pauseMs, LOOK_AGAIN_MS.max)
    ) {
      const isLast = performance.now() > untilMs
      try {
        return await attempt()
      } catch (error) {
        if (error instanceof Violation) throw error
        must(!isLast, check, (error as Error).message)
      }
      await sleep(pauseMs, undefined, { signal: this.#closing.signal })
    }
  }

  /** Runs a command with the nodes of these shards, and `stale` ones. `kill` ends it like kill -9. */
  async command(
    name: Program,
    parameters: readonly string[],
    {
      shards = [...this.nodes.keys()],
      stale = [] as Node[],
      kill = new Promise<void>(() => {}),
    } = {},
  ): Promise<Ran> {
    this.#closing.signal.throwIfAborted()
    const nodes = shards
      .map((shard) => [...stale, ...this.nodes[shard]!].map(({ url }) => url).join())
      .join(';')
    const shell = idleShells.pop() ?? fork(this.checkout('shell'), { env: ENV, execArgv: [] })
    const { promise, resolve } = Promise.withResolvers<Ran>()
    const killed = () => resolve({ code: null, output: '' })
    let isKilled = false
    const end = () => {
      if (this.#commands.has(promise)) isKilled = shell.kill('SIGKILL')
    }
    shell.once('message', resolve).once('exit', killed)
    shell.send([this.checkout(name), ...parameters, '--nodes', nodes])
    this.#commands.set(promise, end)
    void kill.then(end)
    const ran = await promise
    this.#commands.delete(promise)
    if (!isKilled && ran.code !== null) idleShells.push(shell.off('exit', killed))
    return ran
  }

  launch(program: Program, parameters: readonly string[], env: object = {}): Run {
    this.#closing.signal.throwIfAborted()
    const child = fork(this.checkout(program), parameters, {
      execArgv: program === 'node' ? ['--import', this.checkout('preload')] : [],
      env: { ...ENV, ...env },
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    })
    const output = { stdout: '', stderr: '' }
    for (const name of ['stdout', 'stderr'] as const)
      child[name]!.on('data', (text) => {
        output[name] += text
      })
    const ends = [once(child, 'exit'), once(child.stdout!, 'close'), once(child.stderr!, 'close')]
    const run = { child, output, ended: Promise.all(ends).then(() => child.exitCode) }
    this.#runs.add(run)
    return run
  }

  async close(keeps: boolean): Promise<void> {
    this.#closing.abort()
    await this.disarm().catch(() => {})
    for (const { child } of this.#runs) child.kill('SIGKILL')
    for (const kill of this.#commands.values()) kill()
    await Promise.all([...this.#commands.keys(), ...[...this.#runs].map(({ ended }) => ended)])
    // After a failure, a call may still be repeating itself. It must not reach the next world.
    await this.sekali?.close()
    this.#lease?.release()
    if (!keeps) return rmSync(this.directory, { recursive: true, force: true })
    for (const [place, { output }] of [...this.#runs].entries())
      writeFileSync(
        path.join(this.directory, `process-${place}.log`),
        output.stdout + output.stderr,
      )
  }
}
