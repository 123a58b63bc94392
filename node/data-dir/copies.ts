// Plans where the files of a store go when it is rebuilt (node/README.md, rule 9). It is pure.

import { ENTRY, superseded } from './entries.ts'
import { removalOf, type Step } from './steps.ts'

const { store, damaged, discarded } = ENTRY

/** Never replaces an earlier copy. */
export function giveUpStore(names: readonly string[]): Step[] {
  if (!names.includes(store)) return []
  const free = superseded(supersededIn(names).length + 1)
  const makeRoom: Step[] = names.includes(damaged) ? [['rename', damaged, free]] : []
  return [...makeRoom, ['rename', store, damaged]]
}

/** Renames first: after a crash, half of the files would pass for a damaged store. */
export function discardStore(names: readonly string[]): Step[] {
  return [...removalOf(names, discarded), ['rename', store, discarded], ['remove', discarded]]
}

/** Only beside a verified and durable store. The highest number goes first, so a crash leaves no gap. */
export function dropSuperseded(names: readonly string[]): Step[] {
  return removalOf(names, ...supersededIn(names).reverse(), discarded)
}

/** A gap is the work of an operator, so the numbers behind it stay. */
function supersededIn(names: readonly string[]): string[] {
  const copies: string[] = []
  while (names.includes(superseded(copies.length + 1))) copies.push(superseded(copies.length + 1))
  return copies
}
