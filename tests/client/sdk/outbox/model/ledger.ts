// What was published, what the program was told, and what was stored. It judges a history by that.

import type { Published } from '../../../../../client/sdk/base/outcome.ts'
import type { Plan } from './plan.ts'
import { type Dice, EPOCH_MS, type Owner, type Time } from './time.ts'

/** For each shard: one part of the backlog, and one event of each topic that waits for a right. */
const RESENT_AT_ONCE_MAX = 1_000 + 8

export interface Scene {
  readonly plan: Plan
  readonly dice: Dice
  readonly time: Time
  readonly ledger: Ledger
}

export interface Process extends Owner {
  readonly name: string
  /** Processes that overlap publish in the order in which they get the outbox. 0 before that. */
  tenure: number
  hasDiskFailed: boolean
  /** Events of earlier processes in its open requests. */
  resentCount: number
}

export interface Call {
  readonly process: Process
  readonly atMs: number
  readonly usesOutbox: boolean
  readonly entries: Entry[]
  /** The code of its error. */
  code?: string
  /** A request has carried one of its events. */
  isSent?: boolean
}

export interface SentEvent {
  readonly topic: string
  readonly event_id: string
  readonly delay_sec?: number
  readonly run_at?: string
}

export interface Entry {
  readonly call: Call
  readonly event: SentEvent
  /** Whether a refusal of this event has its `index`. */
  readonly fault: 'named' | 'unnamed' | 'large' | null
  position?: number
  told?: 'kept' | 'notStored'
  /** `onRefused` has taken it, or it is in the file of refused events. */
  isHandedOver?: boolean
  /** A shard has named a forbidden topic in its part of the list, and that part has another topic. */
  isInForbiddenList?: boolean
}

export class Ledger {
  /** The `event_id` of each is its place here. */
  readonly entries: Entry[] = []
  readonly violations: string[] = []
  /** In the order of their first stores, without those that may come late. */
  readonly #ordered: Entry[] = []
  #position = 0
  readonly #plan: Plan

  constructor(plan: Plan) {
    this.#plan = plan
  }

  check(holds: boolean, rule: string, detail: unknown): void {
    if (!holds) this.violations.push(`${rule}: ${detail}`)
  }

  entryOf(id: string): Entry {
    return this.entries[Number(id)]!
  }

  /** Returns what to call when the request has ended. */
  noteInFlight(process: Process, events: readonly SentEvent[]): () => void {
    for (const { event_id } of events) this.entryOf(event_id).call.isSent = true
    const old = events.filter(({ event_id }) => this.entryOf(event_id).call.process !== process)
    process.resentCount += old.length
    const isBounded = process.resentCount <= this.#plan.shards * RESENT_AT_ONCE_MAX
    this.check(isBounded, 'a backlog is sent in parts', process.resentCount)
    return () => {
      process.resentCount -= old.length
    }
  }

  store(sent: SentEvent, shard: number, sender: Process): Published {
    const { topic, event_id } = sent
    const entry = this.entryOf(event_id)
    const { call, event } = entry
    const dueMs = EPOCH_MS + call.atMs + 1_000 * (event.delay_sec ?? 0)
    const isDue = sent.run_at ? Date.parse(sent.run_at) === dueMs : sender === call.process
    this.check(isDue || !event.delay_sec, 'a delay counts from the call', event_id)
    this.check(this.#plan.places[topic] === shard, 'an event goes to its shard', event_id)
    const outcome = entry.position === undefined ? 'accepted' : 'duplicate'
    // Nobody is left who could fence the attempt, or send its event first.
    const isStray = sender.isDead && !call.usesOutbox
    if (outcome === 'accepted' && !isStray) this.#ordered.push(entry)
    entry.position ??= ++this.#position
    return { topic, event_id, outcome, position: entry.position }
  }

  noteForbidden(id: string): void {
    const { places } = this.#plan
    const { call, event } = this.entryOf(id)
    const part = call.entries.filter((one) => places[one.event.topic] === places[event.topic])
    if (part.every((one) => one.event.topic === event.topic)) return
    for (const entry of part) entry.isInForbiddenList = true
  }

  checkResult({ event, position }: Entry, result: Published): void {
    const isTrue = result.event_id === event.event_id && result.position === position
    // No id is published twice, so each duplicate is the call's own.
    const isOwn = result.outcome === 'accepted' || result.maybeOwn === true
    this.check(isTrue && isOwn, 'a result is true', JSON.stringify(result))
  }

  /** The events that the outbox has promised to keep, and that nobody has got yet. */
  get owed(): Entry[] {
    return this.entries.filter((one) => one.told === 'kept' && !one.position && !one.isHandedOver)
  }

  checkEnd(): void {
    this.check(this.owed.length === 0, 'a kept event is stored or handed over', idsOf(this.owed))
    for (const entry of this.entries) {
      const { told, position, isHandedOver, event } = entry
      const isTrue = told !== 'notStored' || !position || mayReturn(entry)
      this.check(isTrue, '"not stored" is true', event.event_id)
      this.check(
        !isHandedOver || mayBeDropped(entry),
        'only a wrong call is refused',
        event.event_id,
      )
    }
    if (this.#plan.inOrder) this.#checkOrder()
  }

  #checkOrder(): void {
    const lastOfShard = new Map<number | undefined, Entry>()
    for (const entry of this.#ordered.filter((one) => !mayReturn(one))) {
      const shard = this.#plan.places[entry.event.topic]
      const last = lastOfShard.get(shard) ?? entry
      const later =
        entry.call.process.tenure - last.call.process.tenure ||
        Number(entry.event.event_id) - Number(last.event.event_id)
      this.check(later >= 0, 'events are stored in the order of the calls', idsOf([last, entry]))
      lastOfShard.set(shard, entry)
    }
  }
}

export const isRefused = ({ entries }: Call): boolean => entries.some(({ fault }) => fault !== null)

export const mayBeDropped = ({ call, isInForbiddenList }: Entry): boolean =>
  isRefused(call) || isInForbiddenList === true

/** A write that has failed may have added the event, or may not have removed it with its refused list. */
function mayReturn(entry: Entry): boolean {
  const { usesOutbox, code, process, isSent } = entry.call
  const mayStay = isSent === true && mayBeDropped(entry) && process.hasDiskFailed
  return usesOutbox && (code === 'outbox_failed' || mayStay)
}

export const idsOf = (entries: readonly Entry[]): string =>
  entries.map(({ event }) => event.event_id).join()
