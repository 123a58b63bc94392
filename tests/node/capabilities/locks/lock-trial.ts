// Locks without a log: ops by short names, as tests of what is decided ask them.

import type { LockMode } from '../../../../client/contract/api/locks.ts'
import { LockMachine, type PlaceRecord } from '../../../../node/capabilities/locks/lock-machine.ts'
import type { Acquire, LockAnswer, LockOp } from '../../../../node/capabilities/locks/ops.ts'
import { Refusal } from '../../../../node/machine/records/contract.ts'
import { Trial } from '../../machine/records/trial.ts'

export class LockTrial extends Trial<LockOp, LockAnswer, PlaceRecord> {
  readonly machine: LockMachine
  #requests = 0

  constructor(bytesMax?: number) {
    const machines: LockMachine[] = []
    super((records) => {
      machines.push(new LockMachine(records))
      return machines.at(-1)!
    }, bytesMax)
    this.machine = machines[0]!
  }

  /** The token, `'waits'`, or the code of the refusal. */
  acquire(client: string, resource: string, how: Partial<Acquire> = {}): number | string {
    const answer = this.ask(this.opOf(client, resource, how))
    if (answer instanceof Refusal) return answer.code
    return 'token' in answer! ? answer.token : 'waits'
  }

  /** The deadlock that this client would make. */
  ring(client: string, resource: string): readonly string[] | undefined {
    const answer = this.ask(this.opOf(client, resource))
    return answer instanceof Refusal ? answer.facts.deadlocks?.[0] : undefined
  }

  opOf(client: string, resource: string, how: Partial<Acquire> = {}): Acquire {
    this.#requests += 1
    const request = `r${this.#requests}`
    const usual = { mode: 'exclusive' as LockMode, ttlMs: 60_000, waitMs: 30_000, request }
    return { type: 'acquire', resource, client, ...usual, ...how }
  }

  release(client: string, resource: string, token?: number): boolean | string {
    const answer = this.ask({ type: 'release', resource, client, token })
    if (answer instanceof Refusal) return answer.code
    return (answer as { released: boolean }).released
  }

  withdraw(client: string, resource: string, request: string): void {
    this.ask({ type: 'withdraw', resource, client, request })
  }

  /** Those that are gone. */
  renew(...tokens: number[]): readonly number[] {
    return (this.ask({ type: 'renew', tokens }) as { gone: readonly number[] }).gone
  }

  /** Clients with their tokens. */
  holders(resource: string): Record<string, number> {
    const { holders } = this.machine.lines.at(resource)
    return Object.fromEntries([...holders.values()].map(({ client, number }) => [client, number]))
  }

  waiting(resource: string): string[] {
    return this.machine.lines.at(resource).waiting.map(({ client }) => client)
  }
}
