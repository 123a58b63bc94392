// Decides which runs of a recurring job an instance publishes now. The Python client decides alike, by
// the plans in tests/client/schedule-cases.json.
//
// Instances share their progress through checkpoints, which are events of a topic of their own. The runs
// themselves cannot tell it: there may be none yet, and rules delete them and let their ids expire.
//
// Keeps: an instance skips a run only if a checkpoint of its own schedule covers it, or if it reports it.

import type { Schedule } from './schedule.ts'

/** In one publish, so that a long outage fills no memory. */
const RUNS_AT_ONCE_MAX = 100
/** A checkpoint is renewed at this age, so that a retention rule leaves a rare schedule its last one. */
const RENEWAL_MS = 3_600_000

/** Each run after `sinceMs`, up to and including `untilMs`, is stored or was reported as missed. */
export interface Progress {
  readonly sinceMs: number
  readonly untilMs: number
}

export interface Checkpoint extends Progress {
  /** By the clock of a node. */
  readonly receivedMs: number
}

export interface Situation {
  readonly schedule: Schedule
  readonly catchUpMs: number
  /** Before the first round, both of its times are the start of this instance. */
  readonly own: Progress
  readonly isFirst: boolean
  /** The last checkpoint that this instance tried to write was forbidden. */
  readonly isUnsaved: boolean
  /** The newest checkpoint. Null if there is none, or if it belongs to another schedule. */
  readonly shared: Checkpoint | null
  /** A whole minute. */
  readonly nowMs: number
}

export interface Plan {
  /** The first of the runs that are too old, and the time up to which they are. */
  readonly missed: { readonly firstMs: number; readonly untilMs: number } | null
  readonly runsMs: readonly number[]
  /** When the runs are stored. */
  readonly progress: Progress
  readonly needsCheckpoint: boolean
}

export function planOf(situation: Situation): Plan {
  const { schedule, catchUpMs, shared, nowMs } = situation
  const { sinceMs, untilMs: doneMs } = resumed(situation)
  const oldestMs = nowMs - catchUpMs
  const [firstMs] = schedule.runsMs(doneMs, oldestMs)
  const missed = firstMs === undefined ? null : { firstMs, untilMs: oldestMs }
  const runsMs: number[] = []
  for (const atMs of schedule.runsMs(Math.max(doneMs, oldestMs), nowMs))
    if (runsMs.push(atMs) === RUNS_AT_ONCE_MAX) break
  // If the clock was set back, the progress falls with it.
  const untilMs = runsMs.length === RUNS_AT_ONCE_MAX ? runsMs.at(-1)! : nowMs
  const isStale =
    shared === null ||
    shared.untilMs <= nowMs - RENEWAL_MS ||
    !schedule.runsMs(shared.untilMs, untilMs).next().done
  return {
    missed,
    runsMs,
    progress: { sinceMs: Math.min(sinceMs, untilMs), untilMs },
    needsCheckpoint: isStale || missed !== null || runsMs.length > 0,
  }
}

function resumed({ own, isFirst, isUnsaved, shared, nowMs }: Situation): Progress {
  // Its writer began later, and knows nothing of the runs in between.
  if (shared === null || shared.sinceMs > own.untilMs) return own
  const sinceMs = Math.min(own.sinceMs, shared.sinceMs)
  // The clock of its writer is ahead, perhaps by years.
  if (shared.untilMs > nowMs)
    return isFirst ? { sinceMs, untilMs: Math.min(own.untilMs, shared.receivedMs) } : own
  // A restore puts the checkpoint back, and takes the later runs with it. Their ids make a repeat safe.
  // But an instance that cannot move the checkpoint would repeat the same runs for ever.
  return { sinceMs, untilMs: isUnsaved ? Math.max(own.untilMs, shared.untilMs) : shared.untilMs }
}
