// Decides which worker gets which message of the queue. A message is an event that a group of
// workers must process. No two workers have the same message at the same time.

import { OLD_LEASE_EXPIRED } from '../../../legacy/replay-rules.ts'
import { SPARED_JOBS_LOG_FORMAT } from '../../../machine/formats/log-format.ts'
import {
  type Consumer,
  type Machine,
  type Records,
  Refusal,
  type RequestEvents,
  withRequest,
} from '../../../machine/records/contract.ts'
import {
  type BundleRecord,
  groupNumberIn,
  keyOf,
  positionOf,
  type QueueRecord,
  type Row,
  tagOf,
  WATERMARK_KEY,
} from './bundle.ts'
import type { Bundles } from './bundles.ts'
import { GroupAsConsumer } from './consumer.ts'
import type { Group } from './group.ts'
import { Groups } from './groups.ts'
import { keyingOf } from './keys.ts'
import { MESSAGE_BYTES_MAX } from './limits.ts'
import { type Message, PARKED } from './message.ts'
import {
  type Ack,
  type Drop,
  type Ended,
  type Extend,
  type Extended,
  type Nack,
  NOTHING_TAKEN,
  type Point,
  type QueueAnswer,
  type QueueOp,
  type Returned,
  type SetUp,
  type Steer,
  type Take,
  type Taken,
  type Withdraw,
} from './ops.ts'
import { allowanceOf, windowAfter } from './rate.ts'
import { hasTooManyBegun, hasTooManyDead, keepsReasons, parkingRoomOf } from './room.ts'
import { byDelay, deliveryOf, failedOnce, putOff, suspected } from './rows.ts'
import { countsAsDiscard, discard, redrive, replay, retryNow, runNow } from './steering.ts'
import { stock } from './stock.ts'

const LEASE_EXPIRED = 'the lease expired: its worker has crashed, hangs or cannot be reached'
const REASON_NOT_KEPT = 'the reason was not kept, because there are too many dead messages'

export class QueueMachine implements Machine<QueueOp, QueueAnswer> {
  readonly bundles: Bundles
  readonly #records: Records<QueueRecord>
  readonly #groups: Groups
  readonly #consumers = new WeakMap<Group, Consumer>()

  constructor(records: Records<QueueRecord>) {
    this.#records = records
    this.#groups = new Groups(records)
    this.bundles = this.#groups.bundles
  }

  get groups(): Iterable<Group> {
    return this.#groups.all
  }

  get consumers(): readonly Consumer[] {
    return Array.from(this.groups, (group) =>
      this.#consumers.getOrInsertComputed(group, () => new GroupAsConsumer(group)),
    )
  }

  get isSparedByRules(): boolean {
    return this.#records.format >= SPARED_JOBS_LOG_FORMAT
  }

  get notesDiscards(): boolean {
    return this.#groups.notesDiscards
  }

  get dueToMs(): number {
    return (this.#records.get(WATERMARK_KEY) as number | undefined) ?? 0
  }

  group(topic: string, name: string): Group | undefined {
    return this.#groups.named(topic, name)
  }

  hasReplayed({ number }: Group, name: string, position: number): boolean {
    return this.#groups.replays.has(number, name, position)
  }

  groupAt(number: number): Group | undefined {
    const group = this.#groups.numbered(number)
    return group?.record.removed ? undefined : group
  }

  decide(op: QueueOp, events: RequestEvents): QueueAnswer | Refusal {
    if (op.type === 'setUp') return this.#groups.setUp(op)
    const group = 'group' in op ? this.groupAt(op.group) : undefined
    const beginsToNote = group && this.notesDiscards && group.record.notedAfter === undefined
    // Before the op moves the cursors.
    const notedAfter = beginsToNote && unnotedOf(group)
    const answer = this.#decide(op, group, events)
    if (group === undefined || answer instanceof Refusal) return answer
    if (notedAfter && !group.record.removed) this.#groups.change(group, { notedAfter })
    this.#groups.settle(group)
    return answer
  }

  #decide(
    op: Exclude<QueueOp, SetUp>,
    group: Group | undefined,
    events: RequestEvents,
  ): QueueAnswer | Refusal {
    switch (op.type) {
      case 'remove':
        if (group !== undefined) this.#groups.remove(group)
        return null
      case 'stock':
        if (group !== undefined) stock(this.#groups, group, op)
        return null
      case 'advance':
        if (op.dueToMs > this.dueToMs) this.#records.put(WATERMARK_KEY, op.dueToMs)
        return null
      case 'take':
        return this.#take(op)
      case 'withdraw':
        return this.#withdraw(op)
      case 'ack':
        return this.#ack(op, events)
      case 'nack':
        return this.#nack(op)
      case 'extend':
        return this.#extend(op)
      case 'redrive':
        return group ? redrive(this.#groups, group, op) : { redriven: 0, isMore: false }
      case 'drop':
        return this.#drop(op)
      case 'unmark':
        group?.marks.removeScheduled(op.positions, this.dueToMs)
        return null
      case 'setBase':
        if (group && group.record.base === undefined) this.#groups.change(group, { base: op.base })
        return null
      default:
        return group
          ? this.#steer(group, op)
          : new Refusal('group_not_found', 'the group was removed')
    }
  }

  #steer(group: Group, op: Steer): QueueAnswer | Refusal {
    switch (op.type) {
      case 'retryNow':
        return retryNow(this.#groups, group, op)
      case 'runNow':
        return runNow(this.#groups, group, op)
      case 'discard':
        return discard(this.#groups, group, op, this.dueToMs)
      case 'replay':
        return replay(this.#groups, group, op)
    }
  }

  expire(key: string): void {
    const removed = groupNumberIn(key)
    if (removed !== null) return this.#groups.removeSome(this.#groups.numbered(removed)!)
    const number = Number(key)
    const { group: owner, ...bundle } = this.bundles.get(number)!
    const group = this.#groups.numbered(owner)!
    const messages = this.bundles.remove(group, messagesIn(bundle, group))
    if (bundle.state === 'held') this.#endTime(group, number, messages)
    else this.#groups.addRetries(group, number, bundle)
    this.#groups.settle(group)
  }

  load(): void {
    this.#groups.load()
  }

  isFull(group: Group): boolean {
    return this.roomForNew(group) <= 0
  }

  roomBytesOf(group: Group): number {
    return this.#groups.roomOf(group).bytes
  }

  /** So many more events the group can load at least, in no more than `bytesMax`. */
  roomForNew(group: Group, bytesMax = Number.POSITIVE_INFINITY): number {
    const { count, bytes } = this.#groups.roomForNew(group)
    const names = keyingOf(group.record) === 'topic and source' ? 2 : 1
    const fitting = Math.min(
      count,
      Math.floor(Math.min(bytes, bytesMax) / (names * MESSAGE_BYTES_MAX)),
    )
    return group.readsAhead ? Math.min(fitting, this.#groups.parkingRoomOf(group)) : fitting
  }

  /** How many messages a take could get, at most. */
  readyCountOf(group: Group): number {
    return this.#hasTooManyBegun(group) ? group.counts.back : group.ready.count
  }

  #hasTooManyBegun(group: Group): boolean {
    return group.parked.count > 0 && hasTooManyBegun(group, this.#groups.roomOf(group))
  }

  hasTooManyParked(group: Group): boolean {
    return group.readsAhead && parkingRoomOf(group, this.#groups.usage) <= 0
  }

  hasTooManyDead(group: Group): boolean {
    return hasTooManyDead(group, this.#groups.usage)
  }

  #take(op: Take): Taken {
    const { attempt, request, ttlMs } = op
    const group = this.groupAt(op.group)
    if (group === undefined) return NOTHING_TAKEN
    const due = this.#records.heldFor(ttlMs)
    const held = this.bundles.tokenOfAttempt(group, attempt)
    if (held !== undefined) {
      const { requests = [], messages } = this.bundles.get(held)!
      this.bundles.noteRequests(held, withRequest(requests, request))
      this.bundles.prolong(held, due)
      return { token: held, messages: messages.map(deliveryOf) }
    }
    const max = Math.min(op.max, allowanceOf(group.record, op))
    const taken = group.takeOut(max, {
      skipsSuspects: op.skipsSuspects,
      skipsWaiting: this.#hasTooManyBegun(group),
      isWaitingNext: group.record.isWaitingNext,
    })
    const messages = this.bundles.removeFromRecords(taken)
    if (messages.length === 0) return NOTHING_TAKEN
    if (group.record.rate)
      this.#groups.change(group, windowAfter(group.record, op, messages.length))
    const token = this.#records.nextNumber()
    const bundle = { state: 'held', token, messages, attempt, requests: [request] } as const
    this.bundles.add(group, token, bundle, due)
    group.lastToken = token
    // With turns, each tenant alternates its own retries, and only suspects are left to the group.
    const wentFirst = group.ready.turns ? taken[0]!.isSuspect : taken[0]!.backAtMs !== undefined
    const isWaitingNext = wentFirst && group.ready.hasWaiting
    if (isWaitingNext !== (group.record.isWaitingNext ?? false))
      this.#groups.change(group, { isWaitingNext })
    return { token, messages: messages.map(deliveryOf) }
  }

  #withdraw({ group: number, attempt, request }: Withdraw): null {
    const group = this.groupAt(number)
    const token = group && this.bundles.tokenOfAttempt(group, attempt)
    if (token === undefined) return null
    const bundle = this.bundles.get(token)!
    if (!bundle.requests?.includes(request)) return null
    const otherRequests = bundle.requests.filter((other) => other !== request)
    const workerMayHaveMessages = otherRequests.length > 0
    if (workerMayHaveMessages) {
      this.bundles.noteRequests(token, otherRequests)
      return null
    }
    const messages = this.bundles.remove(group!, messagesIn(bundle, group!))
    this.bundles.add(group!, token, { state: 'back', token, messages })
    return null
  }

  #ack(op: Ack, events: RequestEvents): Ended | Refusal {
    const group = this.groupAt(op.group)
    const hasNewResults = events.known < events.count
    const ended: Message[] = []
    const endedDead: number[] = []
    const refused: number[] = []
    for (const position of this.#positionsOf(op)) {
      const message = group?.messages.get(position)
      const replay = (message ? message.tag : group?.deadLetters.get(position))?.replay
      if (replay !== undefined && (op.token ?? replay.since) < replay.since) {
        refused.push(position)
        continue
      }
      if (message === undefined && group?.deadLetters.get(position) !== undefined) {
        // Tokens and groups are numbered in one sequence. A lower token is from a removed group of
        // the same name, and must not end a message of this one.
        const isOlderThanGroup = (op.token ?? group.number) < group.number
        if (isOlderThanGroup || hasNewResults) refused.push(position)
        else endedDead.push(position)
        continue
      }
      const mayEnd =
        message === undefined
          ? isDone(position, group) && !hasNewResults
          : this.#mayEnd(message, op.token, hasNewResults)
      if (!mayEnd) refused.push(position)
      else if (message !== undefined) ended.push(message)
    }
    const isLate = hasNewResults && (ended.length === 0 || !this.#resultsFit(op))
    if (group === undefined || refused.length > 0 || isLate) return notHeld(refused)
    const acked = [...ended.map(({ position }) => position), ...endedDead]
    const dead = ended.filter(({ state }) => state === 'dead').map(({ position }) => position)
    const discarded = [...dead, ...endedDead]
    // With a token, a worker reports late that it has succeeded.
    const noted = op.token === undefined ? discarded.filter((at) => countsAsDiscard(at, group)) : []
    this.bundles.remove(group, ended)
    group.deadLetters.remove(endedDead)
    this.#groups.setDiscarded(group, noted, true)
    return discarded.length === 0 ? { acked } : { acked, discarded }
  }

  #mayEnd({ state, bundle }: Message, token: number | undefined, hasNewResults: boolean): boolean {
    if (bundle === PARKED) return false
    const { token: tokenOfLastWorker, group } = this.bundles.get(bundle)!
    const wasNeverTaken = tokenOfLastWorker === 0
    if (wasNeverTaken) return false
    if (token === undefined || token === tokenOfLastWorker) return true
    // The token is from a removed group of the same name.
    const isOlderThanGroup = token < group
    if (isOlderThanGroup) return false
    // The ack is late: the message was already given to another worker.
    return state !== 'held' && !hasNewResults
  }

  #resultsFit({ positions, token = 0 }: Ack): boolean {
    const bundle = this.bundles.get(token)
    return positions !== undefined || (bundle?.had ?? 0) <= (bundle?.messages.length ?? 0)
  }

  #nack(op: Nack): Returned | Refusal {
    const { token, mode, reason = '' } = op
    const group = this.groupAt(op.group)
    const held: Message[] = []
    const refused: number[] = []
    for (const position of this.#positionsOf(op)) {
      const message = group?.messages.get(position)
      const isOurs = message !== undefined && this.bundles.of(message).token === token
      if (isOurs && message.state === 'held') held.push(message)
      // A dead message may be one that this worker gave back before, without getting the answer.
      else if (!isOurs && !isDone(position, group)) refused.push(position)
    }
    if (group === undefined || refused.length > 0) return notHeld(refused)
    const rows = this.bundles.remove(group, held)
    if (mode === 'release') {
      const isTimed = op.nowMs !== undefined && !this.#groups.old.untimedRetries
      const time = isTimed && { releasedAtMs: op.nowMs }
      this.#addIfAny(group, { state: 'back', token, messages: rows, ...time })
      return { returned: rows.map(positionOf), dead: [] }
    }
    const failed = rows.map(mode === 'later' ? putOff : failedOnce)
    const isDead = ([, failures]: Row) =>
      mode === 'dead' || (mode === 'retry' && failures >= group.record.maxDeliveries)
    const dead = failed.filter(isDead)
    const returned = failed.filter((row) => !isDead(row))
    this.#bury(group, token, dead, reason)
    for (const [delayMs, messages] of byDelay(returned, op.delayMs, group.record)) {
      const bundle = { state: 'later', token, messages, reason } as const
      this.bundles.add(group, this.#records.nextNumber(), bundle, this.#records.heldFor(delayMs))
    }
    return { returned: returned.map(positionOf), dead: dead.map(positionOf) }
  }

  #endTime(group: Group, token: number, rows: readonly Row[]): void {
    const failed = rows.map(failedOnce)
    const { maxDeliveries } = group.record
    const left = failed.filter(([, failures]) => failures < maxDeliveries)
    const { old } = this.#groups
    const messages = old.uncountedLosses ? left : left.map((row) => suspected(row, group.record))
    const dead = failed.filter(([, failures]) => failures >= maxDeliveries)
    const reason = old.leaseExpiredReason ?? LEASE_EXPIRED
    if (messages.length > 0) {
      const bundle = { state: 'back', token, messages, reason, had: rows.length } as const
      this.#groups.addRetries(group, token, bundle)
    }
    this.#bury(group, token, dead, reason)
  }

  #bury(group: Group, token: number, rows: readonly Row[], reason: string): void {
    const { old, usage } = this.#groups
    if (old.sharedRoom)
      return this.#addIfAny(group, { state: 'dead', token, messages: rows, reason })
    const kept = old.heavyDeadLetters || keepsReasons(group, usage) ? reason : REASON_NOT_KEPT
    group.deadLetters.add(
      rows.map((row) => ({
        position: row[0],
        failures: row[1],
        key: old.heavyDeadLetters ? keyOf(row) : undefined,
        reason: kept,
        replay: tagOf(row)?.replay,
      })),
    )
  }

  #extend({ token, ttlMs }: Extend): Extended | Refusal {
    const bundle = this.bundles.get(token)
    if (bundle?.state !== 'held' || this.groupAt(bundle.group) === undefined) return notHeld([])
    this.bundles.prolong(token, this.#records.heldFor(ttlMs))
    return { positions: bundle.messages.map(positionOf) }
  }

  #drop({ group: number, positions, token }: Drop): Ended {
    const group = this.groupAt(number)
    if (group === undefined) return { acked: [] }
    const distinct = [...new Set(positions)]
    const free = distinct
      .map((position) => group.messages.get(position))
      .filter((message) => message !== undefined)
      .filter(({ state, bundle }) => state !== 'held' || bundle === token)
    const dead = distinct.filter((position) => group.deadLetters.get(position) !== undefined)
    const parked = group.parked.among(distinct)
    group.parked.remove(parked)
    const acked = [...this.bundles.remove(group, free).map(positionOf), ...dead, ...parked]
    if (dead.length > 0 || free.some(({ failures, key }) => failures > 0 || key !== undefined))
      this.#records.expunge()
    group.deadLetters.remove(dead)
    this.#groups.change(group, { dropped: (group.record.dropped ?? 0) + acked.length })
    return { acked }
  }

  #positionsOf({ positions, group, token = 0 }: Ack | Nack): Iterable<number> {
    const bundle = this.bundles.get(token)
    return new Set(positions ?? (bundle?.group === group ? bundle.messages.map(positionOf) : []))
  }

  #addIfAny(group: Group, bundle: Omit<BundleRecord, 'group'>): void {
    if (bundle.messages.length > 0) {
      this.bundles.add(group, this.#records.nextNumber(), bundle)
    }
  }
}

export function isExpiry(reason: string | undefined): boolean {
  return reason === LEASE_EXPIRED || reason === OLD_LEASE_EXPIRED
}

/** Up to this point, a group of an older log format may have discarded events without a note. */
function unnotedOf({ frontier, cursor, marks }: Group): Point {
  const last = marks.plainAfter(frontier).reduce((one, other) => Math.max(one, other), frontier)
  return { frontier: last, cursor }
}

function messagesIn({ messages }: Pick<BundleRecord, 'messages'>, group: Group): Message[] {
  return messages.map(([position]) => group.messages.get(position)!)
}

/** Also true for a scheduled event that the frontier has passed. Only the proposer can tell, and refuses it. */
function isDone(position: number, group: Group | undefined): boolean {
  if (group === undefined || group.messages.has(position) || group.parked.has(position))
    return false
  return position <= group.frontier || group.marks.positions.has(position)
}

function notHeld(positions: number[]): Refusal {
  return new Refusal(
    'not_held',
    'this token does not hold these messages; its lease may have expired',
    { positions },
  )
}
