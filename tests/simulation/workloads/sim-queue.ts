// Simulated workers that share jobs, each with a clock of its own, through any node. They work, ask
// for more time, give messages back, come too late, ask twice and go away. No two of them may rely
// on the same message at one instant, and in the end each job is done, with the results of one run.

import { SekaliError } from '../../../client/errors.ts'
import { type Asked, QueueService } from '../../../node/capabilities/queue/local/queue-service.ts'
import type { Settings, Taken } from '../../../node/capabilities/queue/replicated/ops.ts'
import { QueueMachine } from '../../../node/capabilities/queue/replicated/queue-machine.ts'
import { Admission } from '../../../node/front/admission/admission.ts'
import type { Guard } from '../../../node/front/http/env.ts'
import type { Group } from '../../../node/group/group.ts'
import type { Entry } from '../../../raft/core/types.ts'
import { broken } from '../checks/broken.ts'
import type { Observed, Observer } from '../checks/observer.ts'
import { QueueWitness } from '../checks/queue-witness.ts'
import type { SimNode } from '../world/sim-node.ts'
import type { Stream } from '../world/stream.ts'
import { MS, SECOND, type World } from '../world/world.ts'
import type { Calls } from './sim-calls.ts'
import { eventOf, type Send, type SimClients } from './sim-clients.ts'
import { Connections } from './sim-connections.ts'

const TOPIC = 'jobs.*'
const TOPICS = ['jobs.a', 'jobs.b', 'jobs.c']
const NEW_JOBS_US = 600 * MS
/** More than a node tells the log at once. */
const MANY_JOBS = 99
const PAUSE_US = 100 * MS
/** How likely it is that somebody removes a group within a second. */
const REMOVAL = 0.05
const DEADLINE_MS = 3_000
/** So often a worker tells that a message is done, until somebody answers. */
const TRIES_MAX = 3
/** As client/sdk/locks/leases.ts has it. */
const RELIED_ON = 0.9
/** Clocks of workers run so much too fast or too slowly. */
const CLOCK_ERROR = 0.01
const ALL_DONE_US = 240 * SECOND
const ALL_LEFT_US = 60 * SECOND
const EVENTS_MAX = 100_000
const PENDING_MAX = 1_000

interface Kind {
  readonly name: string
  readonly settings: Partial<Settings>
  readonly max: number
  /** Each of its messages is done together with two results. */
  readonly hasResults: boolean
}

const KINDS: readonly Kind[] = [
  {
    name: 'mails',
    settings: { maxDeliveries: 4, retrySeconds: [1, 2] },
    max: 5,
    hasResults: false,
  },
  {
    name: 'invoices',
    settings: { order: 'topic', maxDeliveries: 4, retrySeconds: [1] },
    max: 3,
    hasResults: true,
  },
]

/** The messages of one answer, as their worker sees them. */
interface Hand {
  readonly kind: Kind
  readonly group: number
  readonly token: number
  readonly ttlMs: number
  readonly rate: number
  positions: readonly number[]
  untilMs: number
}

export class QueueWorkers implements Observer {
  readonly #world: World
  readonly #nodes: readonly SimNode[]
  readonly #random: Stream
  readonly #publishers: SimClients
  readonly #calls: Calls
  readonly #connections: Connections<QueueService>
  readonly #witness = new QueueWitness()
  /** Workers believe that these are theirs. */
  readonly #hands = new Set<Hand>()
  #running = false
  /** Nobody gives up or comes late any more. */
  #isCareful = false
  #working = 0
  #jobs = 0
  /** Those that have had workers with results. */
  readonly #withResults = new Set<number>()

  constructor(world: World, nodes: readonly SimNode[], publishers: SimClients, calls: Calls) {
    this.#world = world
    this.#nodes = nodes
    this.#calls = calls
    this.#publishers = publishers
    this.#random = world.streams.queue
    const open = ({ backend }: Group) =>
      new QueueService({
        backend,
        admission: new Admission(PENDING_MAX, { refuseIfFull: () => {} }),
        onFound: () => {},
        monotonicMs: () => world.nowMs,
        publishDeadlineMs: DEADLINE_MS,
        random: () => this.#random.float(),
        onFault: (error) => world.fail(error),
      })
    this.#connections = new Connections(world, nodes, this.#random, open)
  }

  start(workers: number): void {
    this.#running = true
    this.#go(() => this.#bringJobs())
    this.#go(() => this.#removeGroups())
    this.#startWorkers(workers)
  }

  #startWorkers(workers: number): void {
    for (let number = 1; number <= workers; number += 1) {
      const rate = 1 + (this.#random.float() * 2 - 1) * CLOCK_ERROR
      this.#go(() => this.#live(`w${number}`, rate))
    }
  }

  #go(work: () => Promise<void>): void {
    this.#working += 1
    work().then(
      () => {
        this.#working -= 1
      },
      (error) => this.#world.fail(error),
    )
  }

  stop(): void {
    this.#running = false
  }

  /** All is well again: the workers end all that is left, and each job has the results of one run. */
  async ended(workers: number): Promise<void> {
    const world = this.#world
    await world.until(() => this.#working === 0, ALL_LEFT_US, 'all workers stop')
    const jobs = await this.#positionsOf(TOPIC)
    this.#isCareful = true
    this.#running = true
    this.#startWorkers(workers)
    this.#go(() => this.#sendAgain())
    const areDone = (node: SimNode) => {
      const groups = [...(this.#machineAt(node)?.groups ?? [])]
      const isDone = ({ frontier, messages, deadCount }: (typeof groups)[number]) =>
        frontier >= (jobs.at(-1) ?? 0) && messages.size + deadCount === 0
      return groups.length === KINDS.length && groups.every(isDone)
    }
    await world.until(() => this.#nodes.every(areDone), ALL_DONE_US, 'all messages are done')
    this.stop()
    await world.until(() => this.#working === 0, ALL_LEFT_US, 'all workers stop')
    await this.#judge(jobs)
  }

  applied(node: Observed, entries: readonly Entry[], outcomes: readonly unknown[]): void {
    this.#witness.applied(entries, outcomes, this.#machineAt(node))
  }

  #machineAt({ id }: Observed): QueueMachine | null {
    const { running } = this.#nodes.find((node) => node.id === id)!
    return running?.backend.machine(QueueMachine) ?? null
  }

  // ---- Jobs ----

  async #bringJobs(): Promise<void> {
    while (this.#running) {
      await this.#connections.pause(NEW_JOBS_US)
      const count = this.#random.chance(0.01) ? MANY_JOBS : this.#random.between(1, 2)
      const events = Array.from({ length: count }, () => {
        this.#jobs += 1
        return eventOf(this.#random.pick(TOPICS), `job-${this.#jobs}`, 'here', {})
      })
      await this.#publishers.publishEvents(events, this.#random.pick(this.#nodes))
    }
  }

  /** Workers make them again. All jobs begin anew there. */
  async #removeGroups(): Promise<void> {
    while (this.#running) {
      await this.#connections.pause(1 * SECOND)
      if (!this.#random.chance(REMOVAL)) continue
      const { name } = this.#random.pick(KINDS)
      await this.#calls.call<QueueService, boolean>(this.#connections, {
        client: 'operator',
        send: async (service, guard) => {
          const group = await service.find(TOPIC, name)
          if (group !== null) await service.remove(group, guard)
          return group !== null
        },
        timeMs: DEADLINE_MS,
        onLate: (isRemoved) => {
          if (isRemoved) broken('queue', `${name} is removed after that call has returned`)
        },
      })
    }
  }

  async #sendAgain(): Promise<void> {
    while (this.#running) {
      await this.#connections.pause(1 * SECOND)
      await this.#connections.ask(async (service) => {
        for (const group of service.machine.groups) {
          if (group.deadCount > 0) await service.steering([]).redrive(group, undefined)
        }
      }, DEADLINE_MS)
    }
  }

  // ---- Workers ----

  async #live(name: string, rate: number): Promise<void> {
    for (let piece = 1; this.#running; piece += 1) {
      await this.#connections.pause(PAUSE_US)
      let hand = await this.#take(`${name}.${piece}`, this.#random.pick(KINDS), rate)
      while (hand !== null) hand = await this.#work(hand)
    }
  }

  async #take(attempt: string, kind: Kind, rate: number): Promise<Hand | null> {
    const random = this.#random
    const waitMs = random.chance(0.2) ? 0 : random.between(1, 3_000)
    const asked = { ...this.#wanted(kind), waitMs, attempt }
    const ask = () =>
      this.#calls.call<QueueService, ToldTaken>(this.#connections, {
        client: attempt,
        send: async (service, guard, onGone) => {
          const group = await groupAt(service, kind, guard)
          const taken = await service.take(group, { ...asked, guard, onGone })
          return { group: group.number, taken }
        },
        timeMs: waitMs + 2 * DEADLINE_MS,
        onLate: (told) => {
          if (isTaken(told)) broken('queue', `${attempt} gets messages after its call has returned`)
        },
      })
    const sentMs = this.#world.nowMs
    const calls = [ask()]
    if (random.chance(0.15)) calls.push(ask())
    const answers = await Promise.all(calls)
    if (answers.includes(null) && random.chance(0.5)) answers.push(await ask())
    // The last answer tells what is still held.
    const told = answers.findLast((answer) => isTaken(answer))
    if (!isTaken(told)) return null
    return this.#begin(kind, told.group, told.taken, asked.ttlMs, sentMs, rate)
  }

  #wanted({ max }: Kind): Pick<Asked, 'max' | 'ttlMs' | 'skipsSuspects'> {
    const random = this.#random
    const wanted = { max: random.between(1, max), ttlMs: random.pick([1_000, 3_000, 8_000]) }
    // These stand for workers whose process holds a suspect.
    return { ...wanted, skipsSuspects: wanted.max === 2 }
  }

  #begin(
    kind: Kind,
    group: number,
    { token, messages }: Taken,
    ttlMs: number,
    sentMs: number,
    rate: number,
  ): Hand {
    if (kind.hasResults) this.#withResults.add(group)
    const positions = messages.map(([position]) => position)
    const hand: Hand = { kind, group, token, ttlMs, rate, positions, untilMs: 0 }
    this.#rely(hand, sentMs)
    return hand
  }

  #rely(hand: Hand, sinceMs: number): void {
    const { nowMs } = this.#world
    hand.untilMs = Math.max(hand.untilMs, sinceMs + (hand.ttlMs * RELIED_ON) / hand.rate)
    if (hand.untilMs <= nowMs) return
    this.#hands.add(hand)
    for (const other of this.#hands) {
      if (other.untilMs <= nowMs) this.#hands.delete(other)
      else if (other.group === hand.group && other.token !== hand.token) {
        const both = hand.positions.find((position) => other.positions.includes(position))
        if (both !== undefined) {
          broken('queue', `tokens ${other.token} and ${hand.token} both rely on message ${both}`)
        }
      }
    }
  }

  /** Answers the next messages, if the worker got some with the word that these are done. */
  async #work(hand: Hand): Promise<Hand | null> {
    const random = this.#random
    const mood = this.#isCareful ? 1 : random.float()
    await this.#connections.pause(PAUSE_US)
    if (random.chance(0.2)) await this.#extend(hand)
    if (mood < 0.08) return this.#leave(hand)
    const isLate = mood < 0.2
    if (isLate) await this.#connections.sleep(2 * hand.ttlMs * MS)
    const isWhole = isLate || mood > 0.35
    if (!isWhole) await this.#giveSomeBack(hand)
    this.#hands.delete(hand)
    if (hand.positions.length === 0) return null
    return this.#end(hand, isWhole && random.chance(0.3))
  }

  #leave(hand: Hand): null {
    this.#hands.delete(hand)
    return null
  }

  async #extend(hand: Hand): Promise<void> {
    const sentMs = this.#world.nowMs
    const ask = (service: QueueService) => service.extend(hand.token, hand.ttlMs)
    const answer = await this.#connections.ask(ask, DEADLINE_MS)
    if (answer !== null && 'positions' in answer) this.#rely(hand, sentMs)
  }

  async #giveSomeBack(hand: Hand): Promise<void> {
    const random = this.#random
    const { kind, token } = hand
    const positions = hand.positions.filter(() => random.chance(0.7))
    if (positions.length === 0) return
    hand.positions = hand.positions.filter((position) => !positions.includes(position))
    const mode = random.pick(['retry', 'retry', 'release', 'release', 'dead'] as const)
    await this.#connections.ask(async (service) => {
      return service.nack(await knownAt(service, kind), { token, positions, mode })
    }, DEADLINE_MS)
  }

  /** As the SDK does: the same request again, until somebody answers. */
  async #end(hand: Hand, byTokenAlone: boolean): Promise<Hand | null> {
    const random = this.#random
    const wanted = random.chance(0.4) ? this.#wanted(hand.kind) : null
    const attempt = `after ${hand.token}`
    const waitMs = random.chance(0.5) ? 0 : random.between(1, 2_000)
    const next = wanted && { ...wanted, waitMs, attempt }
    const positions = byTokenAlone ? undefined : hand.positions
    for (let tries = 1; tries <= TRIES_MAX; tries += 1) {
      const sentMs = this.#world.nowMs
      const told = await this.#tell(hand, positions, next)
      if (told === 'nothing happened' && tries === 1) this.#checkNothingHappened(hand)
      if (typeof told === 'string') {
        await this.#connections.pause(PAUSE_US)
        continue
      }
      if (told === null || next === null || told.taken === null) return null
      if (told.taken.token === 0) return null
      return this.#begin(hand.kind, told.group, told.taken, next.ttlMs, sentMs, hand.rate)
    }
    return null
  }

  /** Null: refused. */
  async #tell(
    hand: Hand,
    positions: readonly number[] | undefined,
    next: Omit<Asked, 'guard' | 'onGone'> | null,
  ): Promise<Told | null | 'nobody knows' | 'nothing happened'> {
    const { kind, token } = hand
    let told: Told | null = null
    const ackAt = async (
      service: QueueService,
      results: Parameters<Send>[1] | null,
      onGone: OnGone,
    ) => {
      const group = await knownAt(service, kind)
      const extras = { conditions: [], results, next: next && { ...next, guard: [], onGone } }
      const done = await service.ack(group, { token, positions }, extras)
      return { ...done, group: group.number }
    }
    if (kind.hasResults) {
      const send: Send = async (running, batch) => {
        const done = await ackAt(this.#connections.serviceOf(running), batch, () => {})
        told = done
        return done.outcome!
      }
      const events = hand.positions.flatMap((position) => resultsOf(hand.group, position, token))
      const node = this.#random.pick(this.#nodes)
      const { type } = await this.#publishers.publishBeside(send, node, events)
      if (type === 'refused') return null
      if (type === 'unknown') return 'nobody knows'
    } else {
      const ask = (service: QueueService, onGone: OnGone) => ackAt(service, null, onGone)
      const answer = await this.#connections.ask(ask, (next?.waitMs ?? 0) + 2 * DEADLINE_MS)
      if (answer === null) return 'nobody knows'
      if (answer instanceof SekaliError) {
        if (answer.code === 'outcome_unknown') return 'nobody knows'
        return answer.code === 'not_held' ? null : 'nothing happened'
      }
      told = answer
    }
    if (positions !== undefined) this.#checkDone(told!.group, token, positions)
    return told
  }

  // ---- What they are told is true ----

  #checkDone(group: number, token: number, positions: readonly number[]): void {
    const done = this.#witness.doneIn(group)
    const left = positions.find((position) => !done.has(position))
    if (left !== undefined) broken('queue', `token ${token} was told that ${left} is done`)
  }

  #checkNothingHappened({ group, token, positions }: Hand): void {
    const done = this.#witness.doneIn(group)
    const ended = positions.find((position) => done.get(position) === token)
    if (ended !== undefined) broken('queue', `token ${token} was told that ${ended} is not done`)
  }

  /** Each message is done once; each invoice has the two results of the run that ended it. */
  async #judge(jobs: readonly number[]): Promise<void> {
    for (const { number, record } of this.#machineAt(this.#nodes[0]!)!.groups) {
      const done = this.#witness.doneIn(number)
      const left = jobs.find((position) => !done.has(position))
      if (left !== undefined) broken('queue', `message ${left} of ${record.group} got lost`)
    }
    const results = new Set(await this.#read('done.*', (event) => event.event_id as string))
    const names = [...this.#withResults].flatMap((group) =>
      [...this.#witness.doneIn(group)].flatMap(([position, token]) =>
        resultNames(group, position, token!),
      ),
    )
    const missing = names.find((name) => !results.has(name))
    if (missing !== undefined) broken('queue', `the result ${missing} is missing`)
    const known = new Set(names)
    const surplus = [...results].find((name) => !known.has(name))
    if (surplus !== undefined) broken('queue', `the result ${surplus} has no message`)
  }

  #positionsOf(topic: string): Promise<number[]> {
    return this.#read(topic, (event) => event.position as number)
  }

  async #read<Value>(
    topic: string,
    look: (event: Record<string, unknown>) => Value,
  ): Promise<Value[]> {
    let found: Value[] | null = null
    const { machine } = this.#nodes[0]!.running!
    const query = { topic, limit: EVENTS_MAX, scanMax: EVENTS_MAX, order: 'asc' } as const
    machine.page(query).then(
      ({ events }) => {
        found = events.map((event) => look(JSON.parse(Buffer.from(event).toString())))
      },
      (error) => this.#world.fail(error),
    )
    await this.#world.until(() => found !== null, ALL_LEFT_US, `${topic} is read`)
    return found!
  }
}

type OnGone = (gone: () => void) => void

interface Told {
  readonly group: number
  readonly taken: Taken | null
}

interface ToldTaken {
  readonly group: number
  readonly taken: Taken
}

function isTaken(answer: ToldTaken | SekaliError | null | undefined): answer is ToldTaken {
  return answer !== null && answer !== undefined && 'taken' in answer && answer.taken.token !== 0
}

async function groupAt(service: QueueService, { name, settings }: Kind, guard: Guard) {
  const known = service.machine.group(TOPIC, name)
  return known ?? service.setUp({ topic: TOPIC, group: name, after: 0, settings }, guard)
}

/** The group of messages that a worker has, as the routes find it. */
async function knownAt(service: QueueService, { name }: Kind) {
  const group = await service.find(TOPIC, name)
  if (group !== null) return group
  throw new SekaliError('not_held', `there is no group ${name}`)
}

function resultNames(group: number, position: number, token: number): string[] {
  return [`${position} of ${group}`, `${position} of ${group} by ${token}`]
}

function resultsOf(group: number, position: number, token: number) {
  const names = resultNames(group, position, token)
  return names.map((name) => eventOf('done.invoices', name, 'here', {}))
}
