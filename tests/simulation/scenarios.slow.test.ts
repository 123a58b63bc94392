// Scenarios on two threads, and a sample of planted bugs that must be caught soon.

import { availableParallelism } from 'node:os'
import { isDeepStrictEqual } from 'node:util'
import { describe, expect, test } from 'vitest'
import { overridesOf } from './faults/swarm.ts'
import { runSeeds, type SeedResult, type SeedRun } from './run/run-seed.ts'
import { hunt } from './run/run-zoo.ts'
import { ZOO } from './zoo.ts'
import { volume } from '../volume.ts'

const SCENARIO_SEEDS = volume(1, 2)
const SCENARIO_SECONDS = 30
/** Clients fight over locks, share jobs, keep copies and forget events, and the nodes change their release, while nodes crash. */
const SCENARIOS = [
  'locks',
  'queue',
  'jobs',
  'spared-jobs',
  'jobs-and-members',
  'cache',
  'late-attempts',
  'late-workers',
  'upgrade',
  'forgetting',
  'erased-logs',
  'packing',
  'lost-keys',
  'volume-snapshots',
] as const
const SECONDS = 60
const WORKERS = Math.min(2, availableParallelism())

async function runAll(runs: readonly SeedRun[]): Promise<readonly SeedResult[]> {
  const results: SeedResult[] = []
  const failed = () => results.some(({ failure }) => failure !== null)
  await runSeeds(
    runs,
    WORKERS,
    (result) => results.push(result),
    () => !failed(),
  )
  return results
}

/** Shows the run again. */
function commandOf({ seed, seconds, overrides }: SeedRun): string {
  const scenario = SCENARIOS.find((name) => isDeepStrictEqual(overrides, overridesOf(name)))
  return `npm run simulate -- --seed ${seed} --seconds ${seconds} --scenario ${scenario}`
}

const failuresOf = (results: readonly SeedResult[]): readonly string[] =>
  results.flatMap(({ run, failure }) =>
    failure === null ? [] : [`${commandOf(run)}: ${failure.message}`],
  )

test(`${SCENARIO_SEEDS} seeds of ${SCENARIO_SECONDS} virtual seconds for each of: ${SCENARIOS.join(', ')}`, async () => {
  const runs = SCENARIOS.flatMap((name) =>
    Array.from({ length: SCENARIO_SEEDS }, (_, i) => ({
      seed: i + 1,
      seconds: SCENARIO_SECONDS,
      overrides: overridesOf(name),
      twice: i === 0 && name === 'queue', // every run of a seed is the same
    })),
  )

  expect(failuresOf(await runAll(runs))).toEqual([])
}, 300_000)

describe('the zoo', () => {
  // These are caught within a few seeds. `.ci/run --full zoo` hunts all.
  const BUGS = [
    'a vote is not saved',
    'a repeated proposal is appended again',
    'a start takes the commit index from the unsynced store alone',
    'redo trusts the applied index of the store instead of the checkpoint',
    'a late attempt brings an old cached value back',
    'readers pass a writer that waits',
    'the guard of a publish is checked after its events are stored',
    'a delayed message lets its key go on',
  ]

  test.each(volume(BUGS.slice(0, 4), BUGS))('is caught: %s', async (bug) => {
    const plant = ZOO.find((candidate) => candidate.bug === bug)!

    const { failure } = await hunt(plant, 40, SECONDS)

    expect(failure).not.toBeNull()
  })
})
