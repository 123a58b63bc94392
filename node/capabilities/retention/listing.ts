// Describes rules for clients: their limits, what they have forgotten or would forget, and which of them
// override each other.

import type { ShownRule } from '../../../client/contract/api/retention.ts'
import { nextTurn } from '../../front/admission/turns.ts'
import type { Node } from '../../front/api.ts'
import { OneAtATime } from '../../util/one-at-a-time.ts'
import type { Terms } from './ops.ts'
import { previewOf } from './preview.ts'
import type { RetentionMachine, Rule } from './retention-machine.ts'
import { overrides, type ScopedRule, scopeOf, termsOf } from './rules.ts'

/** Each rule is compared with all others, so 1,000 of them take several turns. */
export const RULES_PER_TURN = 20

export class Listing {
  readonly #node: Node
  readonly #machine: RetentionMachine
  /** The patterns of 1,000 rules with all their exceptions take tens of megabytes. */
  readonly #lists = new OneAtATime()
  /** A search holds several copies of a group of events, which can have megabytes. */
  readonly #searches = new OneAtATime()

  constructor(node: Node, machine: RetentionMachine) {
    this.#node = node
    this.#machine = machine
  }

  /** `beside`: all rules that are, or would be, in force with them. */
  shown(rules: readonly Terms[], beside: readonly Terms[] = rules): Promise<ShownRule[]> {
    return this.#lists.run(() => this.#shown(rules, beside))
  }

  async #shown(rules: readonly Terms[], beside: readonly Terms[]): Promise<ShownRule[]> {
    const all: ReturnType<typeof scoped>[] = []
    for (const rule of beside) {
      if (all.push(scoped(rule)) % RULES_PER_TURN === 0) await nextTurn()
    }
    const shown: ShownRule[] = []
    for (const [place, rule] of (rules === beside ? all : rules.map(scoped)).entries()) {
      if (place % RULES_PER_TURN === RULES_PER_TURN - 1) await nextTurn()
      const { topic, scope, maxAgeSec, maxBytes, maxIdAgeSec, except } = rule
      shown.push({
        ...{ topic, max_age_sec: maxAgeSec, max_bytes: maxBytes, max_id_age_sec: maxIdAgeSec },
        except: except?.length ? [...except] : undefined,
        also_unfinished: rule.alsoUnfinished || undefined,
        forgotten_to: await this.#node.backend.events.forgottenTo(scope),
        ids_forgotten_to: maxIdAgeSec && this.#machine.cuts.ids.upToFor(scope),
        overrides: topicsOf(all.filter((other) => overrides(rule, other))),
        overridden_by: topicsOf(all.filter((other) => overrides(other, rule))),
        paused: rule.paused,
        due_to: rule.waiting?.to,
        waits_for: this.#machine.named(rule.waiting),
      })
    }
    return shown
  }

  async withSizes(rules: readonly Terms[]): Promise<ShownRule[]> {
    const { events } = this.#node.backend
    const survey = events.survey()
    const shown = await this.shown(rules)
    for (const [place, rule] of shown.entries()) {
      const scope = scopeOf(rules[place]!)
      rule.kept_bytes = await survey.keptBytes(scope, rule.forgotten_to)
      if (rule.waits_for !== undefined) {
        const notDue = await survey.keptBytes(scope, rule.due_to!)
        rule.spared_bytes = Math.max(0, rule.kept_bytes - notDue)
      }
      rule.purged_to = events.purgedTo(scope.text)
    }
    return shown
  }

  /** Each rule by itself, on the events that are kept now. */
  async previews(rules: readonly Terms[], beside: readonly Terms[] = rules): Promise<ShownRule[]> {
    const { monotonicMs, publishDeadlineMs } = this.#node
    const shown = await this.shown(rules, beside)
    const untilMs = monotonicMs() + publishDeadlineMs / 2
    for (const [place, rule] of shown.entries()) {
      // Each search reads at least one step, and 1,000 of them would read gigabytes.
      if (place > 0 && monotonicMs() > untilMs) {
        rule.would_forget = { to: rule.forgotten_to, events: 0, bytes: 0, more: true }
        continue
      }
      const own = scoped(termsOf(rules[place]!))
      const preview = () => previewOf(this.#node, this.#machine, own, untilMs)
      Object.assign(rule, await this.#searches.run(preview))
    }
    return shown
  }
}

function scoped(rule: Terms): ScopedRule & Pick<Rule, 'paused' | 'waiting'> {
  return { ...rule, scope: scopeOf(rule) }
}

function topicsOf(rules: readonly Terms[]): string[] | undefined {
  return rules.length === 0 ? undefined : rules.map(({ topic }) => topic)
}
