// Knows whether this node has caught up with a leader since its start, or since its last rebuild.
//
// A follower's commit index never passes the end of its own log, so it does not show how far behind
// the follower is. A ReadIndex does, and proves that a majority follows that leader.

import type { Replica } from '../../raft/replica.ts'

type Source = Pick<Replica<unknown>, 'readIndex' | 'whenApplied' | 'glance' | 'rebuilding'>

const NEVER = new AbortController().signal

export class CatchUp {
  readonly #replica: Source
  readonly #lagEntriesMax: number
  #state: 'due' | 'running' | 'done' = 'due'

  constructor(replica: Source, lagEntriesMax: number) {
    this.#replica = replica
    this.#lagEntriesMax = lagEntriesMax
  }

  /** The first call begins to find out. A node's own reports call it twice a second. */
  check(): boolean {
    if (this.#state === 'running') return false
    if (this.#replica.rebuilding) this.#state = 'due'
    else if (this.#state === 'due') this.#run().catch(() => {}) // fails only when the replica stops
    return this.#state === 'done'
  }

  async #run(): Promise<void> {
    this.#state = 'running'
    const index = await this.#replica.readIndex(NEVER)
    const lag = index - this.#replica.glance().applied
    await this.#replica.whenApplied(index, NEVER)
    // After a long way, the leader has moved on.
    this.#state = lag > this.#lagEntriesMax ? 'due' : 'done'
  }
}
