// The cache without a log: ops by short names, as tests of what is decided ask them.

import {
  CacheMachine,
  type CacheRecord,
} from '../../../../node/capabilities/cache/cache-machine.ts'
import type {
  CacheAnswer,
  CacheOp,
  Found,
  Holder,
  Write,
} from '../../../../node/capabilities/cache/ops.ts'
import { Refusal } from '../../../../node/machine/records/contract.ts'
import { Trial } from '../../machine/records/trial.ts'

export class CacheTrial extends Trial<CacheOp, CacheAnswer, CacheRecord> {
  readonly machine: CacheMachine
  #requests = 0

  constructor(bytesMax?: number) {
    const machines: CacheMachine[] = []
    super((records) => {
      machines.push(new CacheMachine(records))
      return machines.at(-1)!
    }, bytesMax)
    this.machine = machines[0]!
  }

  /** The state and the version, `'waits'`, or the code of the refusal. */
  set(holder: Holder, key: string, value: unknown, how: Partial<Write> = {}): string {
    const text = value === undefined ? null : JSON.stringify(value)
    const usual = { expiresAt: null, ifVersion: null, attempt: null, nowMs: this.now.wall }
    return short(this.ask({ type: 'write', key, holder, text, ...usual, ...how }))
  }

  /** `M:1 "value"`: state, version and value. */
  get(holder: Holder, key: string): string {
    return short(this.ask({ type: 'read', key, holder, nowMs: this.now.wall, fill: null }))
  }

  /** As get(); of a miss with the right to fill `E` and its version. */
  fill(holder: Holder, key: string, ms = 5_000, request = `r${++this.#requests}`): string {
    const fill = { ms, request }
    return short(this.ask({ type: 'read', key, holder, nowMs: this.now.wall, fill }))
  }

  /** The lease, in ms. */
  watch(holder: Holder, dropped: Record<string, number> = {}, leaves = false): number {
    const list = Object.entries(dropped).map(([key, version]) => ({ key, version }))
    return Number(short(this.ask({ type: 'watch', holder, dropped: list, leaves })))
  }

  drop(holder: Holder, key: string): void {
    this.ask({ type: 'drop', key, holder })
  }

  stateAt(holder: Holder, key: string): string {
    return this.machine.find(key, holder, this.now.wall).state
  }
}

function short(answer: CacheAnswer | Refusal): string {
  if (answer instanceof Refusal) return answer.code
  if (answer === null) return 'null'
  if ('waits' in answer) return answer.version === undefined ? 'waits' : `waits${answer.version}`
  if ('leaseMs' in answer) return `${answer.leaseMs}`
  const { text = null } = answer as Partial<Found>
  return `${answer.state}:${answer.version}${text === null ? '' : ` ${text}`}`
}
