// Steps that publish and read.

import { createHmac } from 'node:crypto'
import * as fc from 'fast-check'
import type { FollowedEvent } from '../../../client/sdk/client-options.ts'
import { CLOUD_SOURCE, healthy, seen, soon } from '../checks.ts'
import { parsed } from '../json.ts'
import {
  type Draft,
  described,
  type Event,
  type Model,
  matches,
  must,
  TOPICS,
  Violation,
} from '../model.ts'
import { HOOK_KEY, type World } from '../world.ts'
import { hasRoom, type Kinds, kind, oneOf, pattern, pick, picked, topic } from './step.ts'

export const EVENTS_MAX = 5_000

/** Those of `draft` and of the hooks. They have no source and no time of their own. */
const isPlain = ({ id, content }: Event): boolean => /^[ew]\d+$/.test(id) && content === 'kept'

export const RESEND_STEPS: Kinds = {
  /** The events keep their serial numbers, so a worker must get them with the keys that they had. */
  resend: kind(
    {},
    (_, model, world) => {
      const lost = model.shards.flatMap((shard) => shard.lost.splice(0)).filter(isPlain)
      const drafts = lost.map(({ topic, id, payload }) => ({
        topic,
        id,
        payload,
        isCloudEvent: false,
      }))
      return publish(drafts, model, world)
    },
    (_, model) => hasRoom(null, model) && model.shards.some(({ lost }) => lost.some(isPlain)),
  ),
}

export function draft(model: Model, topic: string, bytes = 0, id = `e${model.serial + 1}`): Draft {
  const payload = JSON.stringify({ mark: `<<${++model.serial}>>`, fill: 'x'.repeat(bytes) })
  return { topic, id, isCloudEvent: false, payload }
}

export async function publish(
  drafts: readonly Draft[],
  model: Model,
  world: World,
  time = {},
): Promise<void> {
  const results = await world.sekali.publish(
    drafts.map(({ topic, id, payload }) => ({
      topic,
      event_id: id,
      payload: parsed(payload),
      ...time,
    })),
  )
  const all = results.map(({ outcome, position }, place) => ({
    ...drafts[place]!,
    outcome,
    position,
  }))
  const mayRepeat = results.some(({ maybeOwn }) => maybeOwn)
  for (const shard of model.shards)
    shard.published(
      all.filter(({ topic }) => model.shardsOf(topic)[0] === shard),
      mayRepeat,
    )
}

/** A program that reads a pattern from some positions on, and notes what it is told of losses. */
class Reader {
  readonly #model: Model
  readonly #pattern: string
  /** By shard, like `#told`. */
  readonly #positions: number[]
  readonly #told: number[]
  /** A reader that begins with the first event expects nothing that was forgotten before. */
  readonly #unexpected = new Set<Event>()

  /** `behind`: the part of each shard that is still to be read. */
  constructor(model: Model, pattern: string, behind: number) {
    this.#model = model
    this.#pattern = pattern
    this.#positions = model.shards.map(({ state }) =>
      Math.floor((1 - behind) * state.events.length),
    )
    this.#told = model.shards.map(() => 0)
  }

  get query() {
    const homes = this.#model.homes(this.#pattern)
    const places = homes.map((shard) => `${shard}:${this.#positions[shard]}`)
    const onForgotten = (position: number, shard = homes[0]!) => {
      this.#told[shard] = Math.max(position, this.#told[shard]!)
    }
    return {
      topic: this.#pattern,
      after: this.#positions.length > 1 ? places.join() : this.#positions[0]!,
      onForgotten,
    }
  }

  /** True if an event that no rule may take has not come yet. */
  get isBehind(): boolean {
    return this.#model.shards.some((shard, number) =>
      shard
        .matching(this.#pattern)
        .some(({ content, position }) => content === 'kept' && position > this.#positions[number]!),
    )
  }

  /** A stream may deliver what was forgotten after the node sent it. */
  got(event: FollowedEvent): void {
    const number = this.#model.homes(event.topic)[0]!
    const { events } = this.#model.shards[number]!.state
    const after = this.#positions[number]!
    const isRight =
      event.position > after &&
      matches(this.#pattern, event.topic) &&
      events[event.position - 1]?.payload === seen(event).payload
    must(isRight, 'a read has only what was asked for, in order', seen(event))
    if (after === 0)
      for (const each of events) if (each.content !== 'kept') this.#unexpected.add(each)
    for (const missed of events.slice(after, event.position - 1)) {
      if (!matches(this.#pattern, missed.topic)) continue
      must(missed.content !== 'kept', 'an acknowledged event is readable', described(missed))
      const isTold =
        this.#unexpected.has(missed) ||
        missed.isErasedById ||
        missed.position <= this.#told[number]!
      must(isTold, 'a reader is told what it has missed', described(missed))
    }
    this.#positions[number] = event.position
  }
}

export async function next(
  stream: AsyncIterator<FollowedEvent>,
  world: World,
): Promise<FollowedEvent> {
  const late = new Violation('a follower gets each event', 'none came')
  const timer = setTimeout(() => world.fail(late), world.patienceMs)
  return (await stream.next().finally(() => clearTimeout(timer))).value
}

/** The follower of each client. A restore replaces the client. */
const followers = new WeakMap<object, { reader: Reader; stream: AsyncIterator<FollowedEvent> }>()

export const EVENT_STEPS: Kinds = {
  publish: kind(
    {
      topics: fc.array(topic, { minLength: 1, maxLength: 4 }),
      bytes: oneOf(0, 2_000, 20_000, 150_000),
    },
    ({ topics, bytes }, model, world) =>
      publish(
        topics.map((topic) => draft(model, topic, bytes)),
        model,
        world,
      ),
    hasRoom,
  ),

  batch: kind(
    { topics: fc.array(topic, { minLength: 1, maxLength: 2 }), count: oneOf(30, 300, 300, 2_000) },
    ({ topics, count }, model, world) =>
      publish(
        Array.from({ length: count }, (_, place) => draft(model, picked(topics, place))),
        model,
        world,
      ),
    ({ count }, model) => hasRoom(null, model) && model.serial + count <= EVENTS_MAX,
  ),

  repeat: kind(
    { topic, pick },
    ({ topic, pick }, model, world) => {
      const known = model.shardsOf(topic)[0]!.matching(topic)
      const ids = [picked(known, pick).id, known.at(-1)!.id]
      return publish(
        ids.map((id) => draft(model, topic, 0, id)),
        model,
        world,
      )
    },
    ({ topic }, model) =>
      hasRoom(null, model) && model.shardsOf(topic)[0]!.matching(topic).length > 0,
  ),

  cloudEvent: kind(
    { topic, id: oneOf('c1', 'c2', 'c3'), pick },
    async ({ topic, id, pick }, model, world) => {
      const data = JSON.parse(draft(model, topic).payload)
      const payload = JSON.stringify({
        specversion: '1.0',
        id,
        source: CLOUD_SOURCE,
        type: topic,
        data,
      })
      const number = model.homes(topic)[0]!
      const shard = model.shards[number]!
      const node = picked(healthy(shard, world.nodes[number]!), pick)
      let attempts = 0
      const result = await world.eventually('a publish succeeds', async () => {
        attempts += 1
        const headers = { 'content-type': 'application/cloudevents+json' }
        const response = await node.fetch('/publish', { method: 'POST', headers, body: payload })
        const text = await response.text()
        soon(response.ok, text)
        return JSON.parse(text).results[0]
      })
      const { outcome, position } = result
      shard.published(
        [{ topic, id, source: CLOUD_SOURCE, isCloudEvent: true, payload, outcome, position }],
        attempts > 1,
      )
    },
    hasRoom,
  ),

  /** Few ids, so that it meets its own events again: stored, forgotten, expired or lost in a restore. */
  webhook: kind(
    { topic, id: oneOf('w1', 'w2', 'w3'), pick, flaw: oneOf('', '', '', 'forged', 'stale') },
    async ({ topic, id, pick, flaw }, model, world) => {
      const [hook, type] = topic.split('.')
      const payload = JSON.stringify({ ...JSON.parse(draft(model, topic).payload), type })
      const number = model.homes(topic)[0]!
      const shard = model.shards[number]!
      const node = picked(healthy(shard, world.nodes[number]!), pick)
      let attempts = 0
      const { status, text, position } = await world.eventually('a hook responds', async () => {
        attempts += 1
        const nowMs = Date.now() + node.machine.clockOffsetMs
        const time = String(Math.floor(nowMs / 1_000) - (flaw === 'stale' ? 600 : 0))
        const mac = createHmac('sha256', flaw === 'forged' ? 'other' : HOOK_KEY)
        const headers = {
          ...{ 'webhook-id': id, 'webhook-timestamp': time },
          'webhook-signature': `v1,${mac.update(`${id}.${time}.${payload}`).digest('base64')}`,
        }
        const response = await node.fetch(`/hooks/${hook}`, {
          method: 'POST',
          headers,
          body: payload,
        })
        const text = await response.text()
        soon(response.status !== 503, text)
        // The response has no position.
        const { results } = await node.json<{ results: [{ position: number | null }] }>('/seen', {
          ids: [{ topic, event_id: id }],
        })
        soon(!response.ok || results[0].position !== null, 'the id has expired meanwhile')
        return { status: response.status, text, position: results[0].position! }
      })
      must(status === (flaw ? 401 : 200), 'only an authentic delivery is taken', text)
      if (flaw) return
      const { outcome } = JSON.parse(text)
      shard.published(
        [{ topic, id, isCloudEvent: false, payload, outcome, position }],
        attempts > 1,
      )
    },
    hasRoom,
  ),

  read: kind(
    { pattern, behind: oneOf(1, 0.7, 0.3), pageSize: oneOf(40, 1_000) },
    async ({ pattern, behind, pageSize }, model, world) => {
      const reader = new Reader(model, pattern, behind)
      for await (const event of world.sekali.events({
        ...reader.query,
        pageSize,
        consistency: 'linearizable',
      }))
        reader.got(event)
      must(
        !reader.isBehind,
        'an acknowledged event is readable',
        `events() of ${pattern} ends early`,
      )
    },
  ),

  readBackwards: kind({ pattern }, async ({ pattern }, model, world) => {
    const query = {
      topic: pattern,
      order: 'desc',
      consistency: 'linearizable',
      onForgotten() {},
    } as const
    const read: ReturnType<typeof seen>[] = []
    for await (const event of world.sekali.events(query)) read.unshift(seen(event))
    for (const shard of model.shardsOf(pattern))
      shard.saw(
        read.filter(({ topic }) => model.shardsOf(topic)[0] === shard),
        pattern,
      )
  }),

  /** The first such step begins to follow. The follower then falls behind until the next one. */
  follow: kind(
    { pattern, behind: oneOf(1, 0.7, 0), count: oneOf(1, EVENTS_MAX) },
    async ({ pattern, behind, count }, model, world) => {
      if (!followers.has(world.sekali)) {
        const reader = new Reader(model, pattern, behind)
        followers.set(world.sekali, { reader, stream: world.sekali.follow(reader.query) })
      }
      const { reader, stream } = followers.get(world.sekali)!
      for (let left = count; left > 0 && reader.isBehind; left -= 1)
        reader.got(await next(stream, world))
    },
  ),

  followNew: kind(
    { pattern },
    async ({ pattern }, model, world) => {
      const topic = TOPICS.find((topic) => matches(pattern, topic))!
      const ends = model.shards.map(({ state }) => state.events.length)
      const stream = world.sekali.follow({ topic: pattern, onForgotten() {} })
      let first: FollowedEvent | undefined
      const coming = stream.next().then(({ value }) => {
        first = value!
      }, world.fail)
      // Nothing tells when the stream has begun.
      await world.eventually('a follower gets each event', async () => {
        if (!first) await publish([draft(model, topic)], model, world)
        soon(first, 'none came')
      })
      await coming.then(() => stream.return())
      must(
        first!.position > ends[model.homes(first!.topic)[0]!]!,
        'follow() begins with new events',
        seen(first!),
      )
    },
    hasRoom,
  ),
}
