// Lists the clients that have a copy of a cached value. Before the value can change, the cache asks
// these clients to delete their copies.

import type { Due } from '../../machine/records/contract.ts'
import type { Holder } from './ops.ts'

interface Lease {
  readonly due: Due
  readonly keys: Set<string>
}

const NOBODY: ReadonlyMap<Holder, number> = new Map()

export class Copies {
  readonly #leases = new Map<Holder, Lease>()
  readonly #holders = new Map<string, Map<Holder, number>>()
  #count = 0

  get count(): number {
    return this.#count
  }

  get clients(): number {
    return this.#leases.size
  }

  leaseOf(client: Holder): Lease | undefined {
    return this.#leases.get(client)
  }

  of(key: string): ReadonlyMap<Holder, number> {
    return this.#holders.get(key) ?? NOBODY
  }

  putLease(client: Holder, due: Due): void {
    this.#leases.set(client, { due, keys: this.#leases.get(client)?.keys ?? new Set() })
  }

  deleteEmptyLease(client: Holder): void {
    this.#leases.delete(client)
  }

  add(key: string, client: Holder, number: number): void {
    const holders = this.#holders.get(key) ?? new Map<Holder, number>()
    this.#holders.set(key, holders.set(client, number))
    this.#leases.get(client)!.keys.add(key)
    this.#count += 1
  }

  delete(key: string, client: Holder): void {
    const holders = this.#holders.get(key)!
    holders.delete(client)
    if (holders.size === 0) this.#holders.delete(key)
    this.#leases.get(client)!.keys.delete(key)
    this.#count -= 1
  }

  clear(): void {
    this.#leases.clear()
    this.#holders.clear()
    this.#count = 0
  }
}
