// A Map for entries that live for milliseconds, such as the messages that workers hold.
//
// V8 rehashes a Map into the generation of its old table, and the dead table keeps its entries. Once
// a table is old, all later entries therefore survive the scavenger. A copy begins young again.
// With 64 workers, this shortens a follower's scavenges from 5.5 to 2 ms.

/** A copy costs an eighth of an insertion per deletion at most. */
const DELETIONS_PER_ENTRY = 8
const DELETIONS_MIN = 256

/** Unlike those of a Map, its iterators may miss changes. So do not change it while you iterate. */
export class ChurnMap<Key, Value> {
  #map = new Map<Key, Value>()
  #deletions = 0

  get size(): number {
    return this.#map.size
  }

  get(key: Key): Value | undefined {
    return this.#map.get(key)
  }

  has(key: Key): boolean {
    return this.#map.has(key)
  }

  set(key: Key, value: Value): void {
    this.#map.set(key, value)
  }

  delete(key: Key): boolean {
    if (!this.#map.delete(key)) return false
    if (++this.#deletions > DELETIONS_MIN + DELETIONS_PER_ENTRY * this.#map.size) {
      this.#map = new Map(this.#map)
      this.#deletions = 0
    }
    return true
  }

  clear(): void {
    this.#map = new Map()
  }

  keys(): MapIterator<Key> {
    return this.#map.keys()
  }

  values(): MapIterator<Value> {
    return this.#map.values()
  }

  [Symbol.iterator](): MapIterator<[Key, Value]> {
    return this.#map.entries()
  }
}
