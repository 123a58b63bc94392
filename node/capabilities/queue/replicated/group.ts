// Keeps the messages of one consumer group in memory, and counts them by state.

import { SCHEDULE_START, type SchedulePlace } from '../../../machine/formats/schedule-keys.ts'
import type { Records } from '../../../machine/records/contract.ts'
import { ChurnMap } from '../../../util/churn-map.ts'
import { type GroupRecord, keyOf, type QueueRecord, type Row, type State } from './bundle.ts'
import { DeadLetters, type SharedUsage } from './dead-letters.ts'
import { Discards } from './discards.ts'
import { keyingOf } from './keys.ts'
import { MESSAGE_BYTES_WITHOUT_KEY } from './limits.ts'
import { Marks } from './marks.ts'
import { type Message, PARKED } from './message.ts'
import { Parked } from './parked.ts'
import { Ready, type Wish } from './ready.ts'
import type { TurnRecords } from './turns.ts'

/**
 * A message that has failed this often may be the one that makes workers crash. So it comes in a
 * response of its own.
 */
export const ALONE_AFTER_FAILURES = 2

export function bytesOf(key: string | undefined): number {
  return MESSAGE_BYTES_WITHOUT_KEY + (key?.length ?? 0)
}

export class Group {
  readonly number: number
  record: GroupRecord
  /** Of the parked messages, only the heads are among these. */
  readonly messages = new ChurnMap<number, Message>()
  /** Of `messages`. Dead messages from before log format 2 are still among these. */
  readonly counts: Record<State, number> = { waiting: 0, held: 0, back: 0, later: 0, dead: 0 }
  readonly deadLetters: DeadLetters
  readonly discards: Discards
  readonly marks: Marks
  readonly parked: Parked
  readonly turnRecords: TurnRecords
  ready: Ready
  /** The number of the last turn that a message got since the group was loaded. No decision may depend on it. */
  lastTurn = 0
  /** The same for the token of the last take. */
  lastToken = 0
  #bytes = 0
  #waitingBytes = 0
  #keyedCount = 0
  readonly #usage: SharedUsage

  constructor(
    number: number,
    record: GroupRecord,
    records: Records<QueueRecord>,
    usage: SharedUsage,
  ) {
    this.number = number
    this.record = record
    this.#usage = usage
    this.marks = new Marks(records, number, usage)
    this.deadLetters = new DeadLetters(records, number, usage)
    this.discards = new Discards(records, number, usage)
    this.turnRecords = { records, group: number, keys: new Set() }
    this.ready = new Ready(record, this.messages, this.turnRecords)
    this.parked = new Parked(records, number, usage, {
      addHead: (row) => this.add(row, 'waiting', PARKED),
      countBehindHead: (change, key) => this.ready.countParked(change, key),
    })
  }

  get liveBytes(): number {
    return this.#bytes
  }

  /** The part of `liveBytes` that waiting messages take. */
  get waitingBytes(): number {
    return this.#waitingBytes
  }

  /** True if it loads its whole backlog, and not only what workers ask for. */
  get readsAhead(): boolean {
    return this.record.takesTurns === true && keyingOf(this.record) !== 'none'
  }

  /** A group that was fair or ordered takes turns until it has finished these. */
  get hasLeftovers(): boolean {
    return this.#keyedCount > 0 || this.parked.count > 0
  }

  get deadCount(): number {
    return this.counts.dead + this.deadLetters.count
  }

  count(state: State): number {
    if (state === 'waiting') return this.counts.waiting + this.parked.behindHeads
    return state === 'dead' ? this.deadCount : this.counts[state]
  }

  get frontier(): number {
    return this.record.frontier
  }

  get cursor(): SchedulePlace {
    return this.record.cursor ?? SCHEDULE_START
  }

  /** A group from before log format 8 knows its start only if that was given as a position. */
  isBeforeStart(position: number): boolean {
    const { after, start } = this.record
    return position <= (after ?? (typeof start === 'number' ? start : 0))
  }

  /** True for a message that is not done: unfinished or dead. */
  has(position: number): boolean {
    return (
      this.messages.has(position) ||
      this.deadLetters.get(position) !== undefined ||
      this.parked.has(position)
    )
  }

  add(row: Row, state: State, bundle: number, backAtMs?: number): void {
    const [position, failures, , isSuspect = false, tag] = row
    const key = keyOf(row)
    const message = { position, failures, key, isSuspect, tag, state, bundle, backAtMs }
    this.messages.set(position, message)
    this.#count(1, message)
    this.ready.add(message)
  }

  remove(position: number): void {
    const message = this.messages.get(position)!
    this.messages.delete(position)
    this.#count(-1, message)
    this.ready.remove(message)
    if (message.bundle === PARKED) this.parked.removeHead(position)
  }

  takeOut(max: number, wish: Wish): Message[] {
    const { ready, record } = this
    const taken: Message[] = []
    // Which message comes next depends on those of this take, so they count until the loop ends.
    const countTaken = (sign: 1 | -1, message: Message): void => {
      ready.countBegun(sign, message.key)
      ready.turns?.countHeld(sign, message)
    }
    while (taken.length < max) {
      const message = ready.next(wish)
      if (message === undefined) break
      const isAlone = message.isSuspect || message.failures >= ALONE_AFTER_FAILURES
      if (isAlone && taken.length > 0) break
      if (!message.isSuspect) ready.turns?.noteTaken(message, record.frontier)
      countTaken(1, message)
      this.remove(message.position)
      taken.push(message)
      if (isAlone) break
    }
    for (const message of taken) countTaken(-1, message)
    return taken
  }

  in(state: State): Message[] {
    const found = [...this.messages.values()].filter((message) => message.state === state)
    return found.sort((one, other) => one.position - other.position)
  }

  /** After a change of what `Ready` depends on. The round of the tenants begins anew. */
  reindex(): void {
    const { records, keys } = this.turnRecords
    for (const key of keys) records.delete(key)
    keys.clear()
    this.ready = new Ready(this.record, this.messages, this.turnRecords)
    for (const message of this.messages.values()) this.ready.add(message)
    for (const { count, key } of this.parked.lanes) this.ready.countParked(count - 1, key)
  }

  #count(sign: 1 | -1, { state, key, bundle }: Message): void {
    this.counts[state] += sign
    if (bundle === PARKED) return
    if (state !== 'dead') this.#bytes += sign * bytesOf(key)
    if (state === 'waiting') this.#waitingBytes += sign * bytesOf(key)
    if (key !== undefined) this.#keyedCount += sign
    this.#usage.bytes += sign * bytesOf(key)
  }
}
