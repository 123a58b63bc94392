// Replicated time: it moves only by clock entries of the term that they stand in, and one clock
// entry at a time.

import { type ClockEntry, openEntry } from '../../../node/machine/formats/entry.ts'
import type { Entry, Index } from '../../../raft/core/types.ts'
import type { LogWrite } from '../../../raft/ports.ts'
import type { SimNode } from '../world/sim-node.ts'
import type { World } from '../world/world.ts'
import { broken } from './broken.ts'
import type { Observed, Observer } from './observer.ts'

/** As node/machine/records has it. */
const ELAPSED_MS_MAX = 500

export class TimeMovesByEntries implements Observer {
  readonly #world: World
  readonly #nodes: readonly SimNode[]
  /** How much time has passed after each entry: told by whoever applies it first. */
  readonly #runAfter: number[] = [0]
  /** The last clock entry that a leader of this term has made. */
  #last = { term: 0, index: 0 }

  constructor(world: World, nodes: readonly SimNode[]) {
    this.#world = world
    this.#nodes = nodes
  }

  /** A leader writes its own clock entry. The one before must have been applied there. */
  writing(node: Observed, { entries }: LogWrite): void {
    const status = node.status()
    if (status?.role !== 'leader') return
    for (const entry of entries) {
      if (entry.term !== status.term || timeIn(entry) === null) continue
      const isOnItsWay = this.#last.term === entry.term && this.#last.index > this.#appliedAt(node)
      if (isOnItsWay && this.#last.index < entry.index)
        broken(
          'time',
          `clock entries ${this.#last.index} and ${entry.index} are on their way at once`,
        )
      this.#last = { term: entry.term, index: entry.index }
    }
  }

  applied(node: Observed, entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (this.#runAfter.length !== entry.index) continue
      const elapsedMs = Math.min(timeIn(entry)?.elapsedMs ?? 0, ELAPSED_MS_MAX)
      this.#runAfter.push(this.#runAfter.at(-1)! + elapsedMs)
    }
    const { running } = this.#nodes.find(({ id }) => id === node.id)!
    if (running === null) return
    const { run } = running.machine.records.store.now
    const due = this.#runAfter[running.machine.appliedIndex]
    if (run !== due)
      broken('time', `${node.id} counts ${run} ms, and the clock entries make ${due}`)
    if (run > this.#world.nowMs) broken('time', `${node.id} counts more time than has passed`)
  }

  #appliedAt(node: Observed): Index {
    return node.stats()?.appliedIndex ?? 0
  }
}

/** Null: none, or one that counts for nothing. */
function timeIn({ type, term, data }: Entry): ClockEntry | null {
  if (type !== 'normal') return null
  const content = openEntry(data)
  return content.type === 'clock' && content.term === term ? content : null
}
