// Handles the cache requests that clients send to this node. All nodes have the same cached values.

import { SekaliError } from '../../../client/errors.ts'
import type { OnGone } from '../../front/api.ts'
import type { Guard } from '../../front/http/env.ts'
import { RecordsService, type ServiceNode } from '../../front/http/records-service.ts'
import { refuseIfUnreadable, waitForEarlierWrites } from '../../front/http/wait.ts'
import { CacheMachine, watchName } from './cache-machine.ts'
import { LEASE_MS } from './limits.ts'
import type { CacheOp, Found, Holder, WaitingWrite, Waits, Watched, Write, Written } from './ops.ts'

const FILL_WAIT_MS_MAX = 30_000

export type Wanted = Pick<Write, 'key' | 'text' | 'ifVersion' | 'attempt'> & {
  readonly ttlMs: number | null
  readonly client: string | undefined
}

interface Fill {
  readonly key: string
  readonly client: string
  readonly fillMs: number
  readonly waitMs: number | undefined
}

export class CacheService extends RecordsService<CacheOp, CacheMachine> {
  hits = 0
  misses = 0

  constructor(node: ServiceNode) {
    super('cache', CacheMachine, node)
  }

  get nowMs(): number {
    return this.node.backend.sharedMs()
  }

  /** The value may be old. The state `I` tells the client not to keep a copy. */
  async readLocal(key: string, client: string | undefined): Promise<Found> {
    await refuseIfUnreadable(this.node)
    const found = this.#find(key, this.#holder(client))
    return client === undefined ? found : { ...found, state: 'I' }
  }

  async read(key: string, client: string | undefined, guard: Guard): Promise<Found> {
    const { backend } = this.node
    const holder = this.#holder(client)
    if (!this.machine.givesCopy(key, holder, this.nowMs)) {
      await waitForEarlierWrites(backend, this.deadline())
      if (!this.machine.givesCopy(key, holder, this.nowMs)) return this.#find(key, holder)
    }
    const op = { type: 'read', key, holder, nowMs: this.nowMs, fill: null } as const
    return this.#count(await this.ask(op, guard))
  }

  readOrFill(
    { key, client, fillMs, waitMs = Math.min(fillMs, FILL_WAIT_MS_MAX) }: Fill,
    guard: Guard,
    onGone: OnGone,
  ): Promise<Found> {
    const request = this.newRequest()
    const endMs = this.node.monotonicMs() + waitMs
    const fill = { ms: fillMs, request }
    const read = { type: 'read', key, holder: this.#holder(client), fill } as const
    return this.withdrawIfLost({ type: 'withdraw', key, request }, onGone, async (gone) => {
      while (true) {
        const answer = await this.ask<Found | Waits>({ ...read, nowMs: this.nowMs }, guard)
        if (!('waits' in answer)) return this.#count(answer)
        const isOver = await Promise.race([this.#waitForWrite(key, answer, endMs), gone])
        if (isOver !== true) return this.readLocal(key, client)
      }
    })
  }

  async write({ client, ttlMs, ...wanted }: Wanted, guard: Guard): Promise<Written> {
    const { key } = wanted
    const holder = this.#holder(client)
    const endMs = this.deadline()
    while (true) {
      const { nowMs } = this
      const expiresAt = ttlMs === null ? null : nowMs + ttlMs
      const op = { ...wanted, type: 'write', holder, nowMs, expiresAt } as const
      const answer = await this.ask<Written | Waits>(op, guard)
      if (!('waits' in answer)) return answer
      const { version } = answer
      if (!(await this.#waitForWrite(key, answer, endMs))) throw tooLate(version !== undefined)
      if (version !== undefined) {
        const found = this.machine.find(key, holder, this.nowMs)
        return { version, state: found.version === version ? found.state : 'I' }
      }
    }
  }

  #waitForWrite(key: string, { waits, version }: Waits, endMs: number): Promise<true | null> {
    return this.waitFor(waits, endMs, () => (this.machine.mustWait(key, version) ? null : true))
  }

  async delete(key: string, client: string | undefined, guard: Guard): Promise<void> {
    const wanted = { key, client, text: null, ttlMs: null, ifVersion: null, attempt: null }
    await this.write(wanted, guard)
  }

  async drop(key: string, client: string | undefined, guard: Guard): Promise<void> {
    await this.ask({ type: 'drop', key, holder: this.#holder(client) }, guard)
  }

  async watch(
    client: string,
    dropped: readonly WaitingWrite[],
    waitMs: number,
    leaves: boolean,
    guard: Guard,
  ): Promise<{ drop: WaitingWrite[]; leaseMs: number }> {
    const holder = this.#holder(client)
    const endMs = this.node.monotonicMs() + Math.min(waitMs, LEASE_MS / 3)
    const { leaseMs } = await this.ask<Watched>({ type: 'watch', holder, dropped, leaves }, guard)
    const look = () => {
      const writes = this.machine.writesWaitingFor(holder)
      return writes.length > 0 ? writes : null
    }
    const waits = waitMs > 0 && !leaves
    const drop = waits ? await this.waitFor(watchName(holder), endMs, look) : look()
    return { drop: drop ?? [], leaseMs }
  }

  #holder(client: string | undefined): Holder {
    return client === undefined ? `node ${this.node.backend.standing().nodeId}` : `client ${client}`
  }

  #find(key: string, holder: Holder): Found {
    return this.#count(this.machine.find(key, holder, this.nowMs))
  }

  #count(found: Found): Found {
    if (found.text === null) this.misses += 1
    else this.hits += 1
    return found
  }
}

const tooLate = (isStored: boolean) =>
  isStored
    ? new SekaliError('outcome_unknown', 'the value is stored, and will soon be visible')
    : new SekaliError('overloaded', 'other writes of this key took all the time; nothing is stored')
