// The marks (marks.ts) of runs in which members change.

import type { Entry, Glance, NodeId, TraceEvent, WireMessage } from '../../../raft/core/types.ts'
import { type Config, type Configs, changesVoters } from './configs.ts'
import type { Mark } from './marks.ts'
import type { Observed, Observer } from './observer.ts'

export class MemberMarks implements Observer {
  readonly #configs: Configs
  readonly #hit: (mark: Mark) => void
  /** The config at the end of each node's log, after its last turn. */
  readonly #last = new Map<NodeId, Config>()
  #committedIndex = 0

  constructor(configs: Configs, hit: (mark: Mark) => void) {
    this.#configs = configs
    this.#hit = hit
  }

  applied(_: Observed, entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.type !== 'config' || entry.index <= this.#committedIndex) continue
      this.#committedIndex = entry.index
      const { voters, added, removed } = this.#configs.at(entry)!
      const founders = this.#configs.all[0]!.voters
      if (added.length > 0) this.#hit('a learner is promoted')
      if (added.length > 0 && voters.length === 2) this.#hit('one voter becomes two')
      if (removed.length === 0) continue
      this.#hit('a voter is removed')
      if (voters.length === 1) this.#hit('two voters become one')
      if (founders.includes(removed[0]!) && !voters.some((id) => founders.includes(id)))
        this.#hit('the last founder is removed')
    }
  }

  turned({ id }: Observed, { last }: Glance): void {
    const config = this.#configs.at(last)
    const before = this.#last.get(id)
    if (config === null || config === before) return
    this.#last.set(id, config)
    if (before === undefined || last.index === 0) return
    let changes = 0
    let step: Config | null = config
    for (; step !== null && step !== before; step = step.previous) changes += +changesVoters(step)
    if (step === null && changesVoters(before)) this.#hit('a change of voters is truncated')
    if (step !== null && changes > 1 && before.voters.includes(id))
      this.#hit('a voter learns of several changes at once')
  }

  noted(node: Observed, { type }: TraceEvent): void {
    if (type === 'invited') this.#hit('a stranger is invited')
    if (type === 'leader' && this.#isChanging(node)) this.#hit('a leader inherits an open change')
    if (type === 'preCandidate' && !this.#configs.isVoter(node.id))
      this.#hit('a removed node stands for election')
    if (type !== 'snapshot in force') return
    const before = this.#last.get(node.id)?.voters
    if (String(before) !== String(node.status()?.voters))
      this.#hit('a snapshot brings other voters')
  }

  sent({ id }: Observed, message: WireMessage): void {
    if (message.type !== 'VoteResp' || !message.granted) return
    const voters = this.#last.get(id)?.voters
    if (voters?.includes(id) === false) this.#hit('a node votes before it has its promotion')
    if (voters?.includes(message.to) === false) this.#hit('a vote goes to an unknown node')
  }

  died(node: Observed): void {
    if (node.status()?.role === 'leader' && this.#isChanging(node))
      this.#hit('a leader dies with a change open')
  }

  forgot({ id }: Observed): void {
    if (this.#configs.all[0]!.voters.includes(id)) return
    this.#hit(
      this.#configs.isVoter(id) ? 'a promoted voter forgets' : 'a node without a vote forgets',
    )
  }

  #isChanging({ id }: Observed): boolean {
    const config = this.#last.get(id)
    return config !== undefined && changesVoters(config) && config.index > this.#committedIndex
  }
}
