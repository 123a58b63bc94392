// How far a misspelt name is from a known one. The pages load this file as it is, so it is no package.

/**
 * The number of typos: characters that are added, left out, replaced, or swapped with the next one
 * (the optimal string alignment distance).
 * @param {string} one
 * @param {string} other
 */
export function editDistance(one, other) {
  let above = Array.from({ length: other.length + 1 }, (_, at) => at)
  let twoAbove = above
  for (let i = 0; i < one.length; i++) {
    const row = [i + 1]
    for (let j = 0; j < other.length; j++) {
      const isSwapped = i > 0 && j > 0 && one[i] === other[j - 1] && one[i - 1] === other[j]
      const replaced = Number(above[j]) + Number(one[i] !== other[j])
      const swapped = isSwapped ? Number(twoAbove[j - 1]) + 1 : replaced
      row.push(Math.min(Number(above[j + 1]) + 1, Number(row[j]) + 1, replaced, swapped))
    }
    twoAbove = above
    above = row
  }
  return Number(above.at(-1))
}
