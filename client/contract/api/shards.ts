// Says which shard a name belongs to. Nodes and clients compute the same, without asking anybody.
//
// Only the first level of a name counts, so `orders.eu`, `orders.**` and the lock `orders/17` are
// together. The hash of it decides (rendezvous hashing): with one shard more, only the names that
// move to the new shard move.

import { sha256 } from '@noble/hashes/sha2.js'
import { z } from 'zod'
import { isPattern, topicLevels } from './topic.ts'

export const SHARDS_MAX = 64

const NAMES_KNOWN_MAX = 10_000

const number = z.int().nonnegative()

export const shardSchema = z
  .object({
    number: number.meta({ description: 'The number of this shard. The first is 0.' }),
    of: z.int().positive().meta({ description: 'How many shards there are.' }),
    places: z.record(z.string(), number).meta({
      description: 'First levels of names that belong to another shard than their hash says.',
    }),
  })
  .meta({ id: 'Shard' })

export type Shard = z.infer<typeof shardSchema>

/** A cluster without the setting SHARD. */
export const UNSHARDED: Shard = { number: 0, of: 1, places: {} }

/** True for a pattern that begins with a wildcard: its topics can be in all shards. */
export function spansShards(nameOrPattern: string): boolean {
  return isPattern(topicLevels(nameOrPattern)[0]!)
}

export class Shards {
  readonly #count: number
  readonly #places: ReadonlyMap<string, number>
  readonly #known = new Map<string, number | null>()

  constructor({ of, places }: Omit<Shard, 'number'>) {
    this.#count = of
    this.#places = new Map(Object.entries(places))
  }

  /** Null for a pattern whose first level is a wildcard: its topics can be in all shards. */
  of(nameOrPattern: string): number | null {
    const known = this.#known.get(nameOrPattern)
    if (known !== undefined) return known
    const level = topicLevels(nameOrPattern)[0]!
    const shard = isPattern(level) ? null : (this.#places.get(level) ?? this.#byHash(level))
    if (this.#known.size >= NAMES_KNOWN_MAX) this.#known.clear()
    this.#known.set(nameOrPattern, shard)
    return shard
  }

  #byHash(level: string): number {
    const weights = Array.from({ length: this.#count }, (_, shard) => weightOf(`${level} ${shard}`))
    return weights.indexOf(Math.max(...weights))
  }
}

/** The first 6 bytes of the SHA-256. Every language can compare numbers of this size exactly. */
function weightOf(text: string): number {
  const bytes = sha256(new TextEncoder().encode(text)).subarray(0, 6)
  return bytes.reduce((weight, byte) => 256 * weight + byte, 0)
}
