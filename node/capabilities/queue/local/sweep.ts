// Drops the messages whose events are forgotten, with their reasons, so that they are in no record
// and no count. `decide` cannot read events; so a node reads them here, and proposes what to drop.

import { SekaliError } from '../../../../client/errors.ts'
import type { Node } from '../../../front/api.ts'
import type { RenderEvent } from '../../events/index.ts'
import type { Group } from '../replicated/group.ts'
import { CHANGED_PER_ENTRY_MAX } from '../replicated/limits.ts'
import type { Backlog } from './backlog.ts'
import type { QueueService } from './queue-service.ts'

const PAUSE_MS = 1_000
/** With millions of dead messages, a round is long. It then gets this share of the time. */
const SHARE_OF_TIME = 0.05
/** A request waits for the sweep of a group only if that has no more messages than this. */
const SWEPT_AT_ONCE_MAX = 10_000

const KEPT = Uint8Array.of(1)
const kept: RenderEvent = () => KEPT

interface Swept {
  /** Of the cuts. */
  readonly version: number
  /** No message up to this position was forgotten at that version. */
  readonly upTo: number
  /** Except those with a later turn: a deferred or replayed message can come below the frontier. */
  readonly turn: number
}

export class Sweep {
  readonly #node: Pick<Node, 'backend' | 'monotonicMs'>
  readonly #service: QueueService
  readonly #backlog: Backlog
  readonly #swept = new WeakMap<Group, Swept>()
  #nextMs = 0

  constructor(
    node: Pick<Node, 'backend' | 'monotonicMs'>,
    service: QueueService,
    backlog: Backlog,
  ) {
    this.#node = node
    this.#service = service
    this.#backlog = backlog
  }

  /** Call this often. Only the leader sweeps in the background. */
  async tick(): Promise<void> {
    const { backend, monotonicMs } = this.#node
    const startMs = monotonicMs()
    if (startMs < this.#nextMs) return
    this.#nextMs = Number.POSITIVE_INFINITY
    try {
      if (backend.standing().role !== 'leader') return
      for (const group of [...this.#service.machine.groups]) await this.#sweep(group)
    } finally {
      const endMs = monotonicMs()
      this.#nextMs = endMs + Math.max(PAUSE_MS, (endMs - startMs) / SHARE_OF_TIME)
    }
  }

  /** Before the figures of a group are shown. */
  async catchUp(group: Group): Promise<void> {
    const { messages, parked, deadLetters } = group
    if (messages.size + parked.count + deadLetters.count <= SWEPT_AT_ONCE_MAX)
      await this.#sweep(group)
  }

  async #sweep(group: Group): Promise<void> {
    if (!this.#service.machine.countsLosses) return
    try {
      if (group.record.base === undefined) await this.#beginToCount(group)
      await this.#dropForgotten(group)
    } catch (error) {
      // Without a leader, for example, the next round does it.
      if (!(error instanceof SekaliError)) throw error
    }
  }

  /** A group of an older log format. Nobody knows what it has lost so far. */
  async #beginToCount(group: Group): Promise<void> {
    const { record } = group
    const { passed } = await this.#backlog.count(record, group.marks.plainAfter(record.frontier))
    await this.#service.setBase(group, passed - (record.stocked ?? 0))
  }

  async #dropForgotten(group: Group): Promise<void> {
    const { events } = this.#node.backend
    if (!events.hasForgotten) return
    const { version } = events.cuts
    const before = this.#swept.get(group)
    const swept = before?.version === version ? before : { upTo: 0, turn: 0 }
    let upTo = group.frontier
    const turn = group.lastTurn
    if (swept.upTo >= upTo && swept.turn >= turn) return
    for (const positions of messagesAfter(swept, group)) {
      const found = await events.at(positions, kept)
      const forgotten = positions.filter((_, place) => found[place]!.length === 0)
      const isHeld = (position: number) => group.messages.get(position)?.state === 'held'
      const free = forgotten.filter((position) => !isHeld(position))
      if (free.length > 0) await this.#service.drop(group, free)
      // A worker may finish what it has. If it gives the message back, a later round drops it.
      const left = forgotten.find((position) => group.has(position))
      if (left !== undefined) upTo = Math.min(upTo, left - 1, group.frontier - 1)
    }
    this.#swept.set(group, { version, upTo, turn })
  }
}

/** In ascending parts, and in the order of the states, because a message can move on meanwhile. */
function* messagesAfter(
  { upTo: after, turn }: Omit<Swept, 'version'>,
  group: Group,
): Generator<number[]> {
  for (const [positions, , , turns] of group.parked.parts.snapshot()) {
    const parked = positions.filter((at, place) => at > after || (turns?.[place] ?? 0) > turn)
    if (parked.length > 0) yield parked.sort((one, other) => one - other)
  }
  const live = [...group.messages.values()]
    .filter(({ position, tag }) => position > after || (tag?.turn?.[1] ?? 0) > turn)
    .map(({ position }) => position)
  live.sort((one, other) => one - other)
  while (live.length > 0) yield live.splice(0, CHANGED_PER_ENTRY_MAX)
  for (let last = after; ;) {
    const dead: number[] = []
    for (const { position } of group.deadLetters.after(last)) {
      if (dead.push(position) === CHANGED_PER_ENTRY_MAX) break
    }
    if (dead.length === 0) return
    yield dead
    last = dead.at(-1)!
  }
}
