// The audit line: who has deleted something, or changed a rule or the members. The node that took the
// request writes it. A request that certainly had no effect leaves none.
//
// Routes name their facts one by one. A payload, the value of a filter or an event's id is never among
// them, because the log would keep what an erasure is meant to remove.

import { SekaliError } from '../../../client/errors.ts'
import type { AuditFacts, Log } from '../../util/log.ts'
import type { Caller } from './caller.ts'

/** Of the JSON of one list. With a few of them, a line stays below the 16 KiB at which Docker splits it. */
export const AUDIT_LIST_BYTES_MAX = 4_096

const MESSAGES = {
  erase: 'a client has asked to erase events',
  change_rule: 'a client has asked to change a rule of retention',
  set_rules: 'a client has asked to replace the rules of retention',
  discard: 'a client has asked to discard messages',
  remove_group: 'a client has asked to remove a group',
  found_cluster: 'a client has asked to found the cluster',
  add_member: 'a client has asked to add a member',
  remove_member: 'a client has asked to remove a member',
} as const

export class Audit {
  readonly #log: Pick<Log, 'audit'>
  readonly #client: string
  readonly #action: keyof typeof MESSAGES
  readonly #asked: AuditFacts

  constructor(
    { log }: { readonly log: Pick<Log, 'audit'> },
    caller: Caller,
    action: keyof typeof MESSAGES,
    asked: AuditFacts,
  ) {
    this.#log = log
    this.#client = caller.name
    this.#action = action
    this.#asked = asked
  }

  /** If `work` fails after a part of it has taken effect, it must throw `outcome_unknown`. */
  async run<Result>(
    work: () => Promise<Result>,
    factsOf?: (result: Result) => AuditFacts,
  ): Promise<Result> {
    const result = await work().catch((error: unknown) => {
      this.failed(error)
      throw error
    })
    this.done(factsOf?.(result))
    return result
  }

  done(facts: AuditFacts = {}): void {
    this.#write('done', { ...this.#asked, ...facts })
  }

  failed(error: unknown): void {
    const isRefusal = error instanceof SekaliError && error.code !== 'outcome_unknown'
    if (!isRefusal) this.#write('unknown', this.#asked)
  }

  #write(outcome: 'done' | 'unknown', facts: AuditFacts): void {
    const head = { audit: this.#action, client: this.#client, outcome }
    this.#log.audit(MESSAGES[this.#action], { ...head, ...withShortLists(facts) })
  }
}

/** A list `topics` that is cut gets the number of its missing items beside it, as `topics_left_out`. */
function withShortLists(facts: AuditFacts): AuditFacts {
  const short = { ...facts }
  for (const [name, list] of Object.entries(facts)) {
    if (!Array.isArray(list)) continue
    let bytes = 0
    const end = list.findIndex((item) => {
      bytes += Buffer.byteLength(JSON.stringify(item)) + 1
      return bytes > AUDIT_LIST_BYTES_MAX
    })
    if (end === -1) continue
    short[name] = list.slice(0, end)
    short[`${name}_left_out`] = list.length - end
  }
  return short
}
