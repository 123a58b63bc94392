// The queue of one simulated process, wired as in node/capabilities/queue/index.ts, with what its routes do.

import type { EventReader } from '../../../node/capabilities/events/index.ts'
import { DeferredCounts } from '../../../node/capabilities/queue/local/deferred-counts.ts'
import { Figures } from '../../../node/capabilities/queue/local/figures.ts'
import { Messages } from '../../../node/capabilities/queue/local/messages.ts'
import { QueueService } from '../../../node/capabilities/queue/local/queue-service.ts'
import { Stalls } from '../../../node/capabilities/queue/local/stalls.ts'
import { Sweep } from '../../../node/capabilities/queue/local/sweep.ts'
import type { SetUp } from '../../../node/capabilities/queue/replicated/ops.ts'
import { setUpGroup } from '../../../node/capabilities/queue/routes/set-up.ts'
import { positionFor } from '../../../node/capabilities/queue/routes/start.ts'
import { RetentionService } from '../../../node/capabilities/retention/retention-service.ts'
import { Admission } from '../../../node/front/admission/admission.ts'
import { Memory } from '../../../node/front/admission/memory.ts'
import type { Life } from '../world/life.ts'
import type { SimNode } from '../world/sim-node.ts'
import type { Stream } from '../world/stream.ts'
import { MS, type World } from '../world/world.ts'

export const DEADLINE_MS = 3_000
const PENDING_MAX = 1_000

export type Desk = ReturnType<typeof openDesk>
export type Kind = Pick<SetUp, 'topic' | 'group' | 'start' | 'settings'>

class WatchedService extends QueueService {
  /** A sweep does not tell whether its drop has failed. */
  drops = 0

  override drop(...given: Parameters<QueueService['drop']>): Promise<void> {
    this.drops += 1
    return super.drop(...given)
  }

  /** Between the read of a replay's events and its proposal, they may be deleted. */
  override async ask(op, guard) {
    if (op.type === 'replay' && this.machine.isSparedByRules) await this.node.mayBeSlow()
    return super.ask(op, guard)
  }
}

async function mayBeSlow(process: Life, random: Stream, chance: number): Promise<void> {
  if (!random.chance(chance)) return
  await new Promise<void>((go) => process.after(random.exponential(300 * MS), 'a slow read', go))
}

/** Entries are applied between some reads of the schedule and the use of their results. */
function delayReads(events: EventReader, process: Life, random: Stream): void {
  const schedule = events.schedule.bind(events)
  events.schedule = async (query) => {
    const page = await schedule(query)
    await mayBeSlow(process, random, 0.05)
    return page
  }
}

export function openDesk({ running, process }: SimNode, world: World) {
  const { backend } = running!
  delayReads(backend.events, process, world.streams.jobs)
  const messages = new Messages(backend, new Memory(Number.POSITIVE_INFINITY))
  const node = {
    backend,
    admission: new Admission(PENDING_MAX, { refuseIfFull: () => {} }),
    monotonicMs: () => world.nowMs,
    wallMs: () => world.wallMs,
    publishDeadlineMs: DEADLINE_MS,
    random: () => world.streams.jobs.float(),
    after: (ms, run) => process.after(ms * MS, 'a rate allows more', run),
    mayBeSlow: () => mayBeSlow(process, world.streams.jobs, 0.5),
    onFound: messages.keep,
    onFault: (error) => world.fail(error),
  }
  const service = new WatchedService(node)
  const { backlog } = service
  const sweep = new Sweep({ ...node, turns: { run: async (work) => work() } }, service, backlog)
  backend.onMoved(() => void sweep.tick().catch(node.onFault))
  const deferred = new DeferredCounts(backend.events, backlog)
  return {
    ...node,
    service,
    backlog,
    figures: new Figures({
      ...node,
      backlog,
      deferred,
      bundles: service.machine.bundles,
      stalls: new Stalls(service.machine, node),
    }),
    messages,
    sweep,
    retention: new RetentionService(node),
  }
}

/** PUT /queue/groups. */
export async function putGroup(desk: Desk, kind: Kind, changes: Kind['settings'] = {}) {
  const dueToMs = kind.start === 'now' ? desk.backend.events.dueToMs : 0
  const after = await positionFor(kind, desk)
  const settings = { ...kind.settings, ...changes }
  return setUpGroup(
    desk,
    { ...kind, after, dueToMs, settings },
    { change_order: true },
    [],
    async () => false,
  )
}
