// A cluster of real node processes on this machine. It starts, kills and stops them, and waits for
// a leader.
//
// `start`, `chaos`, `bench` and the tests all use this class. It uses only environment variables,
// HTTP and exit codes. It never reads the directory of a node, and never ends a process that it did
// not start.

import { type ChildProcess, spawn } from 'node:child_process'
import { EventEmitter } from 'node:events'
import { closeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import type { Stats } from '../../client/contract/api/state.ts'
import { CommandError } from '../commands/common/args.ts'
import { NodeClient } from '../commands/common/node-client.ts'
import { NODE_ENVIRONMENT, NODE_FLAGS } from '../node-flags.mjs'
import type { DataDir } from './data-dir.ts'
import { exitText, isRefusal, type NodeExit, wasRemoved } from './exits.ts'
import { Guard } from './guard.ts'
import {
  agreedLeader,
  foreignLeader,
  type Look,
  leaderOfAll,
  type NodeStats,
  poll,
  statsOf,
  throwIfRefused,
} from './leaders.ts'
import { nodeProgram } from './node-program.ts'
import {
  LOOPBACK,
  type NodePorts,
  numberOf,
  PORTS_PER_CLUSTER,
  portsOf,
  portsOfNode,
} from './ports.ts'
import { ProcessLog } from './process-log.ts'

export type NodeEnv = Readonly<Record<string, string>>

export interface ClusterOptions {
  readonly dataDir: DataDir
  readonly count: number
  /** In place of n1 to n`count`. */
  readonly ids?: readonly string[]
  /** The port on which clients reach n1. n2 uses the next one, and so on. */
  readonly basePort: number
  /** If true, a node that ends by itself is started again. A node that refuses to run is not. */
  readonly supervise?: boolean
  /** More environment variables for every node. They replace the default ones. */
  readonly env?: NodeEnv
  /** More environment variables for one node. */
  readonly envOf?: (id: string) => NodeEnv
  /** The program of a node. By default that of this release. */
  readonly entry?: string | undefined
  /** This directory is deleted when this program ends, even if it is killed. */
  readonly temporary?: string | undefined
}

export interface ClusterEvents {
  started: [id: string, pid: number]
  exited: [exit: NodeExit]
  /** The node has ended by itself and will be started again after delayMs. */
  restarting: [exit: NodeExit, delayMs: number]
  /** The node has ended, and another start would not help. */
  refused: [exit: NodeExit]
  added: [id: string]
  /** The node is no longer among `ids`. Its directory stays. */
  removed: [id: string]
}

/**
 * Before a node stops, it hands over the leadership and finishes its requests. This may take 10
 * seconds.
 */
const STOP_MS_MAX = 15_000
/** On a busy machine, nodes may need ten times as long as usual to start. */
const LEADER_MS_MAX = 60_000
const RESTART_MS_MIN = 250
const RESTART_MS_MAX = 10_000
/**
 * After each crash, the program waits longer before it starts the node again. If the node has run
 * for this long in between, the first wait is short again.
 */
const GOOD_LIFE_MS = 30_000
/**
 * With less free disk space than this, a node takes no new events. By itself, a node would keep 5 %
 * of the disk free. On a personal computer, there may be less than that.
 */
const DISK_RESERVE_BYTES = 256 * 1024 * 1024
const POLL_TIMEOUT_MS = 1_000
const LOG_CHECK_MS = 5_000

/** Node.js keeps compiled code in this directory. So a node starts twice as fast. */
const COMPILE_CACHE = process.env.NODE_COMPILE_CACHE ?? path.join(tmpdir(), 'node-compile-cache')

interface Member {
  readonly ports: NodePorts
  readonly url: string
  readonly log: ProcessLog
  readonly client: NodeClient
  process: ChildProcess | null
  ended: Promise<NodeExit> | null
  lastExit: NodeExit | null
  /** True if this program has asked the process to end. */
  stopping: boolean
  quickDeaths: number
  restartTimer: NodeJS.Timeout | null
}

export class ClusterProcesses extends EventEmitter<ClusterEvents> {
  readonly dataDir: DataDir
  readonly #options: ClusterOptions
  readonly #members = new Map<string, Member>()
  readonly #secret: string
  readonly #logCheck: NodeJS.Timeout
  readonly #guard: Guard
  #entry: string
  #ids: readonly string[] = []
  /** Added, and not yet seen to follow a leader. */
  readonly #joining = new Set<string>()
  #isOver = false
  readonly #killAllNow = (): void => {
    for (const member of this.#members.values()) member.process?.kill('SIGKILL')
  }

  constructor(options: ClusterOptions) {
    super()
    this.#options = options
    this.dataDir = options.dataDir
    this.#secret = options.dataDir.secret()
    this.#entry = options.entry ?? nodeProgram()
    const { count, basePort, ids = portsOf(count, basePort).map(({ id }) => id) } = options
    for (const id of ids) this.#joining.delete(this.add(id))
    this.#logCheck = setInterval(() => {
      for (const member of this.#members.values()) member.log.rotateIfLarge()
    }, LOG_CHECK_MS).unref()
    this.#guard = new Guard(options.temporary)
    // When this process ends, its nodes end, too. If it is killed, the guard does that. This handler
    // runs before all others, so that no node writes while the others delete its data.
    process.prependOnceListener('exit', this.#killAllNow)
  }

  /** Without the nodes that were removed. */
  get ids(): readonly string[] {
    return this.#ids
  }

  get isOver(): boolean {
    return this.#isOver
  }

  /** The first id after all that were used, or are `taken`, whose ports no present node has. */
  nextPorts(taken: readonly string[] = []): NodePorts {
    const used = [...this.#members.keys(), ...this.dataDir.retiredIds(), ...taken]
    const last = Math.max(0, ...used.map((id) => numberOf(id) || 0))
    for (let number = last + 1; number <= last + PORTS_PER_CLUSTER; number++) {
      const ports = portsOfNode(`n${number}`, this.#options.basePort)
      if (this.ids.every((id) => this.#member(id).ports.port !== ports.port)) return ports
    }
    throw new CommandError('all ports of this cluster are taken')
  }

  /** Makes room for another node. Then start() runs it, and addMember() makes it a member. */
  add(id = this.nextPorts().id): string {
    if (this.#members.has(id)) throw new Error(`there is or was a node ${id} already`)
    const ports = portsOfNode(id, this.#options.basePort)
    const url = `${this.#options.env?.TLS_CERT_FILE ? 'https' : 'http'}://${LOOPBACK}:${ports.port}`
    this.#members.set(id, {
      ports,
      url,
      log: new ProcessLog(this.dataDir.logPath(id)),
      client: new NodeClient(url, { connections: 2, timeoutMs: POLL_TIMEOUT_MS }),
      process: null,
      ended: null,
      lastExit: null,
      stopping: false,
      quickDeaths: 0,
      restartTimer: null,
    })
    this.#ids = [...this.#ids, id]
    this.#joining.add(id)
    this.emit('added', id)
    return id
  }

  /** Stops a node that is no member, for good. A removed node that runs comes to this by itself. */
  async retire(id: string): Promise<void> {
    await this.stop(id)
    this.#forget(id)
  }

  get urls(): string[] {
    return this.ids.map((id) => this.url(id))
  }

  url(id: string): string {
    return this.#member(id).url
  }

  peerUrl(id: string): string {
    return `http://${LOOPBACK}:${this.#member(id).ports.peerPort}`
  }

  /** Null if the node does not run. */
  pid(id: string): number | null {
    return this.#member(id).process?.pid ?? null
  }

  logPath(id: string): string {
    return this.#member(id).log.path
  }

  /** The ids of all nodes with a process, also of paused ones. */
  get running(): string[] {
    return this.ids.filter((id) => this.pid(id) !== null)
  }

  startAll(): void {
    for (const id of this.ids) this.start(id)
  }

  /** Starts the process of a node and returns its id. Throws if the node runs already. */
  start(id: string, env: NodeEnv = {}): number {
    const member = this.#member(id)
    if (member.process !== null) throw new Error(`${id} runs already`)
    if (this.#isOver) throw new Error('the cluster has been stopped')
    this.#cancelRestart(member)
    const descriptor = member.log.openForProcess()
    const startedAtMs = performance.now()
    // The node gets its own process group. Otherwise, Ctrl-C in the terminal would also reach the
    // node, but this program decides when a node stops.
    const child = spawn(process.execPath, [...NODE_FLAGS, this.#entry], {
      env: { ...NODE_ENVIRONMENT, ...process.env, ...this.#environment(member), ...env },
      stdio: ['ignore', descriptor, descriptor],
      detached: true,
    })
    closeSync(descriptor)
    const pid = child.pid
    if (pid === undefined) throw new Error(`${process.execPath} could not be started for ${id}`)
    member.process = child
    member.stopping = false
    member.ended = new Promise((resolve) => {
      child.once('exit', (code, signal) => {
        const exit: NodeExit = {
          id,
          code,
          signal,
          wanted: member.stopping,
          lifeMs: performance.now() - startedAtMs,
          lastWords: member.log.lastWords(),
        }
        member.process = null
        member.lastExit = exit
        this.#guardNodes()
        resolve(exit)
        this.#afterExit(member, exit)
      })
    })
    this.#guardNodes()
    this.emit('started', id, pid)
    return pid
  }

  /**
   * Sends SIGSTOP, SIGCONT or another signal. Returns false if the node does not run. If the signal
   * ends the node, this counts as a crash.
   */
  signal(id: string, signal: NodeJS.Signals): boolean {
    return this.#member(id).process?.kill(signal) ?? false
  }

  /** Ends the process with this signal and waits until it has ended. It is not started again. */
  async kill(id: string, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const member = this.#member(id)
    this.#cancelRestart(member)
    member.stopping = true
    member.process?.kill(signal)
    // A paused process receives the signal only when it continues.
    member.process?.kill('SIGCONT')
    await member.ended
  }

  /** Sends SIGTERM. If the node has not ended in time, it sends SIGKILL. */
  async stop(id: string, timeoutMs = STOP_MS_MAX): Promise<void> {
    const overdue = setTimeout(() => this.signal(id, 'SIGKILL'), timeoutMs)
    await this.kill(id, 'SIGTERM')
    clearTimeout(overdue)
  }

  /** Kills the node at once, and starts it again after this time. */
  async killFor(id: string, awayMs: number): Promise<void> {
    await this.kill(id)
    const member = this.#member(id)
    if (member.lastExit !== null) this.#startLater(member, member.lastExit, awayMs)
  }

  /** Nodes that start from now on run the present source files, as after a `git pull`. */
  reloadProgram(): void {
    this.#entry = this.#options.entry ?? nodeProgram()
  }

  /** Stops the node in order, if it runs, and starts it. */
  async restart(id: string): Promise<void> {
    await this.stop(id)
    if (this.pid(id) === null) this.start(id)
  }

  /**
   * Stops all nodes and releases the data directory. After this, the object cannot be used again.
   */
  async stopAll(timeoutMs = STOP_MS_MAX): Promise<void> {
    this.#isOver = true
    await Promise.all([...this.#members.keys()].map((id) => this.stop(id, timeoutMs)))
    clearInterval(this.#logCheck)
    process.removeListener('exit', this.#killAllNow)
    await Promise.all([...this.#members.values()].map((member) => member.client.close()))
    this.#guard.close()
    this.dataDir.release()
  }

  /** Sends SIGKILL to all nodes now. Then stopAll() ends at once. */
  killAllNow(): void {
    this.#killAllNow()
  }

  /** The statistics of each running node. Null for a node that does not answer within a second. */
  async stats(): Promise<Map<string, Stats | null>> {
    return statsOf(this.#clients())
  }

  /**
   * For each of these nodes: a hash of everything that it had stored when it had applied the log
   * entry `index`. Null if the node does not know it.
   */
  async digests(ids: readonly string[], index: number): Promise<(string | null)[]> {
    const digestOf = async (id: string): Promise<string | null> =>
      (await this.#member(id).client.digest(index)).digest
    return Promise.all(ids.map((id) => digestOf(id).catch(() => null)))
  }

  /**
   * Resolves with the id of the leader, when a majority of all nodes name it in the same term.
   * Rejects at the deadline, or if too many nodes have ended, with their last lines.
   */
  waitForLeader(timeoutMs = LEADER_MS_MAX): Promise<string> {
    return this.#poll(timeoutMs, 'no leader', (stats) => {
      const gone = this.#goneForGood()
      if (gone.length > 0 && gone.length * 2 >= this.ids.length) {
        throw new CommandError(`too many nodes have ended for a leader: ${exitText(gone[0]!)}`)
      }
      if (this.#isOver) throw new CommandError('the cluster has been stopped')
      const count = [...stats].filter(([id, view]) => !this.#isOutside(id, view)).length
      return agreedLeader(stats, count) ?? foreignLeader(stats, count, [...this.#members.keys()])
    })
  }

  /** Resolves when every node answers and all name the same leader. */
  waitForAll(timeoutMs = LEADER_MS_MAX): Promise<string> {
    return this.#poll(timeoutMs, 'not every node follows a leader', async (stats) => {
      const crashed = this.#goneForGood().find((exit) => !exit.wanted)
      if (crashed !== undefined) {
        const logs = path.dirname(this.dataDir.logPath(crashed.id))
        throw new CommandError(`${exitText(crashed)}; the nodes' logs are in ${logs}`)
      }
      return leaderOfAll(stats, await this.#learners(stats))
    })
  }

  /** A node that waits to be added is no part of any majority. During a restore, it does not respond. */
  #isOutside(id: string, view: Stats | null): boolean {
    if (view?.leader_id) this.#joining.delete(id)
    return this.#joining.has(id) || (view?.leader_id === null && view.node.standing === 'forming')
  }

  /** A learner stays `forming`, so only the leader can tell it from a founder that does not vote yet. */
  async #learners(stats: NodeStats): Promise<string[]> {
    const leader = agreedLeader(stats, stats.size)
    const isForming = [...stats.values()].some((view) => view?.node.standing === 'forming')
    if (leader === null || !isForming) return []
    const cluster = await this.#member(leader)
      .client.cluster()
      .catch(() => null)
    const learners = cluster?.members.filter(({ membership }) => membership === 'learner') ?? []
    return learners.map(({ node_id }) => node_id)
  }

  #clients(): (readonly [id: string, client: NodeClient | null])[] {
    return this.ids.map((id) => [id, this.pid(id) === null ? null : this.#member(id).client])
  }

  #guardNodes(): void {
    this.#guard.watch([...this.#members.keys()].flatMap((id) => this.pid(id) ?? []))
  }

  #poll(timeoutMs: number, complaint: string, look: Look): Promise<string> {
    const logs = path.dirname(this.dataDir.logPath('n1'))
    const where = `; the nodes' logs are in ${logs}`
    const ask = () => statsOf(this.#clients(), throwIfRefused)
    return poll(ask, timeoutMs, look, complaint, where)
  }

  #environment(member: Member): NodeEnv {
    const { id, port } = member.ports
    return {
      NODE_ID: id,
      PEERS: [...new Set([...this.ids, id])]
        .map((peer) => `${peer}=${this.peerUrl(peer)}`)
        .join(','),
      PORT: String(port),
      HOST: LOOPBACK,
      PEER_HOST: LOOPBACK,
      DATA_DIR: this.dataDir.nodeDir(id),
      ADVERTISE_URL: member.url,
      CLUSTER_SECRET: this.#secret,
      NEW_CLUSTER: 'on',
      ...(this.ids.length === 1 && { PEER_WAIT_MS: '0' }), // no other node runs that could dial it
      PEER_TLS: 'off', // the links never leave this machine, and encryption costs CPU time
      NODE_COMPILE_CACHE: COMPILE_CACHE,
      CLUSTER_SECRET_FILE: '', // a value from our own environment would contradict the secret above
      DISK_RESERVE_BYTES: process.env.DISK_RESERVE_BYTES ?? String(DISK_RESERVE_BYTES),
      ...this.#options.env,
      ...this.#options.envOf?.(id),
    }
  }

  #afterExit(member: Member, exit: NodeExit): void {
    this.emit('exited', exit)
    if (wasRemoved(exit)) {
      this.#forget(exit.id)
      return
    }
    if (exit.wanted || this.#options.supervise !== true) return
    if (isRefusal(exit.code)) {
      this.emit('refused', exit)
      return
    }
    if (exit.lifeMs >= GOOD_LIFE_MS) member.quickDeaths = 0
    const delayMs = Math.min(RESTART_MS_MAX, RESTART_MS_MIN * 2 ** member.quickDeaths)
    member.quickDeaths += 1
    this.#startLater(member, exit, delayMs)
  }

  #forget(id: string): void {
    if (!this.ids.includes(id)) return
    this.dataDir.retire(id)
    this.#ids = this.ids.filter((other) => other !== id)
    this.emit('removed', id)
  }

  #startLater(member: Member, exit: NodeExit, delayMs: number): void {
    this.#cancelRestart(member)
    member.restartTimer = setTimeout(() => {
      member.restartTimer = null
      this.start(exit.id)
    }, delayMs)
    this.emit('restarting', exit, delayMs)
  }

  /** Nodes that have ended and will not be started again. */
  #goneForGood(): NodeExit[] {
    return this.ids
      .map((id) => this.#member(id))
      .flatMap((member) =>
        member.process === null && member.restartTimer === null && member.lastExit !== null
          ? [member.lastExit]
          : [],
      )
  }

  #cancelRestart(member: Member): void {
    if (member.restartTimer !== null) clearTimeout(member.restartTimer)
    member.restartTimer = null
  }

  #member(id: string): Member {
    const member = this.#members.get(id)
    if (member === undefined) throw new Error(`there is no node ${id}`)
    return member
  }
}
