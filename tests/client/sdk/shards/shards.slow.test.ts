// The client over three shards, each a real node in this process. `users` and `emails` are at home in
// shard 0, `payments` in 1, `orders` in 2.

import { expect, onTestFinished, test, vi } from 'vitest'
import type { SekaliError } from '../../../../client/errors.ts'
import type { HttpAnswer, HttpRequest } from '../../../../client/sdk/platform/transport.ts'
import { Sekali } from '../../../../client/sekali.ts'
import { createApiServer } from '../../../../node/front/http/server.ts'
import { startNode, type TestNode } from '../../../node/harness.ts'
import { World } from '../world.ts'

async function startShards(places: Record<string, number> = {}) {
  const nodes: TestNode[] = []
  const urls: string[] = []
  for (const number of [0, 1, 2]) {
    const node = await startNode({ shard: { number, of: 3, places } })
    const server = createApiServer(node.api, node.app, 100)
    const port = await server.listen('127.0.0.1', 0)
    onTestFinished(() => server.close(0))
    nodes.push(node)
    urls.push(`http://127.0.0.1:${port}`)
  }
  return { nodes, urls, sekali: clientOf(urls) }
}

function clientOf(shards: readonly string[]): Sekali {
  const sekali = new Sekali({ shards })
  onTestFinished(() => sekali.close())
  return sekali
}

const event = (topic: string, event_id = '1') => ({ topic, event_id })
const TOPICS = ['orders', 'users', 'payments', 'orders.eu', 'emails']

async function take<Item>(items: AsyncGenerator<Item>, count: number): Promise<Item[]> {
  const taken: Item[] = []
  for await (const item of items) if (taken.push(item) === count) break
  return taken
}

test('each event goes to its shard, and the results keep the order of the events', async () => {
  const { sekali, nodes } = await startShards()

  const results = await sekali.publish(TOPICS.map((topic) => event(topic)))

  expect(results.map(({ topic, position }) => [topic, position])).toEqual([
    ...[
      ['orders', 1],
      ['users', 1],
      ['payments', 1],
    ],
    ...[
      ['orders.eu', 2],
      ['emails', 2],
    ],
  ])
  expect(nodes.map(({ machine }) => machine.stats().unique)).toEqual([2, 1, 2])
  expect((await sekali.publish(event('users'))).outcome).toBe('duplicate')
})

test('reads find every event: by id, by pattern, by topic, page after page', async () => {
  const { sekali } = await startShards()
  await sekali.publish(TOPICS.map((topic) => event(topic)))

  expect((await sekali.get('payments', '1'))?.position).toBe(1)
  const asked = [event('orders.eu'), event('users'), event('users', '2')]
  expect((await sekali.seen(asked)).map(({ position }) => position)).toEqual([2, 1, null])
  const topics = (await take(sekali.topics(), 9)).map(({ topic }) => topic)
  expect(topics).toEqual(TOPICS.toSorted())
  for (const order of ['asc', 'desc'] as const) {
    const read: string[] = []
    let after: string | undefined
    do {
      const pages = sekali.eventsPages({ pageSize: 1, order, ...(after && { after }) })
      const { value: page } = await pages.next()
      read.push(...page!.events.map(({ topic }) => topic))
      after = page!.next ?? undefined
    } while (after !== undefined)
    expect(read.toSorted()).toEqual(TOPICS.toSorted())
  }
})

test('follow() merges all shards, and continues from a place without a gap or a repeat', async () => {
  const { sekali } = await startShards()
  await sekali.publish(TOPICS.map((topic) => event(topic)))

  const first = await take(sekali.follow({ after: 0 }), 2)
  const rest = await take(sekali.follow({ after: first[1]!.place! }), 3)

  expect([...first, ...rest].map(({ topic }) => topic).toSorted()).toEqual(TOPICS.toSorted())
  expect(rest.at(-1)!.place).toBe('0:2,1:1,2:2')
  const [orders] = await take(sekali.follow({ topic: 'orders.**', after: 1 }), 1)
  expect(orders).toMatchObject({ topic: 'orders.eu', place: '2:2' })
  await expect(sekali.follow({ after: 1 }).next()).rejects.toThrow('cannot be compared')
  await expect(sekali.follow({ after: '0-1' }).next()).rejects.toThrow('the place of an event')
})

test('follow() without a place begins with the next event of any shard', async () => {
  const { sekali } = await startShards()
  await sekali.publish(TOPICS.map((topic) => event(topic)))
  const next = sekali.follow().next()

  let published = false
  const publish = async () => {
    for (let number = 2; !published; number += 1) {
      await sekali.publish(event('payments', String(number)))
    }
  }
  const publishing = publish()
  const { value } = await next
  published = true
  await publishing

  expect(value).toMatchObject({
    topic: 'payments',
    place: expect.stringMatching(/^0:2,1:\d+,2:2$/),
  })
  expect(value!.position).toBeGreaterThan(1)
})

test('follow() without a place skips an old event, however many others came after it', async () => {
  const { sekali, nodes } = await startShards({ clicks: 2 })
  await sekali.publish(event('orders.eu', 'old'))
  await sekali.publish(Array.from({ length: 20_001 }, (_, i) => event('clicks', `${i}`)))

  const next = sekali.follow({ topic: 'orders.**' }).next()
  await vi.waitUntil(() => nodes[2]!.subscribers.count === 1, 60_000)
  await sekali.publish(event('orders.eu', 'new'))

  expect((await next).value).toMatchObject({ event_id: 'new' })
})

test('the place of a page keeps the positions of the shards that come later', async () => {
  const { sekali } = await startShards()
  await sekali.publish(TOPICS.map((topic) => event(topic)))

  const { value: page } = await sekali.eventsPages({ after: '0:1,1:1,2:1' }).next()

  expect(page!.next).toBe('0:2,1:1,2:1')
})

test('a reader of one page for each call gets past a shard that ends with forgotten events', async () => {
  const { sekali } = await startShards()
  await sekali.publish(TOPICS.map((topic) => event(topic)))
  await sekali.retention.forget({ topic: '**' })
  const places: (string | null)[] = ['0:1,1:1,2:1']

  while (places.at(-1) !== null && places.length < 5) {
    const { value: page } = await sekali
      .eventsPages({ after: places.at(-1)!, onForgotten() {} })
      .next()
    places.push(page!.next)
  }

  expect(places.at(-1)).toBeNull()
})

test('forgetting goes to the shard of a name, and with a wildcard to all', async () => {
  const { sekali, nodes } = await startShards()
  await sekali.publish(
    ['orders.1', 'users.1', 'orders.2', 'users.3', 'emails'].map((topic) => event(topic)),
  )
  const cloudEvent = { specversion: '1.0', type: 'payments', source: '/s', id: '1' }
  await nodes[1]!.publish(cloudEvent, 'application/cloudevents+json')
  const ids = [event('users.3'), { source: '/s', id: '1' }, event('orders.9')]

  expect(await sekali.retention.forget({ topic: 'orders.2' })).toMatchObject({
    forgotten_to: 2,
    shards: [{ shard: 2 }],
  })
  expect((await sekali.retention.forget({ topic: '*.1' })).shards).toHaveLength(3)
  const { results } = await sekali.retention.forget({ ids })

  expect(results!.map(({ position }) => position)).toEqual([2, 1, null])
  expect((await take(sekali.events(), 9)).map(({ topic }) => topic)).toEqual(['emails'])
})

test('a reader hears of forgotten events, with their shard; by default through a warning', async () => {
  const { sekali } = await startShards()
  await sekali.publish([
    event('users', '1'),
    event('users', '2'),
    event('orders', '1'),
    event('orders', '2'),
  ])
  await sekali.retention.forget({ topic: 'users' })
  await sekali.publish(event('users', '3'))
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
  onTestFinished(() => warn.mockRestore())
  const onForgotten = vi.fn()
  const after = '0:1,1:0,2:1'

  await take(sekali.events({ after, onForgotten }), 9)
  await take(sekali.follow({ after, onForgotten }), 2)
  expect(warn).not.toHaveBeenCalled()
  await take(sekali.follow({ after }), 2)
  await take(sekali.shards[0]!.follow({ after: 1 }), 1)
  await take(sekali.shards[0]!.events({ after: 1 }), 9)

  expect(onForgotten.mock.calls).toEqual([
    [2, 0],
    [2, 0],
  ])
  expect(warn.mock.calls.map(([text]) => /position 2.*,/.exec(text)?.[0])).toEqual([
    'position 2 of shard 0,',
    'position 2,',
    'position 2,',
  ])
})

test('rules go to their shards, and their list can be sent back', async () => {
  const { sekali } = await startShards()
  const listed = async () =>
    (await sekali.retention.rules()).map(({ shard, topic }) => `${shard} ${topic}`)
  const rules = ['*.log', 'orders'].map((topic) => ({ topic, max_age_sec: 3_600 }))

  const standing = await sekali.retention.setRules(rules)
  await sekali.retention.setRules(
    standing.map(({ topic, max_age_sec }) => ({ topic, max_age_sec })),
  )

  expect(await listed()).toEqual(['0 *.log', '1 *.log', '2 *.log', '2 orders'])
  await sekali.retention.setRules([])
  expect(await listed()).toEqual([])
})

test('with the nodes of one shard, a call that concerns all fails before it has an effect', async () => {
  const { sekali, urls, nodes } = await startShards()
  await sekali.publish(TOPICS.map((topic) => event(topic)))
  const calls = (part: Sekali) => [
    () => part.events({ topic: '*.eu' }).next(),
    () => part.follow({ after: 0 }).next(),
    () => part.topics().next(),
    () => part.retention.rules(),
    () => part.retention.setRules([]),
    () => part.retention.forget({ ids: [{ source: '/s', id: '1' }] }),
    () => part.retention.forget({ topic: '*.eu' }),
  ]
  const partOf = (options: object) => {
    const part = new Sekali({ nodes: urls[2], ...options })
    onTestFinished(() => part.close())
    return part
  }

  for (const place of calls(sekali).keys()) {
    await expect(calls(partOf({}))[place]!()).rejects.toThrow(
      'is shard 2 of 3, but this call concerns all',
    )
    await expect(calls(partOf({ shard: 1 }))[place]!()).rejects.toThrow('as a node of shard 1')
  }
  const worker = partOf({}).work('*.eu', { onError: () => {} }, () => undefined)
  await expect(worker.ended).rejects.toThrow('the option shard: 2')

  expect((await nodes[2]!.request('/queue/groups')).body.groups).toEqual([])
  expect(await take(partOf({}).events({ topic: 'orders.**' }), 9)).toHaveLength(2)
  for (const call of [...calls(partOf({ shard: 2 })), ...calls(sekali.shards[2]!)]) await call()
})

test('a worker over all shards does each message once; results go to their shards first', async () => {
  const { sekali, nodes } = await startShards()
  const topics = ['orders.new', 'users.new', 'payments.new']
  await sekali.publish(topics.map((topic) => event(topic)))
  const seen: string[] = []
  let running = 0

  const { promise: done, resolve } = Promise.withResolvers<void>()
  const worker = sekali.work('*.new', async ({ topic }) => {
    running += 1
    expect(running).toBe(1)
    await new Promise((wait) => setImmediate(wait))
    running -= 1
    seen.push(topic)
    if (seen.length === topics.length) resolve()
    return ['emails.sent', 'orders.log'].map((to) => ({ topic: to, payload: { about: topic } }))
  })
  await done
  await worker.stop()

  expect(seen.toSorted()).toEqual(topics.toSorted())
  for (const topic of ['emails.sent', 'orders.log']) {
    expect(await take(sekali.events({ topic }), 9)).toHaveLength(3)
  }
  expect(nodes.map(({ machine }) => machine.stats().duplicates)).toEqual([0, 0, 0])
})

test('a lock protects the names with its first level, and no others', async () => {
  const { sekali } = await startShards()
  await using lock = await sekali.lock('orders/17')

  expect((await sekali.publish(event('orders.eu'), { ifHeld: lock })).outcome).toBe('accepted')
  const refused = await sekali
    .publish([event('orders'), event('users')], { ifHeld: lock })
    .catch((error: SekaliError) => error)

  expect(refused).toMatchObject({ code: 'other_shard', facts: { shard: 0, index: 1 } })
  expect((refused as SekaliError).message).toContain(
    'the lock orders/17 is in another shard than users',
  )
  const cache = sekali.cache()
  await cache.set('orders/total', 3, { ifHeld: lock })
  expect((await cache.get('orders/total'))?.value).toBe(3)
  await expect(cache.set('users', 3, { ifHeld: lock })).rejects.toMatchObject({
    code: 'other_shard',
  })
})

test('if one shard refuses, the error has the outcome of every event', async () => {
  const nodes = await nodesWith({})
  nodes[1]!.replica.clusterFull = true
  const events = [event('orders'), event('payments'), event('users')]
  const world = new World()
  let answered = 0
  const count = (what) => (answered += what === '/publish answered' ? 1 : 0)

  const published = clientWithin(() => nodes, count, world).publish(events, { deadlineMs: 1_500 })
  await expect.poll(() => answered).toBe(3)
  const error = await world.failure(published)

  expect(error).toMatchObject({ code: 'disk_full', retryable: true })
  expect(error.events).toEqual(events)
  expect(error.results.map((result: object | null) => result !== null)).toEqual([true, false, true])
})

test('the first call fails if the lists of nodes are in the wrong order, or too few', async () => {
  const { urls } = await startShards()
  const [a, b, c] = urls as [string, string, string]

  for (const wrong of [[b, a, c], [a, b], [c]]) {
    await expect(clientOf(wrong).publish(event('users'))).rejects.toThrow(
      /this is shard \d of 3, not/,
    )
  }
  expect(() => new Sekali({ shards: [a], nodes: a })).toThrow('give one of them')
  await expect(clientOf([a, b, c]).stats()).rejects.toThrow('ask sekali.shards[0]')
})

const nodesWith = (places: Record<string, number>) =>
  Promise.all([0, 1, 2].map((number) => startNode({ shard: { number, of: 3, places } })))

/** A client without a network. The nodes may be replaced, and `asked` sees each request and answer. */
function clientWithin(
  nodes: () => readonly TestNode[],
  asked: (what: string) => void = () => {},
  world = new World(),
) {
  const request = async (url: string, { method, path, body }: HttpRequest): Promise<HttpAnswer> => {
    const shard = Number(new URL(url).port) - 8000
    const headers = { 'content-type': 'application/json' }
    const [route] = path.split('?')
    asked(`${route} to ${shard}`)
    const sent = body === null ? {} : { method, body, headers }
    const reply = await nodes()[shard]!.request(path, sent)
    asked(`${route} answered`)
    return { ...reply, header: (name) => reply.headers.get(name) }
  }
  const transport = { request, close: () => {} }
  const shards = [0, 1, 2].map((shard) => `http://127.0.0.1:${8000 + shard}`)
  return new Sekali({ shards }, { ...world.ports(), transport })
}

test('a message is done only after its result is stored in the other shard', async () => {
  const nodes = await nodesWith({})
  const asked: string[] = []
  const { promise: done, resolve } = Promise.withResolvers<void>()
  const sekali = clientWithin(
    () => nodes,
    (what) => {
      asked.push(what)
      if (what === '/queue/ack answered') resolve()
    },
  )
  await nodes[1]!.publish([event('payments')])

  sekali.work('payments', () => ({ topic: 'orders' }))
  await done

  const steps = ['/publish to 2', '/publish answered', '/queue/ack to 1']
  expect(asked.filter((what) => steps.includes(what))).toEqual(steps)
})

test('a client notices when its cluster becomes a shard', async () => {
  let node = await startNode()
  const request = async (_: string, { path }: HttpRequest): Promise<HttpAnswer> => {
    const reply = await node.request(path)
    return { ...reply, header: (name) => reply.headers.get(name) }
  }
  const sekali = new World().client({}, undefined, { transport: { request, close: () => {} } })
  await sekali.topics().next()

  node = await startNode({ shard: { number: 0, of: 3, places: {} } })

  await expect(sekali.topics().next()).rejects.toThrow('is shard 0 of 3')
})

/** Works on one payment, whose result belongs to another shard. Returns what onError got. */
async function workOnPayment(nodes: readonly TestNode[], payload: Record<string, unknown>) {
  const errors: unknown[] = []
  const { promise: done, resolve } = Promise.withResolvers<void>()
  const sekali = clientWithin(
    () => nodes,
    (what) => what === '/queue/ack answered' && resolve(),
  )
  const onError = (error: unknown) => errors.push(error)
  const worker = sekali.work('payments', { onError }, () => ({ topic: 'orders', payload }))
  await done
  await worker.stop()
  return errors
}

test('after a shard has given a position out again, the new message gets its own result', async () => {
  const [nodes, restored] = [await nodesWith({}), (await nodesWith({}))[1]!]
  await nodes[1]!.publish(event('payments', 'lost'))
  await restored.publish(event('payments', 'new'))

  await workOnPayment(nodes, { payment: 'lost' })
  await workOnPayment(nodes.with(1, restored), { payment: 'new' })

  expect(nodes[2]!.machine.stats()).toMatchObject({ unique: 2, duplicates: 0 })
})

test('a group over several shards cannot begin after one position', async () => {
  const nodes = await nodesWith({})

  const worker = clientWithin(() => nodes).work(
    '*.new',
    { start: 7, onError: () => {} },
    () => undefined,
  )

  await expect(worker.ended).rejects.toThrow('cannot be compared')
})

test('a name that an operator has moved is found again', async () => {
  let nodes = await nodesWith({})
  const sekali = clientWithin(() => nodes)
  await sekali.publish(event('users'))

  nodes = await nodesWith({ stock: 0 })
  await sekali.publish([event('stock'), event('users'), event('orders')])
  nodes = await nodesWith({ stock: 1 })

  expect(await sekali.get('stock', '1')).toBeNull()
  await using lock = await sekali.lock('stock')
  expect(lock.token).toBeGreaterThan(0)
})

test('push() delivers the events of all shards, and a 410 ends it in all of them', async () => {
  const { sekali } = await startShards()
  await sekali.publish(TOPICS.map((topic) => ({ ...event(topic), payload: { topic } })))
  const bodies = new Map<string, unknown>()
  const pusher = sekali.push('**', {
    group: 'default',
    ...{ url: 'https://crm.test', secret: `whsec_${'A'.repeat(32)}`, raw: true, onError: () => {} },
    fetch: async (_, { headers, body }) => {
      bodies.set(new Headers(headers).get('webhook-id')!, body)
      return new Response(null, { status: bodies.size < TOPICS.length ? 204 : 410 })
    },
  })

  await expect(pusher.ended).rejects.toMatchObject({ status: 410 })
  expect([...bodies.values()].sort()).toEqual(TOPICS.map((topic) => `{"topic":"${topic}"}`).sort())
})
