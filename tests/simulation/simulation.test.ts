// The simulation in `npm test`, on two threads: scenarios, and a sample of planted bugs that must be caught soon. The storms
// are in kept-seeds.test.ts. The long runs are `npm run simulate -- --seeds N` and `npm run simulate -- --zoo`.

import { readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { isDeepStrictEqual } from 'node:util'
import { describe, expect, test } from 'vitest'
import { COPY_FAULT_KINDS, DRAWN_FAULT_KINDS, MEMBER_FAULT_KINDS } from './faults/faults.ts'
import { overridesOf, planOf } from './faults/swarm.ts'
import { runSeeds, type SeedResult, type SeedRun } from './run/run-seed.ts'
import { hunt } from './run/run-zoo.ts'
import { editsOf, ZOO } from './zoo.ts'

const SCENARIO_SEEDS = 2
const SCENARIO_SECONDS = 30
/** Clients fight over locks, share jobs, keep copies and forget events, and the nodes change their release, while nodes crash. */
const SCENARIOS = ['locks', 'queue', 'cache', 'upgrade', 'forgetting'] as const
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

test('no seed draws a fault that only scenarios name: it would give every seed another run', () => {
  const drawn = Array.from({ length: 500 }, (_, seed) => planOf(seed).faults).flat()

  expect(new Set(drawn)).toEqual(
    new Set([...DRAWN_FAULT_KINDS, ...MEMBER_FAULT_KINDS, ...COPY_FAULT_KINDS]),
  )
})

describe('the zoo', () => {
  test('every plant fits the code once', () => {
    const counts = ZOO.flatMap((plant) =>
      editsOf(plant).map(({ file, find }) => {
        const source = readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8')
        return { bug: plant.bug, times: source.split(find).length - 1 }
      }),
    )

    expect(counts.filter(({ times }) => times !== 1)).toEqual([])
    const bugs = new Set(ZOO.map(({ bug }) => bug))
    expect(bugs.size).toBe(ZOO.length)
    expect(bugs.size).toBeGreaterThanOrEqual(40)
  })

  // The canary, and others that are caught within a few seeds. Each CI run hunts a tenth of the rest.
  test.each([
    'promises leave before the write they rest on (the canary)',
    'a vote is not saved',
    'a repeated proposal is appended again',
    'redo trusts the applied index of the store instead of the checkpoint',
    'readers pass a writer that waits',
    'the guard of a publish is checked after its events are stored',
    'a delayed message lets its key go on',
  ])('is caught: %s', async (bug) => {
    const plant = ZOO.find((candidate) => candidate.bug === bug)!

    const { failure } = await hunt(plant, 40, SECONDS)

    expect(failure).not.toBeNull()
  })
})
