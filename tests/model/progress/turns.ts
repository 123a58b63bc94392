// The model: which jobs are available, and how many deliveries each of them may still have to wait for.

import assert from 'node:assert/strict'
import { UNFINISHED_PER_GROUP_MAX } from '../../../node/capabilities/queue/replicated/limits.ts'

/** A rate window and a timer each take a poll to end. */
const EMPTY_POLLS_MAX = 5

export class Turns {
  readonly jobs = new Map()
  isOrdered = false
  #emptyPolls = 0

  inState(...states) {
    return [...this.jobs.values()].filter(({ state }) => states.includes(state))
  }

  get live() {
    return this.inState('waiting', 'retrying')
  }

  /** The jobs that are retrying, or wait behind one that is. They keep their room in the group. */
  get stuck() {
    const sources = new Set(this.inState('retrying').map(({ source }) => source))
    return this.live.filter(
      ({ state, source }) => state === 'retrying' || (this.isOrdered && sources.has(source)),
    )
  }

  /** A redriven or replayed job may go before those that wait. */
  revived(job) {
    for (const other of this.live) if (other.patience !== undefined) other.patience += 2
    job.state = 'waiting'
    job.act = 'succeed'
  }

  /** `job` is what a poll for one message has brought, if anything. */
  polled(job, nowMs, takesNew) {
    const { live, stuck } = this
    const hasRoom = takesNew && stuck.length < UNFINISHED_PER_GROUP_MAX
    const available = live.filter((one) =>
      one.state === 'retrying' ? one.dueMs <= nowMs : hasRoom && !stuck.includes(one),
    )
    this.#emptyPolls = job === undefined && available.length > 0 ? this.#emptyPolls + 1 : 0
    assert(this.#emptyPolls <= EMPTY_POLLS_MAX, `${available[0]?.id} waits beside an idle worker`)
    if (job === undefined) return
    assert(live.includes(job), `${job.id} was delivered although it is ${job.state}`)
    for (const other of live) {
      const isPassedOver = other !== job && available.includes(other)
      other.patience = isPassedOver ? (other.patience ?? 2 * live.length) - 1 : undefined
      assert(!(other.patience < 0), `${other.id} starves while it is ${other.state}`)
    }
  }
}
