// Looks every ten seconds whether events are too old or too many, and votes for the position up to which
// they should be forgotten. The same for their ids, if the rule says so. Each voter does this.
// retention-machine.ts counts the votes.

import { SekaliError } from '../../../client/errors.ts'
import { JobHealth, type JobSurroundings } from '../../background/job-health.ts'
import { type Duty, pauseAfter } from '../../background/pace.ts'
import type { Consumer } from '../../machine/records/contract.ts'
import type { Expired, Survey } from '../events/index.ts'
import type { RetentionOp, Vote } from './ops.ts'
import { ReachedSearch } from './reached.ts'
import type { RetentionMachine, StandingRule } from './retention-machine.ts'
import { spares } from './sparing.ts'
import { byAge, type Searched, type Surveyor, type Verdict, verdictsOf } from './verdicts.ts'
import { limitsAgeAndSize } from './votes.ts'

const LOOK_EVERY_MS = 10_000
/** A new rule lets no id expire for so long. The lease of group/quick-duplicates.ts relies on this. */
export const ID_NOTICE_MS = 2_000
const SEARCH_MS = 100
/** For looks that find all. It matters with very many topics. */
const COMPLETE: Duty = { cycle: 0.2 }
const WHILE_MORE: Duty = { cycle: 0.5 }
const STALLED_AFTER_MS = 600_000

type Surroundings = Surveyor &
  JobSurroundings & {
    readonly machine: RetentionMachine
    readonly vote: (op: RetentionOp) => Promise<unknown>
  }

interface Opinion {
  readonly rule: StandingRule
  readonly vote: Vote['votes'][number]
  /** False if the records have this vote already. */
  readonly isNew: boolean
  readonly isAll: boolean
}

export class Keeper {
  readonly health: JobHealth
  readonly #around: Surroundings
  readonly #reached: ReachedSearch
  #nextMs = 0
  #isLooking = false
  /** A watermark stays at the last event of its scope. This spares the next look the other topics behind it. */
  #searched = new Map<number, Searched>()
  /** By the number of a rule for ids, when its notice ends. */
  #noticeEndsMs = new Map<number, number>()
  /**
   * True if most voters do not want to forget what this node wanted to forget at its last look. Its
   * clock may be ahead of theirs.
   */
  isAlone = false

  constructor(around: Surroundings) {
    this.#around = around
    this.#reached = new ReachedSearch(around)
    this.health = new JobHealth('retention', STALLED_AFTER_MS, around)
  }

  /** Call this often. */
  async tick(): Promise<void> {
    const { machine, backend, monotonicMs } = this.#around
    const startMs = monotonicMs()
    if (this.#isLooking || startMs < this.#nextMs) return
    // The look stays due: a node that has caught up makes it at once.
    if (backend.unready().length > 0) return this.health.advanced()
    this.#nextMs = startMs + LOOK_EVERY_MS
    const rules = machine.rules.filter(({ paused }) => !paused)
    const node = backend.standing().nodeId
    if (rules.length === 0 || !backend.voters().includes(node)) {
      this.isAlone = false
      return this.health.advanced()
    }
    this.#isLooking = true
    try {
      const noticeEndMs = this.#giveNotice(rules, startMs)
      const { isAll, ...ballot } = await this.#look(rules, startMs)
      const endMs = monotonicMs()
      const restedMs = endMs + pauseAfter(endMs - startMs, isAll ? COMPLETE : WHILE_MORE)
      this.#nextMs = isAll ? Math.max(Math.min(this.#nextMs, noticeEndMs), restedMs) : restedMs
      const voters = backend.voters()
      const vote: Vote = { type: 'vote', node, members: voters.length, voters, ...ballot }
      if (vote.votes.length > 0) await this.#around.vote(vote)
      this.health.advanced()
    } catch (error) {
      // Without a leader, for example, the next look does it. A stop closes the store under a look.
      const isStopping = backend.unready().includes('stopping')
      if (!(error instanceof SekaliError) && !isStopping) this.health.failed(error)
    }
    this.#isLooking = false
  }

  /** Returns when the next notice ends. */
  #giveNotice(rules: readonly StandingRule[], nowMs: number): number {
    const endOf = (rule: number): number => this.#noticeEndsMs.get(rule) ?? nowMs + ID_NOTICE_MS
    const forIds = rules.filter(({ maxIdAgeSec }) => maxIdAgeSec !== undefined)
    this.#noticeEndsMs = new Map(forIds.map(({ number }) => [number, endOf(number)]))
    return Math.min(...[...this.#noticeEndsMs.values()].filter((endMs) => endMs > nowMs))
  }

  /** `isAll` is false if there is more to find. */
  async #look(
    rules: readonly StandingRule[],
    startMs: number,
  ): Promise<Pick<Vote, 'votes' | 'reached'> & { isAll: boolean }> {
    const { backend, machine } = this.#around
    const { nodeId } = backend.standing()
    this.isAlone = rules.some(({ due, votes: { [nodeId]: own = 0 } }) => own > due.to)
    const surveyed = rules.map((rule) => ({ ...rule, searched: this.#searched.get(rule.number) }))
    const verdicts = await verdictsOf(this.#around, surveyed, SEARCH_MS)
    this.#searched = new Map(rules.map(({ number }, place) => [number, verdicts[place]!.searched]))
    const survey = backend.events.survey()
    const opinions: Opinion[] = []
    for (const [place, rule] of rules.entries())
      opinions.push(await this.#opinionOf(rule, verdicts[place]!, survey, startMs))
    const reached = await this.#reached.upTo(neededOf(machine.spared, opinions), SEARCH_MS)
    const holds = machine.holds(reached.byGroup)
    const members = backend.voters().length
    const votes = opinions
      .filter(({ rule, isNew }) => isNew || machine.needsRecount(rule, members, holds))
      .map(({ vote }) => vote)
    const isAll = reached.isAll && opinions.every(({ isAll }) => isAll)
    return { votes, ...(reached.byGroup.size > 0 && { reached: [...reached.byGroup] }), isAll }
  }

  async #opinionOf(
    rule: StandingRule,
    verdict: Verdict,
    survey: Survey,
    startMs: number,
  ): Promise<Opinion> {
    const { backend, machine } = this.#around
    const { nodeId } = backend.standing()
    const { number, scope, due, maxIdAgeSec } = rule
    const own = Math.max(due.to, rule.votes[nodeId] ?? 0)
    const found = await this.#beyond(own, ownPart(rule, verdict), survey, rule)
    const ownIds = Math.max(due.idsTo, rule.idVotes?.[nodeId] ?? 0)
    // Ids never go before their events, so there is nothing to look for behind the last of these.
    const mayExpire = found.to > due.idsTo && startMs >= (this.#noticeEndsMs.get(number) ?? 0)
    const idAge = { scope, maxAgeSec: mayExpire ? maxIdAgeSec : undefined }
    const oldIds = await byAge(this.#around, survey, idAge, at(due.idsTo), SEARCH_MS)
    const ids = await this.#beyond(ownIds, oldIds, survey, idAge)
    const isAll = found.isAll && ids.isAll
    // No reader is told of the watermark of ids, so it may pass the events of other topics.
    const vote = [number, found.to, ids.reached] as const
    const isNew = found.to !== own || ids.reached !== ownIds
    if (!machine.sparesJobs || !limitsAgeAndSize(rule)) return { rule, vote, isNew, isAll }
    const agedTo = Math.min(verdict.agedTo, found.to)
    const ownAged = Math.max(due.agedTo, rule.ageVotes?.[nodeId] ?? 0)
    return { rule, vote: [...vote, agedTo], isNew: isNew || agedTo !== ownAged, isAll }
  }

  /**
   * A search that has not come as far as this node's last vote goes on from there. One that has ended
   * before it stands: the clock of this node was wrong, and is right now.
   */
  async #beyond(own: number, found: Expired, survey: Survey, rule: Parameters<typeof byAge>[2]) {
    if (found.isAll || found.reached >= own || rule.maxAgeSec === undefined) return found
    return byAge(this.#around, survey, rule, at(own), SEARCH_MS)
  }
}

const at = (position: number) => ({ to: position, reached: position })

/** For each group that a rule spares, the furthest position that can be due after this vote. */
function neededOf(
  groups: readonly Consumer[],
  opinions: readonly Opinion[],
): Map<Consumer, number> {
  const needed = new Map<Consumer, number>()
  for (const { rule, vote } of opinions) {
    const to = Math.max(vote[1], rule.due.to, ...Object.values(rule.votes))
    for (const group of groups) {
      if (to > (needed.get(group) ?? 0) && spares(rule, group.pattern)) needed.set(group, to)
    }
  }
  return needed
}

/** What others have forgotten moves this rule's cut only for the sake of its ids: each cut is purged. */
function ownPart({ due, maxIdAgeSec }: StandingRule, verdict: Verdict): Expired {
  const hasFound = verdict.to > verdict.from
  return hasFound || maxIdAgeSec !== undefined ? verdict : { ...verdict, to: due.to }
}
