// Writes the requests of workers into the log and waits for the results. If a worker disconnects
// before the answer, its messages go back to the queue.

import { SekaliError } from '../../../../client/errors.ts'
import type { Node, OnGone } from '../../../front/api.ts'
import type { Guard } from '../../../front/http/env.ts'
import { RecordsService, type ServiceNode } from '../../../front/http/records-service.ts'
import { waitForEarlierWrites } from '../../../front/http/wait.ts'
import type { AddressedOp } from '../../../machine/records/contract.ts'
import { FewAtATime } from '../../../util/few-at-a-time.ts'
import { parseTopicPattern, type TopicPattern } from '../../../util/topic-pattern.ts'
import type { Admission, EncodedEvents, EntryOutcome } from '../../events/index.ts'
import type { Group } from '../replicated/group.ts'
import {
  type Ack,
  type Ended,
  type Extended,
  type GroupNumber,
  type Nack,
  NOTHING_TAKEN,
  QUEUE,
  type QueueOp,
  type Returned,
  type SetUp,
  type Taken,
} from '../replicated/ops.ts'
import { QueueMachine } from '../replicated/queue-machine.ts'
import { isAhead } from '../replicated/steering.ts'
import { AgedDeliveries } from './aged-deliveries.ts'
import { Backlog } from './backlog.ts'
import type { Figures } from './figures.ts'
import { Finder, type OnFound } from './finder.ts'
import { ForgottenMarks } from './forgotten-marks.ts'
import { Loader, shouldLoad } from './loader.ts'
import type { Messages } from './messages.ts'
import { lookUp, Steering } from './steering.ts'
import { WaitingWorkers, type WaitingWorkersOptions, type Wanted } from './waiting-workers.ts'
import { Watermark } from './watermark.ts'

/** What the routes of the queue use. */
export interface QueueApi extends Node {
  readonly service: QueueService
  readonly backlog: Backlog
  readonly figures: Figures
  readonly messages: Messages
  readonly sweep: { catchUp(group: Group): Promise<void> }
}

interface QueueNode extends ServiceNode, Pick<WaitingWorkersOptions, 'after'> {
  readonly admission: Pick<Admission, 'run'>
  readonly onFound: OnFound
  readonly onFault: (error: unknown) => void
}

export interface Asked {
  readonly max: number
  readonly ttlMs: number
  readonly waitMs: number
  readonly attempt: string | undefined
  readonly skipsSuspects?: boolean | undefined
  readonly guard: Guard
  readonly onGone: OnGone
  /** Throws if the worker has lost its right while it waited. */
  readonly authorize?: () => void
}

/** With an ack, a worker can also publish its results and ask for the next messages. */
export interface AckExtras {
  readonly conditions: Guard
  readonly results: EncodedEvents | null
  readonly next: Asked | null
}

interface ActiveGroup {
  readonly workers: WaitingWorkers
  readonly finder: Finder
  readonly loader: Loader
  readonly pattern: TopicPattern
}

/** As many as libuv has threads, so more would not be faster. */
const FINDING_AT_ONCE = 4
const TOPICS_REMEMBERED_MAX = 10_000
/** Behind so many waiting messages, the text of an event would leave the memory before its turn. */
const KEPT_BEHIND_MAX = 4_000
/** Events that arrive within this time are loaded in one log entry, unless a worker asks earlier. */
const LOAD_PAUSE_MS = 100

export class QueueService extends RecordsService<QueueOp, QueueMachine, QueueNode> {
  readonly backlog: Backlog
  readonly #marks: ForgottenMarks
  readonly #aged: AgedDeliveries
  readonly #activeGroups = new Map<number, ActiveGroup>()
  readonly #workersByTopic = new Map<string, readonly WaitingWorkers[]>()
  readonly #reads = new FewAtATime(FINDING_AT_ONCE)
  #nextLoadMs = Number.NEGATIVE_INFINITY

  constructor(node: QueueNode) {
    super(QUEUE, QueueMachine, node)
    const { events } = node.backend
    this.backlog = new Backlog(events)
    this.#marks = new ForgottenMarks(events, this.machine, (op) => this.ask(op))
    this.#aged = new AgedDeliveries(this.machine, node.monotonicMs)
    const watermark = new Watermark(node, (op) => this.ask(op))
    events.onTopics((topics, firstRunAtMs) => {
      watermark.expect(firstRunAtMs)
      this.#noteNewEvents(topics, firstRunAtMs)
    })
    node.backend.countAsWaiting(() => this.waitingWorkers)
    let { generation, jumps } = events
    node.backend.onMoved(() => {
      if (generation !== events.generation) {
        generation = events.generation
        for (const { finder } of this.#activeGroups.values()) finder.startOver()
      }
      if (jumps !== events.jumps) {
        jumps = events.jumps
        watermark.expect(0)
        for (const { finder } of this.#activeGroups.values()) finder.noteNewEvents()
      }
      watermark.tick()
      this.#aged.moved()
      for (const { workers } of this.#activeGroups.values()) if (workers.count > 0) workers.moved()
      this.#loadBacklogs()
    })
  }

  get waitingWorkers(): number {
    return [...this.#activeGroups.values()].reduce((sum, { workers }) => sum + workers.count, 0)
  }

  steering(guard: Guard): Steering {
    return new Steering(this.node.backend, this.machine, (op, checks = []) =>
      this.#marks.freeingAtLimit(() => this.ask(op, [...guard, ...checks])),
    )
  }

  async setUp(op: Omit<SetUp, 'type'>, guard: Guard): Promise<Group> {
    const { group: number } = await this.ask<GroupNumber>({ type: 'setUp', ...op }, guard)
    const group = this.machine.groupAt(number)
    if (group === undefined)
      throw new SekaliError('group_not_found', 'the group was removed just now')
    return group
  }

  async find(topic: string, name: string): Promise<Group | null> {
    const known = this.machine.group(topic, name)
    if (known !== undefined) return known
    await this.catchUp()
    return this.machine.group(topic, name) ?? null
  }

  catchUp(): Promise<void> {
    return waitForEarlierWrites(this.node.backend, this.deadline())
  }

  take(group: Group, asked: Asked): Promise<Taken> {
    return this.#takeOrWait(group, asked, async () => NOTHING_TAKEN)
  }

  async ack(
    group: Group,
    op: Omit<Ack, 'type' | 'group'>,
    { conditions, results, next }: AckExtras,
  ): Promise<{ ended: Ended; outcome: EntryOutcome | null; taken: Taken | null }> {
    if (op.positions !== undefined) await this.#refuseForeign(group, op.positions)
    const ack: AddressedOp = [QUEUE, { type: 'ack', group: group.number, ...op } satisfies QueueOp]
    let ended: Ended | undefined
    let outcome: EntryOutcome | null = null
    const send = async (more: readonly AddressedOp[]) => {
      const done = await this.#request([...conditions, ack, ...more], results)
      ended = done.answers[conditions.length] as Ended
      outcome = done.outcome
      return done.answers
    }
    if (next === null) {
      await send([])
      return { ended: ended!, outcome, taken: null }
    }
    const takeAtOnce = (wanted: Wanted) => this.#activated(group).workers.take(wanted, send)
    try {
      const taken = await this.#takeOrWait(group, next, takeAtOnce)
      return { ended: ended!, outcome, taken }
    } catch (error) {
      if (ended === undefined || !(error instanceof SekaliError)) throw error
      // The finished messages are already stored as done. Only the request for new messages has
      // failed, so the worker gets no error.
      return { ended, outcome, taken: NOTHING_TAKEN }
    }
  }

  /** For messages whose events are forgotten: nobody can work on them. */
  async drop(group: Group, positions: readonly number[], token?: number): Promise<void> {
    await this.ask({ type: 'drop', group: group.number, positions, token })
  }

  async setBase({ number }: Group, base: number): Promise<void> {
    await this.ask({ type: 'setBase', group: number, base })
  }

  async nack(group: Group, op: Omit<Nack, 'type' | 'group'>): Promise<Returned> {
    await this.#refuseForeign(group, op.positions)
    const time = op.mode === 'release' && { nowMs: this.node.backend.sharedMs() }
    const isUnnamed = op.reason !== undefined && op.positions === undefined
    const quote = isUnnamed && (await this.#quoteOf(op.token))
    return this.ask({ type: 'nack', group: group.number, ...op, ...time, ...quote })
  }

  /** A token without messages has no use for its reason, which no erasure could then find in the log. */
  async #quoteOf(token: number): Promise<Pick<Nack, 'quoted' | 'reason'>> {
    if (this.machine.bundles.get(token) === undefined) await this.catchUp()
    const quoted = this.machine.bundles.get(token)?.messages.map(([position]) => position)
    return quoted === undefined ? { reason: undefined } : { quoted }
  }

  extend(token: number, ttlMs: number): Promise<Extended> {
    return this.ask({ type: 'extend', token, ttlMs })
  }

  async remove({ number }: Group, guard: Guard): Promise<void> {
    await this.ask({ type: 'remove', group: number }, guard)
  }

  close(): void {
    const stopping = new SekaliError('stopping', 'this node is stopping')
    for (const { workers } of this.#activeGroups.values()) workers.close(stopping)
  }

  #takeOrWait(
    group: Group,
    { max, ttlMs, waitMs, attempt, skipsSuspects, guard, onGone, authorize }: Asked,
    takeAtOnce: (wanted: Wanted) => Promise<Taken>,
  ): Promise<Taken> {
    const request = this.newRequest()
    const always = { max, ttlMs, attempt: attempt ?? request, request }
    const wanted = skipsSuspects ? { ...always, skipsSuspects } : always
    const withdraw: QueueOp = {
      type: 'withdraw',
      group: group.number,
      attempt: wanted.attempt,
      request,
    }
    const take = async (gone: Promise<'gone'>): Promise<Taken> => {
      let taken = await takeAtOnce(wanted)
      // A worker that has missed the response gets its messages although the group has no others to give.
      if (taken.token === 0 && this.machine.bundles.tokenOfAttempt(group, wanted.attempt))
        taken = await this.ask({ type: 'take', group: group.number, ...wanted }, guard)
      if (taken.token !== 0) return taken
      const { workers } = this.#activated(group)
      return workers.wait(wanted, guard, this.node.monotonicMs() + waitMs, gone)
    }
    return this.withdrawIfLost(withdraw, onGone, take, authorize)
  }

  get #mayLoad(): boolean {
    const { backend } = this.node
    return backend.standing().role === 'leader' && backend.unready().length === 0
  }

  #loadBacklogs(): void {
    const nowMs = this.node.monotonicMs()
    if (nowMs < this.#nextLoadMs) return
    this.#nextLoadMs = nowMs + LOAD_PAUSE_MS
    for (const group of this.machine.groups)
      if (shouldLoad(group) && this.#mayLoad) this.#activated(group).loader.start()
  }

  #activated(group: Group): ActiveGroup {
    const known = this.#activeGroups.get(group.number)
    if (known !== undefined) return known
    const { number, record } = group
    const { machine } = this
    const { backend, onFound, monotonicMs, onFault, after } = this.node
    const finder = new Finder(record, {
      events: backend.events,
      reads: this.#reads,
      onFound: (event, position) => {
        const waiting = machine.groupAt(number)?.count('waiting') ?? 0
        if (waiting < KEPT_BEHIND_MAX) onFound(event, position)
      },
      skipDeferred: (topic, position) => this.backlog.skipDeferred(topic, position),
    })
    const workers = new WaitingWorkers({
      number,
      finder,
      machine,
      request: (ops) => backend.request(ops, this.deadline()),
      catchUp: () => this.catchUp(),
      rateTimeOf: (group) => ({
        nowMs: backend.majorityMs(),
        atMostMs: backend.majorityAtMostMs(),
        aged: this.#aged.of(group),
      }),
      after,
      monotonicMs,
      onFault,
    })
    const loader = new Loader({
      finder,
      group: () => {
        const group = machine.groupAt(number)
        return group?.readsAhead && !machine.isFull(group) && this.#mayLoad ? group : undefined
      },
      stockOf: (group) => workers.stockOf(group),
      read: (group) => workers.read(group),
      propose: (op) => this.ask(op),
      onFault,
    })
    const active = { workers, finder, loader, pattern: parseTopicPattern(record.topic) }
    this.#forgetRemoved()
    this.#activeGroups.set(number, active)
    this.#workersByTopic.clear()
    return active
  }

  /** A removed group stays in #activeGroups until all its waiting workers have got an error. */
  #forgetRemoved(): void {
    for (const [number, { workers }] of this.#activeGroups) {
      if (workers.count === 0 && this.machine.groupAt(number) === undefined) {
        this.#activeGroups.delete(number)
      }
    }
  }

  #noteNewEvents(topics: () => readonly string[], firstRunAtMs: number): void {
    if (this.#activeGroups.size === 0) return
    for (const topic of topics()) {
      let groups = this.#workersByTopic.get(topic)
      if (groups === undefined) {
        const matching = [...this.#activeGroups.values()].filter(({ pattern }) =>
          pattern.matches(topic),
        )
        groups = matching.map(({ workers }) => workers)
        if (this.#workersByTopic.size >= TOPICS_REMEMBERED_MAX) this.#workersByTopic.clear()
        this.#workersByTopic.set(topic, groups)
      }
      for (const workers of groups) workers.noteNewEvents(firstRunAtMs)
    }
  }

  /** `decide` takes all that is below the frontier, and is no message, for done. */
  async #refuseForeign(group: Group, positions: readonly number[] = []): Promise<void> {
    const unknown = positions.filter((at) => !group.messages.has(at))
    if (unknown.length === 0) return
    const { events } = this.node.backend
    // The frontier may be further when the op is applied, even beyond the events that this node has.
    const { lastPosition } = events.stats()
    if (unknown.some((at) => at > lastPosition)) await this.catchUp()
    const { frontier } = group
    const found = await lookUp(events, group, unknown)
    const foreign = found.foreign.filter((at) => at <= frontier)
    if (foreign.length > 0)
      throw new SekaliError('not_held', 'these events do not belong to the group', {
        positions: foreign,
      })
    const deferred = found.matches.filter(([, , runAtMs]) => runAtMs !== undefined)
    if (!deferred.some((match) => isAhead(match, group))) return
    // Another node may have delivered them.
    await this.catchUp()
    const present = this.machine.groupAt(group.number) ?? group
    const scheduled = deferred.filter((match) => isAhead(match, present)).map(([at]) => at)
    if (scheduled.length === 0) return
    const detail =
      'these scheduled messages were not delivered yet; cancel them with /queue/discard'
    throw new SekaliError('not_held', detail, { positions: scheduled })
  }

  #request(
    ops: readonly AddressedOp[],
    results: EncodedEvents | null,
  ): Promise<{ answers: readonly unknown[]; outcome: EntryOutcome | null }> {
    const { backend, admission } = this.node
    if (results === null) {
      return backend.request(ops, this.deadline()).then((answers) => ({ answers, outcome: null }))
    }
    return admission.run(() => backend.publish(results, this.deadline(), ops))
  }
}
