// A set of positions, made of ranges and single ones, in which a search takes logarithmic time.

export type Range = readonly [after: number, to: number]

export class PositionSet {
  /** The ranges, ascending and disjoint. */
  readonly #afters: number[] = []
  readonly #tos: number[] = []
  readonly #singles: readonly ArrayLike<number>[]

  /** Each list of `singles` must be ascending. */
  constructor(ranges: readonly Range[], singles: readonly ArrayLike<number>[]) {
    this.#singles = singles
    for (const [after, to] of ranges.toSorted(([one], [other]) => one - other)) {
      const overlaps = after <= (this.#tos.at(-1) ?? -1)
      if (!overlaps) this.#afters.push(after)
      this.#tos.push(overlaps ? Math.max(this.#tos.pop()!, to) : to)
    }
  }

  has(position: number): boolean {
    return this.firstAfter(position - 1) === position
  }

  /** Infinite if there is none. */
  firstAfter(position: number): number {
    const after = this.#afters[placeAbove(position, this.#tos)] ?? Number.POSITIVE_INFINITY
    let first = Math.max(after, position) + 1
    for (const list of this.#singles)
      first = Math.min(first, list[placeAbove(position, list)] ?? first)
    return first
  }
}

function placeAbove(value: number, ascending: ArrayLike<number>): number {
  let low = 0
  for (let high = ascending.length; low < high;) {
    const middle = (low + high) >>> 1
    if (ascending[middle]! > value) high = middle
    else low = middle + 1
  }
  return low
}
