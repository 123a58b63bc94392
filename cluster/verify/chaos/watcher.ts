// Asks every node for its state several times a second. The screen and the timeline of the report
// show these states. They also tell chaos when all nodes have recovered from a fault.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Stats } from '../../../client/contract/api/state.ts'
import type { NodeClient } from '../../commands/common/node-client.ts'
import type { Engine, HarmedCondition } from '../../local/engine.ts'
import { agreedLeader, leaderOfAll } from '../../local/leaders.ts'

/** The role of a node, or the reason why it had none. */
export type Phase = Stats['role'] | 'no answer' | HarmedCondition

/** Some time in which a node had the same role in the same term. */
export interface PhaseSpan {
  readonly phase: Phase
  readonly term: number
  readonly fromMs: number
  toMs: number
}

const LOOK_EVERY_MS = 150

export class Watcher {
  readonly #engine: Engine
  readonly #now: () => number
  /** Null if the node did not answer. */
  readonly #stats = new Map<string, Stats | null>()
  /** When each node was asked for its last answer. */
  readonly #askedMs = new Map<string, number>()
  readonly #loops: Promise<void>[] = []
  readonly timelines: { readonly node: string; readonly spans: PhaseSpan[] }[] = []
  #stopped = false

  /** Asks each node in a loop of its own. So a node that hangs does not delay the others. */
  constructor(engine: Engine, nodes: ReadonlyMap<string, NodeClient>, now: () => number) {
    this.#engine = engine
    this.#now = now
    for (const [id, node] of nodes) this.watch(id, node)
  }

  /** Until the engine no longer has this node. */
  watch(id: string, node: NodeClient): void {
    const spans: PhaseSpan[] = []
    this.timelines.push({ node: id, spans })
    this.#loops.push(this.#watch(id, node, spans))
  }

  async stop(): Promise<void> {
    this.#stopped = true
    await Promise.all(this.#loops)
  }

  /** The last answer of a node. Null if it did not answer, or if chaos has ended or paused it. */
  stats(id: string): Stats | null {
    return this.#engine.condition(id) === null ? (this.#stats.get(id) ?? null) : null
  }

  phase(id: string): Phase {
    return this.#engine.condition(id) ?? this.stats(id)?.role ?? 'no answer'
  }

  /** True as soon as every node has answered again and follows one leader. False if too late. */
  whole(timeoutMs: number): Promise<boolean> {
    const sinceMs = this.#now()
    return this.#until(timeoutMs, () => {
      const allAsked = this.#engine.ids.every((id) => (this.#askedMs.get(id) ?? 0) >= sinceMs)
      return allAsked && leaderOfAll(this.#stats) !== null
    })
  }

  /** The leader according to a majority of the nodes. Null if there is none until the deadline. */
  async anyLeader(timeoutMs: number): Promise<string | null> {
    const leader = () => agreedLeader(this.#stats, this.#engine.ids.length)
    await this.#until(timeoutMs, () => leader() !== null)
    return leader()
  }

  async #until(timeoutMs: number, holds: () => boolean): Promise<boolean> {
    const endMs = this.#now() + timeoutMs
    while (!holds() && this.#now() < endMs) await sleep(LOOK_EVERY_MS / 3)
    return holds()
  }

  async #watch(id: string, node: NodeClient, spans: PhaseSpan[]): Promise<void> {
    while (!this.#stopped && this.#engine.urls.has(id)) {
      const askedMs = this.#now()
      this.#stats.set(id, await node.stats().catch(() => null))
      this.#askedMs.set(id, askedMs)
      this.#note(this.phase(id), this.stats(id)?.term, spans)
      await sleep(Math.max(0, askedMs + LOOK_EVERY_MS - this.#now()))
    }
    if (!this.#engine.urls.has(id)) this.#stats.delete(id)
  }

  #note(phase: Phase, knownTerm: number | undefined, spans: PhaseSpan[]): void {
    const last = spans.at(-1)
    const term = knownTerm ?? last?.term ?? 0
    const nowMs = this.#now()
    if (last !== undefined) last.toMs = nowMs
    if (last?.phase === phase && last.term === term) return
    spans.push({ phase, term, fromMs: nowMs, toMs: nowMs })
  }
}
