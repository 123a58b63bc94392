// Keeps the rules of retention, and what is forgotten because of them or because a client has asked
// for it.
//
// The votes say what is due (votes.ts), and the consumer groups how much of it can go (sparing.ts).
// Voters and groups are those at the vote's place in the log, whatever its node knew when it cast the vote.

import { isDeepStrictEqual } from 'node:util'
import { RETENTION_RULES_MAX, type ShownRule } from '../../../client/contract/api/retention.ts'
import { EVENT, replayErasure } from '../../legacy/erasure-records.ts'
import { type OldRules, oldRulesOf } from '../../legacy/replay-rules.ts'
import { Cuts } from '../../machine/erasures/cuts.ts'
import {
  type Erasure,
  type ErasureTotals,
  lineOf,
  NO_ERASURES,
  TOTALS_KEY,
  withLine,
} from '../../machine/erasures/erasure.ts'
import type { Kept } from '../../machine/erasures/kept.ts'
import { Scope, scopeText } from '../../machine/erasures/scope.ts'
import { SPARED_JOBS_LOG_FORMAT } from '../../machine/formats/log-format.ts'
import {
  type Consumer,
  type Machine,
  type Records,
  Refusal,
} from '../../machine/records/contract.ts'
import type { ChangeRule, Limits, RetentionOp, Terms, Vote } from './ops.ts'
import { PART, PartialCuts } from './partial-cuts.ts'
import { changed, faultOf, type ScopedRule, termsOf } from './rules.ts'
import { type Due, type Hold, holdOf, planOf, type Waiting } from './sparing.ts'
import { voidLimitRefusal } from './void-limits.ts'
import { type Ballots, dueAfter, only, type Votes } from './votes.ts'
import { listAfter } from './within.ts'

/** For a scope. It stays when the rule is removed, because a cut never falls. */
export interface TopicRecord {
  readonly cut: number
  /** Up to there, the ids are forgotten, too. */
  readonly idsCut?: number
  readonly rule?: Rule
}

export interface Rule extends Limits, Ballots {
  /** A changed rule gets another number, so that old votes do not count. */
  readonly number: number
  readonly alsoUnfinished?: true
  /** Set by a restore that undoes a mistake, until the rule is changed. */
  readonly paused?: true
  /** Only while more is due than the scope's cut. A changed rule decides anew what is due. */
  readonly waiting?: Waiting
}

export interface StandingRule extends Rule, Omit<ScopedRule, 'alsoUnfinished'> {
  readonly due: Due
  readonly cut: number
  readonly idsCut: number
}

/** The voters of the last config entry. Absent if no rule stood at that entry: every vote is then newer. */
interface Electorate {
  readonly voters: readonly string[]
}

/** The record of a single event of log format 2 has its number as the value. */
export type RetentionRecord = TopicRecord | ErasureTotals | Electorate | number

/** For `change`, the rule before. */
export type RetentionResult = Terms | null

const TOPIC = 'topic:'
export const ELECTORATE = 'voters'
/** The most that a record takes beside the name of its topic. */
const RECORD_BYTES_MAX = 512

export class RetentionMachine implements Machine<RetentionOp, RetentionResult> {
  readonly cuts = new Cuts()
  readonly #records: Records<RetentionRecord>
  readonly #consumers: () => readonly Consumer[]
  readonly #parts: PartialCuts
  /** By topic, without the exceptions. */
  readonly #rules = new Map<string, StandingRule>()

  constructor(records: Records<RetentionRecord>, consumers: () => readonly Consumer[]) {
    this.#records = records
    this.#consumers = consumers
    this.#parts = new PartialCuts(records, this.cuts)
  }

  /** In the order of their topics. */
  get rules(): readonly StandingRule[] {
    return [...this.#rules.values()].sort((one, other) => (one.topic < other.topic ? -1 : 1))
  }

  ruleFor(topic: string): StandingRule | null {
    return this.#rules.get(topic) ?? null
  }

  /** True if a rule lets the ids of this topic expire. Null stands for any topic. */
  expiresIds(topic: string | null): boolean {
    for (const { maxIdAgeSec, scope } of this.#rules.values())
      if (maxIdAgeSec !== undefined && (topic === null || scope.matches(topic))) return true
    return false
  }

  get consumers(): readonly Consumer[] {
    return this.#consumers()
  }

  get sparesJobs(): boolean {
    return this.#records.format >= SPARED_JOBS_LOG_FORMAT
  }

  /** The groups for which rules wait, unless they say `alsoUnfinished`. */
  get spared(): readonly Consumer[] {
    return this.sparesJobs ? this.consumers : []
  }

  /** `reached`: by the number of a group (reached.ts). */
  holds(reached: ReadonlyMap<number, number>): Hold[] {
    return this.spared.map((consumer) => holdOf(consumer, reached.get(consumer.number) ?? 0))
  }

  /** Without groups that were removed since the last vote. */
  named(waiting: Waiting | null | undefined): ShownRule['waits_for'] {
    if (!waiting) return undefined
    const byNumber = new Map(this.consumers.map((consumer) => [consumer.number, consumer]))
    const present = waiting.groups.flatMap(([number, position]) => {
      const consumer = byNumber.get(number)
      return consumer ? [{ topic: consumer.pattern.text, group: consumer.name, position }] : []
    })
    return present.length === 0 ? undefined : present
  }

  /** True if the standing votes would change something, because groups have gone on or there are fewer voters. */
  needsRecount(rule: StandingRule, members: number, holds: readonly Hold[]): boolean {
    const { whole, parts, waiting } = planOf(rule, dueAfter(rule.due, rule, members), holds)
    if (whole.cut > rule.cut || whole.idsCut > rule.idsCut) return true
    if (!isDeepStrictEqual(waiting, rule.waiting ?? null)) return true
    return parts.some((part) => this.#parts.wouldMove(part, [...this.#rules.values()]))
  }

  /** A program that does not know these terms sends the list of rules back without them. */
  withStandingTerms(rule: Terms): Terms {
    const standing = this.ruleFor(rule.topic)
    const { except = standing?.except, alsoUnfinished = standing?.alsoUnfinished } = rule
    return { ...rule, except, alsoUnfinished }
  }

  get #old(): OldRules {
    return oldRulesOf(this.#records)
  }

  /** The part of the room for records that is taken, from 0 to 1. */
  get fill(): number {
    return this.#records.bytes / this.#bytesMax
  }

  decide(op: RetentionOp): RetentionResult | Refusal {
    switch (op.type) {
      case 'set': {
        const rules = listAfter(op, this.rules)
        return rules instanceof Refusal ? rules : this.#set(rules)
      }
      case 'change':
        return this.#change(op)
      case 'vote':
        return this.#vote(op)
      case 'erase':
        return this.#erase(op.erasure)
      case 'kept':
        return this.#checkKept(op)
      case 'forgetTopic':
      case 'forgetEvents':
        return replayErasure(op, {
          ...{ records: this.#records, cuts: this.cuts, bytesOf },
          cutOf: (topic) => this.#recordOf(topic).cut,
          moveCut: (topic, cut) => this.#put(topic, { ...this.#recordOf(topic), cut }),
          lackOfRoom: (bytes) => (this.#hasRoom(bytes) ? null : this.#full()),
        })
    }
  }

  expire(): void {}

  configure(voters: readonly string[]): void {
    if (this.#rules.size > 0) this.#records.put(ELECTORATE, { voters })
    else if (this.#electorate !== undefined) this.#records.delete(ELECTORATE)
    // A learner does not take its vote back, so the vote must not return when it is promoted again.
    for (const { scope } of this.rules) {
      const record = this.#recordOf(scope.text)
      const { votes, idVotes, ageVotes } = record.rule!
      const kept = {
        votes: only(votes, voters),
        ...(idVotes && { idVotes: only(idVotes, voters) }),
        ...(ageVotes && { ageVotes: only(ageVotes, voters) }),
      }
      this.#put(scope.text, { ...record, rule: { ...record.rule!, ...kept } })
    }
  }

  get #electorate(): Electorate | undefined {
    return this.#records.get(ELECTORATE) as Electorate | undefined
  }

  load(): void {
    this.cuts.clear()
    this.#rules.clear()
    this.#parts.clear()
    for (const [key, record] of this.#records.entries()) {
      if (typeof record === 'number') this.cuts.forget(Number(key.slice(EVENT.length)), record)
      else if (key.startsWith(PART)) this.#parts.load(key, record as TopicRecord)
      else if ('cut' in record) this.#remember(key.slice(TOPIC.length), record)
    }
  }

  #set(given: readonly Terms[]): null | Refusal {
    const rules = given.map((rule) => this.withStandingTerms(rule))
    const topics = new Set(rules.map(({ topic }) => topic))
    const refusal = this.voidLimitIn(rules) ?? this.#makeRoom(rules)
    if (refusal !== null) return refusal
    for (const rule of this.rules) if (!topics.has(rule.topic)) this.#remove(rule)
    for (const rule of rules) if (!this.#isInForce(rule)) this.#start(rule)
    return null
  }

  #change(change: ChangeRule): RetentionResult | Refusal {
    const before = this.ruleFor(change.topic)
    const after = changed(before, change)
    const fault = after && faultOf(after)
    if (fault) return new Refusal('invalid_request', fault.detail, { field: fault.field })
    if (after !== null && before === null && this.#rules.size >= RETENTION_RULES_MAX) {
      const detail = `there are ${RETENTION_RULES_MAX} rules already; remove one`
      return new Refusal('invalid_request', detail, { field: 'topic' })
    }
    const others = this.rules.filter((rule) => rule !== before)
    const refusal = after && (this.voidLimitIn([...others, after]) ?? this.#makeRoom([after]))
    if (refusal) return refusal
    if (after === null) before && this.#remove(before)
    else if (before?.paused || !this.#isInForce(after)) this.#start(after)
    return before && { ...termsOf(before), ...(before.paused && { paused: true }) }
  }

  voidLimitIn(after: readonly Terms[]): Refusal | null {
    return this.sparesJobs ? voidLimitRefusal(this.rules, after) : null
  }

  #isInForce({ topic, except, maxAgeSec, maxBytes, maxIdAgeSec, alsoUnfinished }: Terms): boolean {
    const known = this.ruleFor(topic)
    return (
      known?.scope.text === scopeText(topic, except) &&
      known.maxAgeSec === maxAgeSec &&
      known.maxBytes === maxBytes &&
      known.maxIdAgeSec === maxIdAgeSec &&
      !known.alsoUnfinished === !alsoUnfinished
    )
  }

  #start({ topic, except, maxAgeSec, maxBytes, maxIdAgeSec, alsoUnfinished }: Terms): void {
    const scope = scopeText(topic, except)
    const known = this.ruleFor(topic)
    if (known !== null && known.scope.text !== scope) this.#remove(known)
    const number = this.#records.nextNumber()
    const rule = {
      number,
      maxAgeSec,
      maxBytes,
      maxIdAgeSec,
      votes: {},
      ...(alsoUnfinished && { alsoUnfinished }),
    }
    this.#put(scope, { ...this.#recordOf(scope), rule })
  }

  /** A cut that neither apply nor an exception needs becomes an erasure, which takes no memory. */
  #remove({ topic, scope, cut, idsCut, except }: StandingRule): void {
    const { rule: _, ...cuts } = this.#recordOf(scope.text)
    this.#rules.delete(topic)
    const staysRecord = this.#old.erasureRecords || idsCut > 0 || except !== undefined || cut === 0
    if (staysRecord) return this.#put(scope.text, cuts)
    this.#records.delete(TOPIC + scope.text)
    this.#erase({ topic, from: 0, to: cut })
  }

  #vote({ node, votes, reached, ...said }: Vote): null {
    const present = this.#electorate?.voters
    const members = present?.length ?? said.members
    const voters = this.#old.erasureRecords ? undefined : (present ?? said.voters)
    const byRule = new Map(votes.map(([rule, ...positions]) => [rule, positions]))
    const withOwn = (others: Votes | undefined, to: number): Votes =>
      only({ ...others, [node]: to }, voters)
    const holds = this.holds(new Map(reached))
    for (const standing of this.rules) {
      const [to, idsTo, agedTo] = byRule.get(standing.number) ?? []
      if (to === undefined || idsTo === undefined) continue
      const { waiting: _, ...rule } = this.#recordOf(standing.scope.text).rule!
      const voted = {
        ...rule,
        votes: withOwn(rule.votes, to),
        ...(rule.maxIdAgeSec !== undefined && { idVotes: withOwn(rule.idVotes, idsTo) }),
        ...(agedTo !== undefined && { ageVotes: withOwn(rule.ageVotes, agedTo) }),
      }
      this.#cut(standing, voted, dueAfter(standing.due, voted, members), holds)
    }
    for (const text of this.#parts.deleteCovered([...this.#rules.values()])) {
      if (this.#records.get(TOPIC + text) === undefined) this.cuts.deleteCovered(text)
    }
    return null
  }

  #cut(standing: StandingRule, voted: Rule, due: Due, holds: readonly Hold[]): void {
    const { whole, parts, waiting } = planOf(standing, due, holds)
    const { scope, cut, idsCut } = whole
    const rule = waiting === null ? voted : { ...voted, waiting }
    const expiresIds = rule.maxIdAgeSec !== undefined
    const record = expiresIds ? { cut, idsCut, rule } : { ...this.#recordOf(scope.text), cut, rule }
    this.#put(scope.text, record)
    for (const part of parts) this.#parts.move(part, [...this.#rules.values()])
  }

  /** `cuts` keeps the watermark of a removed rule until the node restarts, so no decision may read it. */
  #checkKept({ events, erasures }: Kept): null | Refusal {
    if (events.length > 0 && erasures !== this.#erasures.count)
      return new Refusal(
        'behind',
        'an erasure has overtaken the request, which had no effect; try again',
      )
    const all = [...this.#rules.values(), ...this.#parts.all]
    const positions = events.flatMap(([topic, own]) => {
      const cuts = all.filter(({ scope }) => scope.matches(topic)).map(({ cut }) => cut)
      const cut = Math.max(0, ...cuts)
      return own.filter((position) => position <= cut)
    })
    if (positions.length === 0) return null
    const facts = { field: 'positions', positions }
    return new Refusal('invalid_request', 'the events at these positions were deleted', facts)
  }

  get #erasures(): ErasureTotals {
    return (this.#records.get(TOTALS_KEY) as ErasureTotals | undefined) ?? NO_ERASURES
  }

  #erase(erasure: Erasure): null {
    const before = this.#erasures
    this.#records.put(TOTALS_KEY, withLine(before, lineOf(before.count + 1, erasure)))
    this.#records.expunge()
    this.cuts.erase(erasure)
    return null
  }

  /** A rule whose scope has a record needs no room, so a full cluster can still change and remove it. */
  #makeRoom(rules: readonly Terms[]): Refusal | null {
    const scopes = rules.map(({ topic, except }) => scopeText(topic, except))
    if (this.#old.erasureRecords) return this.#hasRoom(bytesOfAll(scopes)) ? null : this.#full()
    const bytes = bytesOfAll(scopes.filter((scope) => !this.#records.get(TOPIC + scope)))
    if (this.#hasRoom(bytes) || bytes === 0) return null
    const covered = this.#coveredRecords()
    const freed = covered.reduce((sum, key) => sum + key.length, 0)
    if (!this.#hasRoom(bytes - freed)) return this.#full()
    for (const key of covered) this.#records.delete(key)
    return null
  }

  /** The keys of removed rules whose events and ids a standing rule has forgotten, too. */
  #coveredRecords(): string[] {
    const { rules } = this
    return [...this.#records.entries()].flatMap(([key, record]) => {
      if (!key.startsWith(TOPIC)) return []
      const { cut, idsCut = 0, rule } = record as TopicRecord
      const scope = new Scope(key.slice(TOPIC.length))
      const covers = (one: StandingRule) =>
        one.cut >= cut && one.idsCut >= idsCut && one.scope.covers(scope)
      return rule === undefined && rules.some(covers) ? [key] : []
    })
  }

  get #bytesMax(): number {
    return this.#records.bytesMax / (this.#old.erasureRecords ? 2 : 1)
  }

  #hasRoom(bytes: number): boolean {
    return this.#records.bytes + bytes <= this.#bytesMax
  }

  #full(): Refusal {
    const limit = { name: 'retentionBytesMax', value: this.#bytesMax }
    const full = `this cluster has reached ${limit.name}, which is ${limit.value}`
    // No retry helps.
    const remedy = 'removed rules go when a standing rule has forgotten all their events and ids'
    return new Refusal('invalid_request', `${full}; ${remedy}`, { field: 'topic', limit })
  }

  #recordOf(scope: string): TopicRecord {
    return (this.#records.get(TOPIC + scope) as TopicRecord | undefined) ?? { cut: 0 }
  }

  #put(scope: string, record: TopicRecord): void {
    if (record.rule === undefined && record.cut === 0) this.#records.delete(TOPIC + scope)
    else this.#records.put(TOPIC + scope, record)
    this.#remember(scope, record)
  }

  #remember(text: string, { cut, idsCut = 0, rule }: TopicRecord): void {
    if (cut > 0) this.cuts.move(text, cut, idsCut)
    if (rule === undefined) return
    const scope = new Scope(text)
    const topic = scope.pattern.text
    const except = scope.except.length > 0 && { except: scope.except.map((one) => one.text) }
    const { to = cut, agedTo = cut, idsTo = idsCut } = rule.waiting ?? {}
    const due = { to: Math.max(cut, to), agedTo, idsTo }
    this.#rules.set(topic, { ...rule, ...except, topic, scope, cut, idsCut, due })
  }
}

const bytesOf = (topic: string): number => JSON.stringify(topic).length + RECORD_BYTES_MAX
const bytesOfAll = (scopes: readonly string[]): number =>
  scopes.reduce((sum, scope) => sum + bytesOf(scope), 0)
