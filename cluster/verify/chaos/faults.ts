// The faults that chaos has caused so far: when each began and ended, and which nodes it hit. If a
// client gets an error from a node that had no fault, the node has made a mistake.
//
// Times are milliseconds since the start of the run.

import type { FaultType } from '../../local/engine.ts'

export interface Fault {
  /** Two faults with the same number happened at the same time. */
  readonly step: number
  readonly type: FaultType
  readonly nodes: readonly string[]
  /** True if one of the nodes was the leader when the fault began. */
  readonly hitLeader: boolean
  /** Text for people, such as "kill n1, the leader". */
  readonly text: string
  readonly fromMs: number
  /** When the nodes really had the fault. For example, a node needs some time to stop. */
  inForceMs: number | null
  /** When chaos has repaired the nodes. Null: not yet. */
  toMs: number | null
  /** When all nodes followed one leader again. Null: not yet. */
  wholeMs: number | null
  /** From the fault to the first acknowledged publish that was sent after it. Null: none yet. */
  firstAckMs: number | null
}

export class Faults {
  readonly all: Fault[] = []
  readonly #count: number

  constructor(ids: readonly string[]) {
    this.#count = ids.length
  }

  /**
   * Called when a node has acknowledged a publish. `sentMs`: when the client sent it. A publish
   * from before a fault may have been stored before the fault. So it does not show that the cluster
   * works again.
   */
  acknowledged(sentMs: number, nowMs: number): void {
    for (const fault of this.all) {
      const { type, fromMs, inForceMs, firstAckMs } = fault
      if (firstAckMs !== null || inForceMs === null || sentMs < inForceMs) continue
      // A node that is told to stop still answers for a while. This time does not count.
      fault.firstAckMs = nowMs - (type === 'restart' ? inForceMs : fromMs)
    }
  }

  /**
   * True if this node had no fault since then, and neither had most of the other nodes. Such a node
   * may answer slowly, but never with an error.
   */
  survivedSince(id: string, sinceMs: number): boolean {
    const recent = this.all.filter(({ wholeMs }) => wholeMs === null || wholeMs >= sinceMs)
    const hit = new Set(recent.flatMap(({ nodes }) => nodes))
    return !hit.has(id) && 2 * hit.size < this.#count
  }
}
