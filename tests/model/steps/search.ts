// Steps that publish log events and search for them. Each result must equal the scan of scan.ts.

import * as fc from 'fast-check'
import type { StoredEvent } from '../../../client/contract/api/event.ts'
import type { ConsumeAnswer } from '../../../client/contract/api/queue.ts'
import type { EventsQuery } from '../../../client/sdk/client-options.ts'
import { queryText } from '../../plain-query.ts'
import { eventsAt, healthy, seen, soon } from '../checks.ts'
import { jsonOf, parsed } from '../json.ts'
import { type Draft, described, type Event, type Model, must, type Shard } from '../model.ts'
import { type Filters, passes, timeOf } from '../scan.ts'
import type { Node, World } from '../world.ts'
import { EVENTS_MAX, next } from './events.ts'
import { hasRoom, type Kinds, kind, oneOf, pattern, picked, topic } from './step.ts'

const MINUTE_MS = 60_000
const MESSAGES_MAX = 300
const at = (minute: number): string => new Date(Date.UTC(2020, 0, 1, 0, minute)).toISOString()

/** Members of a payload as they are written, and filters that find them or just miss them. */
const SAMPLES = [
  { json: '"level":"error"', contains: ['ERR', 'level'], where: ['level:error', 'level:Error'] },
  { json: '"level":"\\u0065rror"', contains: ['error', 'u0065'], where: ['level:error'] },
  { json: '"http":{"status":500}', contains: ['500'], where: ['http.status:500', 'status:500'] },
  { json: '"http.status":"500"', contains: ['p.s'], where: ['http.status:500', 'http.status:5e2'] },
  { json: '"http" : { "status" : 5.00e2 }', contains: ['status'], where: ['http.status:500.0'] },
  { json: '"a":{"b.c":{"d":true}}', contains: ['b.c'], where: ['a.b.c.d:true', 'a.b:true'] },
  { json: '"id":9007199254740993', contains: ['740993'], where: ['id:9007199254740993'] },
  { json: '"id":9007199254740992', contains: ['740992'], where: ['id:9007199254740992'] },
  { json: '"n":-0.10,"z":null', contains: ['null'], where: ['n:-0.1', 'z:null', 'n:0.1'] },
  { json: '"url":"http:\\/\\/h\\/x"', contains: ['//H/', '\\/'], where: ['url:http://h/x'] },
  { json: '"say":"a \\"b\\"\\n\\\\n"', contains: ['"b"\n', '\\n'], where: ['say:a "b"\n\\n'] },
  { json: '"caf\\u00e9":"\\ud83d\\ude00"', contains: ['CAFé', 'CAFÉ'], where: ['café:😀'] },
  { json: '"café":"😀","e":""', contains: ['😀', 'é":"'], where: ['café:😀', 'e:'] },
  { json: '"list":["Needle",{"k":1}]', contains: ['needle', 'e",{'], where: ['k:1'] },
  { json: '"data":{"ms":[7,"900"],"hostname":"web-1"}', contains: ['web'], where: ['ms:7'] },
  { json: '"severity":"WARNING","msg":"Ошибка"', contains: ['Ошибка'], where: ['level:warn'] },
  { json: '"note":"\\"level\\":\\"error\\""', contains: ['level":'], where: ['level:error'] },
]

const sometimes = <Value>(value: fc.Arbitrary<Value>) => fc.oneof(fc.constant(undefined), value)
export const time = fc.nat(24).map((step) => at(10 * step))
const some = (texts: readonly string[]) =>
  oneOf(0, 0, 0, 1, 1, 2).chain((count) =>
    fc.array(oneOf(...texts), { minLength: count, maxLength: count }),
  )

export const logs = fc.record({
  topics: fc.array(topic, { minLength: 1, maxLength: 3 }),
  count: oneOf(3, 20, 20, 90),
  hour: fc.nat(3),
  /** One event in so many has a sample. A rare one leaves blocks that a search can skip. */
  rarity: oneOf(1, 1, 2, 7),
  shift: fc.nat(SAMPLES.length),
})
const conditions = {
  topic: fc.oneof(fc.constant('**'), pattern),
  source: oneOf(undefined, undefined, undefined, undefined, 'common', 'rare'),
  // Other steps publish `mark`, too; names and ids are no part of a payload.
  contains: some([...SAMPLES.flatMap(({ contains }) => contains), '1>>', 'MARK', 'rare', 'a.x']),
  where: some([...SAMPLES.flatMap(({ where }) => where), 'mark:<<7>>', 'fill:', 'source:rare']),
}

type Logs = typeof logs extends fc.Arbitrary<infer Drawn> ? Drawn : never

function logDraft({ topics, hour, rarity, shift }: Logs, place: number, model: Model): Draft {
  const serial = ++model.serial
  const sample = place % rarity === 0 ? `,${picked(SAMPLES, shift + place / rarity).json}` : ''
  const written = `{"mark":"<<${serial}>>"${sample}}`
  const minute = place % 7 === 5 ? (serial * 110) % 240 : 60 * hour + 2 * place
  return {
    ...{ topic: picked(topics, place), id: `e${serial}`, isCloudEvent: false },
    ...{ written, payload: jsonOf(parsed(written)) },
    source: place % 13 === 2 ? 'rare' : 'common',
    timestamp: place % 3 === 0 ? at(minute + 420).replace('Z', '+07:00') : at(minute),
  }
}

/** Over plain HTTP, because the client would write the escapes and numbers in its own way. */
async function publishLogs(drawn: Logs, model: Model, world: World): Promise<void> {
  const all = Array.from({ length: drawn.count }, (_, place) => logDraft(drawn, place, model))
  for (const [number, shard] of model.shards.entries()) {
    const drafts = all.filter(({ topic }) => model.homes(topic)[0] === number)
    if (drafts.length === 0) continue
    const events = drafts.map(({ topic, id, source, timestamp, written }) => {
      const head = JSON.stringify({ topic, event_id: id, source, timestamp })
      return `${head.slice(0, -1)},"payload":${written}}`
    })
    const [node] = healthy(shard, world.nodes[number]!)
    let attempts = 0
    const results = await world.eventually('a publish succeeds', async () => {
      attempts += 1
      const text = await send(node!, 'POST', '/publish', `[${events}]`)
      return JSON.parse(text).results as { outcome: string; position: number }[]
    })
    shard.published(
      results.map(({ outcome, position }, place) => ({ ...drafts[place]!, outcome, position })),
      attempts > 1,
    )
  }
}

async function send(node: Node, method: string, route: string, body?: string): Promise<string> {
  const content = body !== undefined && { headers: { 'content-type': 'application/json' }, body }
  const response = await node.fetch(route, { method, ...content })
  const text = await response.text()
  soon(response.ok, text)
  return text
}

export const scan = (shard: Shard, filters: Filters): Event[] =>
  shard.readable(filters.topic).filter((event) => passes(event, filters))

/** `read` is of one shard, in ascending order. A doomed event may be in it or not. */
export function mustEqualScan(read: readonly StoredEvent[], shard: Shard, filters: Filters): void {
  const positions = new Set(read.map(({ position }) => position))
  const wanted = scan(shard, filters).filter(
    ({ content, position }) => content === 'kept' || positions.has(position),
  )
  const missed = wanted.find(({ position }) => !positions.has(position))
  must(!missed, 'a search finds each match', missed && `${described(missed)}: ${missed.written}`)
  for (const [place, event] of read.entries()) {
    const { position, payload } = wanted[place] ?? {}
    const isSame = position === event.position && payload === seen(event).payload
    must(isSame, 'a search finds only matches, in order', event)
  }
}

export const optionsOf = ({ query, ...others }: Filters) =>
  ({ ...others, ...(query && { q: queryText(query) }) }) as EventsQuery

const parametersOf = (filters: Filters): string[][] =>
  Object.entries(filters).flatMap(([name, value]) => [value ?? []].flat().map((one) => [name, one]))

/** By one call for each page, so that each `next` is tried as `after`. By default newest first. */
export async function readByPages(query: EventsQuery, world: World): Promise<StoredEvent[]> {
  const read: StoredEvent[] = []
  let after: string | null = null
  do {
    const pages = world.sekali.eventsPages({ order: 'desc', ...query, ...(after && { after }) })
    const page: { events: StoredEvent[]; next: string | null } = (await pages.next()).value!
    read.push(...page.events)
    after = page.next
  } while (after !== null)
  return read
}

async function firstMessages(node: Node, names: object, count: number, world: World) {
  const positions: number[] = []
  // The last request must find nothing more, unless the group has more than `count`.
  for (let isLast = false; !isLast;) {
    isLast = positions.length >= count
    const attempt_id = `${positions.length}-${isLast}`
    const wanted = { ...names, attempt_id, max: 100, visibility_timeout_sec: 3_600 }
    await world.eventually('a group from a time gets its messages', async () => {
      const { messages } = await node.json<ConsumeAnswer>('/queue/consume', wanted)
      soon(isLast || messages.length > 0, { positions, count })
      positions.push(...messages.map(({ position }) => position))
    })
  }
  return positions
}

/** Plain events come in the order of their positions. A scheduled one may come anywhere, but once. */
function areFirstOf(positions: readonly number[], due: readonly Event[]): boolean {
  const plain = due.filter(({ dueDay }) => dueDay === undefined)
  const scheduled = new Set(
    due.filter(({ dueDay }) => dueDay !== undefined).map(({ position }) => position),
  )
  return positions
    .filter((position) => !scheduled.delete(position))
    .every((position, place) => position === plain[place]?.position)
}

/** Without all its nodes, a shard may still have a log format that has no summaries. */
export async function waitForSummaries(model: Model, world: World): Promise<void> {
  for (const [number, { trouble }] of model.shards.entries())
    for (const node of trouble === null ? world.nodes[number]! : [])
      await world.eventually('each block gets a summary, and is packed', async () => {
        const metrics = await send(node, 'GET', '/metrics')
        const pending = /^sekali_search_blocks\{summary="pending"\} (\d+)$/m.exec(metrics)
        soon(pending?.[1] === '0', `${pending?.[1]} are pending`)
        soon(!/^sekali_pack_pending_blocks [1-9]/m.test(metrics), 'some are not packed')
      })
}

export const canLog = ({ logs }: { logs: Logs }, model: Model): boolean =>
  hasRoom(null, model) && model.serial + logs.count <= EVENTS_MAX
export const FRESH = { consistency: 'linearizable' } as const

/** Gets the stored matches, and then those among new events. */
export async function follow(filters: Filters, logs: Logs, model: Model, world: World) {
  const stream = world.sekali.follow({ ...optionsOf(filters), onForgotten() {} })
  const read = model.shards.map((): StoredEvent[] => [])
  const catchUp = async () => {
    for (const [number, shard] of model.shards.entries()) {
      const last = scan(shard, filters).findLast(({ content }) => content === 'kept')
      while ((read[number]!.at(-1)?.position ?? 0) < (last?.position ?? 0)) {
        const event = await next(stream, world)
        read[model.homes(event.topic)[0]!]!.push(event)
      }
    }
  }
  await catchUp()
  await publishLogs(logs, model, world)
  for (const shard of model.shards) shard.doom()
  await catchUp()
  await stream.return()
  for (const [number, shard] of model.shards.entries()) {
    // A stream may come from a node that has not yet applied an erasure.
    const isGone = ({ position }: StoredEvent) =>
      shard.state.events[position - 1]?.content === 'gone'
    mustEqualScan(
      read[number]!.filter((event) => !isGone(event)),
      shard,
      filters,
    )
  }
}

export const SAMPLE_STEPS: Kinds = {
  logs: kind({ logs }, ({ logs }, model, world) => publishLogs(logs, model, world), canLog),
}

/** Releases up to 0.3 lack these. */
export const SEARCH_STEPS: Kinds = {
  /** Several queries, since one is cheap beside the checks after a step. */
  search: kind(
    {
      queries: fc.array(
        fc.record({ ...conditions, since: sometimes(time), until: sometimes(time) }),
        {
          minLength: 5,
          maxLength: 5,
        },
      ),
      pageSize: oneOf(25, 1_000),
      waits: fc.boolean(),
    },
    async ({ queries, pageSize, waits }, model, world) => {
      if (waits) await waitForSummaries(model, world)
      for (const filters of queries) {
        const query = { ...(filters as EventsQuery), ...FRESH, pageSize }
        const read = (await readByPages(query, world)).reverse()
        for (const [number, shard] of model.shards.entries()) {
          const own = read.filter(({ topic }) => model.homes(topic)[0] === number)
          mustEqualScan(own, shard, filters)
          if (!model.homes(filters.topic).includes(number)) continue
          // Each node has summaries of its own.
          const text = new URLSearchParams([...parametersOf(filters), ...Object.entries(FRESH)])
          for (const node of healthy(shard, world.nodes[number]!)) {
            const found = await world.eventually('a node responds to reads', () =>
              eventsAt(node, String(text)),
            )
            mustEqualScan(found, shard, filters)
          }
        }
      }
    },
  ),

  histogram: kind(
    { ...conditions, since: time, minutes: oneOf(10, 70, 240), stepMinutes: oneOf(1, 4, 60) },
    async ({ minutes, stepMinutes, ...drawn }, model, world) => {
      const [sinceMs, stepMs] = [Date.parse(drawn.since), stepMinutes * MINUTE_MS]
      const filters = { ...drawn, until: new Date(sinceMs + minutes * MINUTE_MS).toISOString() }
      const query = { ...(filters as EventsQuery), since: drawn.since, stepMs, ...FRESH }
      const { counts } = await world.sekali.histogram(query)
      must(
        counts.length === Math.ceil(minutes / stepMinutes),
        'a histogram covers its range',
        counts,
      )
      const events = model.shards.flatMap((shard) => scan(shard, filters))
      const intervals = Map.groupBy(events, (event) =>
        Math.floor((timeOf(event) - sinceMs) / stepMs),
      )
      for (const [interval, count] of counts.entries()) {
        const all = intervals.get(interval) ?? []
        const [least, most] = [all.filter(({ content }) => content === 'kept').length, all.length]
        const detail = { interval, count, least, most }
        must(count >= least && count <= most, 'a histogram counts each match once', detail)
      }
    },
  ),

  followSince: kind(
    { ...conditions, since: time, logs },
    ({ logs, ...filters }, model, world) => follow(filters, logs, model, world),
    canLog,
  ),

  /** The patterns are none of queue.ts. The group is removed again. */
  groupSince: kind(
    { topic: oneOf('a.*', '*.y', 'b.x', 'a'), since: time },
    async ({ topic, since }, model, world) => {
      await world.disarm()
      for (const number of model.homes(topic)) {
        const shard = model.shards[number]!
        const node = healthy(shard, world.nodes[number]!)[0]!
        const names = { topic, group: 'late' }
        const events = shard.readable(topic)
        const first = events.findIndex((event) => timeOf(event) >= Date.parse(since))
        const later = first === -1 ? [] : events.slice(first)
        const due = later.filter(({ dueDay }) => dueDay === undefined || dueDay <= shard.day)
        const wanted = due.map(({ position }) => position)
        await world.eventually('a group can begin at a time', () =>
          send(node, 'PUT', '/queue/groups', JSON.stringify({ ...names, start: { since } })),
        )
        const got = await firstMessages(node, names, Math.min(wanted.length, MESSAGES_MAX), world)
        const isRight = areFirstOf(got, due)
        must(isRight, 'a group from a time begins with its first event', { got, wanted })
        await world.eventually('a group can be removed', () =>
          send(node, 'DELETE', `/queue/groups?${new URLSearchParams(names)}`),
        )
      }
    },
    ({ topic }, model) =>
      hasRoom(null, model) &&
      model.shards.every((shard) =>
        shard.readable(topic).every(({ content }) => content === 'kept'),
      ),
  ),
}
