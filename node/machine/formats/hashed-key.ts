// The key of an id in the database, with a hash of it for the tables in memory.

import { randomInt } from 'node:crypto'

export interface HashedKey {
  readonly key: Uint8Array
  readonly hash: number
}

/**
 * Secret, so that no client can choose ids that all want the same place in a table. It changes only
 * where a key stands, and never whether it is found. So all nodes still decide the same.
 */
const SEED = randomInt(2 ** 31)

export function hashed(key: Uint8Array): HashedKey {
  return { key, hash: hashOf(key, 0, key.length) }
}

function hashOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = SEED
  for (let i = start; i < end; i++) {
    hash = Math.imul(hash ^ bytes[i]!, 0x5bd1e995)
    hash ^= hash >>> 15
  }
  return hash
}

export function isKeyAt(key: Uint8Array, bytes: Uint8Array, at: number): boolean {
  for (let i = 0; i < key.length; i++) if (key[i] !== bytes[at + i]) return false
  return true
}

/** Numbers the different keys: 0, 1, 2 … */
export class KeyList {
  readonly keys: HashedKey[] = []
  readonly #numbers = new Map<number, number>()

  /** Allocates nothing for a key that is known. */
  numberOfRange(bytes: Uint8Array, start: number, end: number): number {
    const hash = hashOf(bytes, start, end)
    const number = this.#numbers.get(hash)
    const key = number === undefined ? null : this.keys[number]!.key
    if (key?.length === end - start && isKeyAt(key, bytes, start)) return number!
    return this.numberOf({ key: bytes.subarray(start, end), hash })
  }

  numberOf(id: HashedKey): number {
    // If two keys have the same hash, the later one takes the next.
    for (let hash = id.hash; ; hash++) {
      const number = this.#numbers.get(hash)
      if (number === undefined) {
        this.#numbers.set(hash, this.keys.length)
        return this.keys.push(id) - 1
      }
      const { key } = this.keys[number]!
      if (key.length === id.key.length && isKeyAt(key, id.key, 0)) return number
    }
  }
}
