// A binary heap: it quickly finds the first of many items, in the order that `isBefore` defines.

export class Heap<Item> {
  readonly #isBefore: (one: Item, other: Item) => boolean
  #items: Item[] = []

  constructor(isBefore: (one: Item, other: Item) => boolean) {
    this.#isBefore = isBefore
  }

  get size(): number {
    return this.#items.length
  }

  get first(): Item | undefined {
    return this.#items[0]
  }

  add(item: Item): void {
    const items = this.#items
    let at = items.length
    items.push(item)
    while (at > 0) {
      const parent = (at - 1) >> 1
      if (!this.#isBefore(item, items[parent]!)) break
      items[at] = items[parent]!
      at = parent
    }
    items[at] = item
  }

  removeFirst(): void {
    const items = this.#items
    const last = items.pop()
    if (last === undefined || items.length === 0) return
    let at = 0
    while (true) {
      let child = 2 * at + 1
      if (child >= items.length) break
      if (child + 1 < items.length && this.#isBefore(items[child + 1]!, items[child]!)) {
        child += 1
      }
      if (!this.#isBefore(items[child]!, last)) break
      items[at] = items[child]!
      at = child
    }
    items[at] = last
  }

  keepOnly(isCurrent: (item: Item) => boolean): void {
    const kept = this.#items.filter(isCurrent)
    this.#items = kept.sort((a, b) => (this.#isBefore(a, b) ? -1 : 1))
  }
}
