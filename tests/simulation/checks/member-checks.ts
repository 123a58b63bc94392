// What must hold while voters change (raft/README.md, "Members"), judged by the config entries that
// were written or sent (configs.ts), and by the disks.

import type {
  Entry,
  Glance,
  Index,
  NodeId,
  StoreId,
  Term,
  TraceEvent,
  WireMessage,
} from '../../../raft/core/types.ts'
import type { LogWrite } from '../../../raft/ports.ts'
import { broken } from './broken.ts'
import { type Config, type Configs, changesVoters, isMajorityOf } from './configs.ts'
import type { Memories } from './memory.ts'
import type { Observed, Observer } from './observer.ts'

const nameOf = ({ index, term, voters }: Config) => `config ${index}@${term} (${voters})`

/** I23: a leader changes one name, not its own, after its term and the last change have committed. */
export class VotersChangeByOne implements Observer {
  readonly #configs: Configs
  readonly #leaders = new Map<Term, NodeId>()
  /** By term, what its leader has committed, and when. */
  readonly #commits = new Map<Term, { index: Index; ranMs: number }[]>()
  /** For how long each node has run, without its pauses. */
  readonly #clocks = new Map<NodeId, { nowMs: number; ranMs: number }>()
  readonly #memories: Memories
  readonly #world: { readonly nowMs: number }
  #judged = 1

  constructor(configs: Configs, memories: Memories, world: { readonly nowMs: number }) {
    this.#world = world
    this.#configs = configs
    this.#memories = memories
  }

  noted({ id }: Observed, { type, term, detail }: TraceEvent): void {
    if (type === 'leader') this.#leaders.set(term, id)
    if (type !== 'commit' || this.#leaders.get(term) !== id) return
    if (!this.#commits.has(term)) this.#commits.set(term, [])
    this.#commits.get(term)!.push({ index: detail.index as Index, ranMs: this.#ranMs(id) })
  }

  /** At the end of the turn, because its notes come after its messages and its write. */
  turned({ id }: Observed, { role }: Glance): void {
    if (role === 'leader') this.#ranMs(id)
    const { all } = this.#configs
    for (; this.#judged < all.length; this.#judged++)
      if (changesVoters(all[this.#judged]!)) this.#judge(all[this.#judged]!)
  }

  #judge(config: Config): void {
    const { term, added, removed } = config
    const fails = (why: string) => broken('I23', `${nameOf(config)} ${why}`)
    if (added.length + removed.length > 1) fails(`adds ${added} and removes ${removed}`)
    const leader = this.#leaders.get(term)!
    if (removed.includes(leader)) fails('removes the leader that wrote it')
    const commits = this.#commits.get(term) ?? fails('precedes the first commit of its term')
    const commit = commits.at(-1)!.index
    let before = config.previous
    while (before !== null && !changesVoters(before)) before = before.previous
    if (before !== null && before.index > commit) fails(`follows the open ${nameOf(before)}`)
    const dueMs = this.#ranMs(leader) - LAG_MS_MAX
    const due = commits.findLast(({ ranMs }) => ranMs < dueMs) ?? commits[0]!
    for (const id of added)
      if (this.#memories.reachOf(config.stores.get(id)!) < due.index)
        fails(`promotes ${id}, which has never held the committed entry ${due.index}`)
  }

  #ranMs(id: NodeId): number {
    const { nowMs } = this.#world
    const clock = this.#clocks.get(id) ?? { nowMs, ranMs: 0 }
    clock.ranMs += Math.min(nowMs - clock.nowMs, TICK_MS_MAX)
    clock.nowMs = nowMs
    this.#clocks.set(id, clock)
    return clock.ranMs
  }
}

/** The reconciler's longest round, which follows a failed handover, and a margin. */
const LAG_MS_MAX = 4_000
const TICK_MS_MAX = 50

/** I23: a node's voters are those of the last config entry in its log, committed or not. */
export class VotersFollowTheLog implements Observer {
  readonly #configs: Configs
  readonly #agreed = new Map<NodeId, { voters: readonly NodeId[]; config: Config }>()

  constructor(configs: Configs) {
    this.#configs = configs
  }

  turned({ id }: Observed, { last, voters }: Glance): void {
    const config = last.index === 0 ? null : this.#configs.at(last)
    const agreed = this.#agreed.get(id)
    if (config === null || (agreed?.voters === voters && agreed.config === config)) return
    const names = String(voters.toSorted())
    let fits = String(config.voters) === names
    // The offer of a snapshot may bring a committed config that is newer than the snapshot.
    for (const later of this.#configs.all)
      fits ||= later.index > last.index && String(later.voters) === names
    if (!fits) broken('I23', `${id} has the voters ${names}; its log ends under ${nameOf(config)}`)
    this.#agreed.set(id, { voters, config })
  }
}

/** I19: a node that cannot stand must not have the newest log, with which it would refuse its vote. */
export class LearnersGetOnlyCommitted implements Observer {
  readonly #configs: Configs
  #commit: Index = 0

  constructor(configs: Configs) {
    this.#configs = configs
  }

  noted(_: Observed, { type, detail }: TraceEvent): void {
    if (type === 'commit') this.#commit = Math.max(this.#commit, detail.index as Index)
  }

  sent(leader: Observed, message: WireMessage): void {
    if (message.type !== 'Append') return
    const { to, entries, commit } = message
    if ((entries.at(-1)?.index ?? 0) <= commit || this.#configs.committed.voters.includes(to))
      return
    if (!this.#configs.isVoter(to) && leader.status()?.voters.includes(to) === false)
      broken('I19', `${leader.id} sends uncommitted entries to the learner ${to}`)
  }

  writing({ id }: Observed, { entries }: LogWrite): void {
    for (const entry of entries) {
      if (entry.type !== 'config' || entry.index <= this.#commit) continue
      const config = this.#configs.at(entry)!
      if (config.removed.includes(id)) broken('I19', `${id} writes the open ${nameOf(config)}`)
    }
  }
}

/** I24: only a founder may vote, or a store that some leader has made a voter. */
export class LearnersDoNotVote implements Observer {
  readonly #configs: Configs

  constructor(configs: Configs) {
    this.#configs = configs
  }

  /** Nobody votes without this write (I20). */
  writing({ id }: Observed, { identity }: LogWrite): void {
    if (identity?.member === true && !this.#wasEverVoter(id, identity.store))
      broken('I24', `${id} takes the right to vote, and no config entry names its store`)
  }

  #wasEverVoter(id: NodeId, store: StoreId): boolean {
    const { all } = this.#configs
    return all[0]!.voters.includes(id) || all.some(({ stores }) => stores.get(id) === store)
  }
}

/** I24, I25: a leader has the votes of a majority of its config, and was not removed before its term. */
export class VotersElect implements Observer {
  readonly #configs: Configs
  /** By term and candidate. */
  readonly #votes = new Map<string, Set<NodeId>>()
  /** The last committed removal of each node, and a term in which it was committed already. */
  readonly #removals = new Map<NodeId, { config: Config; term: Term }>()
  readonly #memories: Memories

  constructor(configs: Configs, memories: Memories) {
    this.#configs = configs
    this.#memories = memories
  }

  sent({ id }: Observed, message: WireMessage): void {
    if (message.type !== 'VoteResp' || !message.granted) return
    const key = `${message.term} ${message.to}`
    this.#votes.set(key, (this.#votes.get(key) ?? new Set()).add(id))
  }

  applied({ id }: Observed, entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.type !== 'config') continue
      const config = this.#configs.at(entry)!
      for (const removed of config.removed) {
        if (config.index <= (this.#removals.get(removed)?.config.index ?? 0)) continue
        const term = Math.max(this.#memories.of(id).term, entry.term)
        this.#removals.set(removed, { config, term })
      }
    }
  }

  noted({ id }: Observed, { type, term, detail }: TraceEvent): void {
    if (type !== 'leader') return
    const index = detail.last as Index
    const lastTerm = this.#memories.of(id).termAt(index)
    const config = lastTerm === null ? null : this.#configs.at({ index, term: lastTerm })
    if (config === null) return
    const votes = this.#votes.get(`${term} ${id}`)
    const leads = `${id} leads term ${term} under ${nameOf(config)}`
    const removal = this.#removals.get(id)
    const isRemoved = removal && removal.term < term && removal.config.index >= config.index
    if (isRemoved || !config.voters.includes(id)) broken('I25', `${leads}, and was removed`)
    if (!isMajorityOf(config.voters, (voter) => voter === id || votes?.has(voter) === true))
      broken('I24', `${leads} with the votes of ${[id, ...(votes ?? [])]}`)
  }
}
