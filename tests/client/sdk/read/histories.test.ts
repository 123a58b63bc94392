// A reader never returns a position that is wrong in the history which the client shows at that moment.

import { expect, test } from 'vitest'
import type { HttpAnswer } from '../../../../client/sdk/platform/transport.ts'
import { Sekali } from '../../../../client/sekali.ts'
import { A, B, hang, json, World } from '../world.ts'

const TIME = '2026-01-01T00:00:00.000Z'
const stored = (position: number) => ({
  ...{ position, topic: 't', event_id: `e${position}`, source: '', payload: {} },
  ...{ timestamp: TIME, received_at: TIME },
})
const frame = (position: number) => `id: ${position}\ndata: ${JSON.stringify(stored(position))}\n\n`
const heartbeat = (position: number) => `: ${position}\nid: ${position}\n\n`
const CHANGED = { code: 'history_changed' }

/** A cluster of one node. */
class Cluster {
  history = 'x'
  /** Up to here, earlier histories have the same events. */
  shared = 0
  /** Streams begin only after this. */
  opening: Promise<void> = Promise.resolve()
  readonly afters: number[] = []
  #chunks: (string | null)[] = []
  #wake = () => {}

  /** Null ends the stream. */
  send(...chunks: (string | null)[]): void {
    this.#chunks.push(...chunks)
    this.#wake()
  }

  async respond(path: string, shard: object): Promise<HttpAnswer> {
    const query = new URLSearchParams(path.split('?')[1])
    const after = Number(query.get('after'))
    const headers = { 'sekali-history': this.history }
    if (path.startsWith('/cluster')) return json(200, { members: [], shard }, headers)
    if (path.startsWith('/subscribe')) await this.opening
    if ((query.get('history') ?? this.history) !== this.history && after > this.shared) {
      const facts = { detail: 'so it is', retryable: false, shared_position: this.shared }
      return json(409, { ...CHANGED, ...facts }, headers)
    }
    if (path.startsWith('/events')) {
      const events = query.has('event_id') ? [] : [stored(after + 1), stored(after + 2)]
      return json(200, { events, next: null }, headers)
    }
    this.afters.push(after)
    return { ...json(200, {}, headers), text: '', stream: { next: () => this.#next(), close() {} } }
  }

  async #next(): Promise<IteratorResult<Uint8Array>> {
    while (this.#chunks.length === 0) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    }
    const chunk = this.#chunks.shift()
    return chunk ? { value: Buffer.from(chunk) } : { done: true, value: undefined }
  }
}

function scene(of: 1 | 2) {
  const world = new World()
  const clusters = [new Cluster(), new Cluster()] as const
  world.intercept = (url, { path }) => {
    const number = url === A ? 0 : 1
    return clusters[number].respond(path, { number, of, places: { a: 0, b: 1 } })
  }
  const sekali = new Sekali(of === 1 ? { nodes: A } : { shards: [A, B] }, world.ports())
  /** Another call shows the client the new history. */
  const change = async (number: 0 | 1, shared: number) => {
    Object.assign(clusters[number], { history: 'y', shared })
    await world.drive(sekali.get(number === 0 ? 'a' : 'b', 'e1'))
  }
  return { world, clusters, sekali, change }
}

test.each([
  [0, CHANGED],
  [5, { value: { position: 1, place: expect.stringContaining('5') } }],
])(
  'no shard yields while the position in another is unchecked (%i shared)',
  async (shared, end) => {
    const { world, clusters, sekali, change } = scene(2)
    const events = sekali.follow({ after: 0 })
    clusters[1].send(frame(5))
    await world.drive(events.next())
    await change(1, shared)
    clusters[0].send(frame(1))
    const got: unknown[] = []
    const note = (one: unknown) => got.push(one)
    const next = events.next().then(note, note)

    await world.turns()
    expect(got).toEqual([])
    clusters[1].send(heartbeat(5))
    await world.drive(next)

    expect(got).toMatchObject([end])
  },
)

test('no shard yields before a saved position in another is checked', async () => {
  const { world, clusters, sekali } = scene(2)
  const first = sekali.follow({ after: 0 })
  clusters[1].send(frame(5))
  const { place } = (await world.drive(first.next())).value!
  const later = scene(2)
  later.clusters[0].send(frame(1))
  later.clusters[1].opening = later.world.turns().then(() => later.world.turns())

  const events = later.sekali.follow({ after: place!, history: 'x,old' })

  expect(await later.world.failure(events.next())).toMatchObject(CHANGED)
})

test.each([1, 2] as const)('a stream drops what it has buffered (%i shards)', async (of) => {
  const { world, clusters, sekali, change } = scene(of)
  const events = sekali.follow({ after: 0 })
  clusters[0].send(frame(1) + frame(2))
  await world.drive(events.next())
  await change(0, 0)

  expect(await world.failure(events.next())).toMatchObject(CHANGED)
})

test.each([
  [1, CHANGED],
  [2, { value: { position: 2 } }],
])('the rest of a page is checked in a new history (%i shared)', async (shared, end) => {
  const { world, sekali, change } = scene(1)
  const events = sekali.events()
  await world.drive(events.next())
  await change(0, shared)

  expect(await world.drive(events.next().catch((error) => error))).toMatchObject(end)
})

test('a page of one shard has no unchecked position of another', async () => {
  const { world, sekali, change } = scene(2)
  const pages = sekali.eventsPages()
  await world.drive(pages.next())
  await change(0, 0)

  expect(await world.failure(pages.next())).toMatchObject(CHANGED)
})

test.each([
  [0, CHANGED, [0]],
  [2, CHANGED, [0]],
  [3, { value: { position: 6 } }, [0, 3]],
  [5, { value: { position: 6 } }, [0, 5]],
])('heartbeats do not count as read (%i shared)', async (shared, end, afters) => {
  const { world, clusters, sekali } = scene(1)
  const events = sekali.follow({ after: 0 })
  clusters[0].send(frame(3), heartbeat(9))
  await world.drive(events.next())
  Object.assign(clusters[0], { history: 'y', shared })
  clusters[0].send(null, frame(6))

  expect(await world.drive(events.next().catch((error) => error))).toMatchObject(end)
  expect(clusters[0].afters).toEqual(afters)
})

test('close() ends a loop whose events wait for the check of another shard', async () => {
  const { world, clusters, sekali, change } = scene(2)
  const events = sekali.follow({ after: 0 })
  clusters[1].send(frame(5))
  await world.drive(events.next())
  await change(1, 5)
  clusters[0].send(frame(1))
  const next = events.next()
  await world.turns()

  await world.drive(sekali.close())
  for (const cluster of clusters) cluster.send(null)

  expect(await world.drive(next)).toMatchObject({ done: true })
})

test('a shard that is down at the start keeps its saved history', async () => {
  const { world, clusters, sekali } = scene(2)
  const { intercept } = world
  world.intercept = (url, request) => (url === B ? hang(request.signal) : intercept(url, request))
  clusters[0].send(frame(1))

  const { value } = await world.drive(sekali.follow({ after: '0:0,1:5', history: 'x,r1' }).next())

  expect([value!.place, sekali.history]).toEqual(['0:1,1:5', 'x,r1'])
})

test('a follower since a time that has returned nothing goes on after a restore', async () => {
  const { world, clusters, sekali } = scene(1)
  clusters[0].send(heartbeat(9))
  const next = sekali.follow({ since: TIME }).next()
  await world.turns()

  Object.assign(clusters[0], { history: 'y', shared: 5 })
  clusters[0].send(null, frame(6))

  expect((await world.drive(next)).value).toMatchObject({ position: 6 })
})
