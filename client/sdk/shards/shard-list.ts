// The shards that one client uses, and which of them a name belongs to. Each shard has a client of its
// own here, because it is a whole cluster.

import { Shards, UNSHARDED } from '../../contract/api/shards.ts'
import { SekaliError } from '../../errors.ts'
import type { Connection } from '../call/connection.ts'
import type { Lock } from '../locks/locks.ts'
import type { ShardClient } from './shard-client.ts'

/** The first call waits no longer than this for a shard that does not answer. */
const LEARN_MS_MAX = 3_000

export interface OneShard {
  readonly client: ShardClient
  readonly connection: Connection
}

export class ShardList {
  readonly all: readonly OneShard[]
  #map: Promise<Shards> | null = null

  constructor(all: readonly OneShard[]) {
    this.all = all
  }

  /** The history of each shard, in their order. */
  get history(): string {
    return this.all.map(({ client }) => client.history).join()
  }

  /** Asks the nodes once who they are. Rejects if a list of nodes is in the wrong place. */
  map(): Promise<Shards> {
    if (this.#map !== null) return this.#map
    const map = this.#learn()
    this.#map = map
    map.catch(() => this.forget(map))
    return map
  }

  /** The nodes are asked again before the next call. */
  forget(map = this.#map): void {
    if (this.#map === map) this.#map = null
  }

  /** Makes a call about this name at its shard. */
  at<Result>(name: string, call: (client: ShardClient) => Promise<Result>): Promise<Result> {
    return this.atAll(name, ([first]) => call(first!.client))
  }

  /** Makes a call with all shards that can have this name or pattern. */
  async atAll<Result>(
    name: string,
    call: (shards: readonly (OneShard & { readonly shard: number })[]) => Promise<Result>,
  ): Promise<Result> {
    const there = async (): Promise<Result> => {
      const home = (await this.map()).of(name)
      const numbers = home === null ? [...this.all.keys()] : [home]
      return call(numbers.map((shard) => ({ ...this.all[shard]!, shard })))
    }
    try {
      return await there()
    } catch (error) {
      if (!isElsewhere(error)) throw error
      this.forget() // An operator has changed SHARD_PLACES.
      return there()
    }
  }

  /** Throws if this lock cannot protect the name, because they are in two shards. */
  async needTogether(lock: Lock, name: string, index?: number): Promise<void> {
    const map = await this.map()
    const shard = map.of(name)
    if (map.of(lock.resource) === shard || shard === null) return
    const detail = `the lock ${lock.resource} is in another shard than ${name}. Names with the same first level are together: orders.eu and the lock orders/17`
    throw new SekaliError('other_shard', detail, { shard, ...(index !== undefined && { index }) })
  }

  async #learn(): Promise<Shards> {
    const options = { deadlineMs: LEARN_MS_MAX }
    const asked = this.all.map(({ client }) => client.cluster(undefined, options))
    const answers = await Promise.allSettled(asked)
    const places: Record<string, number> = {}
    for (const [number, answer] of answers.entries()) {
      if (answer.status === 'rejected') continue
      const { shard = UNSHARDED } = answer.value
      if (shard.number !== number || shard.of !== this.all.length) {
        const [url] = this.all[number]!.client.nodes
        throw new RangeError(
          `${url}: this is shard ${shard.number} of ${shard.of}, not ${number} of ${this.all.length}. The option shards needs the nodes of every shard, in their order`,
        )
      }
      Object.assign(places, shard.places)
    }
    const isKnown = answers.some(({ status }) => status === 'fulfilled')
    if (!isKnown) await Promise.all(asked)
    return new Shards({ of: this.all.length, places })
  }
}

export function isElsewhere(error: unknown): boolean {
  return error instanceof SekaliError && error.code === 'other_shard'
}
