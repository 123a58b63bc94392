// Fences the attempts that a client has abandoned, as a producer epoch does in Kafka.
//
// A client raises its epoch when it gives up an attempt. Its next request stores the new epoch before
// it does anything else, and from then on no op of an older epoch is applied. Only clients that have
// given up an attempt have a record. When the table is full, it is cleared and begins a new
// generation, and no op of an older generation is applied.

import { type Machine, type Records, Refusal } from './contract.ts'

/** The log contains this name. */
export const SESSIONS = 'sessions'
/** Never change it: during an upgrade, nodes would begin a generation at different entries. */
export const SESSIONS_MAX = 1_000
/** No session id has a space. */
const GENERATION_KEY = ' generation'

export type Session = readonly [id: string, generation: number, epoch: number]

/** `check` changes nothing, so it can stand before ops that may be refused. */
export type SessionOp = readonly [type: 'check' | 'fence', ...Session]

export class SessionMachine implements Machine<SessionOp, null> {
  readonly #records: Records<number>

  constructor(records: Records<number>) {
    this.#records = records
  }

  decide([type, id, generation, epoch]: SessionOp): null | Refusal {
    if (generation !== this.#generation || epoch < this.epochOf(id)) return this.#refusal()
    if (type === 'check' || epoch === this.epochOf(id)) return null
    if (this.#records.get(id) === undefined && this.#count === SESSIONS_MAX) this.#beginGeneration()
    else this.#records.put(id, epoch)
    return null
  }

  expire(): void {}

  load(): void {}

  epochOf(id: string): number {
    return this.#records.get(id) ?? 0
  }

  get #generation(): number {
    return this.#records.get(GENERATION_KEY) ?? 0
  }

  get #count(): number {
    return this.#records.count - (this.#generation === 0 ? 0 : 1)
  }

  #beginGeneration(): void {
    const next = this.#generation + 1
    for (const [key] of this.#records.entries()) this.#records.delete(key)
    this.#records.put(GENERATION_KEY, next)
  }

  #refusal(): Refusal {
    const detail = 'this attempt belongs to an earlier epoch of its session, and had no effect'
    return new Refusal('behind', detail, { field: 'session', generation: this.#generation })
  }
}
