// Each scenario with fixed seeds, and a sample of planted bugs that must be caught soon.

import { describe, expect, test } from 'vitest'
import { drawn, volume } from '../volume.ts'
import { SCENARIOS } from './faults/faults.ts'
import { overridesOf } from './faults/swarm.ts'
import { runSeed } from './run/run-seed.ts'
import { hunt } from './run/run-zoo.ts'
import { ZOO } from './zoo.ts'

const SEEDS = volume([1], [1, 2])
const SCENARIO_SECONDS = 30
/** Clients fight over locks, share jobs, keep copies and forget events, and the nodes change their release, while nodes crash. */
const OF_FEATURES = [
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
]
const OTHERS = Object.keys(SCENARIOS).filter((name) => !OF_FEATURES.includes(name))
const SECONDS = 60

const RUNS = [...OF_FEATURES, ...drawn(OTHERS, 3)].flatMap((name) =>
  SEEDS.map((seed) => [name, seed]),
)

test.each(RUNS)(
  `npm run simulate -- --scenario %s --seed %i --seconds ${SCENARIO_SECONDS}`,
  async (name, seed) => {
    const run = { seed, seconds: SCENARIO_SECONDS, overrides: overridesOf(name) }

    // Every run of a seed is the same.
    const { failure } = await runSeed({ ...run, twice: seed === 1 && name === 'queue' })

    expect(failure?.message).toBeUndefined()
  },
)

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

  test.each(volume(BUGS.slice(0, 2), BUGS))('is caught: %s', async (bug) => {
    const plant = ZOO.find((candidate) => candidate.bug === bug)!

    const { failure } = await hunt(plant, 40, SECONDS)

    expect(failure).not.toBeNull()
  })
})
