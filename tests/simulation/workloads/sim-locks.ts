// Simulated clients that fight over a few locks, each with a clock of its own, through any node. They wait, renew,
// release, ask twice, go away, and publish what only a holder may. What they believe is held against each other: no two
// may rely on the same lock at one instant.

import type { LockMode } from '../../../client/contract/api/locks.ts'
import { SekaliError } from '../../../client/errors.ts'
import { LockMachine } from '../../../node/capabilities/locks/lock-machine.ts'
import { LOCKS, LockService } from '../../../node/capabilities/locks/lock-service.ts'
import type { Held } from '../../../node/capabilities/locks/ops.ts'
import type { Group } from '../../../node/group/group.ts'
import type { Entry } from '../../../raft/core/types.ts'
import { brokenLockRules, type SeenPlace } from '../../node/capabilities/locks/lock-rules.ts'
import { broken } from '../checks/broken.ts'
import { type Observed, type Observer, touchesRecords } from '../checks/observer.ts'
import type { SimNode } from '../world/sim-node.ts'
import type { Stream } from '../world/stream.ts'
import { MS, SECOND, type World } from '../world/world.ts'
import type { Call, Calls } from './sim-calls.ts'
import type { Send, SimClients } from './sim-clients.ts'
import { Connections } from './sim-connections.ts'

const RESOURCES = ['a', 'b', 'c']
/** A token that nobody has any more. */
const LONG_GONE = 1
const PAUSE_US = 200 * MS
const DEADLINE_MS = 3_000
/** As client/sdk/locks/locks.ts has them. */
const RELIED_ON = 0.9
const RENEWED_AFTER = 1 / 3
/** Clocks of clients run so much too fast or too slowly. */
const CLOCK_ERROR = 0.01
/** The longest wait and lease, and what is late at their end. */
const ALL_ENDED_US = 30 * SECOND

/** A client relies on a lock. */
interface Belief {
  readonly client: string
  readonly resource: string
  readonly mode: LockMode
  readonly token: number
  readonly ttlMs: number
  untilMs: number
}

export class LockClients implements Observer {
  readonly #world: World
  readonly #nodes: readonly SimNode[]
  readonly #random: Stream
  readonly #publishers: SimClients
  readonly #calls: Calls
  readonly #connections: Connections<LockService>
  readonly #beliefs = new Set<Belief>()
  readonly #seen = new Map<string, { life: number; places: readonly SeenPlace[] }>()
  /** Applied index → all places, as the first node had them. */
  readonly #states = new Map<number, string>()
  #running = false
  /** Clients that have not stopped yet. */
  #working = 0

  constructor(world: World, nodes: readonly SimNode[], publishers: SimClients, calls: Calls) {
    this.#world = world
    this.#nodes = nodes
    this.#calls = calls
    this.#publishers = publishers
    this.#random = world.streams.locks
    const open = ({ backend }: Group) =>
      new LockService({
        backend,
        monotonicMs: () => world.nowMs,
        publishDeadlineMs: DEADLINE_MS,
        random: () => this.#random.float(),
      })
    this.#connections = new Connections(world, nodes, this.#random, open)
  }

  start(clients: number): void {
    this.#running = true
    for (let number = 1; number <= clients; number += 1) {
      const rate = 1 + (this.#random.float() * 2 - 1) * CLOCK_ERROR
      this.#working += 1
      this.#live(`c${number}`, rate).then(
        () => {
          this.#working -= 1
        },
        (error) => this.#world.fail(error),
      )
    }
  }

  stop(): void {
    this.#running = false
  }

  /** Nobody renews any more: every lock and every wait ends. */
  async ended(): Promise<void> {
    const isFree = (node: SimNode) => this.#placesAt(node)?.length === 0
    const haveEnded = () => this.#working === 0 && this.#nodes.every(isFree)
    await this.#world.until(haveEnded, ALL_ENDED_US, 'all locks end')
    await this.#world.run(1 * SECOND) // nodes take back what their clients did not wait for
  }

  /** After each group of entries. */
  applied(node: Observed, entries: readonly Entry[]): void {
    const before = this.#seen.get(node.id)
    const isSameLife = before?.life === node.life
    if (isSameLife && !entries.some(touchesRecords)) return
    const places = this.#placesAt(node)
    if (places === null) return
    const known = isSameLife ? before.places : []
    this.#seen.set(node.id, { life: node.life, places })
    const [fault] = brokenLockRules(known, places)
    if (fault !== undefined) broken('locks', `at ${node.id}: ${fault}`)

    const index = node.stats()?.appliedIndex ?? 0
    const state = places.map(textOf).join('; ')
    const other = this.#states.get(index) ?? state
    this.#states.set(index, other)
    if (other !== state) broken('locks', `at index ${index} ${node.id} has ${state}, not ${other}`)
  }

  #placesAt({ id }: Observed): readonly SeenPlace[] | null {
    const { running } = this.#nodes.find((node) => node.id === id)!
    if (running === null) return null
    const { lines } = running.backend.machine(LockMachine)
    const places = [...lines.resources].flatMap((resource) => {
      const { holders, waiting } = lines.at(resource)
      return [...holders.values(), ...waiting]
    })
    return places.sort((one, other) => one.number - other.number)
  }

  async #live(name: string, rate: number): Promise<void> {
    const random = this.#random
    for (let piece = 1; this.#running; piece += 1) {
      await this.#connections.pause(PAUSE_US)
      // As in the SDK, each piece of work has a name of its own. With the old name, a release that comes late would
      // take the lock away again: until it comes, the client holds it still, and is told the same token.
      const client = `${name}.${piece}`
      const belief = await this.#acquire(client, rate)
      if (belief === null) continue
      // A second one, so that there are deadlocks.
      const second = random.chance(0.6) ? await this.#acquire(client, rate) : null
      await this.#connections.pause(PAUSE_US)
      if (random.chance(0.3)) await this.#renew(belief, rate)
      if (random.chance(0.3)) await this.#publish(belief)
      for (const held of [belief, second]) if (held !== null) await this.#release(held)
    }
  }

  async #acquire(client: string, rate: number): Promise<Belief | null> {
    const random = this.#random
    const resource = random.pick(RESOURCES)
    const mode: LockMode = random.chance(0.7) ? 'exclusive' : 'shared'
    const ttlMs = random.pick([1_000, 3_000, 8_000])
    const waitMs = random.chance(0.2) ? 0 : random.between(1, 4_000)
    const wanted = { resource, client, mode, ttlMs, waitMs }
    const ask = () =>
      this.#call<Held>({
        client,
        send: (service, guard, onGone) => service.acquire(wanted, guard, onGone),
        timeMs: waitMs + DEADLINE_MS,
        onLate: () => broken('locks', `${client} gets ${resource} after its call has returned`),
      })
    const sentMs = this.#world.nowMs
    const asked = [ask()]
    if (random.chance(0.1)) asked.push(ask())
    let held: Held | null = null
    for (const answer of await Promise.all(asked)) held ??= answer
    if (held === null) return null
    const { token } = held
    const belief = { client, resource, mode: held.mode, token, ttlMs: held.ttlMs, untilMs: 0 }
    const spentMs = (this.#world.nowMs - sentMs) * rate
    if (spentMs < held.ttlMs * RENEWED_AFTER) this.#believe(belief, sentMs, rate)
    else if (!(await this.#renew(belief, rate))) return null
    return belief
  }

  async #renew(belief: Belief, rate: number): Promise<boolean> {
    const sentMs = this.#world.nowMs
    const answer = await this.#connections.ask(
      (service) => service.renew([belief.token]),
      DEADLINE_MS,
    )
    if (answer instanceof SekaliError || answer?.renewed.length !== 1) return false
    this.#believe(belief, sentMs, rate)
    return true
  }

  #believe(belief: Belief, sinceMs: number, rate: number): void {
    const { nowMs } = this.#world
    belief.untilMs = sinceMs + (belief.ttlMs * RELIED_ON) / rate
    if (belief.untilMs <= nowMs) return
    this.#beliefs.add(belief)
    for (const other of this.#beliefs) {
      if (other.untilMs <= nowMs) this.#beliefs.delete(other)
      else if (conflict(belief, other)) {
        const both = `${belief.client} (${belief.token}) and ${other.client} (${other.token})`
        broken('locks', `${both} both rely on ${belief.resource}`)
      }
    }
  }

  async #release(belief: Belief): Promise<void> {
    // It may have asked for the same lock twice.
    for (const own of this.#beliefs) if (own.token === belief.token) this.#beliefs.delete(own)
    if (this.#random.chance(0.1)) return // forgotten
    const { resource, client, token } = belief
    await this.#call({
      client,
      send: (service, guard) => service.release(resource, client, token, guard),
      timeMs: DEADLINE_MS,
    })
  }

  /** Whatever became of the lock: a publish that is stored was allowed to be. */
  async #publish({ token }: Belief): Promise<void> {
    const shown = this.#random.chance(0.3) ? LONG_GONE : token
    const guard = [[LOCKS, { type: 'mustHold', token: shown }]] as const
    const send: Send = async ({ backend }, batch, deadlineMs) =>
      (await backend.publish(batch, deadlineMs, guard)).outcome
    await this.#publishers.publishIf(send, this.#random.pick(this.#nodes))
  }

  /** Null: refused, lost, or given up. */
  async #call<Value>(call: Call<LockService, Value>): Promise<Value | null> {
    const answer = await this.#calls.call(this.#connections, call)
    return answer instanceof SekaliError ? null : answer
  }
}

/** All of it, whatever the order of its fields. */
function textOf(place: SeenPlace): string {
  return JSON.stringify(Object.entries(place).sort(([one], [other]) => (one < other ? -1 : 1)))
}

function conflict(one: Belief, other: Belief): boolean {
  return (
    one.resource === other.resource &&
    one.client !== other.client &&
    (one.mode === 'exclusive' || other.mode === 'exclusive')
  )
}
