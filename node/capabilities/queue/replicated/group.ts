// Keeps the messages of one group of workers in memory, and finds the message that the next worker
// gets. If the group works on events in their order, only `perKey` messages with the same key are
// given out at a time. The key is the topic or the source of the event.

import { SCHEDULE_START, type SchedulePlace } from '../../../machine/formats/schedule-keys.ts'
import { ChurnMap } from '../../../util/churn-map.ts'
import { Heap } from '../../../util/heap.ts'
import { type GroupRecord, keyOf, type Row, type State, type Tag } from './bundle.ts'
import type { DeadLetters, SharedUsage } from './dead-letters.ts'
import { MESSAGE_BYTES_WITHOUT_KEY } from './limits.ts'
import type { Marks } from './marks.ts'

export interface Message {
  readonly position: number
  readonly failures: number
  readonly key: string | undefined
  readonly isSuspect: boolean
  readonly tag: Tag | undefined
  readonly state: State
  readonly bundle: number
  /** Only a retry has it. */
  readonly backAtMs: number | undefined
}

/**
 * A message that has failed this often may be the one that makes workers crash. So it comes in a
 * response of its own.
 */
export const ALONE_AFTER_FAILURES = 2

interface MessagesOfKey {
  readonly waiting: Heap<Message>
  begun: number
  readyCount: number
  firstReady: Message | undefined
}

export function bytesOf(key: string | undefined): number {
  return MESSAGE_BYTES_WITHOUT_KEY + (key?.length ?? 0)
}

export function isBefore(one: Message, other: Message): boolean {
  const own = one.tag?.turn
  const others = other.tag?.turn
  const distance = (own?.[0] ?? one.position) - (others?.[0] ?? other.position)
  return distance === 0 ? (own?.[1] ?? 0) < (others?.[1] ?? 0) : distance < 0
}

/** Each failure moves a message into a bundle with a higher number, and so behind the other retries. */
function isRetriedBefore(one: Message, other: Message): boolean {
  const distance = rankOf(one) - rankOf(other)
  return distance === 0 ? isBefore(one, other) : distance < 0
}

const rankOf = ({ backAtMs, bundle }: Message): number => (backAtMs === undefined ? 0 : bundle)

export class Group {
  readonly number: number
  record: GroupRecord
  readonly messages = new ChurnMap<number, Message>()
  /** Dead messages from before log format 2 are still among these. */
  readonly counts: Record<State, number> = { waiting: 0, held: 0, back: 0, later: 0, dead: 0 }
  readonly deadLetters: DeadLetters
  readonly marks: Marks
  readyCount = 0
  /** How many of the ready messages are suspects. */
  suspectCount = 0
  /** The highest number of a turn since the group was loaded. No decision may depend on it. */
  lastTurn = 0
  /** The same for the token of the last take. */
  lastToken = 0
  #bytes = 0
  /** Each change of a message makes a new object. Its old ones stay in the heaps until they come first. */
  readonly #candidates = new Heap(isBefore)
  readonly #retries = new Heap(isRetriedBefore)
  readonly #suspects = new Heap(isRetriedBefore)
  readonly #byKey = new Map<string, MessagesOfKey>()

  readonly #usage: SharedUsage

  constructor(
    number: number,
    record: GroupRecord,
    usage: SharedUsage,
    deadLetters: DeadLetters,
    marks: Marks,
  ) {
    this.marks = marks
    this.number = number
    this.record = record
    this.#usage = usage
    this.deadLetters = deadLetters
  }

  get liveBytes(): number {
    return this.#bytes
  }

  /** True if a message that is no retry can begin. */
  get hasWaiting(): boolean {
    return this.#first() !== undefined
  }

  get deadCount(): number {
    return this.counts.dead + this.deadLetters.count
  }

  count(state: State): number {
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
    return this.messages.has(position) || this.deadLetters.get(position) !== undefined
  }

  add(row: Row, state: State, bundle: number, backAtMs?: number): void {
    const [position, failures, , isSuspect = false, tag] = row
    const key = keyOf(row)
    const message = { position, failures, key, isSuspect, tag, state, bundle, backAtMs }
    this.messages.set(position, message)
    if (tag?.turn !== undefined) this.lastTurn = Math.max(this.lastTurn, tag.turn[1])
    this.#count(1, state, key)
    if (state === 'back' && isSuspect) this.suspectCount += 1
    if (state === 'back') this.#heapOf(message).add(message)
    if (state !== 'waiting') return
    if (key === undefined) this.#candidates.add(message)
    else this.#ofKey(key).waiting.add(message)
    this.#updateReady(key)
  }

  remove(position: number): void {
    const { state, key, isSuspect } = this.messages.get(position)!
    if (state === 'back' && isSuspect) this.suspectCount -= 1
    this.messages.delete(position)
    this.#count(-1, state, key)
    this.#updateReady(key)
  }

  takeOut(max: number, skipsSuspects = false): Message[] {
    const taken: Message[] = []
    while (taken.length < max) {
      const message = this.#next(skipsSuspects)
      if (message === undefined) break
      const isAlone = message.isSuspect || message.failures >= ALONE_AFTER_FAILURES
      if (isAlone && taken.length > 0) break
      this.remove(message.position)
      taken.push(message)
      // `perKey` limits the messages with the same key, so count this one until the loop ends.
      this.#countBegun(1, message.key)
      if (isAlone) break
    }
    for (const { key } of taken) this.#countBegun(-1, key)
    return taken
  }

  in(state: State): Message[] {
    const found = [...this.messages.values()].filter((message) => message.state === state)
    return found.sort((one, other) => one.position - other.position)
  }

  #heapOf({ isSuspect, backAtMs }: Message): Heap<Message> {
    if (isSuspect) return this.#suspects
    return backAtMs === undefined ? this.#candidates : this.#retries
  }

  #next(skipsSuspects: boolean): Message | undefined {
    const waiting = this.#first()
    const suspect = skipsSuspects ? undefined : this.#firstCurrentOf(this.#suspects)
    const again = earlier(this.#firstCurrentOf(this.#retries), suspect)
    if (again?.backAtMs === undefined) return earlier(waiting, again)
    return this.record.isWaitingNext ? (waiting ?? again) : again
  }

  #first(): Message | undefined {
    for (; ; this.#candidates.removeFirst()) {
      const message = this.#firstCurrentOf(this.#candidates)
      if (message?.state !== 'waiting' || this.#mayBegin(message)) return message
    }
  }

  #firstCurrentOf(heap: Heap<Message>): Message | undefined {
    while (heap.first !== undefined && this.messages.get(heap.first.position) !== heap.first)
      heap.removeFirst()
    return heap.first
  }

  #mayBegin(message: Message): boolean {
    if (message.key === undefined) return true
    const ofKey = this.#byKey.get(message.key)!
    return ofKey.readyCount > 0 && ofKey.waiting.first === message
  }

  #count(sign: 1 | -1, state: State, key: string | undefined): void {
    this.counts[state] += sign
    if (state !== 'dead') this.#bytes += sign * bytesOf(key)
    this.#usage.bytes += sign * bytesOf(key)
    if (state === 'back' || (state === 'waiting' && key === undefined)) this.readyCount += sign
    if (isBegun(state)) this.#countBegun(sign, key)
  }

  #countBegun(sign: 1 | -1, key: string | undefined): void {
    if (key === undefined) return
    this.#ofKey(key).begun += sign
    this.#updateReady(key)
  }

  #ofKey(key: string): MessagesOfKey {
    let ofKey = this.#byKey.get(key)
    if (ofKey === undefined) {
      ofKey = { waiting: new Heap(isBefore), begun: 0, readyCount: 0, firstReady: undefined }
      this.#byKey.set(key, ofKey)
    }
    return ofKey
  }

  #updateReady(key: string | undefined): void {
    const ofKey = key === undefined ? undefined : this.#byKey.get(key)
    if (ofKey === undefined) return
    const { waiting } = ofKey
    const first = this.#firstCurrentOf(waiting)
    const readyCount = Math.max(0, Math.min(this.record.perKey - ofKey.begun, waiting.size))
    const firstReady = readyCount > 0 ? first : undefined
    if (firstReady !== undefined && firstReady !== ofKey.firstReady) {
      this.#candidates.add(firstReady)
    }
    this.readyCount += readyCount - ofKey.readyCount
    ofKey.readyCount = readyCount
    ofKey.firstReady = firstReady
    if (readyCount === 0 && ofKey.begun === 0) this.#byKey.delete(key!)
  }
}

function earlier(one: Message | undefined, other: Message | undefined): Message | undefined {
  return one === undefined || (other !== undefined && isRetriedBefore(other, one)) ? other : one
}

function isBegun(state: State): boolean {
  return state === 'held' || state === 'back' || state === 'later'
}
