// Name lookups that outlive the connection attempt that started them.
//
// The connect timeout is short, for a quick failover, and it includes the lookup. With one name
// server down, a lookup takes longer than that. So the next attempt joins the pending lookup, or
// uses its result: like a resolver that serves stale data (RFC 8767), but only while DNS is slow.
//
// A name may have the addresses of several nodes, and a frozen one still accepts connections. So each
// connection begins with the next address.

import dns, { type LookupAddress, type LookupOptions } from 'node:dns'
import type { LookupFunction } from 'node:net'

/** How long an attempt waits for a fresh result before it uses the previous one. */
export const FRESH_MS_MAX = 250

type Addresses = readonly LookupAddress[]
export type Resolve = (hostname: string, options: LookupOptions) => Promise<Addresses>

export class Lookups {
  readonly #resolve: Resolve
  readonly #pending = new Map<string, Promise<Addresses>>()
  readonly #previous = new Map<string, Addresses>()
  /** The address with which the last connection began. */
  readonly #lastFirst = new Map<string, string>()

  constructor(resolve: Resolve = resolveBySystem) {
    this.#resolve = resolve
  }

  /** For the option `lookup` of a socket. */
  readonly lookup: LookupFunction = (hostname, options, callback) => {
    this.addresses(hostname, options).then(
      (found) => {
        const all = this.#inTurn(hostname, found)
        if (options.all) callback(null, all)
        else callback(null, all[0]!.address, all[0]!.family)
      },
      (error) => callback(error, []),
    )
  }

  /** The preferred family stays first. Sorted, because a name server may rotate them, too. */
  #inTurn(hostname: string, all: Addresses): LookupAddress[] {
    const isPreferred = ({ family }: LookupAddress): boolean => family === all[0]!.family
    const preferred = all.filter(isPreferred).sort((a, b) => (a.address < b.address ? -1 : 1))
    const last = this.#lastFirst.get(hostname)
    const next = preferred.findIndex(({ address }) => last !== undefined && address > last)
    const first = last === undefined ? preferred.indexOf(all[0]!) : Math.max(0, next)
    this.#lastFirst.set(hostname, preferred[first]!.address)
    const others = all.filter((one) => !isPreferred(one))
    return [...preferred.slice(first), ...preferred.slice(0, first), ...others]
  }

  addresses(hostname: string, options: LookupOptions = {}): Promise<Addresses> {
    const fresh = this.#pending.get(hostname) ?? this.#start(hostname, options)
    const previous = this.#previous.get(hostname)
    if (previous === undefined) return fresh
    return new Promise((resolve, reject) => {
      const timer = setTimeout(resolve, FRESH_MS_MAX, previous)
      void fresh.then(resolve, reject).finally(() => clearTimeout(timer))
    })
  }

  #start(hostname: string, options: LookupOptions): Promise<Addresses> {
    const fresh = this.#resolve(hostname, options)
    this.#pending.set(hostname, fresh)
    fresh.then(
      (addresses) => {
        this.#pending.delete(hostname)
        this.#previous.set(hostname, addresses)
      },
      () => {
        this.#pending.delete(hostname)
        this.#previous.delete(hostname)
      },
    )
    return fresh
  }
}

/** Not dns.promises: sockets use dns.lookup, so that is what programs and tracers replace. */
function resolveBySystem(hostname: string, options: LookupOptions): Promise<Addresses> {
  return new Promise((resolve, reject) => {
    dns.lookup(hostname, { ...options, all: true }, (error, addresses) =>
      error ? reject(error) : resolve(addresses),
    )
  })
}
