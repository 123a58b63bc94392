// A client that knows only the first node goes on when all machines are replaced.

import { beforeEach, expect, test } from 'vitest'
import { HEADERS, MEMBERS_HEADER } from '../../../../client/contract/api/headers.ts'
import { MEMBER_NEWS_MS } from '../../../../client/contract/api/members.ts'
import { Roster } from '../../../../client/sdk/call/roster.ts'
import type { HttpAnswer } from '../../../../client/sdk/platform/transport.ts'
import { A, B, C, eventNumber, json, problem, World } from '../world.ts'
import { watchKnownNodes } from './known-nodes.ts'

const [a, b, c] = [
  { node_id: 'a', url: A },
  { node_id: 'b', url: B },
  { node_id: 'c', url: C },
] as const

let world: World

beforeEach(() => {
  world = new World()
  world.members = [a]
})

const withNews = (answer: HttpAnswer, news: string): HttpAnswer => ({
  ...answer,
  header: (name) => ({ [MEMBERS_HEADER]: news, [HEADERS.applied]: '0' })[name] ?? null,
})

async function clientOfFirst(ports = {}, options = {}) {
  const sekali = world.client({ nodes: [A], ...options }, () => 0, ports)
  await world.drive(sekali.publish(eventNumber(1)))
  await world.turns()
  return sekali
}

test('one response after the change is enough, though its node is gone a moment later', async () => {
  const sekali = await clientOfFirst()
  world.script(A, (request) => withNews(world.store(request), `b=${B} c=`), 'refusesConnection')

  await world.drive(sekali.publish(eventNumber(2)))
  await world.drive(sekali.publish(eventNumber(3)))

  expect(world.asked.at(-1)!.url).toBe(B)
  expect(world.stored.size).toBe(3)
})

test('so is the refusal of a node that stops', async () => {
  const sekali = await clientOfFirst()
  world.script(A, () => withNews(problem({ code: 'stopping' }), `c=${C}`), 'refusesConnection')

  await world.drive(sekali.publish(eventNumber(2)))

  expect(world.asked.at(-1)!.url).toBe(C)
})

test('a client that only follows learns from its stream', async () => {
  const event = { ...eventNumber(1), position: 1, source: '', payload: {} }
  const times = { timestamp: '2026-01-01T00:00:00.000Z', received_at: '2026-01-01T00:00:00.000Z' }
  const texts = new Map([
    [A, [`: members 7 b=${B}\n\n`]],
    [B, [`id: 1\ndata: ${JSON.stringify({ ...event, ...times })}\n\n`]],
  ])
  world.open = async (url) => {
    const text = texts.get(url)!.shift()
    if (text === undefined) throw Object.assign(new Error('connect'), { code: 'ECONNREFUSED' })
    const pieces = [Buffer.from(text)].values()
    return { ...json(200, {}), stream: { next: async () => pieces.next(), close: () => {} } }
  }

  const first = await world.drive(
    world
      .client({ nodes: [A] })
      .follow({ after: 0 })
      .next(),
  )

  expect(first.value).toMatchObject({ position: 1 })
})

test('a client that has missed the news asks with its next call, and drops removed nodes', async () => {
  const known = watchKnownNodes()
  world.members = [a, b]
  const sekali = await clientOfFirst()
  world.members = [a, c]
  await world.drive(sekali.publish(eventNumber(2)))
  expect(known()).toEqual([A, B])

  world.clock.advance(MEMBER_NEWS_MS)
  await world.drive(sekali.publish(eventNumber(3)))

  expect(known()).toEqual([A, C])
})

test('an idle client asks once a minute, until it is closed', async () => {
  const known = watchKnownNodes()
  const sekali = await clientOfFirst({ whenIdle: world.ports().after })

  for (const next of [b, c]) {
    world.members = [next]
    world.clock.advance(MEMBER_NEWS_MS)
    await world.turns()
    expect(known()).toEqual([A, next.url])
  }

  await sekali.close()
  expect(world.timers).toBe(0)
})

test('news does not send a token to a node without https', async () => {
  const known = watchKnownNodes()
  const sekali = await clientOfFirst({}, { token: 'secret' })
  world.script(A, (request) => withNews(world.store(request), `b=${B} c=https://c.test`))

  await world.drive(sekali.publish(eventNumber(2)))

  expect(known()).toEqual([A, 'https://c.test'])
})

test('the list of a node that lags drops only nodes that fail', () => {
  const roster = new Roster([A], () => 0)
  roster.update([a, b, c], 20)
  roster.failed(roster.find('b')!, 0, 0)

  roster.update([a], 10)

  expect(roster.nodes.map(({ id }) => id)).toEqual(['a', 'c'])
})

test('after a hundred replacements, the client knows the present nodes', () => {
  const roster = new Roster([A], () => 0)

  for (let index = 1; index <= 100; index += 1) {
    roster.update([{ node_id: `n${index}`, url: `http://n${index}.test` }], index)
  }

  expect(roster.nodes.map(({ url }) => url)).toEqual([A, 'http://n100.test'])
})
