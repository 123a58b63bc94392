// Simulated programs that share a few cached values and keep copies of them, as the SDK does. Each has a clock of its own.
// They read, write, fill and delete through any node; some leave in order, others fall silent.
//
// Reads must be linearizable by their values (cache-values.ts). And versions rise with each write: nobody reads a lower
// one than somebody has seen before that read began.

import type { CacheState } from '../../../client/contract/api/cache.ts'
import { SekaliError } from '../../../client/errors.ts'
import { Copies } from '../../../client/sdk/cache/copies.ts'
import { stopwatch } from '../../../client/sdk/locks/leases.ts'
import { CacheMachine } from '../../../node/capabilities/cache/cache-machine.ts'
import { CacheService, type Wanted } from '../../../node/capabilities/cache/cache-service.ts'
import type { WaitingWrite } from '../../../node/capabilities/cache/ops.ts'
import type { Group } from '../../../node/group/group.ts'
import { broken } from '../checks/broken.ts'
import { CacheValues } from '../checks/cache-values.ts'
import type { Observed, Observer } from '../checks/observer.ts'
import type { SimNode } from '../world/sim-node.ts'
import type { Stream } from '../world/stream.ts'
import { SECOND, type World } from '../world/world.ts'
import type { Call, Calls } from './sim-calls.ts'
import { Connections } from './sim-connections.ts'

const KEYS = ['a', 'b', 'c']
const PAUSE_US = 60_000
const DEADLINE_MS = 10_000
const WATCH_MS = 1_600
/** What each program does at a time, so that answers overtake each other. */
const HANDS = 3
/** Some answers come very late, and some programs renew their leases too late. */
const LATE = 0.05
const LATE_US = 5 * SECOND
const DELETIONS = 0.2
/** Clocks of programs run so much too fast or too slowly. */
const CLOCK_ERROR = 0.01
/** The longest lease and right to fill, and all that is late. */
const ALL_ENDED_US = 120 * SECOND

/** A program from its start, or since a write without an answer, until it ends. */
interface Life {
  readonly program: string
  readonly name: string
  readonly clock: Parameters<typeof stopwatch>[0]
  readonly copies: Copies
  isOver: boolean
}

/** What is known of one key. */
interface Known {
  readonly values: CacheValues
  /** The highest version that somebody has seen. */
  newest: number
  /** Writes, deletions and rights to fill that somebody was told of. */
  readonly versions: Set<number>
  /** Writes that named the version which they replace. */
  readonly replaced: { readonly from: number; readonly to: number }[]
}

export class CacheClients implements Observer {
  readonly #world: World
  readonly #nodes: readonly SimNode[]
  readonly #random: Stream
  readonly #calls: Calls
  readonly #connections: Connections<CacheService>
  readonly #lives = new Set<Life>()
  readonly #known = new Map(
    KEYS.map((key): [string, Known] => [
      key,
      { values: new CacheValues(key), newest: 0, versions: new Set(), replaced: [] },
    ]),
  )
  /** Version → value, as somebody has seen it. */
  readonly #texts = new Map<number, string>()
  #appliedIndex = 0
  #writes = 0
  #running = false
  #working = 0

  constructor(world: World, nodes: readonly SimNode[], calls: Calls) {
    this.#world = world
    this.#nodes = nodes
    this.#calls = calls
    this.#random = world.streams.cache
    const open = ({ backend }: Group) =>
      new CacheService({
        backend,
        monotonicMs: () => world.nowMs,
        publishDeadlineMs: DEADLINE_MS,
        random: () => this.#random.float(),
      })
    this.#connections = new Connections(world, nodes, this.#random, open)
  }

  start(clients: number): void {
    this.#running = true
    for (let number = 1; number <= clients; number += 1) this.#work(this.#live(`p${number}`))
  }

  stop(): void {
    this.#running = false
  }

  /** All programs are silent: every lease ends, and what waited for one becomes visible. */
  async ended(): Promise<void> {
    const isEmpty = ({ running }: SimNode) => {
      const machine = running?.backend.machine(CacheMachine)
      return machine?.delayed === 0 && machine.copies.clients === 0
    }
    const haveEnded = () => this.#working === 0 && this.#nodes.every(isEmpty)
    await this.#world.until(haveEnded, ALL_ENDED_US, 'all leases and writes of the cache end')
  }

  /** What a program believes is what the cluster knows: no copy is unknown, and none is older than the visible value. */
  applied({ id }: Observed): void {
    const node = this.#nodes.find((one) => one.id === id)!
    const index = node.stats()?.appliedIndex ?? 0
    if (node.running === null || index <= this.#appliedIndex) return
    this.#appliedIndex = index
    const machine = node.running.backend.machine(CacheMachine)
    for (const { name, copies, isOver } of this.#lives) {
      if (isOver) continue
      for (const key of KEYS) {
        const believed = copies.get(key)
        if (believed === undefined) continue
        if (!machine.copies.of(key).has(`client ${name}`)) {
          broken('cache', `${name} has a copy of ${key} that the cluster has ended`)
        }
        const { version } = machine.find(key, `client ${name}`, 0)
        if (version !== 0 && version !== believed.version) {
          broken('cache', `${key} has version ${version}; ${name} still reads ${believed.version}`)
        }
      }
    }
  }

  #work(work: Promise<void>): void {
    this.#working += 1
    work.then(
      () => {
        this.#working -= 1
      },
      (error) => this.#world.fail(error),
    )
  }

  async #live(program: string): Promise<void> {
    const rate = 1 + (this.#random.float() * 2 - 1) * CLOCK_ERROR
    const monotonicMs = () => this.#world.nowMs * rate
    const clock = { monotonicMs, wallMs: monotonicMs }
    for (let number = 1; this.#running; number += 1) {
      const copies = new Copies(clock)
      const life = { program, name: `${program}.${number}`, clock, copies, isOver: false }
      this.#lives.add(life)
      const hands = Array.from({ length: HANDS }, () => this.#act(life))
      await Promise.all([this.#watch(life), ...hands])
      this.#lives.delete(life)
      if (this.#random.chance(0.5)) {
        await this.#call(life, (service, guard) => service.watch(life.name, [], 0, true, guard))
      }
    }
  }

  /** As client/sdk/cache/near.ts does it. */
  async #watch(life: Life): Promise<void> {
    const { name, copies } = life
    let dropped: readonly WaitingWrite[] = []
    while (!life.isOver) {
      if (this.#random.chance(LATE)) await this.#connections.pause(LATE_US)
      const passedMs = stopwatch(life.clock)
      const told = dropped
      const answer = await this.#call(
        life,
        (service, guard) => service.watch(name, told, WATCH_MS, false, guard),
        2 * WATCH_MS,
      )
      if (answer === null || answer instanceof SekaliError) continue
      for (const { key } of answer.drop) copies.drop(key)
      copies.renew(passedMs, answer.leaseMs)
      dropped = answer.drop
    }
  }

  async #act(life: Life): Promise<void> {
    const random = this.#random
    while (!life.isOver) {
      await this.#connections.pause(PAUSE_US)
      const key = random.pick(KEYS)
      const act = random.float()
      if (act < 0.8) await this.#read(life, key)
      else if (act < 0.9) await this.#write(life, key)
      else if (act < 0.97) await this.#fill(life, key)
      else if (act > 0.995) life.isOver = true
      if (!this.#running) life.isOver = true
    }
  }

  /** Answers the version; 0: a miss, or nobody knows. */
  async #read(life: Life, key: string): Promise<number> {
    const { newest, values } = this.#known.get(key)!
    const began = values.now()
    const copy = life.copies.get(key)
    if (copy !== undefined) {
      values.read(copy.value as string, began)
      return this.#saw(key, copy.version, copy.value as string, newest)
    }
    const asked = life.copies.ask(key)
    const found = await this.#call(life, (service, guard) => service.read(key, life.name, guard))
    if (found !== null && !(found instanceof SekaliError)) values.read(found.text, began)
    if (this.#random.chance(LATE)) await this.#connections.pause(LATE_US)
    if (found === null || found instanceof SekaliError || found.text === null) {
      life.copies.end(asked, null)
      return 0
    }
    const { text, version, state } = found
    life.copies.end(asked, { value: text, version, state, expiresInMs: null })
    return this.#saw(key, version, text, newest)
  }

  async #write(life: Life, key: string, filled?: number): Promise<void> {
    const random = this.#random
    // As in the API, a deletion has neither a condition nor an attempt id.
    const deletes = filled === undefined && random.chance(DELETIONS)
    const readFirst = filled === undefined && !deletes && random.chance(0.5)
    const ifVersion = filled ?? (readFirst ? await this.#read(life, key) : null)
    this.#writes += 1
    const text = deletes ? null : `"${this.#writes}"`
    const ttlMs = random.chance(0.2) ? random.between(1, 3_000) : null
    const attempt = deletes ? null : `w${this.#writes}`
    const { newest, values } = this.#known.get(key)!
    const asked = life.copies.ask(key, true)
    const write = values.beginWrite(text, ttlMs !== null)
    const written = await this.#send(life, {
      key,
      text,
      ifVersion,
      ttlMs,
      attempt,
      client: life.name,
    })
    if (written === 'refused') {
      values.refused(write)
      return life.copies.end(asked, null)
    }
    if (written === 'unknown') {
      // It may still come to a node. Then it must not count as the write of a program that has new copies.
      life.isOver = true
      return life.copies.end(asked, null)
    }
    values.written(write)
    const { version, state } = written
    const told = { value: text, version, state, expiresInMs: null }
    life.copies.end(asked, text === null ? null : told)
    this.#note(key, version)
    if (ifVersion !== null && ifVersion !== 0) this.#noteReplaced(key, ifVersion, version)
    this.#saw(key, version, text, newest)
  }

  async #send(
    life: Life,
    wanted: Wanted,
  ): Promise<{ version: number; state: CacheState } | 'refused' | 'unknown'> {
    const answer = await this.#call(life, (service, guard) => service.write(wanted, guard))
    if (answer === null) return 'unknown'
    if (!(answer instanceof SekaliError)) return answer
    return answer.code === 'outcome_unknown' ? 'unknown' : 'refused'
  }

  async #fill(life: Life, key: string): Promise<void> {
    const random = this.#random
    this.#writes += 1
    const loader = `${life.name}-${this.#writes}`
    const fillMs = random.between(1, 2_000)
    const fill = { key, client: loader, fillMs, waitMs: undefined }
    const found = await this.#call(life, (service, guard, onGone) =>
      service.readOrFill(fill, guard, onGone),
    )
    if (found === null || found instanceof SekaliError || found.state !== 'E') return
    this.#note(key, found.version)
    await this.#connections.pause(fillMs * 1_000) // it may take too long
    await this.#write(life, key, found.version)
  }

  #call<Value>(
    { program }: Life,
    send: Call<CacheService, Value>['send'],
    timeMs = DEADLINE_MS,
  ): Promise<Value | SekaliError | null> {
    return this.#calls.call(this.#connections, { client: program, send, timeMs })
  }

  /** `newest`: what somebody had seen when the request began. */
  #saw(key: string, version: number, text: string | null, newest: number): number {
    if (version < newest) {
      broken('cache', `${key} was read as version ${version} after somebody had seen ${newest}`)
    }
    const seen = this.#texts.get(version) ?? text
    if (seen !== text) broken('cache', `version ${version} is ${text}, and was ${seen}`)
    if (text !== null) this.#texts.set(version, text)
    const known = this.#known.get(key)!
    known.newest = Math.max(known.newest, version)
    this.#note(key, version)
    return version
  }

  #note(key: string, version: number): void {
    const { versions, replaced } = this.#known.get(key)!
    versions.add(version)
    for (const { from, to } of replaced) checkReplaced(key, from, to, version)
  }

  #noteReplaced(key: string, from: number, to: number): void {
    const { versions, replaced } = this.#known.get(key)!
    replaced.push({ from, to })
    for (const version of versions) checkReplaced(key, from, to, version)
  }
}

function checkReplaced(key: string, from: number, to: number, version: number): void {
  if (version <= from || version >= to) return
  broken('cache', `version ${to} of ${key} replaced ${version}, though it named ${from}`)
}
