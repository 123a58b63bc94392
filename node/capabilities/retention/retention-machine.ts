// Keeps the rules of retention, and what is forgotten because of them or because a client has asked
// for it.
//
// The age of an event depends on a clock, and the clock of one node can be wrong. So each node says up
// to which position it would forget, and events go only when more than half of the voters agree.
// The voters are those at the vote's place in the log, whatever its node knew when it cast the vote.

import { RETENTION_RULES_MAX } from '../../../client/contract/api/retention.ts'
import { Cuts } from '../../machine/erasures/cuts.ts'
import {
  ERASURE_LOG_FORMAT,
  type Erasure,
  type ErasureTotals,
  lineOf,
  NO_ERASURES,
  TOTALS_KEY,
  withLine,
} from '../../machine/erasures/erasure.ts'
import { Scope, scopeText } from '../../machine/erasures/scope.ts'
import { type Machine, type Records, Refusal } from '../../machine/records/contract.ts'
import type {
  ChangeRule,
  ForgetEvents,
  ForgetTopic,
  Limits,
  RetentionOp,
  Terms,
  Vote,
} from './ops.ts'
import { changed, faultOf, type ScopedRule, termsOf } from './rules.ts'
import { listAfter } from './within.ts'

/** For a scope. It stays when the rule is removed, because a cut never falls. */
export interface TopicRecord {
  readonly cut: number
  /** Up to there, the ids are forgotten, too. */
  readonly idsCut?: number
  readonly rule?: Rule
}

export interface Rule extends Limits {
  /** A changed rule gets another number, so that old votes do not count. */
  readonly number: number
  /** By the id of the node. */
  readonly votes: Votes
  readonly idVotes?: Votes
  /** Set by a restore that undoes a mistake, until the rule is changed. */
  readonly paused?: true
}

type Votes = Readonly<Record<string, number>>

export interface StandingRule extends Rule, ScopedRule {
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
export const EVENT = 'event:'
export const ELECTORATE = 'voters'
/** The most that a record takes beside the name of its topic. */
const RECORD_BYTES_MAX = 512
const EVENT_BYTES_MAX = 64

export class RetentionMachine implements Machine<RetentionOp, RetentionResult> {
  readonly cuts = new Cuts()
  readonly #records: Records<RetentionRecord>
  /** By topic, without the exceptions. */
  readonly #rules = new Map<string, StandingRule>()

  constructor(records: Records<RetentionRecord>) {
    this.#records = records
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

  /** A program that does not know exceptions sends the list of rules back without them. */
  withStandingExceptions(rule: Terms): Terms {
    return { ...rule, except: rule.except ?? this.ruleFor(rule.topic)?.except }
  }

  /** True from the log format on that has `erase`, `change` and exceptions. */
  get hasErasureLog(): boolean {
    return this.#records.format >= ERASURE_LOG_FORMAT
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
      case 'forgetTopic':
        return this.#forgetTopic(op)
      case 'forgetEvents':
        return this.#forgetEvents(op)
    }
  }

  expire(): void {}

  configure(voters: readonly string[]): void {
    if (this.#rules.size > 0) this.#records.put(ELECTORATE, { voters })
    else if (this.#electorate !== undefined) this.#records.delete(ELECTORATE)
    // A learner does not take its vote back, so the vote must not return when it is promoted again.
    for (const { scope } of this.rules) {
      const record = this.#recordOf(scope.text)
      const { votes, idVotes } = record.rule!
      const kept = {
        votes: only(votes, voters),
        ...(idVotes && { idVotes: only(idVotes, voters) }),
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
    for (const [key, record] of this.#records.entries()) {
      if (typeof record === 'number') this.cuts.forget(Number(key.slice(EVENT.length)), record)
      else if ('cut' in record) this.#remember(key.slice(TOPIC.length), record)
    }
  }

  #set(given: readonly Terms[]): null | Refusal {
    const rules = given.map((rule) => this.withStandingExceptions(rule))
    const topics = new Set(rules.map(({ topic }) => topic))
    const full = this.#makeRoom(rules)
    if (full !== null) return full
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
    const full = after && this.#makeRoom([after])
    if (full) return full
    if (after === null) before && this.#remove(before)
    else if (before?.paused || !this.#isInForce(after)) this.#start(after)
    return before && { ...termsOf(before), ...(before.paused && { paused: true }) }
  }

  #isInForce({ topic, except, maxAgeSec, maxBytes, maxIdAgeSec }: Terms): boolean {
    const known = this.ruleFor(topic)
    return (
      known?.scope.text === scopeText(topic, except) &&
      known.maxAgeSec === maxAgeSec &&
      known.maxBytes === maxBytes &&
      known.maxIdAgeSec === maxIdAgeSec
    )
  }

  #start({ topic, except, maxAgeSec, maxBytes, maxIdAgeSec }: Terms): void {
    const scope = scopeText(topic, except)
    const known = this.ruleFor(topic)
    if (known !== null && known.scope.text !== scope) this.#remove(known)
    const number = this.#records.nextNumber()
    const rule = { number, maxAgeSec, maxBytes, maxIdAgeSec, votes: {} }
    this.#put(scope, { ...this.#recordOf(scope), rule })
  }

  /** A cut that neither apply nor an exception needs becomes an erasure, which takes no memory. */
  #remove({ topic, scope, cut, idsCut, except }: StandingRule): void {
    const { rule: _, ...cuts } = this.#recordOf(scope.text)
    this.#rules.delete(topic)
    const staysRecord = !this.hasErasureLog || idsCut > 0 || except !== undefined || cut === 0
    if (staysRecord) return this.#put(scope.text, cuts)
    this.#records.delete(TOPIC + scope.text)
    this.#erase({ topic, from: 0, to: cut })
  }

  #vote({ node, votes, ...said }: Vote): null {
    const present = this.#electorate?.voters
    const members = present?.length ?? said.members
    const voters = this.hasErasureLog ? (present ?? said.voters) : undefined
    const byRule = new Map(votes.map(([rule, ...positions]) => [rule, positions]))
    const withOwn = (others: Votes | undefined, to: number): Votes =>
      only({ ...others, [node]: to }, voters)
    for (const { number, scope } of this.rules) {
      const [to, idsTo] = byRule.get(number) ?? []
      if (to === undefined || idsTo === undefined) continue
      const record = this.#recordOf(scope.text)
      const rule = record.rule!
      const all = withOwn(rule.votes, to)
      const cut = Math.max(record.cut, agreed(all, members))
      if (rule.maxIdAgeSec === undefined) {
        this.#put(scope.text, { ...record, cut, rule: { ...rule, votes: all } })
        continue
      }
      const idVotes = withOwn(rule.idVotes, idsTo)
      // An id stays at least as long as its event.
      const idsCut = Math.max(record.idsCut ?? 0, Math.min(cut, agreed(idVotes, members)))
      this.#put(scope.text, { cut, idsCut, rule: { ...rule, votes: all, idVotes } })
    }
    return null
  }

  #erase(erasure: Erasure): null {
    const before = (this.#records.get(TOTALS_KEY) as ErasureTotals | undefined) ?? NO_ERASURES
    this.#records.put(TOTALS_KEY, withLine(before, lineOf(before.count + 1, erasure)))
    this.#records.expunge()
    this.cuts.erase(erasure)
    return null
  }

  #forgetTopic({ topic, to }: ForgetTopic): null | Refusal {
    const record = this.#recordOf(topic)
    if (to <= record.cut) return null
    if (!this.#hasRoom(bytesOf(topic))) return this.#full()
    this.#put(topic, { ...record, cut: to })
    return null
  }

  #forgetEvents({ positions }: ForgetEvents): null | Refusal {
    const fresh = positions.filter((position) => this.#records.get(EVENT + position) === undefined)
    if (!this.#hasRoom(fresh.length * EVENT_BYTES_MAX)) return this.#full()
    for (const position of fresh) {
      const number = this.#records.nextNumber()
      this.#records.put(EVENT + position, number)
      this.cuts.forget(position, number)
    }
    return null
  }

  /** A rule whose scope has a record needs no room, so a full cluster can still change and remove it. */
  #makeRoom(rules: readonly Terms[]): Refusal | null {
    const scopes = rules.map(({ topic, except }) => scopeText(topic, except))
    const needy = scopes.filter((scope) => !this.hasErasureLog || !this.#records.get(TOPIC + scope))
    const bytes = needy.reduce((sum, scope) => sum + bytesOf(scope), 0)
    if (this.#hasRoom(bytes) || (this.hasErasureLog && bytes === 0)) return null
    const covered = this.hasErasureLog ? this.#coveredRecords() : []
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

  /** Log format 2 has half of the room, and may have filled it with erasures. */
  get #bytesMax(): number {
    return this.#records.bytesMax / (this.hasErasureLog ? 1 : 2)
  }

  #hasRoom(bytes: number): boolean {
    return this.#records.bytes + bytes <= this.#bytesMax
  }

  #full(): Refusal {
    const limit = { name: 'retentionBytesMax', value: this.#bytesMax }
    const full = `this cluster has reached ${limit.name}, which is ${limit.value}`
    if (!this.hasErasureLog) {
      return new Refusal('limit_reached', `${full}; log format 3 ends this limit`, { limit })
    }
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
    this.#rules.set(topic, { ...rule, ...except, topic, scope, cut, idsCut })
  }
}

/** True if the standing votes would move a cut, because there are fewer voters than at the last count. */
export function needsRecount(
  { votes, idVotes = {}, cut, idsCut }: StandingRule,
  voters: number,
): boolean {
  return agreed(votes, voters) > cut || Math.min(cut, agreed(idVotes, voters)) > idsCut
}

function only(votes: Votes, voters: readonly string[] | undefined): Votes {
  return Object.fromEntries(
    Object.entries(votes).filter(([node]) => voters?.includes(node) ?? true),
  )
}

/** The highest position for which more than half of the voters have voted. */
function agreed(votes: Votes, members: number): number {
  const highestFirst = Object.values(votes).sort((one, other) => other - one)
  return highestFirst[Math.floor(members / 2)] ?? 0
}

const bytesOf = (topic: string): number => JSON.stringify(topic).length + RECORD_BYTES_MAX
