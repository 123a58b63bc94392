// Sorts the fields of a JSON object by their names. The numbers in `members` say where each name
// begins and ends in `bytes`.

const INSERTION_SORT_MAX = 48

export function sortByKey(order: number[], bytes: Buffer, members: readonly number[]): void {
  if (order.length > INSERTION_SORT_MAX) {
    order.sort((a, b) => compareKeys(bytes, members, a, b))
    return
  }
  for (let i = 1; i < order.length; i++) {
    const m = order[i]!
    let hole = i
    for (; hole > 0 && compareKeys(bytes, members, order[hole - 1]!, m) > 0; hole--) {
      order[hole] = order[hole - 1]!
    }
    order[hole] = m
  }
}

export function compareKeys(
  bytes: Uint8Array,
  members: readonly number[],
  a: number,
  b: number,
): number {
  const endA = members[a + 1]!
  const endB = members[b + 1]!
  for (let i = members[a]!, j = members[b]!; i < endA && j < endB; i++, j++) {
    const difference = bytes[i]! - bytes[j]!
    if (difference !== 0) return difference
  }
  return 0
}
