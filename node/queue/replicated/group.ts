// Keeps the messages of one group of workers in memory, and finds the message that the next worker
// gets. If the group works on events in their order, only `perKey` messages with the same key are
// given out at a time. The key is the topic or the source of the event.

import { ChurnMap } from '../../util/churn-map.ts'
import { Heap } from '../../util/heap.ts'
import { type GroupRecord, keyOf, type Row, type State } from './bundle.ts'
import type { DeadLetters, SharedUsage } from './dead-letters.ts'
import { MESSAGE_BYTES_WITHOUT_KEY } from './limits.ts'

export interface Message {
  readonly position: number
  readonly failures: number
  readonly key: string | undefined
  readonly isSuspect: boolean
  readonly state: State
  readonly bundle: number
}

/**
 * A message that has failed this often may be the one that makes workers crash. So it comes in a
 * response of its own.
 */
export const ALONE_AFTER_FAILURES = 2

interface MessagesOfKey {
  readonly waiting: Heap<number>
  begun: number
  readyCount: number
  firstReady: number | undefined
}

export function bytesOf(key: string | undefined): number {
  return MESSAGE_BYTES_WITHOUT_KEY + (key?.length ?? 0)
}

const isBefore = (one: number, other: number): boolean => one < other

export class Group {
  readonly number: number
  record: GroupRecord
  readonly messages = new ChurnMap<number, Message>()
  /** Dead messages from before log format 2 are still among these. */
  readonly counts: Record<State, number> = { waiting: 0, held: 0, back: 0, later: 0, dead: 0 }
  readonly deadLetters: DeadLetters
  readyCount = 0
  /** How many of the ready messages are suspects. */
  suspectCount = 0
  #bytes = 0
  readonly #candidates = new Heap<number>(isBefore)
  readonly #suspects = new Heap<number>(isBefore)
  readonly #byKey = new Map<string, MessagesOfKey>()

  readonly #usage: SharedUsage

  constructor(number: number, record: GroupRecord, usage: SharedUsage, deadLetters: DeadLetters) {
    this.number = number
    this.record = record
    this.#usage = usage
    this.deadLetters = deadLetters
  }

  /** What counts for the room of this group. Dead messages never stop it, so they cost little. */
  get bytes(): number {
    return this.#bytes + this.deadLetters.bytes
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

  /** True for a message that is not done: unfinished or dead. */
  has(position: number): boolean {
    return this.messages.has(position) || this.deadLetters.get(position) !== undefined
  }

  add(row: Row, state: State, bundle: number): void {
    const [position, failures, , isSuspect = false] = row
    const key = keyOf(row)
    this.messages.set(position, { position, failures, key, isSuspect, state, bundle })
    this.#count(1, state, key)
    if (state === 'back' && isSuspect) this.suspectCount += 1
    if (state === 'back') (isSuspect ? this.#suspects : this.#candidates).add(position)
    if (state !== 'waiting') return
    if (key === undefined) this.#candidates.add(position)
    else this.#ofKey(key).waiting.add(position)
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
      const message = earlier(this.#first(), skipsSuspects ? undefined : this.#firstSuspect())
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

  firstWaitingPosition(): number | undefined {
    let first: number | undefined
    if (this.counts.waiting + this.counts.back === 0) return undefined
    for (const { position, state } of this.messages.values()) {
      const isWaiting = state === 'waiting' || state === 'back'
      if (isWaiting && position < (first ?? Number.POSITIVE_INFINITY)) first = position
    }
    return first
  }

  in(state: State): Message[] {
    const found = [...this.messages.values()].filter((message) => message.state === state)
    return found.sort((one, other) => one.position - other.position)
  }

  #first(): Message | undefined {
    for (; ; this.#candidates.removeFirst()) {
      const position = this.#candidates.first
      if (position === undefined) return undefined
      const message = this.messages.get(position)
      if (message?.state === 'back' && !message.isSuspect) return message
      if (message?.state === 'waiting' && this.#mayBegin(message)) return message
    }
  }

  #firstSuspect(): Message | undefined {
    for (; ; this.#suspects.removeFirst()) {
      const position = this.#suspects.first
      if (position === undefined) return undefined
      const message = this.messages.get(position)
      if (message?.state === 'back' && message.isSuspect) return message
    }
  }

  #mayBegin({ position, key }: Message): boolean {
    if (key === undefined) return true
    const ofKey = this.#byKey.get(key)!
    return ofKey.readyCount > 0 && ofKey.waiting.first === position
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
    while (waiting.first !== undefined && !this.#isWaiting(waiting.first)) waiting.removeFirst()
    const readyCount = Math.max(0, Math.min(this.record.perKey - ofKey.begun, waiting.size))
    const firstReady = readyCount > 0 ? waiting.first : undefined
    if (firstReady !== undefined && firstReady !== ofKey.firstReady) {
      this.#candidates.add(firstReady)
    }
    this.readyCount += readyCount - ofKey.readyCount
    ofKey.readyCount = readyCount
    ofKey.firstReady = firstReady
    if (readyCount === 0 && ofKey.begun === 0) this.#byKey.delete(key!)
  }

  #isWaiting(position: number): boolean {
    return this.messages.get(position)?.state === 'waiting'
  }
}

function earlier(one: Message | undefined, other: Message | undefined): Message | undefined {
  return one === undefined || (other !== undefined && other.position < one.position) ? other : one
}

function isBegun(state: State): boolean {
  return state === 'held' || state === 'back' || state === 'later'
}
