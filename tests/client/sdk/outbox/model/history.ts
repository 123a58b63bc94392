// One history: a program starts several times and publishes under faults. Then the faults end, and a
// last start sends what is left. The seed decides everything.

// The client imports its outbox late, and only the first import takes real time.
import '../../../../../client/sdk/outbox/outbox.ts'
import type { Lock } from '../../../../../client/sdk/locks/locks.ts'
import { Cluster, LOST_LOCK, OUTAGES, TOKEN } from './cluster.ts'
import { FaultyDisk } from './disk.ts'
import { idsOf, Ledger } from './ledger.ts'
import { planOf, TOPICS } from './plan.ts'
import { ABORTED, type Draft, Program, type Stage, stillOwed } from './program.ts'
import { Dice, Time } from './time.ts'

const LARGE_EVENTS = 2_100
const STALL_MS_MAX = 60_000

/** Resolves with the broken rules. `trace` gets all that happens. */
export async function runHistory(seed: number, trace: string[] | null = null): Promise<string[]> {
  const dice = new Dice(seed)
  const plan = planOf(seed, dice)
  const scene = { dice, plan, time: new Time(), ledger: new Ledger(plan) }
  const stage = { ...scene, disk: new FaultyDisk(scene), cluster: new Cluster(scene) }
  const { time, ledger } = scene
  time.trace = trace
  time.note(JSON.stringify(plan))

  const story = underFaults(stage).then(() => afterFaults(stage))
  if (!(await time.run(story))) return [...ledger.violations, `every call ends: ${time.nowMs} ms`]
  await story
  ledger.checkEnd()
  return ledger.violations
}

async function underFaults(stage: Stage): Promise<void> {
  const { dice, plan, time, disk } = stage
  let previous: Promise<void> | undefined
  for (let start = 0, starts = 1 + dice.below(3); start < starts; start += 1) {
    const hasRightToken = dice.chance(0.85) && !(plan.isLarge && start === 0)
    const program = new Program(stage, `p${start}`, hasRightToken ? TOKEN : 'wrong')
    if (plan.isLarge && start === 0) {
      await program.publish(Array(LARGE_EVENTS).fill({ topic: 'a', fault: null }))
    }
    await act(stage, program, 1 + dice.below(10))
    await previous
    const end = dice.pick('close', 'flush', 'crash', 'losePower', 'losePower')
    const leave = async (): Promise<void> => {
      await act(stage, program, dice.below(3))
      // The next process may have got the outbox first, and it stays until this one has left.
      const canFlush = hasRightToken && (!plan.hasOutbox || disk.holder === program)
      if (end === 'flush' && canFlush) await program.flush()
      if (end === 'close' || end === 'flush') await program.close()
      else program.die()
    }
    previous = leave()
    // Without an outbox, processes that overlap have no order.
    if (end === 'losePower' || !plan.hasOutbox || dice.chance(0.5)) await previous
    if (end === 'losePower') time.note('the power fails')
    if (end === 'losePower') disk.losePower()
  }
  await previous
}

async function act(stage: Stage, program: Program, count: number): Promise<void> {
  const { dice, plan, time } = stage
  for (let left = count; left > 0; left -= 1) {
    if (dice.chance(plan.shares.outages)) beginOutage(stage)
    if (dice.chance(0.05)) void program.flush()
    const ended = publishAny(stage, program)
    if (dice.chance(0.1)) await Promise.race([ended, time.sleep(5_000)])
    else if (dice.chance(0.7)) await time.sleep(dice.below(dice.pick(10, 100, 1_500)))
  }
}

function beginOutage({ dice, plan, time, cluster, disk }: Stage): void {
  const untilMs = time.nowMs + dice.below(dice.pick(300, 2_000, 8_000))
  const outage = {
    kind: dice.pick(...OUTAGES),
    shard: dice.pick(undefined, dice.below(plan.shards)),
    node: dice.pick(undefined, undefined, dice.below(plan.nodes)),
    topic: dice.pick(...TOPICS),
    untilMs,
  }
  if (plan.shares.diskFaults > 0 && dice.chance(0.2)) disk.fullUntilMs = untilMs
  else cluster.outages.push(outage)
  time.note(JSON.stringify(outage))
}

function publishAny({ dice, plan, time }: Stage, program: Program): Promise<boolean> {
  const { chance, pick } = dice
  const faults = ['named', 'unnamed', plan.bodyBytesMax === 200 ? 'large' : 'named'] as const
  const resource = chance(plan.shares.conditions) ? pick(...TOPICS) : null
  const drafts = Array.from(
    { length: pick(1, 1, 2, 3, 6) },
    (): Draft => ({
      topic: resource ?? pick(...TOPICS),
      fault: chance(plan.shares.wrongEvents) ? pick(...faults) : null,
      ...(chance(0.1) && { delay_sec: 60 }),
    }),
  )
  const controller = new AbortController()
  if (chance(plan.shares.aborts)) {
    time.after(dice.below(pick(5, 50, 2_000)), () => controller.abort(ABORTED), program)
  }
  return program.publish(drafts, {
    deadlineMs: pick(1, 30, 300, 2_000, 10_000, Number.POSITIVE_INFINITY),
    signal: controller.signal,
    ...(resource && { ifHeld: { resource, token: pick(1, 2, LOST_LOCK) } as Lock }),
  })
}

async function afterFaults(stage: Stage): Promise<void> {
  const { dice, disk, cluster, ledger } = stage
  disk.isWell = cluster.isWell = true
  disk.fullUntilMs = 0
  cluster.outages = []
  const program = new Program(stage, 'last', TOKEN)
  if (dice.chance(0.4)) await outlastOutage(stage, program)
  else void program.publish([{ topic: dice.pick(...TOPICS), fault: null }])
  await program.flush()
  const works = await program.publish([{ topic: 'a', fault: null }])
  ledger.check(works, 'a call succeeds when all is well', program.name)
  await program.close()

  // Only what survives this counts as handed over.
  disk.losePower()
  stillOwed(stage)
}

/** One shard is dead or one topic is forbidden, until all other events are through. */
async function outlastOutage(stage: Stage, program: Program): Promise<void> {
  const { dice, plan, time, cluster, ledger } = stage
  const topic = dice.pick(...TOPICS)
  const shard = plan.places[topic]
  const kind = dice.pick('down', 'silent', 'forbidden', 'forbidden')
  const untilMs = time.nowMs + STALL_MS_MAX
  const isFree = (other: string): boolean =>
    plan.places[other] !== shard || (kind === 'forbidden' && !plan.inOrder && other !== topic)
  const stalled = () => stillOwed(stage).filter(({ event }) => isFree(event.topic))
  cluster.outages = [{ kind, shard, topic, untilMs }]
  time.note(JSON.stringify(cluster.outages))

  while (stalled().length > 0 && time.nowMs < untilMs - 1_000) await time.sleep(500)
  ledger.check(stalled().length === 0, 'an outage stalls only its own events', idsOf(stalled()))
  for (const other of TOPICS.filter(isFree).slice(0, 1)) {
    await program.publish([{ topic: other, fault: null }], { deadlineMs: STALL_MS_MAX })
    ledger.check(time.nowMs < untilMs, 'an outage stalls only its own events', other)
  }
  cluster.outages = []
}
