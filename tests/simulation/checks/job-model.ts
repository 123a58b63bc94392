// What docs/guides/jobs.md promises for one consumer group. It keeps a record of every job, and so needs no
// cursors, marks or counters. Only leases and backoffs are read from the real group: queue-witness.ts checks those.

import type { Group as Figures } from '../../../client/contract/api/queue.ts'
import type { MessageStatus } from '../../../client/contract/api/queue-states.ts'
import type { Group } from '../../../node/capabilities/queue/replicated/group.ts'
import {
  DEFAULTS,
  type Delivery,
  type Discard,
  type Ended,
  type QueueOp,
  type Replay,
  type Settings,
  type SetUp,
  type Taken,
} from '../../../node/capabilities/queue/replicated/ops.ts'
import { TopicPattern } from '../../../node/util/topic-pattern.ts'
import { broken } from './broken.ts'

/** Clocks show whole milliseconds, and so do their reports. */
export const ROUNDING_MS = 2
/** The manual allows a span of the rate to be so much shorter. */
const JITTER_MS = 100

export interface Job {
  readonly position: number
  readonly topic: string
  readonly id: string
  readonly source: string
  /** Of the first copy; 0 without one. */
  readonly runAtMs: number
  /** Its time had not come when it was stored. */
  readonly isDeferred: boolean
  isForgotten: boolean
}

/** A job that the group has yet to finish. */
interface Run {
  readonly job: Job
  readonly replay?: string
  /** It is the replay of a job that was not discarded. */
  readonly hasRun?: boolean
  /** By a redrive or a replay, whatever its time is. */
  isForced?: boolean
  wasDelivered?: boolean
  /** It was a message already when the order changed. */
  hasOldOrder?: boolean
  /** The number that its next delivery must have, after a nack `later`. */
  deliveries?: number | undefined
}

export class GroupModel {
  readonly open = new Map<number, Run>()
  readonly done = new Map<number, Job>()
  /** Those of `done` that were discarded, in any log format. */
  readonly #discarded = new Set<number>()
  readonly #setUp: SetUp
  readonly #pattern: TopicPattern
  readonly #replayed = new Set<string>()
  /** Of the open jobs, those that were forgotten before the group was created. They count nowhere. */
  readonly #uncounted: number
  /** Of a group from an older log format: the jobs that it has ended then. */
  #endedEarlier: Set<number> | undefined
  #settings = DEFAULTS
  #deliveredAtMs: number[] = []
  #lastToken = 0
  #hasChangedOrder = false

  constructor(setUp: SetUp, jobs: Iterable<Job>) {
    this.#setUp = setUp
    this.#pattern = new TopicPattern(setUp.topic)
    const own = [...jobs].filter(({ topic }) => this.#pattern.matches(topic))
    for (const job of own) this.add(job)
    // An erasure that races with the creation may count as before or after it.
    this.#uncounted = setUp.base! + setUp.deferredBase! - (own.length - this.open.size)
    if (this.#uncounted < 0 || this.#uncounted > this.open.size - this.#kept.length)
      this.#broken(`begins with ${this.#uncounted} forgotten jobs`)
  }

  get #kept(): Run[] {
    return [...this.open.values()].filter(({ job }) => !job.isForgotten)
  }

  add(job: Job): void {
    if (job.position > this.#setUp.after && this.#pattern.matches(job.topic))
      this.open.set(job.position, { job })
  }

  /** `group` is as it was before the op, if it existed. */
  change(settings: Partial<Settings>, group?: Group): void {
    if (group && (settings.order ?? this.#settings.order) !== this.#settings.order) {
      this.#hasChangedOrder = true
      for (const [at, run] of this.open) run.hasOldOrder ||= group.has(at)
    }
    this.#settings = { ...this.#settings, ...settings }
    if ('rate' in settings) this.#deliveredAtMs = []
  }

  /** The kept jobs that are not done, and need not wait beyond this time. */
  dueBy(ms: number): Run[] {
    return this.#kept.filter(
      ({ job, isForced }) => isForced || !job.isDeferred || job.runAtMs <= ms,
    )
  }

  /** `group` is as it was before the op. */
  see(op: QueueOp, answer, group: Group, nowMs: number, dueToMs: number): void {
    if (op.type === 'take') this.#take(answer, group, nowMs)
    if (op.type === 'replay') this.#replay(op, answer)
    if (op.type === 'discard') this.#discard(op, answer, group, dueToMs)
    if (op.type === 'ack' && op.token === undefined)
      for (const at of answer.discarded ?? []) this.#noteDiscard(at)
    if (op.type === 'ack' || op.type === 'discard') for (const at of answer.acked) this.#finish(at)
    if (op.type === 'nack' && op.mode === 'later')
      for (const at of answer.returned)
        this.open.get(at)!.deliveries = group.messages.get(at)!.failures + 1
    if (op.type === 'runNow')
      for (const run of op.matches.flatMap(([at]) => this.open.get(at) ?? [])) run.isForced = true
  }

  /** A group that has lived through the upgrade may be unsure, but never about a later discard. */
  checkEnd(at: number, shown: Partial<MessageStatus>): void {
    if (this.#endedEarlier?.has(at)) return
    const isUnsure = shown.maybe_discarded || shown.state === 'unknown'
    const isRight = this.#discarded.has(at)
      ? shown.discarded
      : isUnsure
        ? this.#endedEarlier !== undefined
        : shown.state === 'done' && !shown.discarded
    if (!isRight) this.#broken(`shows ${at} as ${JSON.stringify(shown)}`)
  }

  /** Call this after each op in a log format that notes no discards. */
  noteOlderFormat(): void {
    const replayed = [...this.open].filter(([, run]) => run.replay !== undefined)
    this.#endedEarlier = new Set([...this.done.keys(), ...replayed.map(([at]) => at)])
  }

  #discard({ matches, states }: Discard, { acked }: Ended, group: Group, dueToMs: number): void {
    for (const [at] of matches) {
      const run = this.open.get(at)
      if (run === undefined || run.job.isForgotten) continue
      const state = stateOf(run, group, dueToMs)
      const isExpected = states?.some((one) => one === state) ?? true
      if (acked.includes(at) && state === 'held')
        this.#broken(`discards ${at}, which a worker holds`)
      if (acked.includes(at) !== isExpected)
        this.#broken(`${isExpected ? 'does not discard' : 'discards'} the ${state} job ${at}`)
    }
    for (const at of acked) this.#noteDiscard(at)
  }

  #noteDiscard(at: number): void {
    if (!this.open.get(at)?.hasRun) this.#discarded.add(at)
  }

  /** After a sweep, which leaves a forgotten message only to the worker that holds it. */
  checkFigures(figures: Figures, group: Group, dueToMs: number): void {
    const { scheduled, waiting, held, retrying, dead, forgotten, done } = figures
    const spared = group
      .in('held')
      .filter(({ position }) => this.open.get(position)?.job.isForgotten)
    const due = this.dueBy(dueToMs).length
    const expected = JSON.stringify({
      scheduled: this.#kept.length - due,
      waiting: due + spared.length - held - retrying - dead,
      forgotten: this.open.size - this.#kept.length - spared.length - this.#uncounted,
      done: this.done.size,
    })
    const shown = JSON.stringify({ scheduled, waiting, forgotten, done })
    if (shown !== expected) this.#broken(`shows ${shown}, not ${expected}`)
  }

  #take({ token, messages }: Taken, group: Group, nowMs: number): void {
    const isEmptyOrRepeated = token <= this.#lastToken
    if (isEmptyOrRepeated) return
    this.#lastToken = token
    const { paused, rate } = this.#settings
    if (paused) this.#broken('delivers in a pause')
    const begun = ['held', 'back', 'later']
      .flatMap((state) => group.in(state))
      .map(({ position }) => position)
    for (const delivery of messages) {
      const run = this.#deliver(delivery, nowMs)
      if (begun.includes(delivery[0])) continue
      this.#checkOrder(run, begun)
      run.wasDelivered = true
      begun.push(delivery[0])
    }
    if (!rate) return
    this.#deliveredAtMs.push(...messages.map(() => nowMs))
    const spanMs = nowMs - (this.#deliveredAtMs.at(-rate.count - 1) ?? 0)
    if (spanMs < 1_000 * rate.seconds - JITTER_MS - ROUNDING_MS)
      this.#broken(`delivers more than ${rate.count} in ${spanMs} ms, not in ${rate.seconds} s`)
  }

  #deliver([at, deliveries, , replay]: Delivery, nowMs: number): Run {
    const run = this.open.get(at) ?? this.#broken(`delivers ${at}, which is done or not its own`)
    const earlyMs = run.job.runAtMs - nowMs
    if (earlyMs > ROUNDING_MS && !run.isForced) this.#broken(`delivers ${at} ${earlyMs} ms early`)
    if (replay?.name !== run.replay)
      this.#broken(`delivers ${at} as replay ${replay?.name}, not ${run.replay}`)
    if (deliveries !== (run.deliveries ?? deliveries))
      this.#broken(`counts a failure of ${at}, which was put off`)
    run.deliveries = undefined
    return run
  }

  #checkOrder(own: Run, begun: readonly number[]): void {
    const { order, perKey } = this.#settings
    const { job, isForced, wasDelivered } = own
    // An operator's op may have been proposed before the change.
    const isBound = (run: Run) => !run.hasOldOrder && !(run.isForced && this.#hasChangedOrder)
    // A forgotten job has no key after a redrive. The node drops it, and no worker sees it.
    if (order === 'none' || !isBound(own) || job.isForgotten) return
    const rivals = this.#kept
      .filter(isBound)
      .filter((run) => run.job !== job && run.job[order] === job[order])
    if (rivals.filter((run) => begun.includes(run.job.position)).length >= perKey)
      this.#broken(`delivers ${job.position} while its key is busy`)
    if (isForced || wasDelivered) return
    const comesFirst = ({ isDeferred, runAtMs, position }: Job) =>
      isDeferred ? job.isDeferred && runAtMs < job.runAtMs : position < job.position
    const passed = rivals.find((run) => !run.isForced && !run.wasDelivered && comesFirst(run.job))
    if (passed) this.#broken(`delivers ${job.position} before ${passed.job.position}`)
  }

  #replay({ matches, replay: { name } }: Replay, count: number): void {
    const fresh = matches.filter(([at]) => !this.#replayed.has(`${name} ${at}`))
    if (count !== fresh.length)
      this.#broken(`replays ${count} jobs as ${name}, not ${fresh.length}`)
    for (const [at] of fresh) {
      const job = this.done.get(at) ?? this.#broken(`replays ${at}, which is not done`)
      this.#replayed.add(`${name} ${at}`)
      this.done.delete(at)
      const hasRun = !this.#discarded.delete(at)
      this.open.set(at, { job, replay: name, isForced: true, hasRun })
    }
  }

  #finish(at: number): void {
    const { job } =
      this.open.get(at) ?? this.#broken(`finishes ${at}, which is done or not its own`)
    this.open.delete(at)
    this.done.set(at, job)
  }

  #broken(fault: string): never {
    broken('jobs', `the group ${this.#setUp.group} ${fault}`)
  }
}

function stateOf({ job, isForced }: Run, group: Group, dueToMs: number): string {
  const state = group.messages.get(job.position)?.state
  if (state === 'held') return 'held'
  if (state === 'later') return 'retrying'
  if (state === 'dead' || group.deadLetters.get(job.position)) return 'dead'
  const isEarly = job.isDeferred && job.runAtMs > dueToMs && !isForced
  return isEarly ? 'scheduled' : 'waiting'
}
