// Lets a rule make room on a disk that is too full to get log entries (raft/README.md, rule 8).
//
// The leader lends such a node its committed watermarks, beside the log, in its reports. The node hides
// and purges the content up to them. That changes no result of apply, so it cannot make replicas differ.
// Erasures of single events are not lent, and a report may lack room for all watermarks. So the node
// shows events only while the leader's last report proves that it hides all that the leader hides.

import { z } from 'zod'
import type { Node } from '../../front/api.ts'
import { erasureIn } from '../../machine/erasures/erasure.ts'
import type { Annex } from '../../peers/annex.ts'
import type { Terms } from './ops.ts'
import type { RetentionMachine } from './retention-machine.ts'
import { scopeOf, termsOf } from './rules.ts'

/** What does not fit comes with the next reports. */
const LOAN_BYTES_MAX = 2_048
/** The message without its items. */
const LOAN_HEAD_BYTES = 190
const NEWEST_ERASURES = 20
const WANTED_FOR_MS = 2_000
/** Under a moving rule, a disk that is too small would otherwise fetch the same part without a pause. */
const DISCARD_EVERY_MS = 60_000

const limit = z.number().optional()
const itemSchema = z.object({
  ...{ topic: z.string(), except: z.array(z.string()).optional(), to: z.int() },
  ...{ maxAgeSec: limit, maxBytes: limit, maxIdAgeSec: limit },
})
const messageSchema = z.object({
  wants: z.boolean(),
  /** The leader has purged what was forgotten up to this log index. */
  purged: z.int().optional(),
  loan: z
    .object({ index: z.int(), erasures: z.int(), neededIndex: z.int(), items: z.array(itemSchema) })
    .optional(),
})

type Item = Terms & { readonly to: number }

export class Loan implements Annex {
  readonly #node: Pick<Node, 'backend' | 'monotonicMs'>
  readonly #machine: RetentionMachine
  #wantedUntilMs = 0
  #erased: readonly Item[] = []
  #next = 0
  #borrowed = { index: 0, rules: new Map<string, Item>() }
  #needed = { index: 0, erasures: 0 }
  #discarded = { purged: 0, atMs: Number.NEGATIVE_INFINITY }
  /** Nothing was forgotten after this log entry. */
  #lastForgetting = { index: 0, version: -1 }

  constructor(node: Pick<Node, 'backend' | 'monotonicMs'>, machine: RetentionMachine) {
    this.#node = node
    this.#machine = machine
    node.backend.onMoved(() => this.#moved())
  }

  #moved(): void {
    const { backend } = this.#node
    const { cuts, erasures } = backend.events
    const { appliedIndex: index } = backend.standing()
    if (cuts.version !== this.#lastForgetting.version) {
      this.#lastForgetting = { index, version: cuts.version }
    }
    cuts.isIncomplete = index < this.#needed.index || erasures < this.#needed.erasures
  }

  /** The rules that this node knows only from the leader's reports. */
  get rules(): readonly Terms[] {
    const isAhead = this.#borrowed.index > this.#node.backend.standing().appliedIndex
    return isAhead ? [...this.#borrowed.rules.values()] : []
  }

  own(roomBytes: number): unknown {
    const { backend, monotonicMs } = this.#node
    const { role, appliedIndex: index } = backend.standing()
    const wants = backend.process().diskLow
    if (role !== 'leader' || monotonicMs() >= this.#wantedUntilMs) return { wants }
    // An incomplete store would tell the borrower that nothing is forgotten.
    if (backend.unready().includes('rebuilding')) return { wants }
    this.#moved()
    const all = this.#items()
    const bytesMax = Math.min(LOAN_BYTES_MAX, roomBytes - LOAN_HEAD_BYTES)
    const items = this.#nextOf(
      all.filter((item) => bytesOf(item) <= bytesMax),
      bytesMax,
    )
    const isAllLent = items.length === all.length && this.#machine.cuts.singles === 0
    const neededIndex = isAllLent ? 0 : this.#lastForgetting.index
    const { erasures, purgedIndex: purged } = backend.events
    return { wants, purged, loan: { index, erasures, neededIndex, items } }
  }

  heard(peer: string, message: unknown): void {
    const { backend, monotonicMs } = this.#node
    const { wants, loan, purged = 0 } = messageSchema.safeParse(message).data ?? {}
    const { role, leader, appliedIndex, lastPosition } = backend.standing()
    if (wants && role === 'leader') {
      this.#wantedUntilMs = monotonicMs() + WANTED_FOR_MS
      this.#readErasures().catch(() => {}) // The next report asks again.
    }
    if (loan === undefined || peer !== leader?.node_id || loan.index <= appliedIndex) return
    if (!backend.process().diskLow) return
    this.#discardOutdatedDownload(purged)
    if (backend.unready().includes('rebuilding')) return
    if (this.rules.length === 0) this.#borrowed.rules.clear()
    this.#borrowed.index = loan.index
    this.#needed = { index: loan.neededIndex, erasures: loan.erasures }
    for (const item of loan.items) {
      backend.events.cuts.borrow(scopeOf(item).text, Math.min(item.to, lastPosition))
      if (item.maxAgeSec ?? item.maxBytes) this.#borrowed.rules.set(item.topic, item)
    }
    this.#moved()
  }

  /** No purge reaches an unfinished snapshot. But once the leader has purged, a new one is smaller. */
  #discardOutdatedDownload(purged: number): void {
    const atMs = this.#node.monotonicMs()
    if (purged <= this.#discarded.purged || atMs < this.#discarded.atMs + DISCARD_EVERY_MS) return
    this.#discarded = { purged, atMs }
    this.#node.backend.discardDownload()
  }

  async #readErasures(): Promise<void> {
    const { events } = this.#node.backend
    const after = Math.max(0, events.erasures - NEWEST_ERASURES)
    const lines = await events.erasureLines(after, events.erasures, Number.POSITIVE_INFINITY)
    const newest = lines.map((line) => erasureIn(line).erasure).filter((one) => 'topic' in one)
    this.#erased = newest.map(({ topic, to }) => ({ topic, to }))
  }

  #items(): Item[] {
    const rules = this.#machine.rules.map((rule) => ({ ...termsOf(rule), to: rule.cut }))
    // A rule that was removed, or has other exceptions now, has left a watermark of its own.
    const standing = new Set(this.#machine.rules.map(({ scope }) => scope.text))
    const left = [...this.#machine.cuts.all()].filter(([scope]) => !standing.has(scope))
    return [...rules, ...left.map(([topic, to]) => ({ topic, to })), ...this.#erased]
  }

  #nextOf(all: readonly Item[], bytesMax: number): Item[] {
    const items: Item[] = []
    for (let bytes = 0; items.length < all.length; this.#next += 1) {
      const item = all[this.#next % all.length]!
      bytes += bytesOf(item)
      if (bytes > bytesMax) break
      items.push(item)
    }
    return items
  }
}

/** With its comma. */
const bytesOf = (item: Item): number => Buffer.byteLength(JSON.stringify(item)) + 1
