// Drops the messages whose events are forgotten, with their reasons, so that they are in no record
// and no count. `decide` cannot read events; so a node reads them here, and proposes what to drop.
//
// Each group has rounds of its own, and the rounds that run take turns, with one read or drop each. A message is
// dropped only if its own event was read as forgotten.

import { SekaliError } from '../../../../client/errors.ts'
import type { Node } from '../../../front/api.ts'
import { OneAtATime } from '../../../util/one-at-a-time.ts'
import type { RenderEvent } from '../../events/index.ts'
import type { Group } from '../replicated/group.ts'
import type { Backlog } from './backlog.ts'
import { type Moment, NewlyForgotten, NO_CHANGE, rangesIn } from './newly-forgotten.ts'
import { PositionSet } from './position-set.ts'
import type { QueueService } from './queue-service.ts'
import { type Step, stepsOf, type Unchecked } from './unchecked.ts'

const PAUSE_MS = 500
/**
 * Each erasure of one topic of a pattern makes a group read its whole backlog again. What it reads
 * in vain then gets this share of the time, and may be so far ahead of that share.
 */
export const REREADING = { share: 0.05, aheadMsMax: 120_000 }
/** A request waits for the sweep of a group only if that has no more messages than this. */
const SWEPT_AT_ONCE_MAX = 10_000
const READ_AT_ONCE_MAX = 8_192

const KEPT = Uint8Array.of(1)
const kept: RenderEvent = () => KEPT

type SweepNode = Pick<Node, 'backend' | 'monotonicMs'> & { turns: Pick<Node['turns'], 'run'> }
/** Runs one read or drop. */
type Run = <Result>(work: () => Promise<Result>) => Promise<Result>

interface Swept {
  readonly moment: Moment
  /** No message up to this position was forgotten at that moment. */
  readonly upTo: number
  /** Except those with a later turn. */
  readonly turn: number
  /** And except these, which workers held. Ascending. */
  readonly held: readonly number[]
}

export class Sweep {
  readonly #node: SweepNode
  readonly #service: QueueService
  readonly #backlog: Backlog
  readonly #forgotten: NewlyForgotten
  readonly #swept = new WeakMap<Group, Swept>()
  /** By the monotonic clock: when the share of time will have paid for a group's rereading. */
  readonly #paidAtMs = new WeakMap<Group, number>()
  readonly #running = new Set<Group>()
  readonly #work = new OneAtATime()
  #nextMs = 0

  constructor(node: SweepNode, service: QueueService, backlog: Backlog) {
    this.#node = node
    this.#service = service
    this.#backlog = backlog
    this.#forgotten = new NewlyForgotten(node.backend.events)
  }

  /** Call this often. Only the leader sweeps in the background. */
  async tick(): Promise<void> {
    const { backend, monotonicMs } = this.#node
    const nowMs = monotonicMs()
    if (nowMs < this.#nextMs) return
    this.#nextMs = nowMs + PAUSE_MS
    if (backend.standing().role !== 'leader') return
    const isDue = (group: Group): boolean =>
      !this.#running.has(group) && (this.#paidAtMs.get(group) ?? 0) <= nowMs + REREADING.aheadMsMax
    const due = [...this.#service.machine.groups].filter(isDue)
    await Promise.all(due.map((group) => this.#sweepInBackground(group)))
  }

  /** Before the figures of a group are shown. */
  async catchUp(group: Group): Promise<void> {
    if (sizeOf(group) <= SWEPT_AT_ONCE_MAX) await this.#sweep(group, (work) => work())
  }

  async #sweepInBackground(group: Group): Promise<void> {
    this.#running.add(group)
    try {
      await this.#sweep(group, (work) => this.#work.run(async () => this.#node.turns.run(work)))
    } finally {
      this.#running.delete(group)
    }
  }

  async #sweep(group: Group, run: Run): Promise<void> {
    try {
      if (group.record.base === undefined) await run(() => this.#beginToCount(group))
      if (this.#node.backend.events.hasForgotten) await this.#round(group, run)
    } catch (error) {
      // Without a leader, for example, the next round does it.
      if (!(error instanceof SekaliError)) throw error
    }
  }

  /** A group of an older log format. Nobody knows what it has lost so far. */
  async #beginToCount(group: Group): Promise<void> {
    const { record } = group
    const { passed } = await this.#backlog.count(record, group.marks.plainAfter(record.frontier))
    await this.#service.setBase(group, passed - (record.stocked ?? 0))
  }

  async #round(group: Group, run: Run): Promise<void> {
    const moment = this.#forgotten.now()
    const { frontier: upTo, lastTurn: turn } = group
    const before = this.#swept.get(group) ?? { moment, upTo: 0, turn: 0, held: [] }
    const isSame = before.moment === moment && before.upTo === upTo && before.turn === turn
    if (isSame && before.held.length === 0) return
    const change = sizeOf(group) === 0 ? NO_CHANGE : await this.#forgotten.since(before.moment)
    const { topic } = group.record
    const erased = rangesIn(topic, change.erasedTopics)
    const unseen = [before.upTo, Number.POSITIVE_INFINITY] as const
    const ranges = [unseen, ...erased, ...rangesIn(topic, change.cuts)]
    const unchecked: Unchecked = {
      positions: new PositionSet(ranges, [change.erasedPositions, before.held]),
      turn: turn > before.turn ? before.turn : Number.POSITIVE_INFINITY,
    }
    const held = await this.#dropAmong(group, stepsOf(group, unchecked), run, erased.length > 0)
    if (held !== null) this.#swept.set(group, { moment, upTo, turn, held })
  }

  /** Returns the forgotten messages that are left, or null if the group is gone. */
  async #dropAmong(
    group: Group,
    steps: Iterator<Step, undefined>,
    run: Run,
    isRereading: boolean,
  ): Promise<number[] | null> {
    const { turns, monotonicMs } = this.#node
    const left = new Set<number>()
    while (this.#service.machine.groupAt(group.number) === group) {
      const startMs = monotonicMs()
      const { value: step } = await turns.run(() => steps.next())
      if (step === undefined) return [...left].sort((one, other) => one - other)
      const positions = Float64Array.from(([] as number[]).concat(...step)).sort()
      if (positions.length === 0) continue
      const forgotten = await this.#forgottenAmong(positions, run)
      // With the wait for other groups, so that all of them together keep to the share.
      const vainMs = (monotonicMs() - startMs) * (1 - forgotten.size / positions.length)
      if (isRereading) this.#charge(group, vainMs)
      for (const list of step) {
        const some = list.filter((position) => forgotten.has(position))
        if (some.length === 0) continue
        for (const position of await run(() => this.#drop(group, some))) left.add(position)
      }
    }
    return null
  }

  async #forgottenAmong(ascending: Float64Array, run: Run): Promise<Set<number>> {
    const forgotten = new Set<number>()
    for (let start = 0; start < ascending.length; start += READ_AT_ONCE_MAX) {
      const some = Array.from(ascending.subarray(start, start + READ_AT_ONCE_MAX))
      const found = await run(() => this.#node.backend.events.at(some, kept))
      for (const [place, { length }] of found.entries())
        if (length === 0) forgotten.add(some[place]!)
    }
    return forgotten
  }

  /** Returns those that are left. A worker may finish what it has, and else a later round drops it. */
  async #drop(group: Group, forgotten: readonly number[]): Promise<number[]> {
    const { messages, deadLetters } = group
    const free = forgotten.filter((position) => messages.get(position)?.state !== 'held')
    if (free.length > 0) await this.#service.drop(group, free)
    return forgotten.filter((position) => messages.has(position) || deadLetters.get(position))
  }

  #charge(group: Group, vainMs: number): void {
    const fromMs = Math.max(this.#paidAtMs.get(group) ?? 0, this.#node.monotonicMs())
    this.#paidAtMs.set(group, fromMs + vainMs / REREADING.share)
  }
}

function sizeOf({ messages, parked, deadLetters }: Group): number {
  return messages.size + parked.count + deadLetters.count
}
