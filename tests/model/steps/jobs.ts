// Steps that schedule events, and that steer a group through the client.

import { randomUUID } from 'node:crypto'
import * as fc from 'fast-check'
import type { ConsumeAnswer } from '../../../client/contract/api/queue.ts'
import type { ConsumerGroup, Steered } from '../../../client/index.ts'
import { DAY_SEC, healthy } from '../checks.ts'
import { type Event, GROUPS, type Group, type JobState, type Model, must } from '../model.ts'
import { DAY_MS, type World } from '../world.ts'
import { draft, EVENTS_MAX, publish } from './events.ts'
import { groupPattern as pattern } from './queue.ts'
import { hasRoom, type Kinds, kind, oneOf, pick, picked, topic } from './step.ts'

async function opened(pattern: string, model: Model, world: World): Promise<ConsumerGroup> {
  const group = world.sekali.queue.group(pattern, GROUPS[pattern])
  await group.setUp()
  for (const shard of model.shardsOf(pattern)) shard.group(pattern)
  return group
}

interface Chosen {
  readonly real: ConsumerGroup
  readonly which: { positions: number[]; shard: number | undefined }
  readonly events: readonly Event[]
  readonly group: Group
  /** The positions of the events in these states. */
  readonly inState: (...states: JobState[]) => number[]
}

/** A step about some messages in each shard. If it is `careless`, they may be in any state. */
function steering(states: JobState[], act: (chosen: Chosen, model: Model) => Promise<void>) {
  return kind(
    { pattern, pick, count: oneOf(1, 3, 200), careless: oneOf(false, false, true) },
    async ({ pattern, pick, count, careless }, model, world) => {
      const real = await opened(pattern, model, world)
      for (const number of model.homes(pattern)) {
        const shard = model.shards[number]!
        const isIn = (wanted: JobState[]) => (event: Event) =>
          wanted.includes(shard.stateOf(pattern, event))
        const kept = shard.matching(pattern).filter(({ content }) => content === 'kept')
        const fitting = careless ? kept : kept.filter(isIn(states))
        const events = fitting.slice(pick % fitting.length).slice(0, count)
        const which = {
          positions: events.map(({ position }) => position),
          shard: model.shards.length > 1 ? number : undefined,
        }
        const inState = (...wanted: JobState[]) =>
          events.filter(isIn(wanted)).map(({ position }) => position)
        await act({ real, which, events, inState, group: shard.group(pattern) }, model)
      }
    },
    hasRoom,
  )
}

function counted({ count, maybeMore }: Steered, wanted: number): void {
  must(maybeMore ? count <= wanted : count === wanted, 'a call counts what it has changed', {
    count,
    wanted,
  })
}

async function refused(call: Promise<unknown>, code: string): Promise<void> {
  const error = await call.then(
    () => null,
    (cause) => cause,
  )
  must(error?.code === code, `a call is refused with ${code}`, String(error))
}

export const JOB_STEPS: Kinds = {
  /** A deploy changes the pattern of a worker. The new one stays in the same shard. */
  widen: kind(
    { pattern: oneOf('a.**', 'b.y') },
    async ({ pattern }, model, world) => {
      await opened(pattern, model, world)
      const edited = world.sekali.queue.group(`${pattern[0]}.*`, GROUPS[pattern])
      await refused(edited.setUp(), 'group_overlaps')
    },
    hasRoom,
  ),

  /** Half a day lies between a time and each step, so no event falls due during a check. */
  schedule: kind(
    {
      topic,
      days: oneOf(-0.5, 3.5, 3.5, 20.5, 60.5),
      count: oneOf(1, 4, 150),
      asDelay: fc.boolean(),
    },
    async ({ topic, days, count, asDelay }, model, world) => {
      const shard = model.shardsOf(topic)[0]!
      const drafts = Array.from({ length: count }, () => ({
        ...draft(model, topic),
        dueDay: shard.day + days,
      }))
      const time = asDelay
        ? { delay_sec: Math.max(0, days) * DAY_SEC }
        : { run_at: new Date(Date.now() + world.offsetMs + days * DAY_MS) }
      const published = publish(drafts, model, world, time)
      await (days > shard.daysKept(topic) ? refused(published, 'invalid_event') : published)
    },
    ({ count }, model) => hasRoom(null, model) && model.serial + count <= EVENTS_MAX,
  ),

  discard: steering(['scheduled', 'dead'], async ({ real, which, inState, group }) => {
    counted(await real.discard(which), inState('scheduled', 'waiting', 'dead').length)
    for (const position of which.positions) group.ended.set(position, 'done')
  }),

  runNow: steering(['scheduled'], async ({ real, which, inState, group }) => {
    counted(await real.redrive({ ...which, state: 'scheduled' }), inState('scheduled').length)
    for (const position of inState('scheduled')) group.early.add(position)
  }),

  replay: steering(['done'], async ({ real, which, events, inState, group }, model) => {
    const replay = { name: `r${++model.serial}`, newResults: model.serial % 2 === 0 }
    const call = () => real.replay({ ...which, ...replay })
    if (inState('done').length < events.length) return refused(call(), 'invalid_request')
    counted(await call(), events.length)
    counted(await call(), 0)
    for (const position of which.positions) {
      group.ended.delete(position)
      group.early.add(position)
      group.replays.set(position, replay)
    }
  }),

  pause: kind(
    { pattern, paused: fc.boolean() },
    async ({ pattern, paused }, model, world) => {
      const real = await opened(pattern, model, world)
      await (paused ? real.pause() : real.resume())
      for (const shard of model.shardsOf(pattern)) shard.group(pattern).paused = paused
    },
    hasRoom,
  ),

  rate: kind(
    { pattern, count: oneOf(2, 40, null) },
    async ({ pattern, count }, model, world) => {
      const real = await opened(pattern, model, world)
      await real.setRate(count === null ? null : { count, seconds: 1 })
      for (const shard of model.shardsOf(pattern)) shard.group(pattern).perSecond = count
    },
    hasRoom,
  ),

  /** A worker takes all that it can get, and releases it. */
  peek: kind(
    { pattern, pick },
    async ({ pattern, pick }, model, world) => {
      await opened(pattern, model, world)
      for (const number of model.homes(pattern)) {
        const shard = model.shards[number]!
        const node = picked(healthy(shard, world.nodes[number]!), pick)
        const post = (route: string, body: object) =>
          world.eventually('a node responds to a worker', () =>
            node.json<ConsumeAnswer>(route, { topic: pattern, group: GROUPS[pattern], ...body }),
          )
        const wanted = { max: 100, visibility_timeout_sec: 3_600, attempt_id: randomUUID() }
        const { messages, token } = await post('/queue/consume', wanted)
        const got = messages.map(({ position }) => position)
        const { paused, perSecond } = shard.group(pattern)
        must(got.length <= (paused ? 0 : (perSecond ?? Infinity)), 'a pause and a rate hold', got)
        const waiting = new Set(shard.waiting(pattern).map(({ position }) => position))
        must(new Set(got).isSubsetOf(waiting), 'a worker gets only messages that wait', got)
        if (token !== undefined) await post('/queue/nack', { token, mode: 'release' })
      }
    },
    hasRoom,
  ),
}
