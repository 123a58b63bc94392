// The keys of an object, in the order in which they were written. A logger repeats a few such sequences, so
// the objects of a request share them in a trie, like hidden classes: each is hashed and sorted only once.

/** Beyond these, an object has keys of its own. So keys that never repeat cost little more. */
const TRIE = { nodes: 1_024, depth: 64, branches: 16 }
const INSERTION_SORT_MAX = 16
const SURROGATE = /[\ud800-\udfff]/

export class Keys {
  /** As JSON, each once. */
  readonly list: string[]
  /** Such a key sorts differently in UTF-8. */
  hasSurrogate = false
  /** Null for the keys of a single object, which grow in place. */
  readonly #trie: { nodes: number } | null
  readonly #branches: Keys[] = []
  #places: Map<string, number> | undefined
  #order: number[] | undefined
  #labels: string[] | undefined
  #names: string[] | undefined

  static shared(): Keys {
    return new Keys([], { nodes: 0 })
  }

  constructor(list: string[] = [], trie: { nodes: number } | null = null) {
    this.list = list
    this.#trie = trie
  }

  /** Null if the key is one of these. */
  with(key: string): Keys | null {
    const { list } = this
    for (const branch of this.#branches) if (branch.list[list.length] === key) return branch
    const trie = this.#trie
    if (trie === null ? this.placeOf(key) !== undefined : list.includes(key)) return null
    const next = trie === null ? this : this.#branch(trie)
    next.#places?.set(key, list.length)
    next.list.push(key)
    next.hasSurrogate = this.hasSurrogate || SURROGATE.test(key)
    next.#order = next.#labels = next.#names = undefined
    return next
  }

  placeOf(key: string): number | undefined {
    if (this.#places === undefined) {
      this.#places = new Map()
      for (const known of this.list) this.#places.set(known, this.#places.size)
    }
    return this.#places.get(key)
  }

  /** The places, sorted by their keys. */
  get order(): readonly number[] {
    this.#order ??= orderOf(this.list)
    return this.#order
  }

  /** Each key between a comma and a colon. Null where that would be used only once. */
  get labels(): readonly string[] | null {
    if (this.#trie === null) return null
    this.#labels ??= this.list.map((key) => [',', key, ':'].join(''))
    return this.#labels
  }

  /** The keys as text. */
  get names(): readonly string[] {
    this.#names ??= JSON.parse(`[${this.list.join()}]`) as string[]
    return this.#names
  }

  #branch(trie: { nodes: number }): Keys {
    const hasRoom =
      trie.nodes < TRIE.nodes &&
      this.list.length < TRIE.depth &&
      this.#branches.length < TRIE.branches
    if (!hasRoom) return new Keys([...this.list])
    const branch = new Keys([...this.list], trie)
    this.#branches.push(branch)
    trie.nodes += 1
    return branch
  }
}

/** For a few keys, a loop is several times faster than sort(). */
function orderOf(keys: readonly string[]): number[] {
  const order = keys.map((_, place) => place)
  if (keys.length > INSERTION_SORT_MAX) return order.sort((a, b) => (keys[a]! < keys[b]! ? -1 : 1))
  for (let next = 1; next < keys.length; next++) {
    let hole = next
    for (; hole > 0 && keys[order[hole - 1]!]! > keys[next]!; hole--) order[hole] = order[hole - 1]!
    order[hole] = next
  }
  return order
}
