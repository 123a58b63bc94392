// The bug zoo: bugs as they were made elsewhere, each planted in a copy of our code at the moment
// it is loaded.
//
// The production code stays clean: a plant is a piece of source text and what stands in its place
// (zoo-worker.ts swaps them in its own thread). A plant whose text is no longer found once fails
// loudly, so the zoo cannot rot in silence. Each has to be caught by some seed out of
// ZOO_SEEDS_MAX; if one is not, the simulator is too kind.

import { ABOVE } from './zoo/above.ts'
import { CACHE } from './zoo/cache.ts'
import { COPIES } from './zoo/copies.ts'
import { DAMAGE } from './zoo/damage.ts'
import { DECIDING } from './zoo/deciding.ts'
import { DURABILITY } from './zoo/durability.ts'
import { ELECTIONS } from './zoo/elections.ts'
import { FORMATS } from './zoo/formats.ts'
import { HANDOVERS } from './zoo/handovers.ts'
import { JOBS } from './zoo/jobs.ts'
import { LATE_ATTEMPTS } from './zoo/late-attempts.ts'
import { LOCKS } from './zoo/locks.ts'
import { MEMBERS } from './zoo/members.ts'
import { PACKS } from './zoo/packs.ts'
import type { Plant } from './zoo/plant.ts'
import { PROPOSALS } from './zoo/proposals.ts'
import { QUEUE } from './zoo/queue.ts'
import { QUICK_DUPLICATES } from './zoo/quick-duplicates.ts'
import { READS } from './zoo/reads.ts'
import { RECORDS } from './zoo/records.ts'
import { REMEDIES } from './zoo/remedies.ts'
import { REPLICATION } from './zoo/replication.ts'
import { RETENTION } from './zoo/retention.ts'
import { ROLLBACKS } from './zoo/rollbacks.ts'
import { RUNS } from './zoo/runs.ts'
import { SLEEPS } from './zoo/sleeps.ts'
import { SNAPSHOTS } from './zoo/snapshots.ts'
import { SPARED_JOBS } from './zoo/spared-jobs.ts'
import { STORE_IDS } from './zoo/store-ids.ts'

export { editsOf, type Plant } from './zoo/plant.ts'

export const ZOO_SEEDS_MAX = 500

export const ZOO: readonly Plant[] = [
  ...DURABILITY,
  ...ELECTIONS,
  ...REPLICATION,
  ...PROPOSALS,
  ...READS,
  ...SNAPSHOTS,
  ...DECIDING,
  ...STORE_IDS,
  ...ABOVE,
  ...CACHE,
  ...LOCKS,
  ...QUEUE,
  ...FORMATS,
  ...RECORDS,
  ...DAMAGE,
  ...HANDOVERS,
  ...RETENTION,
  ...MEMBERS,
  ...SLEEPS,
  ...COPIES,
  ...REMEDIES,
  ...PACKS,
  ...RUNS,
  ...JOBS,
  ...SPARED_JOBS,
  ...ROLLBACKS,
  ...LATE_ATTEMPTS,
  ...QUICK_DUPLICATES,
]
