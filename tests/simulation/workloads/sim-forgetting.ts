// Simulated operators who let the cluster forget events, by rules and on request, and nodes that delete the
// content meanwhile. One node has a clock that is a year ahead or behind.
//
// The ledger knows nothing of forgetting. So whatever a node hides is put back into its answer, from what was seen when it was
// applied; and nothing may be shown that is forgotten.
//
// Where ids are forgotten, too, the same ids come again and again. The ledger takes these events for those of another
// program, each with a name of its own.

import { SekaliError } from '../../../client/errors.ts'
import type { ShownEvent } from '../../../cluster/verify/ledger/history.ts'
import { Keeper } from '../../../node/capabilities/retention/keeper.ts'
import { Loan } from '../../../node/capabilities/retention/loan.ts'
import type { RetentionOp } from '../../../node/capabilities/retention/ops.ts'
import { RetentionMachine } from '../../../node/capabilities/retention/retention-machine.ts'
import { RetentionService } from '../../../node/capabilities/retention/retention-service.ts'
import type { Group } from '../../../node/group/group.ts'
import type { Erasure } from '../../../node/machine/erasures/erasure.ts'
import { TopicCuts } from '../../../node/machine/erasures/topic-cuts.ts'
import {
  FINGERPRINT_AT,
  FINGERPRINT_BYTES,
  KEY_SPACE_TOPIC,
  openCommand,
  receivedAtMsOf,
} from '../../../node/machine/formats/command.ts'
import { openEntry } from '../../../node/machine/formats/entry.ts'
import { eventJson } from '../../../node/machine/formats/event-json.ts'
import { idKey } from '../../../node/machine/formats/keys.ts'
import { idKeyOf } from '../../../node/machine/formats/read-set.ts'
import {
  ACCEPTED,
  type EntryOutcome,
  type EntryResult,
} from '../../../node/machine/formats/results.ts'
import { Refusal } from '../../../node/machine/records/contract.ts'
import { TopicPattern } from '../../../node/util/topic-pattern.ts'
import type { Entry } from '../../../raft/core/types.ts'
import { wrongSegments } from '../../node/machine/columns/wrong-segments.ts'
import { broken } from '../checks/broken.ts'
import type { Observed, Observer } from '../checks/observer.ts'
import { BLOCK_SIZES, type SimNode } from '../world/sim-node.ts'
import type { Stream } from '../world/stream.ts'
import { MS, SECOND, START_MS, type World } from '../world/world.ts'
import { eventOf, PUBLISH_LIMITS, recordIdsOf, shownIn } from './sim-clients.ts'
import { cloudEventOf, readBody } from './sim-cloud-events.ts'
import { Connections } from './sim-connections.ts'
import { SlowWorker } from './sim-slow-worker.ts'

const ACT_EVERY_US = 700 * MS
const PURGE_EVERY_US = 40 * MS
const STORED_US = 300 * MS
const DEADLINE_MS = 3_000
const ALL_PURGED_US = 60 * SECOND
const REPORT_BYTES = 4_096
/** Long enough for the nodes to vote on a cut, before the rule is removed. */
const RULE_LASTS_MS = 15_000
const YEAR_MS = 365 * 86_400_000
/** The topic with this rule has no other one, and nobody asks to forget it. */
const AGED = { topic: 't.0', maxAgeSec: 10 }
/** Here, ids are forgotten, too. */
const AGAIN = { topic: 'again.*', maxAgeSec: 2, maxIdAgeSec: 4 }
/** No rule and no request is about this topic. */
const KEPT = 'again.1.kept'
const AGAIN_TOPICS = ['again.1', 'again.2', 'again.3', KEPT]
const AGAIN_IDS = 12
const AGAIN_EVERY_US = 150 * MS
/** Clocks show whole milliseconds. */
const AGE_TOLERANCE_MS = 1

export class Forgetting implements Observer {
  readonly #world: World
  readonly #nodes: readonly SimNode[]
  readonly #random: Stream
  readonly #connections: Connections<Operator>
  readonly #keepers = new WeakMap<Group, Keeper>()
  readonly #purging = new WeakSet<Group>()
  /** What each node has purged: the version of its cuts. */
  readonly #purged = new WeakMap<Group, number>()
  /** By position. `atMs`: when it was received. */
  readonly #events = new Map<
    number,
    { readonly shown: ShownEvent; readonly atMs: number; readonly stampMs: number }
  >()
  readonly #byId = new Map<string, ShownEvent>()
  readonly #rulesLast: boolean
  readonly #hasLogs: boolean
  #running = false
  /** Voters look so many times more often than in production. */
  looks = 1

  constructor(world: World, nodes: readonly SimNode[], rulesLast: boolean, hasLogs = false) {
    this.#hasLogs = hasLogs
    this.#rulesLast = rulesLast
    this.#world = world
    this.#nodes = nodes
    this.#random = world.streams.forgetting
    const open = ({ backend }: Group) =>
      new Operator({
        backend,
        monotonicMs: () => world.nowMs,
        publishDeadlineMs: DEADLINE_MS,
        random: () => this.#random.float(),
      })
    this.#connections = new Connections(world, nodes, this.#random, open)
  }

  start(): void {
    if (this.#nodes.length > 2)
      this.#nodes[0]!.wallOffsetMs = this.#world.seed % 2 === 0 ? YEAR_MS : -YEAR_MS
    this.#actSoon()
    this.#publishAgainSoon()
    this.startPurging(this.#nodes)
    const topicAt = (position: number) => this.#events.get(position)!.shown.topic
    const worker = new SlowWorker(
      this.#world,
      this.#nodes,
      (machine, position) =>
        !this.#nodes.some((node) => node.isUnreliable && node.running?.machine === machine) &&
        this.knownTo(machine)(topicAt(position), position),
    )
    worker.work(() => this.#running).catch((error) => this.#world.fail(error))
  }

  /** All that a workload needs which erases by itself. */
  startPurging(machines: readonly SimNode[]): void {
    this.#running = true
    for (const node of machines) this.#purgeSoon(node)
  }

  stop(): void {
    this.#running = false
  }

  /** Every node has deleted all that is forgotten. */
  async ended(): Promise<void> {
    const isPurged = ({ running }: SimNode) =>
      running !== null && this.#purged.get(running) === running.machine.cuts.version
    const all = () => this.#nodes.every(isPurged)
    await this.#world.until(all, ALL_PURGED_US, 'all nodes delete what is forgotten')
    this.#isOver = true
    await this.#world.run(1 * SECOND)
  }
  #isOver = false

  applied(
    node: Observed,
    entries: readonly Entry[],
    outcomes: readonly (EntryResult | null)[],
  ): void {
    if (node.isUnreliable) return
    for (const [place, { type, data }] of entries.entries()) {
      if (type !== 'normal') continue
      const content = openEntry(data)
      const result = outcomes[place]!
      if (content.type === 'events') this.#note(content.command, result as EntryOutcome)
      if (content.type !== 'requests') continue
      for (const [number, { command, ops }] of content.requests.entries()) {
        const answered = (result as Exclude<EntryResult, EntryOutcome>)[number]!
        for (const [name, op] of ops as [string, RetentionOp][]) {
          if (name === 'retention' && op.type === 'erase' && !(answered instanceof Refusal))
            this.#noteErasure(op.erasure, entries[place]!.index)
        }
        if (command !== null && !(answered instanceof Refusal))
          this.#note(command, answered.outcome!)
      }
    }
    const own = this.#nodes.find(({ id }) => id === node.id)!
    for (const [scope, to] of own.running?.machine.cuts.all() ?? []) this.#cuts.move(scope, to)
    for (const [position] of own.running?.machine.cuts.singleAfter(0) ?? [])
      this.#singles.add(position)
    this.#checkAges(own)
    this.#checkKept(own)
    this.#checkRemovedCuts(own, entries)
    if (own.running?.backend.quickDuplicates)
      this.#repeatExpired(own.running.machine.cuts.ids.highest)
  }

  /** Ids that have just expired at one node come again at all nodes, which may not know that yet. */
  #repeatExpired(idsTo: number): void {
    for (; this.#running && this.#repeatedTo < idsTo; this.#repeatedTo++) {
      const json = this.#againAt.get(this.#repeatedTo + 1)
      if (json === undefined) continue
      for (const node of this.#nodes)
        void this.#connections.ask((service) => service.publish(`[${json}]`), DEADLINE_MS, node)
    }
  }
  #repeatedTo = 0
  readonly #againAt = new Map<number, string>()

  /** The cut of a removed rule becomes an erasure, which hides as much. */
  #checkRemovedCuts({ id, running }: SimNode, entries: readonly Entry[]): void {
    if (running === null || running.replica.rebuilding) return
    const before = this.#lastCuts.get(running)
    const { rules, hasErasureLog } = running.backend.machine(RetentionMachine)
    const plain = rules.filter(({ topic, cut }) => hasErasureLog && topic[0] === 't' && cut > 0)
    const cuts = new Map(plain.map(({ topic, cut }) => [topic, cut]))
    this.#lastCuts.set(running, { index: entries.at(-1)!.index, cuts })
    if (before?.index !== entries[0]!.index - 1) return
    for (const [topic, to] of before.cuts) {
      if (!cuts.has(topic) && !running.machine.cuts.unpurged.has(topic, to))
        broken('retention', `after a restart, ${id} would not hide ${topic} up to ${to}`)
    }
  }
  readonly #lastCuts = new WeakMap<Group, { index: number; cuts: Map<string, number> }>()

  /** The event with this id, if some node has forgotten it. */
  hidden(machine: Group['machine'], topic: string, eventId: string): ShownEvent | null {
    const shown = this.#byId.get(JSON.stringify([topic, eventId]))
    if (shown === undefined || shown.position > machine.stats().lastPosition) return null
    return this.#mayHide(machine, topic, shown.position) ? shown : null
  }

  /** The same, if this node has forgotten it. */
  mustHide(machine: Group['machine'], topic: string, eventId: string): ShownEvent | null {
    const shown = this.hidden(machine, topic, eventId)
    return shown !== null && this.knownTo(machine)(topic, shown.position) ? shown : null
  }

  /** What this node has forgotten until now. */
  knownTo(machine: Group['machine']): (topic: string, position: number) => boolean {
    const { appliedIndex } = machine
    const cuts = new TopicCuts()
    for (const [scope, to] of machine.cuts.all()) cuts.move(scope, to)
    const singles = new Set(machine.cuts.singleAfter(0).map(([position]) => position))
    return (topic, position) =>
      position <= cuts.upTo(topic) ||
      singles.has(position) ||
      this.#erasedAt(topic, position) <= appliedIndex
  }

  /** The same by position alone. */
  forgottenAt(machine: Group['machine']): (position: number) => boolean {
    const isKnown = this.knownTo(machine)
    return (position) => isKnown(this.#events.get(position)!.shown.topic, position)
  }

  /** Some node has forgotten this event. */
  isForgotten(position: number): boolean {
    const { topic } = this.#events.get(position)!.shown
    if (position <= this.#cuts.upTo(topic) || this.#singles.has(position)) return true
    return Number.isFinite(this.#erasedAt(topic, position))
  }
  /** Erased in log format 2. */
  readonly #singles = new Set<number>()

  /** Its `received_at`, also from a wrong clock. */
  stampOf(position: number): number {
    return this.#events.get(position)!.stampMs
  }

  /** Its id has expired, and a later event has the same id and the same content. */
  hasComeAgain(position: number): boolean {
    return this.#newestByContent.get(this.#contents.get(position)!)! > position
  }

  /** The id of this event has expired, and was accepted again. */
  hasIdComeAgain(position: number): boolean {
    return this.#newestById.get(this.#ids.get(position)!)! > position
  }
  readonly #ids = new Map<number, string>()
  readonly #newestById = new Map<string, number>()
  readonly #contents = new Map<number, string>()
  readonly #newestByContent = new Map<string, number>()

  #mayHide(machine: Group['machine'], topic: string, position: number): boolean {
    if (machine.cuts.has(topic, position) || position <= this.#cuts.upTo(topic)) return true
    return Number.isFinite(this.#erasedAt(topic, position))
  }

  /** The index of the first entry that erases this event. */
  #erasedAt(topic: string, position: number): number {
    let first = this.#erasedEvents.get(position) ?? Number.POSITIVE_INFINITY
    for (const { index, pattern, to } of this.#erasedTopics.values()) {
      if (index < first && position <= to && pattern.matches(topic)) first = index
    }
    return first
  }

  #noteErasure(erasure: Erasure, index: number): void {
    if ('topic' in erasure) {
      const { topic, to } = erasure
      this.#erasedTopics.set(`${index} ${topic} ${to}`, {
        index,
        pattern: new TopicPattern(topic),
        to,
      })
    } else {
      for (const [at] of erasure.events) {
        if (!this.doomed.has(at)) broken('I31', `nobody has asked to erase the event at ${at}`)
        this.#erasedEvents.set(at, Math.min(index, this.#erasedEvents.get(at) ?? index))
      }
    }
  }
  /** The positions of the events whose erasure somebody has asked for. */
  readonly doomed = new Set<number>()
  readonly #erasedEvents = new Map<number, number>()
  readonly #erasedTopics = new Map<string, { index: number; pattern: TopicPattern; to: number }>()
  /** The highest that any node has had. */
  readonly #cuts = new TopicCuts()

  /** A page with all that the node hides in it. `to`: the last position that the page reaches. */
  whole(
    machine: Group['machine'],
    topic: string | null,
    { after, to }: { readonly after: number; readonly to: number },
    page: readonly ShownEvent[],
  ): readonly ShownEvent[] {
    const known = new Set(page.map(({ position }) => position))
    const named = page.map((event) => renamed(event))
    const hidden: ShownEvent[] = []
    for (let position = after + 1; position <= to; position += 1) {
      const shown = this.#events.get(position)?.shown
      if (shown === undefined || known.has(position)) continue
      const isWanted = topic === null || shown.topic === topic
      if (isWanted && this.#mayHide(machine, shown.topic, position)) hidden.push(shown)
    }
    return [...named, ...hidden].sort((one, other) => one.position - other.position)
  }

  #note(command: Uint8Array, { positions, flags }: EntryOutcome): void {
    const cursor = openCommand(command)
    const shownMs = receivedAtMsOf(command) - START_MS
    const atMs = shownMs - Math.round(shownMs / YEAR_MS) * YEAR_MS
    for (let place = 0; cursor.next(); place += 1) {
      const position = positions[place]!
      if (flags[place] !== ACCEPTED || this.#events.has(position)) continue
      const shown = renamed(shownIn(eventJson(cursor, position)))
      this.#events.set(position, { shown, atMs, stampMs: receivedAtMsOf(command) })
      const fingerprintAt = cursor.start + FINGERPRINT_AT
      const content = `${idKeyOf(cursor)} ${cursor.text(fingerprintAt, fingerprintAt + FINGERPRINT_BYTES, 'latin1')}`
      this.#ids.set(position, `${idKeyOf(cursor)}`)
      this.#newestById.set(`${idKeyOf(cursor)}`, position)
      this.#contents.set(position, content)
      this.#newestByContent.set(content, position)
      if (shown.topic === KEPT) this.#firstKept = Math.min(this.#firstKept, position)
      this.#byId.set(JSON.stringify([shown.topic, shown.eventId]), shown)
    }
  }

  /** One wrong clock makes no event older than it is. */
  #checkAges({ id, running }: SimNode): void {
    for (const { topic, cut, idsCut } of running?.backend.machine(RetentionMachine).rules ?? []) {
      if (topic === AGED.topic) this.#checkAge(id, cut, AGED.maxAgeSec)
      if (topic === AGAIN.topic) this.#checkAge(id, idsCut, AGAIN.maxIdAgeSec)
    }
  }

  /** What is about `again.*` is not about topics with more levels. */
  #checkKept({ id, running }: SimNode): void {
    const position = this.#firstKept
    if (running?.machine.cuts.has(KEPT, position))
      broken('retention', `${id} forgets the event at ${position}, which nobody wants`)
  }
  #firstKept = Number.POSITIVE_INFINITY

  #checkAge(node: string, cut: number, maxAgeSec: number): void {
    const last = this.#events.get(cut)
    const ageMs = last === undefined ? Number.POSITIVE_INFINITY : this.#world.nowMs - last.atMs
    if (ageMs + AGE_TOLERANCE_MS < 1_000 * maxAgeSec)
      broken('retention', `${node} forgets the event at ${cut} after ${ageMs} ms`)
  }

  #publishAgainSoon(): void {
    this.#world.after(this.#random.exponential(AGAIN_EVERY_US), 'an id comes again', () => {
      if (!this.#running) return
      this.#world.unsettled()
      const topic = this.#random.pick(AGAIN_TOPICS)
      const id = `i${this.#random.below(AGAIN_IDS)}`
      const isCloudEvent = this.#random.chance(0.3)
      const { json } = isCloudEvent
        ? cloudEventOf(topic, `["again","${id}"]`, {})
        : eventOf(topic, id, 'again', { variant: this.#random.below(2) })
      const records = this.#hasLogs && !isCloudEvent ? recordIdsOf(this.#random, AGAIN_IDS) : []
      const all = [json, ...records.map((one) => eventOf(topic, one, 'again', {}).json)]
      const publish = async (service: Operator) =>
        this.#againAt.set((await service.publish(`[${all}]`)).outcome.positions[0]!, json)
      void this.#connections.ask(publish, DEADLINE_MS)
      this.#publishAgainSoon()
    })
  }

  #actSoon(): void {
    const { exponential } = this.#random
    const us = exponential.call(this.#random, ACT_EVERY_US)
    this.#world.after(us, 'somebody wants to forget', () => {
      if (!this.#running) return
      this.#world.unsettled()
      void this.#connections.ask((service) => this.#act(service), DEADLINE_MS)
      this.#actSoon()
    })
  }

  async #act(service: RetentionService): Promise<unknown> {
    if (this.#rulesLast) {
      const topic = `t.${1 + (Math.floor(this.#world.nowMs / RULE_LASTS_MS) % 2)}`
      return service.set([AGED, AGAIN, { topic, maxBytes: 500 }], [])
    }
    const random = this.#random
    const act = random.float()
    const maxBytes = random.between(500, 20_000)
    const other = { topic: random.pick(['t.1', 't.2', 't.9']), maxBytes }
    if (act < 0.25)
      return service.set(random.chance(0.8) ? [AGED, AGAIN, other] : [AGED, AGAIN], [])
    if (act < 0.35) {
      const wide = { topic: '**', maxBytes, addExcept: ['again.**', AGED.topic] }
      return service.change({ type: 'change', ...(random.chance(0.5) ? wide : other) }, [])
    }
    if (act < 0.5) return service.forgetTopic(random.pick(['t.1', 't.3', 't.*.x']), [])
    // Lost ids shift only the newest positions of their node.
    const mayBeShifted = this.#nodes.some((node) => node.isUnreliable)
    const shareAt = (at: number) => (mayBeShifted && at > this.#events.size - 10 ? 0.5 : 0.02)
    const positions = [...this.#events.keys()].filter((at) => random.chance(shareAt(at)))
    const events = positions.map((position) => this.#events.get(position)!.shown)
    const ids = events.filter(
      ({ topic, eventId }) => topic[0] === 't' && topic !== AGED.topic && eventId[0] !== '[',
    )
    if (ids.length === 0) return null
    for (const { position } of ids) this.doomed.add(position)
    return service.forgetEvents(
      ids.map(({ topic, eventId }) => ({ topic, event_id: eventId })),
      [],
    )
  }

  /** The node loses an id and accepts it again. So it has the next event where the others have the one after. */
  async eraseShifted(node: SimNode, intact: SimNode, lose: (key: Uint8Array) => boolean) {
    const topic = AGAIN_TOPICS[0]!
    const [lost, doomed, spared] = ['lost', 'doomed', 'spared'].map(
      (name) => `${name}-${this.#world.nowUs}`,
    )
    const publish = (...ids: string[]) => {
      const body = `[${ids.map((id) => eventOf(topic, id, 'again', {}).json)}]`
      return this.#connections.ask((service) => service.publish(body), DEADLINE_MS, intact)
    }
    await publish(lost)
    await this.#connections.sleep(STORED_US)
    if (!this.#running || !lose(idKey(KEY_SPACE_TOPIC, topic, lost))) return
    const answer = await publish(lost, doomed, spared)
    if (answer === null || answer instanceof SekaliError) return
    this.doomed.add(answer.outcome.positions[1]!)
    const ids = [{ topic, event_id: doomed }]
    await this.#connections.ask((service) => service.forgetEvents(ids, []), DEADLINE_MS, node)
  }

  #purgeSoon(node: SimNode): void {
    this.#world.after(this.#random.exponential(PURGE_EVERY_US), 'purge', () => {
      if (this.#isOver) return
      const { running, process } = node
      if (running !== null) process.enter(() => void this.#purge(node, running))
      this.#purgeSoon(node)
    })
  }

  /** What retention/index.ts and background/purging.ts let a node do. */
  async #purge(node: SimNode, running: Group): Promise<void> {
    if (this.#purging.has(running) || running.replica.rebuilding) return
    this.#purging.add(running)
    try {
      this.#hearLoans(node, running)
      if (this.#running) await this.#keeperOf(node, running).tick()
      const { version } = running.machine.cuts
      await running.machine.maintenance.loadCatalog()
      const step = await running.machine.maintenance.purge()
      if (step === 'done' && !this.#running && this.#purged.get(running) !== version) {
        await this.#checkColumns(node)
      }
      if (step === 'done') this.#purged.set(running, version)
      if (step === 'checkpoint') await running.replica.checkpoint()
    } catch (error) {
      if (!(error instanceof SekaliError)) this.#world.fail(error)
    }
    this.#purging.delete(running)
  }

  async #checkColumns({ id, store }: SimNode): Promise<void> {
    // The scrubber finds a damaged store, and the node then replaces it.
    const [wrong] = await wrongSegments(store!, BLOCK_SIZES).catch(() => [])
    if (wrong !== undefined) broken('retention', `${id} keeps old columns of ${wrong}`)
  }

  /** What the reports of its peers would tell it, while some disk is low. */
  #hearLoans(node: SimNode, running: Group): void {
    if (!this.#nodes.some((one) => one.status()?.diskLow)) return
    for (const { id, running: peer } of this.#nodes) {
      if (id !== node.id && peer !== null)
        this.#loanOf(running).heard(id, this.#loanOf(peer).own(REPORT_BYTES))
    }
    // The purge would note its progress beyond events that arrive later, and leave their content.
    const { lastPosition } = running.backend.standing()
    for (const [scope, to] of running.machine.cuts.borrowed.all()) {
      if (to > lastPosition) broken('retention', `${node.id} borrows ${scope} beyond its events`)
    }
  }

  #loanOf(running: Group): Loan {
    const { backend } = running
    const around = { backend, monotonicMs: () => this.#world.nowMs }
    const loan = this.#loans.get(running) ?? new Loan(around, backend.machine(RetentionMachine))
    this.#loans.set(running, loan)
    return loan
  }
  readonly #loans = new WeakMap<Group, Loan>()

  #keeperOf(node: SimNode, running: Group): Keeper {
    const known = this.#keepers.get(running)
    if (known !== undefined) return known
    const { backend } = running
    const service = this.#connections.serviceOf(running)
    const keeper = new Keeper({
      backend,
      machine: service.machine,
      log: { error: (_, facts) => this.#world.fail(new Error(JSON.stringify(facts))) },
      monotonicMs: () => this.#world.nowMs * this.looks,
      wallMs: () => node.wallMs,
      vote: (op) => service.vote(op),
    })
    this.#keepers.set(running, keeper)
    return keeper
  }
}

class Operator extends RetentionService {
  publish(body: string): Promise<{ outcome: EntryOutcome }> {
    const batch = readBody(body, PUBLISH_LIMITS, this.node.monotonicMs())
    return this.node.backend.publish(batch, this.deadline())
  }
}

function renamed(event: ShownEvent): ShownEvent {
  const { topic, eventId, position } = event
  const mayComeAgain = AGAIN_TOPICS.includes(topic) || topic.startsWith('jobs.')
  return mayComeAgain ? { ...event, eventId: `${eventId} at ${position}` } : event
}
