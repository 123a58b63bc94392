// Ends the requests to a leader that hangs, as soon as the other nodes have elected a new one.
//
// A process that hangs keeps its connections, so only the time limit of the try would end them. That
// limit must be long enough for slow disks. An election takes less than a third of it.

import { HEADERS } from '../../contract/api/headers.ts'
import type { Ports } from './ports.ts'
import type { KnownNode, Roster } from './roster.ts'
import { Span } from './span.ts'
import type { Wire } from './wire.ts'

/** The nodes elect nobody before their leader has been silent for so long. */
const SILENT_MS = 500
/** The pause between two questions, as a share of the time waited. So slow nodes get few. */
const PAUSE_SHARE = 0.1

interface Waiting {
  readonly node: KnownNode
  readonly giveUp: (reason: Error) => void
}

export class LeaderWatch {
  readonly #roster: Roster
  readonly #ports: Ports
  readonly #wire: Wire
  /** The requests that have waited for at least SILENT_MS. */
  readonly #late = new Set<Waiting>()
  /** The time of the questions. Null while no request is late. */
  #asking: Span | null = null

  constructor(roster: Roster, ports: Ports, wire: Wire) {
    this.#wire = wire
    this.#roster = roster
    this.#ports = ports
  }

  /** Calls `giveUp` if `node` is replaced while `request` waits for it. */
  async during<Result>(request: Promise<Result>, waiting: Waiting): Promise<Result> {
    const cancel = this.#ports.after(SILENT_MS, () => {
      this.#late.add(waiting)
      if (this.#asking !== null) return
      this.#asking = new Span(this.#ports)
      // It ends with the reason of abort(), below.
      this.#askUntilAborted(this.#asking).catch(() => {})
    })
    try {
      return await request
    } finally {
      cancel()
      if (this.#late.delete(waiting) && this.#late.size === 0) {
        this.#asking?.abort(new Error('no request waits any more'))
        this.#asking = null
      }
    }
  }

  async #askUntilAborted(span: Span): Promise<never> {
    const silentSinceMs = this.#ports.monotonicMs() - SILENT_MS
    for (let turn = 0; ; turn += 1) {
      // They take turns, because one of them may hang, too.
      const others = this.#roster.followers
      if (others.length > 0) await this.#askWhoLeads(others[turn % others.length]!, span)
      for (const { node, giveUp } of this.#late) {
        if (this.#roster.isReplaced(node)) giveUp(new Error('another node leads now'))
      }
      await span.sleep((this.#ports.monotonicMs() - silentSinceMs) * PAUSE_SHARE)
    }
  }

  async #askWhoLeads(node: KnownNode, span: Span): Promise<void> {
    const answer = await this.#wire.askCluster(node, SILENT_MS, span)
    const leader = answer?.header(HEADERS.leader)
    // A node that knows no leader says nothing about the old one.
    if (leader) this.#roster.leads(leader, Number(answer!.header(HEADERS.term)))
  }
}
