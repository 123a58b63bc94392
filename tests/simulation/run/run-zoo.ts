// How many seeds it takes until each planted bug is caught.

import { Worker } from 'node:worker_threads'
import { FIXED_MEMBERS, overridesOf } from '../faults/swarm.ts'
import type { Plant } from '../zoo.ts'
import { knownSeedOf } from './known-seeds.ts'
import { type Failure, runSeeds, type SeedRun } from './run-seed.ts'

export interface Caught {
  readonly plant: Plant
  /** Seeds run until it was caught; null: it was not. */
  readonly seeds: number | null
  /** The seed that caught it. */
  readonly seed: number | null
  readonly failure: Failure | null
  readonly tookMs: number
}

/** Without `fromSeed`: the plant's known seed, and then those from 1 on. Rejects if the plant does not fit the code. */
export async function hunt(
  plant: Plant,
  seedsMax: number,
  seconds: number,
  fromSeed?: number,
): Promise<Caught> {
  const startMs = performance.now()
  const known = fromSeed === undefined ? knownSeedOf(plant) : undefined
  const first = fromSeed ?? 1
  let caught: Pick<Caught, 'seeds' | 'seed' | 'failure'> = {
    seeds: null,
    seed: null,
    failure: null,
  }
  let seeds = 0
  function* runs(): Generator<SeedRun> {
    const overrides = plant.scenario ? overridesOf(plant.scenario) : FIXED_MEMBERS
    if (known !== undefined) yield { seed: known, seconds, overrides }
    for (let seed = first; seed < first + seedsMax; seed++)
      if (seed !== known) yield { seed, seconds, overrides }
  }
  await runSeeds(
    runs(),
    1,
    ({ run, failure }) => {
      seeds += 1
      if (failure !== null) caught = { seeds, seed: run.seed, failure }
    },
    () => caught.failure === null,
    () => new Worker(new URL('./zoo-worker.ts', import.meta.url), { workerData: plant }),
  )
  return { plant, ...caught, tookMs: performance.now() - startMs }
}

export interface HuntAll {
  readonly seedsMax: number
  readonly seconds: number
  readonly fromSeed: number | undefined
  readonly workers: number
}

/** Each plant by itself, `workers` of them at a time; the answer is in the order of the list. */
export async function huntAll(
  plants: readonly Plant[],
  { seedsMax, seconds, fromSeed, workers }: HuntAll,
  onCaught: (caught: Caught) => void,
): Promise<readonly Caught[]> {
  const found: Caught[] = []
  const waiting = plants.entries()
  const hunter = async () => {
    for (const [i, plant] of waiting) {
      const caught = await hunt(plant, seedsMax, seconds, fromSeed)
      found[i] = caught
      onCaught(caught)
    }
  }
  await Promise.all(Array.from({ length: workers }, hunter))
  return found
}
