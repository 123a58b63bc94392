// Steps in which a worker finishes all messages of a group.

import * as fc from 'fast-check'
import { eventsAt, figuresAt, healthy, seen, soon } from '../checks.ts'
import { described, GROUPS, type Model, type Mood, matches, must, RESULTS } from '../model.ts'
import type { Delivery, Job } from '../worker.ts'
import type { Node, Run, World } from '../world.ts'
import { hasRoom, type Kinds, kind, oneOf, pick } from './step.ts'

const MESSAGES_MAX = 700
/** What the retries and timeouts of worker.ts add up to. */
const RETRIES_MS = 10_000
const DEADLY: readonly Mood[] = ['throws', 'garbles', 'kills']
const PACED_SECONDS_MAX = 10
const pattern = oneOf(...Object.keys(GROUPS))

export { pattern as groupPattern }

const nodeOf = (model: Model, world: World, shard: number): Node =>
  healthy(model.shards[shard]!, world.nodes[shard]!)[0]!
const waitingIn = (model: Model, pattern: string) =>
  model.shardsOf(pattern).flatMap((shard) => shard.waiting(pattern))

function canWork({ pattern }: { pattern: string }, model: Model): boolean {
  // A size limit could take results before anybody has seen them.
  const rules = [...model.shardsOf(RESULTS)[0]!.state.rules]
  const isLimited = rules.some(
    ([topic, { bytes }]) => bytes !== undefined && matches(topic, RESULTS),
  )
  const waiting = waitingIn(model, pattern)
  const isHeldBack = model.shardsOf(pattern).some(({ state }) => {
    const group = state.groups.get(pattern)
    return group?.paused || waiting.length > PACED_SECONDS_MAX * (group?.perSecond ?? Infinity)
  })
  return (
    hasRoom(null, model) &&
    !isHeldBack &&
    !isLimited &&
    waiting.length <= MESSAGES_MAX &&
    waiting.every(({ content }) => content === 'kept')
  )
}

/** Runs the worker, again after each death, until the group has nothing left. */
async function supervise(job: Job, model: Model, world: World): Promise<Delivery[]> {
  const runs: Run[] = []
  await world.eventually(
    'a group finishes its messages',
    async () => {
      if (runs.at(-1)?.child.signalCode !== null)
        runs.push(world.launch('worker', [JSON.stringify(job)]))
      for (const shard of model.homes(job.topic)) {
        const figures = await figuresAt(nodeOf(model, world, shard), job.topic)
        soon(figures.waiting === 0 && figures.held === 0 && figures.retrying === 0, figures)
      }
    },
    world.patienceMs + RETRIES_MS + 1_000 * PACED_SECONDS_MAX,
  )
  const last = runs.at(-1)!
  if (last.child.connected) last.child.disconnect()
  await world.eventually('a worker stops', async () =>
    soon((last.child.exitCode ?? last.child.signalCode) !== null, last.output.stderr),
  )
  await last.ended
  return runs.flatMap(({ output }) =>
    output.stdout
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line)),
  )
}

/** `moodAt` gets the place of a message among those that wait. */
async function work(
  topic: string,
  moodAt: (place: number, count: number) => Mood,
  model: Model,
  world: World,
  pushes = false,
): Promise<void> {
  const group = GROUPS[topic]!
  const waiting = waitingIn(model, topic)
  const moods = Object.fromEntries(
    waiting.map(({ serial }, place) => [serial, moodAt(place, waiting.length)]),
  )
  const { disruptions } = world
  const startMs = performance.now()
  const deliveries = await supervise(
    { client: world.checkout('client'), nodes: world.addresses, topic, group, moods, pushes },
    model,
    world,
  )
  const seconds = (performance.now() - startMs) / 1_000
  for (const { serial, key } of deliveries) {
    must(serial in moods, 'a worker gets only messages that wait', `event ${serial}`)
    model.sawKey(serial, key)
  }

  for (const number of model.homes(topic)) {
    const shard = model.shards[number]!
    const { ended, perSecond } = shard.group(topic)
    const { length } = shard.waiting(topic)
    must(length <= (perSecond ?? Infinity) * (seconds + 1), 'a pause and a rate hold', {
      length,
      seconds,
    })
    const dead = await world.eventually('a node responds to reads', () =>
      deadAt(nodeOf(model, world, number), topic, group),
    )
    for (const event of shard.waiting(topic)) {
      const mood = moods[event.serial]!
      const count = deliveries.filter(({ serial }) => serial === event.serial).length
      const detail = `${described(event)} ${mood}, in ${count} deliveries`
      const isDeadly = DEADLY.includes(mood)
      // An age limit may have taken the dead letter already.
      must(
        dead.has(event.position) === isDeadly || (isDeadly && event.isOld),
        'only a message that fails is dead',
        detail,
      )
      must(count > 0 || mood === 'kills', 'a worker gets each message', detail)
      must(
        mood !== 'garbles' || count < 3 || world.disruptions > disruptions,
        'a hopeless message is not retried',
        detail,
      )
      ended.set(event.position, isDeadly ? 'dead' : 'done')
    }
  }

  const home = model.homes(RESULTS)[0]!
  const shard = model.shards[home]!
  const stored = await world.eventually('a node responds to reads', () =>
    eventsAt(nodeOf(model, world, home), undefined, shard.state.events.length),
  )
  const results = stored.map((event) => ({
    ...seen(event),
    isCloudEvent: false,
    outcome: 'accepted',
  }))
  const earlier = new Map(
    shard.matching(RESULTS).map(({ payload, identity }) => [payload, identity]),
  )
  let explained = 0
  for (const event of waiting.filter(({ serial }) =>
    ['answers', 'stumbles'].includes(moods[serial]!),
  )) {
    const replay = model.shardsOf(event.topic)[0]!.group(topic).replays.get(event.position)
    const payload = JSON.stringify({
      of: `${group}/${event.serial}`,
      by: replay?.newResults ? replay.name : undefined,
    })
    const count = results.filter((result) => result.payload === payload).length
    // After the restore of one shard, the other one can have the result already.
    const allowed = { kept: [0], doomed: [0, 1], gone: [1] }[earlier.get(payload) ?? 'gone']
    must(
      allowed.includes(count),
      'a message has one result',
      `${described(event)} has ${count} new ones`,
    )
    explained += count
  }
  must(explained === results.length, 'a message has one result', results)
  shard.published(results, false)
}

async function deadAt(node: Node, topic: string, group: string): Promise<Set<number>> {
  const dead = new Set<number>()
  for (let after: number | null = 0; after !== null;) {
    const query = new URLSearchParams({ topic, group, after: String(after) })
    const page: { messages: { position: number }[]; next: number | null } = await node.json(
      `/queue/dead?${query}`,
    )
    for (const { position } of page.messages) dead.add(position)
    after = page.next
  }
  return dead
}

export const QUEUE_STEPS: Kinds = {
  work: kind(
    { pattern },
    ({ pattern }, model, world) =>
      work(pattern, (place) => (place % 5 === 4 ? 'silent' : 'answers'), model, world),
    canWork,
  ),

  workAndFail: kind(
    {
      pattern,
      moods: fc.array(oneOf<Mood>('answers', 'stumbles', 'throws', 'garbles'), {
        minLength: 1,
        maxLength: 3,
      }),
    },
    ({ pattern, moods }, model, world) =>
      work(pattern, (place) => moods[place] ?? 'answers', model, world),
    (drawn, model) => canWork(drawn, model) && waitingIn(model, drawn.pattern).length > 0,
  ),

  workAndDie: kind(
    { pattern, pick },
    async ({ pattern, pick }, model, world) => {
      // A crash of a node could cost a bystander its last delivery.
      await world.disarm()
      await work(
        pattern,
        (place, count) => (place === pick % count ? 'kills' : 'answers'),
        model,
        world,
      )
    },
    (drawn, model) => canWork(drawn, model) && waitingIn(model, drawn.pattern).length > 1,
  ),

  push: kind(
    { pattern, moods: fc.array(oneOf<Mood>('silent', 'throws'), { maxLength: 3 }) },
    ({ pattern, moods }, model, world) =>
      work(pattern, (place) => moods[place] ?? 'silent', model, world, true),
    canWork,
  ),

  redrive: kind(
    { pattern },
    async ({ pattern }, model, world) => {
      for (const number of model.homes(pattern)) {
        const node = nodeOf(model, world, number)
        await world.eventually('a redrive succeeds', () =>
          node.json('/queue/redrive', { topic: pattern, group: GROUPS[pattern] }),
        )
        const { ended } = model.shards[number]!.group(pattern)
        for (const [position, end] of ended) if (end === 'dead') ended.delete(position)
      }
    },
    ({ pattern }, model) =>
      hasRoom(null, model) &&
      model.shardsOf(pattern).every(({ state }) => state.groups.has(pattern)),
  ),
}
