// Proposes what an operator asks for. `decide` cannot read events, so this reads the time and the ordering
// key of each. The caller has caught up with the cluster.

import { SekaliError } from '../../../../client/errors.ts'
import type { Backend } from '../../../front/api.ts'
import { inPart } from '../../../front/http/in-part.ts'
import { keptCheck } from '../../../machine/erasures/kept.ts'
import { Scope } from '../../../machine/erasures/scope.ts'
import type { EventCursor } from '../../../machine/formats/command.ts'
import { placeAfter, type SchedulePlace } from '../../../machine/formats/schedule-keys.ts'
import type { AddressedOp } from '../../../machine/records/contract.ts'
import type { EventReader } from '../../events/index.ts'
import type { Group } from '../replicated/group.ts'
import { keyingOf } from '../replicated/keys.ts'
import { CHANGED_PER_ENTRY_MAX } from '../replicated/limits.ts'
import type { Discard, Ended, Match, QueueOp, Redriven, Replay } from '../replicated/ops.ts'
import type { QueueMachine } from '../replicated/queue-machine.ts'
import { expectedBy, isAhead } from '../replicated/steering.ts'
import { deadAfter } from './dead-list.ts'
import { matchesOf, matchOf, readEach } from './due-events.ts'

type Ask = <Result>(op: QueueOp, checks?: readonly AddressedOp[]) => Promise<Result>

export interface Run {
  readonly count: number
  /** The group had no room for some of the messages. */
  readonly stoppedEarly: boolean
}

export class Steering {
  readonly #events: EventReader
  readonly #machine: QueueMachine
  readonly #ask: Ask
  readonly #nowMs: () => number

  constructor(backend: Pick<Backend, 'events' | 'sharedMs'>, machine: QueueMachine, ask: Ask) {
    this.#events = backend.events
    this.#machine = machine
    this.#ask = ask
    this.#nowMs = () => backend.sharedMs()
  }

  /** It goes through the positions once, so one that dies again meanwhile is not run twice. */
  redrive(group: Group, named?: readonly number[]): Promise<Run> {
    return summed(this.#redrive(group, named))
  }

  async *#redrive(group: Group, named?: readonly number[]): AsyncGenerator<Run> {
    for (const positions of named ? [named] : this.#dead(group.number)) {
      const keyed = keyingOf(group.record) === 'none' ? [] : positions
      const { matches } = await lookUp(this.#events, group, keyed)
      const { redriven } = await this.#ask<Redriven>({
        type: 'redrive',
        group: group.number,
        positions,
        matches,
        nowMs: this.#nowMs(),
      })
      const stoppedEarly =
        redriven < positions.length && positions.some((at) => group.deadLetters.get(at))
      yield { count: redriven, stoppedEarly }
    }
  }

  *#dead(number: number): Generator<number[]> {
    const { lastPosition } = this.#events.stats()
    for (let after = 0; after < lastPosition;) {
      const group = this.#machine.groupAt(number)
      if (group === undefined) return
      const letters = deadAfter(after, group, this.#machine.bundles).take(CHANGED_PER_ENTRY_MAX)
      const positions = Array.from(letters, ({ position }) => position)
      if (positions.length > 0) yield positions
      after = positions[CHANGED_PER_ENTRY_MAX - 1] ?? lastPosition
    }
  }

  async discard(
    group: Group,
    positions: readonly number[],
    states?: Discard['states'],
  ): Promise<readonly number[]> {
    const matches = await this.#own(group, positions)
    const plain = { type: 'discard', group: group.number, matches } as const
    const op = { ...plain, ...(states && { states }) }
    const { notesDiscards, dueToMs } = this.#machine
    // Until all nodes are upgraded, only the proposer can look at the states.
    const sent = notesDiscards ? op : { ...plain, matches: expectedBy(op, group, dueToMs) }
    return (await this.#ask<Ended>(sent)).acked
  }

  async replay(
    group: Group,
    positions: readonly number[],
    replay: Replay['replay'],
  ): Promise<number> {
    const { erasures } = this.#events
    const matches = await this.#own(group, positions)
    const fresh = positions.filter((at) => !this.#machine.hasReplayed(group, replay.name, at))
    const matched = new Set(matches.map(([position]) => position))
    const kept = fresh.filter((at) => matched.has(at))
    const topics = await readEach(this.#events, kept, topicOf)
    const forgotten = fresh.filter((at) => !topics.has(at))
    if (forgotten.length > 0)
      throw new SekaliError('invalid_request', 'the events at these positions were deleted', {
        field: 'positions',
        positions: forgotten,
      })
    const op: Replay = {
      type: 'replay',
      group: group.number,
      matches,
      replay,
      nowMs: this.#nowMs(),
    }
    return this.#ask(op, this.#machine.isSparedByRules ? [keptCheck(topics, erasures)] : [])
  }

  /** Without positions, those that are retrying now. One that fails again meanwhile is not run twice. */
  retryNow(group: Group, positions?: readonly number[]): Promise<Run> {
    return summed(this.#retryNow(group, positions))
  }

  async *#retryNow(group: Group, positions?: readonly number[]): AsyncGenerator<Run> {
    const left = [...new Set(positions ?? group.in('later').map(({ position }) => position))]
    do {
      const some = left.splice(0, CHANGED_PER_ENTRY_MAX)
      const count = await this.#ask<number>({
        type: 'retryNow',
        group: group.number,
        positions: some,
        nowMs: this.#nowMs(),
      })
      yield { count, stoppedEarly: false }
    } while (left.length > 0)
  }

  /** Without positions, as many as the group has room for, the earliest first. */
  runNow(group: Group, positions?: readonly number[]): Promise<Run> {
    return summed(this.#runNow(group, positions))
  }

  async *#runNow(group: Group, positions?: readonly number[]): AsyncGenerator<Run> {
    const named = positions && (await this.#own(group, positions))
    const pages = named
      ? [named.filter(([, , runAtMs = 0]) => runAtMs > this.#events.dueToMs)]
      : this.#scheduled(group)
    for await (const matches of pages) {
      const op = { type: 'runNow', group: group.number, matches, nowMs: this.#nowMs() } as const
      const count = await this.#ask<number>(op)
      const stoppedEarly = count < matches.length && matches.some((match) => isAhead(match, group))
      yield { count, stoppedEarly }
    }
  }

  /** Only those stored so far: a job that schedules its successor would never end otherwise. */
  async *#scheduled(group: Group): AsyncGenerator<Match[]> {
    const { lastPosition } = this.#events.stats()
    const query = { topics: new Scope(group.record.topic), scanMax: CHANGED_PER_ENTRY_MAX }
    for (let after: SchedulePlace | null = placeAfter(this.#events.dueToMs); after !== null;) {
      const { events, next } = await this.#events.schedule({ ...query, after })
      const ahead = events.filter(
        ({ place: [ms, at] }) => at <= lastPosition && isAhead([at, null, ms], group),
      )
      if (ahead.length > 0) yield matchesOf(ahead, group.record, this.#events)
      after = next
    }
  }

  async #own(group: Group, positions: readonly number[]): Promise<Match[]> {
    const { matches, foreign } = await lookUp(this.#events, group, positions)
    if (foreign.length === 0) return matches
    const detail = `some of these positions have no event of ${group.record.topic}`
    throw new SekaliError('invalid_request', detail, { field: 'positions', positions: foreign })
  }
}

/** Each part is a log entry of its own, which can be refused after the earlier ones have had their effect. */
async function summed(parts: AsyncIterable<Run>): Promise<Run> {
  let count = 0
  try {
    for await (const part of parts) {
      count += part.count
      // Going on would let later messages overtake those that had no room.
      if (part.stoppedEarly) return { count, stoppedEarly: true }
    }
  } catch (error) {
    if (count === 0) throw error
    const isFull = error instanceof SekaliError && error.code === 'limit_reached'
    if (isFull) return { count, stoppedEarly: true }
    throw inPart(error, `it has succeeded for at least ${count} messages`)
  }
  return { count, stoppedEarly: false }
}

const topicOf = (event: EventCursor): string => event.text(event.topicAt, event.eventIdAt)

/** A forgotten event is in neither list. A position that has no event yet is foreign. */
export async function lookUp(
  events: Pick<EventReader, 'at' | 'stats'>,
  { record }: Group,
  positions: readonly number[],
): Promise<{ matches: Match[]; foreign: number[] }> {
  const { lastPosition } = events.stats()
  const topics = new Scope(record.topic)
  const stored = positions.filter((position) => position <= lastPosition)
  const found = await readEach(events, stored, (event, position) =>
    topics.matches(topicOf(event)) ? matchOf(event, position, keyingOf(record)) : null,
  )
  return {
    matches: [...found.values()].filter((match) => match !== null),
    foreign: [...new Set(positions)].filter((at) => at > lastPosition || found.get(at) === null),
  }
}
