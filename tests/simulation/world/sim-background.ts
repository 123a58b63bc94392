// The production scheduler and its jobs in a simulated node that gets log records, and the invariant that no backlog grows
// beyond its bound. The purge has a driver of its own (sim-forgetting.ts), which meets far more orders.

import { jobsOf } from '../../../node/background/jobs.ts'
import { Load } from '../../../node/background/pace.ts'
import { Scheduler } from '../../../node/background/scheduler.ts'
import type { Group } from '../../../node/group/group.ts'
import { Pass } from '../../../node/machine/cold/pass.ts'
import { broken } from '../checks/broken.ts'
import type { Life } from './life.ts'
import { MS, type World } from './world.ts'

/** `flood`: clients publish several times as much as one node can pack. */
export type Logs = boolean | 'flood'

/** Its store shows what the others must hold. */
const KEEPS_EACH_KEY = 'n3'
const PACKS_SLOWLY = 'n2'
const SLOW_EVENT_US = 25 * MS
const BACKLOG = { behind: 200, slow: 400, max: 800 }
/** What is in flight when the pressure rises, and what the slowest publishers add during one step. */
const OVERSHOOT = 500

export function optionsForLogs(id: string, logs: Logs, life: Life) {
  const { run } = new Pass()
  const slowly = async (stored, task) => {
    const positions = [...stored.keys()]
    const us = (positions.at(-1) - positions[0] + 1) * SLOW_EVENT_US
    await new Promise<void>((resolve) => life.after(us, 'pass', resolve))
    return run(stored, task)
  }
  return {
    runIdsMin: id === KEEPS_EACH_KEY ? Number.POSITIVE_INFINITY : id === 'n1' ? 1 : 2,
    packedAtOnceBytes: id === KEEPS_EACH_KEY ? Number.POSITIVE_INFINITY : id === 'n1' ? 200 : 600,
    filterSavedAfter: 100,
    sweptKeys: 4,
    throttle: { eventsPerSecMin: 4, batchMin: logs === 'flood' ? 1 : Number.POSITIVE_INFINITY },
    ...(logs === 'flood' && id === PACKS_SLOWLY && { passInThread: slowly }),
  }
}

export function startBackground(id: string, logs: Logs, group: Group, life: Life, world: World) {
  const { machine, backend, replica } = group
  const monotonicMs = () => world.nowMs
  const load = new Load(machine, monotonicMs)
  const lastPosition = () => machine.stats().lastPosition
  const jobs = jobsOf({
    load,
    monotonicMs,
    lastPosition,
    machine: machine.maintenance,
    log: { error: (_, facts) => world.fail(new Error(JSON.stringify(facts))) },
    checkpoint: () => replica.checkpoint(),
    pendingBytes: () => 0,
    disk: { bytes: 0, freeBytes: Number.POSITIVE_INFINITY, isLow: false, isPacking: false },
  }).filter(({ health }) => health.name !== 'purge')
  /** What was published before the cluster had the log format for packs. */
  let inherited: number | undefined
  const after = (ms, run) => {
    let isCancelled = false
    life.after(ms * MS, 'scheduler', () => {
      const backlog = machine.maintenance.packBacklog()
      inherited ??= backlog
      if (logs === 'flood' && backlog > inherited + BACKLOG.max + OVERSHOOT)
        broken('backlog', `${backlog} events wait to be packed at ${id}`)
      if (!isCancelled) run()
    })
    return () => {
      isCancelled = true
    }
  }
  const scheduler = new Scheduler(jobs, {
    load,
    lastPosition,
    monotonicMs,
    after,
    backlog: BACKLOG,
  })
  backend.throttle.ownPressure = () => scheduler.pressure
  scheduler.start()
}
