// Carries out the requests for locks at this node. If a client disconnects before it hears that it
// has the lock, this node gives the lock back.

import type { LockMode } from '../../../client/contract/api/locks.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { OnGone } from '../../front/api.ts'
import type { Guard } from '../../front/http/env.ts'
import { RecordsService, type ServiceNode } from '../../front/http/records-service.ts'
import { Buckets } from '../../front/metrics/buckets.ts'
import { LockMachine } from './lock-machine.ts'
import type { Acquire, Held, LockOp, Released, Renewed, Waits, Withdraw } from './ops.ts'

/** Log entries contain this name. Do not change it, or nodes cannot read their old entries. */
export const LOCKS = 'locks'

const WAIT_SECONDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30]

export class LockService extends RecordsService<LockOp, LockMachine> {
  readonly waits = new Buckets(WAIT_SECONDS)
  deadlocks = 0

  constructor(node: ServiceNode) {
    super(LOCKS, LockMachine, node)
  }

  async acquire(
    wanted: Omit<Acquire, 'type' | 'request'>,
    guard: Guard,
    onGone: OnGone,
    authorize?: () => void,
  ): Promise<Held> {
    const { resource, client, mode, waitMs } = wanted
    const request = this.newRequest()
    const withdraw: Withdraw = { type: 'withdraw', resource, client, request }
    const startMs = this.node.monotonicMs()
    const take = async (gone: Promise<'gone'>): Promise<Held> => {
      const answer = await this.ask<Held | Waits>({ ...wanted, type: 'acquire', request }, guard)
      if ('token' in answer) return answer
      return this.#wait(withdraw, mode, answer.placeNumber, startMs + waitMs, gone)
    }
    try {
      const held = await this.withdrawIfLost(withdraw, onGone, take, authorize)
      this.waits.observe((this.node.monotonicMs() - startMs) / 1_000)
      return held
    } catch (error) {
      if (error instanceof SekaliError && error.code === 'deadlock') this.deadlocks += 1
      throw error
    }
  }

  release(
    resource: string,
    client: string,
    token: number | undefined,
    guard: Guard,
  ): Promise<Released> {
    return this.ask({ type: 'release', resource, client, token }, guard)
  }

  renew(tokens: readonly number[]): Promise<Renewed> {
    return this.ask({ type: 'renew', tokens })
  }

  async #wait(
    withdraw: Withdraw,
    mode: LockMode,
    placeNumber: number,
    endMs: number,
    gone: Promise<'gone'>,
  ): Promise<Held> {
    const { resource, client } = withdraw
    const look = (): Held | 'gone' | null => {
      const held = this.machine.held(resource, client)
      if (held !== null && (held.mode === 'exclusive' || mode === 'shared')) return held
      return this.machine.lines.get(placeNumber) === undefined ? 'gone' : null
    }
    const found = await Promise.race([this.waitFor(String(placeNumber), endMs, look), gone])
    if (found !== null && found !== 'gone') return found
    if (found === null) await this.ask(withdraw).catch(mayStillGetIt)
    throw new SekaliError('locked', 'the lock did not become free in time', {
      holders: this.machine.lockAt(resource).holders,
    })
  }
}

function mayStillGetIt(cause: unknown): never {
  const detail =
    'the wait is over, but this client may still get the lock; ask again, or release it'
  throw new SekaliError('outcome_unknown', detail, {}, { cause })
}
