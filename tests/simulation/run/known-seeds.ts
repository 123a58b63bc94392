// For each planted bug, a seed that has caught it. A hunt tries that one first, and so takes one run instead of up to
// hundreds. A seed's run changes with the simulator; a stale seed costs time, and never changes a verdict to "missed".

import { readFileSync, writeFileSync } from 'node:fs'
import { type Plant, ZOO } from '../zoo.ts'

const FILE = new URL('../zoo/known-seeds.json', import.meta.url)

const read = (): Record<string, number> => JSON.parse(readFileSync(FILE, 'utf8'))

export const knownSeedOf = ({ bug }: Plant): number | undefined => read()[bug]

/** Writes at once, so that an interrupted hunt keeps what it has found. Drops the plants that are gone. */
export function recordSeed(plant: Plant, seed: number): void {
  const known = { ...read(), [plant.bug]: seed }
  const inOrder = Object.fromEntries(ZOO.map(({ bug }) => [bug, known[bug]]))
  writeFileSync(FILE, `${JSON.stringify(inOrder, null, 2)}\n`)
}
