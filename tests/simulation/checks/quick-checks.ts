// Watches each publish that a node answers without the log. The ledger judges positions and contents, but
// sees neither expired ids nor the state of the node.

import { ID_NOTICE_MS } from '../../../node/capabilities/retention/index.ts'
import type { Group } from '../../../node/group/group.ts'
import { type EncodedEvents, EventCursor } from '../../../node/machine/formats/command.ts'
import type { EntryOutcome } from '../../../node/machine/formats/results.ts'
import { DuplicateCounts } from '../../../node/machine/records/duplicate-counts.ts'
import type { Entry, Index } from '../../../raft/core/types.ts'
import type { SimNode } from '../world/sim-node.ts'
import type { World } from '../world/world.ts'
import { broken } from './broken.ts'
import type { Observed, Observer } from './observer.ts'

const RULE = 'quick duplicates'

export class QuickChecks implements Observer {
  readonly #world: World
  readonly #nodes: readonly SimNode[]
  readonly #onAnswer: () => void
  readonly #firstAppliedMs = new Map<Index, number>()
  /** What the log had of the node at its first answer in this life, and all its answers since. */
  readonly #owed = new WeakMap<Group, number>()
  readonly #answeredEver = new Map<string, number>()

  constructor(world: World, nodes: readonly SimNode[], onAnswer: () => void) {
    this.#world = world
    this.#nodes = nodes
    this.#onAnswer = onAnswer
  }

  applied(_: Observed, entries: readonly Entry[]): void {
    for (const { index } of entries)
      if (!this.#firstAppliedMs.has(index)) this.#firstAppliedMs.set(index, this.#world.nowMs)
  }

  watch(node: SimNode, group: Group): void {
    const { backend } = group
    const quick = backend.quickDuplicates!
    const [publish, answer] = [backend.publish.bind(backend), quick.answer.bind(quick)]
    let isConditional = false
    backend.publish = (batch, deadlineMs, ops = []) => {
      isConditional = ops.length > 0
      return publish(batch, deadlineMs, ops)
    }
    quick.answer = (batch, deadlineMs) => {
      const hasOps = isConditional
      const check = (outcome: EntryOutcome | null): EntryOutcome | null => {
        if (outcome === null) return null
        if (hasOps) broken(RULE, `${node.id} answers a conditional write without the log`)
        this.#check(node, group, batch, outcome)
        return outcome
      }
      const outcome = answer(batch, deadlineMs)
      return outcome instanceof Promise ? outcome.then(check) : check(outcome)
    }
  }

  /** For nodes that have converged. Only the end of a process may have lost counts. */
  ended(nodes: readonly SimNode[]): void {
    for (const { id, running } of nodes) {
      const counted = running!.backend.machine(DuplicateCounts).of(id)
      const [min = 0, max = 0] = [this.#owed.get(running!), this.#answeredEver.get(id)]
      if (counted < min || counted > max)
        broken(RULE, `the log counts ${counted} duplicates of ${id}, outside ${min} to ${max}`)
    }
  }

  #check(node: SimNode, group: Group, batch: EncodedEvents, { positions }: EntryOutcome): void {
    const { id } = node
    this.#onAnswer()
    const owed = this.#owed.get(group) ?? group.backend.machine(DuplicateCounts).of(id)
    this.#owed.set(group, owed + batch.count)
    this.#answeredEver.set(id, (this.#answeredEver.get(id) ?? 0) + batch.count)
    const [reason] = group.backend.unready()
    if (reason !== undefined) broken(RULE, `${id} answers although it is not ready: ${reason}`)
    const missedMs = this.#firstAppliedMs.get(group.machine.appliedIndex + 1)
    if (missedMs !== undefined && this.#world.nowMs - missedMs >= ID_NOTICE_MS)
      broken(RULE, `${id} answers although it lacks an entry that was applied at ${missedMs}`)
    if (node.isUnreliable) return
    for (const event = new EventCursor(batch.bytes, 0, batch.count); event.next();) {
      const topic = event.text(event.topicAt, event.eventIdAt)
      const position = positions[event.seen - 1]!
      const hasExpired = ({ running }: SimNode): boolean =>
        position <= (running?.machine.cuts.ids.upTo(topic) ?? 0)
      if (!event.isCloudEvent && this.#nodes.some(hasExpired))
        broken(RULE, `${id} answers with the expired id at position ${position}`)
    }
  }
}
