// Which positions each replay has delivered again, so that a retry of its request changes nothing, also
// after the messages are done. The oldest requests are forgotten first.

import type { Records } from '../../../machine/records/contract.ts'
import { type QueueRecord, type ReplayRecord, replayKey } from './bundle.ts'
import { REPLAYED_POSITIONS_MAX } from './limits.ts'

/** A record takes as much memory as so many positions. */
const RECORD_WEIGHT = 20

export class Replays {
  readonly #records: Records<QueueRecord>
  readonly #byName = new Map<string, Set<number>>()
  /** The oldest first. */
  readonly #requests: ReplayRecord[] = []
  #weight = 0

  constructor(records: Records<QueueRecord>) {
    this.#records = records
  }

  has(group: number, name: string, position: number): boolean {
    return this.#byName.get(`${group} ${name}`)?.has(position) ?? false
  }

  add(group: number, name: string, positions: readonly number[]): void {
    const request = { number: this.#records.nextNumber(), group, name, positions }
    this.#records.put(replayKey(request.number), request)
    this.#remember(request)
    while (this.#weight > REPLAYED_POSITIONS_MAX) this.#forget(this.#requests.shift()!)
  }

  load(requests: readonly ReplayRecord[]): void {
    this.#byName.clear()
    this.#requests.length = 0
    this.#weight = 0
    for (const request of requests.toSorted((one, other) => one.number - other.number))
      this.#remember(request)
  }

  #remember(request: ReplayRecord): void {
    const { group, name, positions } = request
    const known = this.#byName.get(`${group} ${name}`) ?? new Set()
    for (const position of positions) known.add(position)
    this.#byName.set(`${group} ${name}`, known)
    this.#requests.push(request)
    this.#weight += RECORD_WEIGHT + positions.length
  }

  #forget({ number, group, name, positions }: ReplayRecord): void {
    const known = this.#byName.get(`${group} ${name}`)!
    for (const position of positions) known.delete(position)
    if (known.size === 0) this.#byName.delete(`${group} ${name}`)
    this.#records.delete(replayKey(number))
    this.#weight -= RECORD_WEIGHT + positions.length
  }
}
