// Decides which worker gets which message of the queue. A message is an event that a group of
// workers must process. No two workers have the same message at the same time.

import {
  limitReached,
  type Machine,
  type Records,
  Refusal,
  type RequestEvents,
  withRequest,
} from '../../machine/records/contract.ts'
import {
  type BundleRecord,
  type DeadRecord,
  deadPartIn,
  type GroupRecord,
  groupKey,
  groupNumberIn,
  keyOf,
  positionOf,
  type QueueRecord,
  type Row,
  rowOf,
  STATES,
} from './bundle.ts'
import { Bundles } from './bundles.ts'
import { DeadLetters, type SharedUsage } from './dead-letters.ts'
import { Group, type Message } from './group.ts'
import {
  CHANGED_PER_ENTRY_MAX,
  GROUPS_MAX,
  MESSAGE_BYTES_MAX,
  WAITING_BUNDLE_MAX,
} from './limits.ts'
import {
  type Ack,
  DEFAULTS,
  type Drop,
  type Ended,
  type Extend,
  type Extended,
  FORMAT_OF_LOSSES,
  type GroupNumber,
  type Match,
  type Nack,
  NOTHING_TAKEN,
  type QueueAnswer,
  type QueueOp,
  type Redrive,
  type Redriven,
  type Returned,
  type SetBase,
  type SetUp,
  type Stock,
  type Take,
  type Taken,
  type Withdraw,
} from './ops.ts'
import { countFitting, FORMAT_OF_ROOMS, roomOf } from './room.ts'
import { byDelay, deliveryOf, failedOnce, suspected } from './rows.ts'

export const TIME_RAN_OUT = 'the time of its worker ran out'

export class QueueMachine implements Machine<QueueOp, QueueAnswer> {
  readonly bundles: Bundles
  readonly #records: Records<QueueRecord>
  readonly #groups = new Map<number, Group>()
  readonly #groupsByName = new Map<string, Group>()
  readonly #usage: SharedUsage = { bytes: 0 }

  constructor(records: Records<QueueRecord>) {
    this.#records = records
    this.bundles = new Bundles(records)
  }

  get groups(): Iterable<Group> {
    return this.#groupsByName.values()
  }

  get countsLosses(): boolean {
    return this.#records.format >= FORMAT_OF_LOSSES
  }

  group(topic: string, name: string): Group | undefined {
    return this.#groupsByName.get(nameOf(topic, name))
  }

  groupAt(number: number): Group | undefined {
    const group = this.#groups.get(number)
    return group?.record.removed ? undefined : group
  }

  decide(op: QueueOp, events: RequestEvents): QueueAnswer | Refusal {
    switch (op.type) {
      case 'setUp':
        return this.#setUp(op)
      case 'remove':
        return this.#remove(op.group)
      case 'stock':
        return this.#stock(op)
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
        return this.#redrive(op)
      case 'drop':
        return this.#drop(op)
      case 'setBase':
        return this.#setBase(op)
    }
  }

  expire(key: string): void {
    const removed = groupNumberIn(key)
    if (removed !== null) return this.#removeSome(this.#groups.get(removed)!)
    const number = Number(key)
    const { group: owner, ...bundle } = this.bundles.get(number)!
    const group = this.#groups.get(owner)!
    const messages = this.bundles.remove(group, messagesIn(bundle, group))
    if (bundle.state === 'held') this.#endTime(group, number, messages)
    else this.bundles.add(group, number, { ...bundle, state: 'back' })
  }

  load(): void {
    this.bundles.clear()
    this.#groups.clear()
    this.#groupsByName.clear()
    this.#usage.bytes = 0
    const all = [...this.#records.entries()]
    for (const [key, record] of all) {
      const number = groupNumberIn(key)
      if (number !== null) this.#remember(this.#newGroup(number, record as GroupRecord))
    }
    for (const [key, record] of all) {
      if (groupNumberIn(key) !== null) continue
      const deadPart = deadPartIn(key)
      if (deadPart !== null) {
        const dead = record as DeadRecord
        this.#groups.get(dead.group)!.deadLetters.load(deadPart, dead)
        continue
      }
      const bundle = record as BundleRecord
      this.bundles.load(this.#groups.get(bundle.group)!, Number(key), bundle)
    }
  }

  #setUp(op: SetUp): GroupNumber | Refusal {
    const { topic, group: name, start, after, base, settings } = op
    const known = this.group(topic, name)
    if (known !== undefined) {
      const { record } = known
      const differs =
        (start !== undefined && start !== record.start) ||
        (settings.order !== undefined && settings.order !== record.order)
      if (differs) {
        const { start: begin, order } = record
        const detail = `${name} exists: it begins at ${begin}, and its order is ${order}`
        return new Refusal('group_exists', detail)
      }
      this.#change(known, { ...record, ...settings })
      return { group: known.number }
    }
    if (this.#groupsByName.size >= GROUPS_MAX) return limitReached('groupsMax', GROUPS_MAX)
    const begins = { start: start ?? ('first' as const), frontier: after }
    const counts = this.countsLosses && base !== undefined && { base }
    const record = { topic, group: name, ...DEFAULTS, ...settings, ...begins, ...counts }
    const group = this.#newGroup(this.#records.nextNumber(), record)
    this.#records.put(groupKey(group.number), record)
    this.#remember(group)
    return { group: group.number }
  }

  #newGroup(number: number, record: GroupRecord): Group {
    const usage = this.#usage
    return new Group(number, record, usage, new DeadLetters(this.#records, number, usage))
  }

  #remember(group: Group): void {
    const { topic, group: name, removed } = group.record
    this.#groups.set(group.number, group)
    if (!removed) this.#groupsByName.set(nameOf(topic, name), group)
  }

  #change(group: Group, record: GroupRecord): void {
    const wasPerKey = group.record.perKey
    group.record = record
    this.#records.put(groupKey(group.number), record)
    if (record.perKey !== wasPerKey) this.load()
  }

  #remove(number: number): null {
    const group = this.groupAt(number)
    if (group === undefined) return null
    const { topic, group: name } = group.record
    this.#groupsByName.delete(nameOf(topic, name))
    group.record = { ...group.record, removed: true }
    this.#records.put(groupKey(number), group.record, { clock: 'run', at: this.#records.now.run })
    return null
  }

  #removeSome(group: Group): void {
    const { counts } = group
    const state = STATES.find((state) => counts[state] > 0)
    const some = state === undefined ? [] : group.in(state).slice(0, CHANGED_PER_ENTRY_MAX)
    this.bundles.remove(group, some)
    const hasDeadLetters = group.deadLetters.removeRecords(CHANGED_PER_ENTRY_MAX - some.length)
    if (group.messages.size > 0 || hasDeadLetters) {
      this.#records.put(groupKey(group.number), group.record, {
        clock: 'run',
        at: this.#records.now.run + 1,
      })
    } else {
      this.#records.delete(groupKey(group.number))
      this.#groups.delete(group.number)
    }
  }

  #stock({ group: number, after, to, matches }: Stock): null {
    const group = this.groupAt(number)
    if (group === undefined) return null
    const wouldSkipEvents = after > group.frontier
    const isOutdated = to <= group.frontier
    if (wouldSkipEvents || isOutdated) return null
    const fresh = matches.filter(([position]) => position > group.frontier)
    const taken = fresh.slice(0, this.#roomFor(fresh, group))
    const isAll = taken.length === fresh.length
    const frontier = isAll ? to : (taken.at(-1)?.[0] ?? group.frontier)
    const counts = this.countsLosses && { stocked: (group.record.stocked ?? 0) + taken.length }
    if (frontier > group.frontier) this.#change(group, { ...group.record, frontier, ...counts })
    const rows = taken.map(([position, key]) => rowOf(position, 0, key))
    this.#addWaiting(group, rows)
    return null
  }

  #addWaiting(group: Group, rows: readonly Row[]): void {
    for (let start = 0; start < rows.length; start += WAITING_BUNDLE_MAX) {
      const messages = rows.slice(start, start + WAITING_BUNDLE_MAX)
      const bundle = { state: 'waiting', token: 0, messages } as const
      this.bundles.add(group, this.#records.nextNumber(), bundle)
    }
  }

  #roomFor(matches: readonly Match[], group: Group): number {
    return countFitting(matches, roomOf(group, this.#usage, this.#records.format))
  }

  isFull(group: Group): boolean {
    const { count, bytes } = roomOf(group, this.#usage, this.#records.format)
    return count <= 0 || bytes < MESSAGE_BYTES_MAX
  }

  #take(op: Take): Taken {
    const { attempt, request, ttlMs, max } = op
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
    const messages = this.bundles.removeFromRecords(group.takeOut(max, op.skipsSuspects))
    if (messages.length === 0) return NOTHING_TAKEN
    const token = this.#records.nextNumber()
    const bundle = { state: 'held', token, messages, attempt, requests: [request] } as const
    this.bundles.add(group, token, bundle, due)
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
    this.bundles.remove(group, ended)
    group.deadLetters.remove(endedDead)
    return { acked: [...ended.map(({ position }) => position), ...endedDead] }
  }

  #mayEnd({ state, bundle }: Message, token: number | undefined, hasNewResults: boolean): boolean {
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
      const isOurs = message !== undefined && this.bundles.get(message.bundle)!.token === token
      if (isOurs && message.state === 'held') held.push(message)
      // A dead message may be one that this worker gave back before, without getting the answer.
      else if (!isOurs && !isDone(position, group)) refused.push(position)
    }
    if (group === undefined || refused.length > 0) return notHeld(refused)
    const rows = this.bundles.remove(group, held)
    if (mode === 'release') {
      this.#addIfAny(group, { state: 'back', token, messages: rows })
      return { returned: rows.map(positionOf), dead: [] }
    }
    const failed = rows.map(failedOnce)
    const isDead = ([, failures]: Row) => mode === 'dead' || failures >= group.record.maxDeliveries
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
    const messages = this.countsLosses ? left.map((row) => suspected(row, group.record)) : left
    const dead = failed.filter(([, failures]) => failures >= maxDeliveries)
    const reason = TIME_RAN_OUT
    if (messages.length > 0) {
      const bundle = { state: 'back', token, messages, reason, had: rows.length } as const
      this.bundles.add(group, token, bundle)
    }
    this.#bury(group, token, dead, reason)
  }

  #bury(group: Group, token: number, rows: readonly Row[], reason: string): void {
    if (this.#records.format < FORMAT_OF_ROOMS) {
      return this.#addIfAny(group, { state: 'dead', token, messages: rows, reason })
    }
    group.deadLetters.add(
      rows.map((row) => ({ position: row[0], failures: row[1], key: keyOf(row), reason })),
    )
  }

  #extend({ token, ttlMs }: Extend): Extended | Refusal {
    const bundle = this.bundles.get(token)
    if (bundle?.state !== 'held' || this.groupAt(bundle.group) === undefined) return notHeld([])
    this.bundles.prolong(token, this.#records.heldFor(ttlMs))
    return { positions: bundle.messages.map(positionOf) }
  }

  #redrive({ group: number, positions }: Redrive): Redriven {
    const group = this.groupAt(number)
    if (group === undefined) return { redriven: 0, isMore: false }
    const chosen = positions && new Set(positions)
    const dead = group.in('dead').filter(({ position }) => chosen?.has(position) ?? true)
    const rows = this.bundles.remove(group, dead.slice(0, CHANGED_PER_ENTRY_MAX))
    const fresh = rows.map((row) => rowOf(row[0], 0, keyOf(row)))
    this.#addWaiting(group, fresh)
    if (rows.length < dead.length || group.deadLetters.count === 0) {
      return { redriven: rows.length, isMore: rows.length < dead.length }
    }
    const letters = this.#redriveLetters(group, positions, CHANGED_PER_ENTRY_MAX - rows.length)
    const redriven = rows.length + letters
    return { redriven, isMore: letters > 0 && redriven === CHANGED_PER_ENTRY_MAX }
  }

  /** As many as the group has room for. The others stay dead. */
  #redriveLetters(group: Group, positions: readonly number[] | undefined, max: number): number {
    const { deadLetters } = group
    const chosen = positions && [...new Set(positions)].sort((one, other) => one - other)
    const letters = chosen?.flatMap((position) => deadLetters.get(position) ?? [])
    const rows: Row[] = []
    for (const { position, key } of letters ?? deadLetters.after(0)) {
      if (rows.length === max) break
      rows.push(rowOf(position, 0, key))
    }
    const keys = rows.map(([position, , key]): Match => [position, key!])
    const fitting = rows.slice(0, this.#roomFor(keys, group))
    deadLetters.remove(fitting.map(positionOf))
    this.#addWaiting(group, fitting)
    return fitting.length
  }

  #drop({ group: number, positions, token }: Drop): Ended {
    const group = this.groupAt(number)
    if (group === undefined) return { acked: [] }
    const distinct = [...new Set(positions)]
    const free = distinct
      .flatMap((position) => group.messages.get(position) ?? [])
      .filter(({ state, bundle }) => state !== 'held' || bundle === token)
    const dead = distinct.filter((position) => group.deadLetters.get(position) !== undefined)
    const acked = [...this.bundles.remove(group, free).map(positionOf), ...dead]
    if (dead.length > 0 || free.some(({ failures, key }) => failures > 0 || key !== undefined))
      this.#records.expunge()
    group.deadLetters.remove(dead)
    this.#change(group, { ...group.record, dropped: (group.record.dropped ?? 0) + acked.length })
    return { acked }
  }

  #setBase({ group: number, base }: SetBase): null {
    const group = this.groupAt(number)
    if (group && group.record.base === undefined) this.#change(group, { ...group.record, base })
    return null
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

function nameOf(topic: string, group: string): string {
  return `${topic.length} ${topic}${group}`
}

function messagesIn({ messages }: Pick<BundleRecord, 'messages'>, group: Group): Message[] {
  return messages.map(([position]) => group.messages.get(position)!)
}

function isDone(position: number, group: Group | undefined): boolean {
  return group !== undefined && position <= group.frontier && !group.messages.has(position)
}

function notHeld(positions: number[]): Refusal {
  return new Refusal('not_held', 'these messages are not yours, or no longer', { positions })
}
