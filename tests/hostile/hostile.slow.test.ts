// No request holds a node up: three real nodes, and clients that want to harm them. While a node works on one request, its
// heartbeats, probes and all other clients wait, so what is measured is the longest turn of its event loop.

import { existsSync, readFileSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { beforeAll, describe, expect, test } from 'vitest'
import { LOOPBACK } from '../../cluster/local/ports.ts'
import { clusterOfFile, directoryOfFile } from '../fixture.ts'
import { encode, line, MEDIA_TYPES, requestOf } from '../node/capabilities/logs/otlp.ts'
import { rowsOf, volume } from '../volume.ts'
import { HOSTILE_LOGS } from './hostile-logs.ts'
import { HOSTILE_REQUESTS, type HostileRequest } from './hostile-requests.ts'
import { slowness } from './slowness.ts'

/** The interval of heartbeats. The small volume checks only the responses. */
const TURN_MS_MAX = volume(Number.POSITIVE_INFINITY, 50)
const STREAMS = volume(200, 2_000)
const RECORDS = volume(5_000, 100_000)
/** The machine may do something else in between, and code that runs for the first time is slow: the best try counts. */
const TRIES = 5
/** Long enough for the followers to have applied what the leader has answered. */
const AFTERMATH_MS = 100

const directory = directoryOfFile()
const cluster = await clusterOfFile({
  entry: path.join(import.meta.dirname, 'metered-node.ts'),
  envOf: (id) => ({ TURNS_FILE: turnsFile(id) }),
})
let leader: string

beforeAll(async () => {
  leader = await cluster.waitForAll()
})

const turnsFile = (id: string) => path.join(directory, `turns-${id}`)

/** Of any node, since then. */
function longestTurnMs(sinceMs: number): number {
  const lines = cluster.ids
    .filter((id) => existsSync(turnsFile(id)))
    .flatMap((id) => readFileSync(turnsFile(id), 'utf8').trim().split('\n'))
  const turns = lines.map((line) => line.split(' ').map(Number) as [number, number])
  return Math.max(0, ...turns.filter(([atMs]) => atMs >= sinceMs).map(([, turnMs]) => turnMs))
}

/**
 * Of the best of a few tries, as it would be on a quiet machine. What `before` does is not measured. A busy machine
 * can also cost a leader its office, so a try counts only if the term stays.
 */
async function longestTurnIn(
  attempt: () => Promise<unknown>,
  before: () => Promise<unknown> = async () => {},
): Promise<number> {
  let best = Number.POSITIVE_INFINITY
  for (let tried = 0; tried === 0 || (tried < TRIES && best > TURN_MS_MAX); tried += 1) {
    await before()
    await sleep(AFTERMATH_MS)
    const termsBefore = await terms()
    const sinceMs = Date.now()
    await attempt()
    await sleep(AFTERMATH_MS)
    const turnMs = longestTurnMs(sinceMs) / slowness()
    if (isDeepStrictEqual(await terms(), termsBefore)) best = Math.min(best, turnMs)
    else leader = await cluster.waitForAll()
  }
  return best
}

const terms = async () => [...(await cluster.stats()).values()].map((stats) => stats?.term)

async function send({ path, headers, body }: HostileRequest): Promise<number> {
  const answer = await fetch(cluster.url(leader) + path, { method: 'POST', headers, body: body() })
  await answer.arrayBuffer()
  return answer.status
}

const publish = (events: unknown): Promise<number> =>
  send({
    path: '/publish',
    headers: { 'content-type': 'application/json' },
    body: () => JSON.stringify(events),
  })

const REQUESTS = rowsOf(HOSTILE_REQUESTS, [
  'seven large events of objects in objects',
  'nothing but brackets',
  'a CloudEvent with a hundred thousand attributes',
  'ten thousand long ids',
])
const LOGS = rowsOf(HOSTILE_LOGS, [
  'a body that is cut',
  'brackets in an unknown field',
  'labels that are 500,000 levels deep',
  'a line without an end',
])

test.each(REQUESTS)('%s', async (_, { status = 200, ...request }) => {
  const turnMs = await longestTurnIn(async () => expect(await send(request)).toBe(status))

  expect(turnMs).toBeLessThanOrEqual(TURN_MS_MAX)
})

test('ten thousand events in one request', async () => {
  let batch = 0
  const turnMs = await longestTurnIn(async () => {
    batch += 1
    const events = Array.from({ length: 10_000 }, (_, id) => ({
      topic: 'many',
      event_id: `${batch}-${id}`,
    }))
    expect(await publish(events)).toBe(200)
  })

  expect(turnMs).toBeLessThanOrEqual(TURN_MS_MAX)
})

const LEVELS = Array.from({ length: 50 }, (_, level) => `l${level}`)

describe(`${STREAMS} streams, each with a pattern of its own`, () => {
  const publishes = (events: number) => {
    let batch = 0
    return longestTurnIn(async () => {
      batch += 1
      const topics = Array.from({ length: events }, (_, id) =>
        [...LEVELS, `${batch}-${id}`].join('.'),
      )
      expect(await publish(topics.map((topic) => ({ topic, event_id: '1' })))).toBe(200)
    })
  }

  test.each([
    {
      name: 'that match nothing, and a batch of deep topics that are all new',
      patternOf: (stream: number) =>
        [...LEVELS.slice(0, stream % 40), `s${stream}`, '**'].join('.'),
      events: 1_000,
    },
    {
      name: 'that all match the same events',
      patternOf: (stream: number) =>
        [...LEVELS.slice(0, 11).map((name, bit) => ((stream >> bit) & 1 ? '*' : name)), '**'].join(
          '.',
        ),
      events: 10,
    },
  ])('$name', async ({ patternOf, events }) => {
    const streams: Socket[] = []

    const openingMs = await longestTurnIn(
      async () => {
        const targets = Array.from({ length: STREAMS }, (_, stream) => patternOf(stream))
        const opening = targets.map((pattern) => opened(`/subscribe?topic=${pattern}`))
        streams.push(...(await Promise.all(opening)))
      },
      () => closed(streams.splice(0)),
    )
    const publishingMs = await publishes(events)
    await closed(streams)

    expect([openingMs, publishingMs].filter((turnMs) => turnMs > TURN_MS_MAX)).toEqual([])
  })
})

test('clients that take nothing of what they ask for: others are served, and the memory comes back', async () => {
  const payload = { text: 'x'.repeat(900_000) }
  for (let id = 0; id < 8; id += 1) {
    expect(await publish({ topic: 'large', event_id: String(id), payload })).toBe(200)
  }

  const readers = await Promise.all(Array.from({ length: 60 }, () => opened('/events?topic=large')))
  const owed = await until(async () => {
    const bytes = await owedBytes()
    return bytes > 32 * 1024 * 1024 ? bytes : null
  })
  const probe = await fetch(`${cluster.url(leader)}/livez`)
  await closed(readers)

  expect(probe.status).toBe(200)
  // One bound for all, and a few pages that were being read when it was reached.
  expect(owed).toBeLessThan(2 * 64 * 1024 * 1024)
  await until(async () => ((await owedBytes()) === 0 ? true : null))
})

describe('OTLP', () => {
  const lastPosition = async () =>
    Math.max(...[...(await cluster.stats()).values()].map((stats) => stats?.last_position ?? 0))

  test.each(LOGS)('%s', async (name, { status, ...request }) => {
    const body = request.body()

    const turnMs = await longestTurnIn(async () => {
      const startMs = performance.now()
      expect(await send({ ...request, body: () => body })).toBe(status)
      console.log(`${name}: ${status} after ${Math.round(performance.now() - startMs)} ms`)
    })

    expect(turnMs).toBeLessThanOrEqual(TURN_MS_MAX)
    const page = await fetch(`${cluster.url(leader)}/events?topic=logs.unknown`)
    expect(await page.json()).toMatchObject({ events: [] })
    await expect.poll(owedBytes).toBe(0)
  })

  test(`${RECORDS} records in one request`, async () => {
    const body = encode(requestOf(Array(RECORDS).fill(line('x'.repeat(150)))), 'protobuf')
    const request = {
      path: '/v1/logs',
      headers: { 'content-type': MEDIA_TYPES.protobuf },
      body: () => body,
    }
    const before = await lastPosition()

    // On a busy machine, a commit can stall for so long that the exporter has to retry.
    const turnMs = await longestTurnIn(() =>
      until(async () => {
        const status = await send(request)
        expect([200, 503]).toContain(status)
        return status === 200 || null
      }),
    )

    expect(turnMs).toBeLessThanOrEqual(TURN_MS_MAX)
    await expect.poll(lastPosition).toBe(before + RECORDS)
  })
})

test('the meter has noted turns: without it, all of them would seem short', () => {
  expect(longestTurnMs(0)).toBeGreaterThan(0)
})

/** Sends a GET, and reads no further than the first bytes of the answer. */
function opened(target: string): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect(Number(new URL(cluster.url(leader)).port), LOOPBACK)
    socket.write(`GET ${target} HTTP/1.1\r\nHost: ${LOOPBACK}\r\n\r\n`)
    socket.once('error', reject)
    socket.once('readable', () => {
      socket.off('error', reject)
      socket.on('error', () => {})
      resolve(socket)
    })
  })
}

/** A hundred at a time: thousands that end at the same moment cost Node.js itself a long turn, which no code of ours can divide. */
async function closed(sockets: readonly Socket[]): Promise<void> {
  for (let start = 0; start < sockets.length; start += 100) {
    for (const socket of sockets.slice(start, start + 100)) socket.destroy()
    await sleep(10)
  }
}

async function owedBytes(): Promise<number> {
  const text = await (await fetch(`${cluster.url(leader)}/metrics`)).text()
  return Number(/^sekali_publish_pending_bytes (\d+)/m.exec(text)?.[1])
}

async function until<Found>(look: () => Promise<Found | null>): Promise<Found> {
  for (;;) {
    const found = await look()
    if (found !== null) return found
    await sleep(20)
  }
}
