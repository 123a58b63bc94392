// Producers that schedule jobs, workers, and operators who steer and erase them, each through any node.
// One clock is a year ahead or behind, and some clusters begin with the log format before scheduling.

import { DISCARDABLE_STATES } from '../../../client/contract/api/queue.ts'
import { SekaliError } from '../../../client/errors.ts'
import { progressOf } from '../../../node/capabilities/queue/local/statuses.ts'
import type { Group } from '../../../node/capabilities/queue/replicated/group.ts'
import { EventCursor } from '../../../node/machine/formats/command.ts'
import {
  NEWEST_LOG_FORMAT,
  OLDEST_SERVED_LOG_FORMAT,
} from '../../../node/machine/formats/log-format.ts'
import { broken } from '../checks/broken.ts'
import { ROUNDING_MS } from '../checks/job-model.ts'
import { JobWitness } from '../checks/job-witness.ts'
import type { SimCluster } from '../world/sim-cluster.ts'
import type { Stream } from '../world/stream.ts'
import { MS, SECOND, type World } from '../world/world.ts'
import { PUBLISH_LIMITS } from './sim-clients.ts'
import { readBody } from './sim-cloud-events.ts'
import { Connections } from './sim-connections.ts'
import type { Forgetting } from './sim-forgetting.ts'
import { DEADLINE_MS, type Desk, type Kind, openDesk, putGroup } from './sim-job-desk.ts'
import { type Mix, SPARED, STEERED } from './sim-job-mixes.ts'

const WORKERS_PER_GROUP = 3
/** Longer than any run. */
const DAY_SEC = 86_400
const YEAR_MS = 365 * DAY_SEC * 1_000
const ALL_DONE_US = 300 * SECOND
const ACK_ALONE = { conditions: [], results: null, next: null }

/** Every other discard names two of the states. */
function expectedFor([first = 0]: readonly number[]) {
  return first % 2 === 0 ? undefined : DISCARDABLE_STATES.slice(first % 3).slice(0, 2)
}

export class Jobs {
  readonly #cluster: SimCluster
  readonly #world: World
  readonly #random: Stream
  readonly #forgetting: Forgetting
  readonly #connections: Connections<Desk>
  readonly #witness: JobWitness
  readonly #mix: Mix
  /** In the drain, nobody publishes, steers or fails any more. */
  #phase: 'storm' | 'drain' | null = null
  #loops = 0
  #ids = 0
  #attempts = 0

  constructor(cluster: SimCluster, forgetting: Forgetting) {
    const { world, nodes, machines } = cluster
    this.#cluster = cluster
    this.#world = world
    this.#random = world.streams.jobs
    this.#forgetting = forgetting
    this.#mix = cluster.plan.jobs === 'spared' ? SPARED : STEERED
    forgetting.looks = this.#mix.looks
    this.#witness = new JobWitness(world)
    this.#connections = new Connections(world, nodes, this.#random, (running) =>
      openDesk(machines.find((node) => node.running === running)!, world),
    )
    cluster.observers.push(this.#witness)
    cluster.observers.push({ turned: ({ running }) => this.#connections.serviceOf(running) })
  }

  start(): void {
    this.#prepareNodes()
    this.#forgetting.startPurging(this.#cluster.machines)
    this.#phase = 'storm'
    for (let twice = 0; twice < 2; twice++) {
      this.#repeat(300 * MS, () => this.#ask((desk) => this.#publish(desk)))
      for (const kind of this.#mix.kinds) this.#repeat(300 * MS, () => this.#steer(kind))
      this.#repeat(200 * MS, () => this.#ask((desk) => this.#checkFigures(desk)))
    }
    this.#repeat(2 * SECOND, () => this.#ask((desk) => this.#forget(desk)))
    this.#startWorkers()
  }

  stop(): void {
    this.#phase = null
  }

  /** The workers finish every job that falls due, although others stay scheduled. */
  async ended(): Promise<void> {
    await this.#checkAtRest()
    this.#phase = 'drain'
    this.#startWorkers()
    const resume = (kind: Kind) => async (desk: Desk) =>
      desk.service
        .steering([])
        .redrive(await putGroup(desk, kind, { paused: false, rate: null }), undefined)
    for (const kind of this.#mix.kinds) this.#repeat(1 * SECOND, () => this.#ask(resume(kind)))
    const endMs = this.#world.wallMs + ALL_DONE_US / MS
    const left = () => [...this.#witness.groups.values()].flatMap((model) => model.dueBy(endMs))
    while (left().length > 0) {
      if (this.#world.wallMs > endMs) broken('jobs', `never done: ${JSON.stringify(left()[0])}`)
      await this.#world.run(1 * SECOND)
    }
    this.stop()
    await this.#checkAtRest()
  }

  /** Call this after the purge. */
  checkIndexes(): void {
    for (const node of this.#cluster.nodes) this.#witness.checkIndex(node)
  }

  #prepareNodes(): void {
    const { machines, plan } = this.#cluster
    const random = this.#random
    for (const node of machines) node.newestFormat = NEWEST_LOG_FORMAT
    // While members change, any node may become a majority by itself.
    if (plan.changes !== null) return
    if (machines.length > 2) random.pick(machines).wallOffsetMs = random.pick([YEAR_MS, -YEAR_MS])
    if (random.chance(0.75)) return
    for (const node of machines) {
      node.newestFormat = OLDEST_SERVED_LOG_FORMAT
      this.#world.after((random.float() * plan.safetyUs) / 6, 'another release', () => {
        node.crash('kill')
        node.newestFormat = NEWEST_LOG_FORMAT
        this.#cluster.startSoon(node, random.below(1 * SECOND))
      })
    }
  }

  #repeat(pauseUs: number, step: () => Promise<unknown>): void {
    const loop = async () => {
      this.#loops += 1
      for (; this.#phase !== null; await this.#connections.pause(pauseUs)) await step()
      this.#loops -= 1
    }
    loop().catch((error) => this.#world.fail(error))
  }

  /** Null if it has failed, or nobody knows. */
  async #ask(ask: (desk: Desk, onGone) => Promise<unknown>, node = this.#anyNode()) {
    const answer = await this.#connections.ask(ask, DEADLINE_MS, node)
    return answer instanceof SekaliError ? null : answer
  }

  #anyNode() {
    const { nodes } = this.#cluster
    return this.#random.shuffle(nodes).find(({ running }) => running !== null) ?? nodes[0]!
  }

  // ---- Producers ----

  /** Some are retries, with another time. */
  #drawEvent() {
    const random = this.#random
    const id = random.chance(0.2) ? Math.max(0, this.#ids - random.below(5)) : ++this.#ids
    const { topics, far } = this.#mix
    const topic = topics[id % topics.length]
    const isFar = topic !== 'jobs.brief' && random.chance(far)
    const seconds = isFar ? DAY_SEC : random.pick([0, 1, 1, 2, 5])
    // Many share a time, so that some arrive just after it has fallen due.
    const run_at = new Date(
      1_000 * (Math.round(this.#world.wallMs / 1_000) + seconds),
    ).toISOString()
    const time = random.pick([{}, { run_at }, { delay_sec: seconds }])
    return { topic, event_id: `job-${id}`, source: `s${id % 5}`, ...time }
  }

  #encode(events: readonly object[]) {
    return readBody(JSON.stringify(events), PUBLISH_LIMITS, this.#world.nowMs)
  }

  async #publish({ backend }: Desk): Promise<void> {
    const events = Array.from({ length: this.#random.between(1, 3) }, () => this.#drawEvent())
    const batch = this.#encode(events)
    const sentMs = this.#world.wallMs
    await backend.publish(batch, this.#world.nowMs + DEADLINE_MS)
    for (const stamped = new EventCursor(batch.bytes, 0, batch.count); stamped.next();) {
      const { delay_sec } = events[stamped.seen - 1]!
      if (!delay_sec) continue
      const fromMs = stamped.runAtMs! - 1_000 * delay_sec
      if (fromMs < sentMs - ROUNDING_MS || fromMs > this.#world.wallMs + ROUNDING_MS)
        broken('jobs', `a delay counts from ${fromMs - sentMs} ms after its request`)
    }
  }

  // ---- Workers ----

  #startWorkers(): void {
    for (const kind of this.#mix.kinds)
      for (let count = 0; count < WORKERS_PER_GROUP; count++)
        this.#repeat(100 * MS, () => this.#work(kind))
  }

  async #work(kind: Kind): Promise<void> {
    const random = this.#random
    const asked = {
      max: random.between(1, 5),
      ttlMs: 2_000,
      waitMs: random.below(2_000),
      attempt: `a${++this.#attempts}`,
    }
    const consume = async (desk: Desk, onGone) => {
      const { service, messages } = desk
      const group = service.machine.group(kind.topic, kind.group) ?? (await putGroup(desk, kind))
      const taken = await service.take(group, { ...asked, guard: [], onGone })
      const texts = await messages.read(service, group, taken)
      return { token: taken.token, positions: texts.map((text) => JSON.parse(text).position) }
    }
    const hand = (await this.#ask(consume)) ?? (await this.#ask(consume))
    if (!hand?.positions.length) return
    const mood = this.#phase === 'storm' ? random.float() : 1
    await this.#connections.pause(mood < 0.05 ? 3 * SECOND : 50 * MS)
    const results = mood < 0.2 ? this.#encode([this.#drawEvent()]) : null
    const mode = mood > 0.2 && mood < 0.45 && random.pick(['retry', 'later', 'later', 'dead'])
    await this.#ask(async ({ service }) => {
      const group = await service.find(kind.topic, kind.group)
      if (group === null) return
      if (mode) await service.nack(group, { ...hand, mode })
      else await service.ack(group, hand, { ...ACK_ALONE, results })
    })
  }

  // ---- Operators ----

  /** Mostly recent ones, on which the others are at work. */
  #someOf<Item>(items: Iterable<Item>): Item[] {
    const random = this.#random
    return random
      .shuffle([...items].slice(-random.pick([3, 10, 100])))
      .slice(0, random.between(1, 3))
  }

  #steer(kind: Kind): Promise<unknown> {
    const random = this.#random
    return this.#ask(async (desk) => {
      const { service } = desk
      const steering = service.steering([])
      if (random.chance(0.1)) return this.#ackTooEarly(desk, kind)
      await service.catchUp()
      const group = service.machine.group(kind.topic, kind.group)
      const model = group && this.#witness.groups.get(group.number)
      if (model === undefined) return
      if (random.chance(this.#mix.removals)) return service.remove(group, [])
      if (random.chance(0.05))
        return putGroup(desk, kind, { order: random.pick(['none', 'source', 'topic']) })
      if (random.chance(0.05)) return putGroup(desk, kind, { fair: random.chance(0.7) })
      const open = this.#someOf(model.open.keys())
      // Under a rule, few of the finished jobs are still stored.
      const stored = model.done.values().filter((job) => !job.isForgotten || random.chance(0.1))
      const done = this.#someOf(stored.map(({ position }) => position))
      const replay = { name: random.pick(['fix', 'again']), hasNewResults: false }
      const rate = { count: random.between(1, 6), seconds: random.between(1, 2) }
      return random.pick([
        () => steering.discard(group, random.chance(0.8) ? open : done, expectedFor(open)),
        () => steering.replay(group, random.chance(0.7) ? done : open.slice(0, 1), replay),
        () => steering.runNow(group, random.pick([open, open, done, undefined])),
        () => steering.retryNow(group, random.pick([open, undefined])),
        () => steering.redrive(group, undefined),
        () => putGroup(desk, kind, { paused: random.chance(0.25) }),
        () => putGroup(desk, kind, random.pick([{ rate }, { rate: null }, {}])),
      ])()
    })
  }

  /** An ack without a token succeeds for a job that is done, and must not for a scheduled one. */
  async #ackTooEarly({ service }: Desk, kind: Kind): Promise<void> {
    const group = service.machine.group(kind.topic, kind.group)
    const open = group && this.#witness.groups.get(group.number)?.open
    const run = [...(open?.values() ?? [])].findLast(({ job }) => job.isDeferred)
    if (run === undefined) return
    const { position } = run.job
    await service.ack(group, { positions: [position] }, ACK_ALONE)
    if (open.get(position) === run && !run.job.isForgotten)
      broken('jobs', `an ack takes the scheduled job ${position} for done`)
  }

  async #forget({ retention }: Desk): Promise<unknown> {
    const act = this.#random.float()
    const { rules, topics, expiring } = this.#mix
    if (act < 0.15 || (this.#mix === SPARED && retention.machine.rules.length === 0))
      return retention.set(this.#random.pick(rules))
    if (act < 0.3) return retention.forgetTopic(this.#random.pick(topics))
    const jobs = this.#someOf(this.#witness.jobs.values()).filter(
      ({ topic }) => !expiring.includes(topic),
    )
    for (const { position } of jobs) this.#forgetting.doomed.add(position)
    return retention.forgetEvents(jobs.map(({ topic, id }) => ({ topic, event_id: id })))
  }

  /** False if the node is behind, or the log has moved meanwhile. */
  async #checkFigures(desk: Desk): Promise<boolean> {
    const { service, sweep, backend } = desk
    const { drops } = service
    const { appliedIndex } = backend.events.stats()
    const isAtRest = (group: Group) =>
      this.#witness.index === appliedIndex &&
      service.drops === drops &&
      service.machine.groupAt(group.number) === group
    for (const group of this.#random.shuffle([...service.machine.groups])) {
      await sweep.catchUp(group)
      const figures = await desk.figures.of(group)
      if (!isAtRest(group)) return false
      const model = this.#witness.groups.get(group.number)!
      model.checkFigures(figures, group, service.machine.dueToMs)
      for (const { position, isDeferred, runAtMs, isForgotten } of model.done.values()) {
        const match = isDeferred ? ([position, null, runAtMs] as const) : ([position] as const)
        if (!isForgotten) model.checkEnd(position, progressOf(match, group, desk))
      }
    }
    return true
  }

  async #checkAtRest(): Promise<void> {
    await this.#world.until(() => this.#loops === 0, ALL_DONE_US, 'all workers stop')
    const unchecked = [...this.#cluster.nodes]
    const check = async () => {
      while (unchecked.length > 0)
        if (await this.#ask((desk) => this.#checkFigures(desk), unchecked[0])) unchecked.shift()
    }
    check().catch((error) => this.#world.fail(error))
    await this.#world.until(
      () => unchecked.length === 0,
      ALL_DONE_US,
      'each node shows its figures',
    )
  }
}
