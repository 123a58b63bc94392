// Those who follow, without a socket: what each is given, in which order, and what happens when it takes no more, the node
// lags, or its store is built again.

import { beforeEach, describe, expect, test, vi } from 'vitest'
import { parseQuery } from '../../../../../client/contract/query/query.mjs'
import type { Sink, Subscription } from '../../../../../node/capabilities/events/follow/sink.ts'
import { EVENT_STREAM } from '../../../../../node/capabilities/events/follow/stream-text.ts'
import { Subscribers } from '../../../../../node/capabilities/events/follow/subscribers.ts'
import { EventFilter } from '../../../../../node/machine/search/event-filter.ts'
import type { Filters } from '../../../../../node/machine/search/filters.ts'
import { parseTopicPattern } from '../../../../../node/util/topic-pattern.ts'
import fc from '../../../../properties.ts'
import { FOUNDING_ENTRIES, startNode, type TestNode, turnsUntil } from '../../../harness.ts'

let node: TestNode

beforeEach(async () => {
  node = await startNode({ limits: { subscribersMax: 1_000 } })
})

const publish = (count: number, topic = 'orders') => {
  const from = node.backend.events.stats().lastPosition
  return node.publish(
    Array.from({ length: count }, (_, place) => ({ topic, event_id: `${topic}-${from + place}` })),
  )
}

/** Keeps what it is given; takes everything unless told to be full. */
class Reader implements Sink {
  begins: number[] = []
  positions: number[] = []
  idles: (number | null)[] = []
  /** How many events it had when it was told of a loss, and up to where. */
  losses: [had: number, forgottenTo: number][] = []
  gifts = 0
  ended = false
  /** Says after each gift that it takes no more. */
  full = false
  readonly following: Subscription

  constructor(
    topic: string | null,
    after: number | null,
    subscribers = node.subscribers,
    filters?: Filters,
  ) {
    this.following = subscribers.add({ topic, after, format: EVENT_STREAM, filters }, this)
  }

  begin(position: number): void {
    this.begins.push(position)
  }

  missed(_: number, forgottenTo: number): void {
    this.losses.push([this.positions.length, forgottenTo])
  }

  take(events: Uint8Array, upTo: number): boolean {
    const given = positionsIn(events)
    expect(given.at(-1)).toBeLessThanOrEqual(upTo)
    this.positions.push(...given)
    this.gifts += 1
    return !this.full
  }

  idle(position: number | null): void {
    this.idles.push(position)
  }

  end(): void {
    this.ended = true
  }

  has(count: number): Promise<void> {
    return turnsUntil(() => this.positions.length >= count)
  }
}

function positionsIn(events: Uint8Array): number[] {
  const blocks = Buffer.from(events).toString().split('\n\n').slice(0, -1)
  return blocks.map((block) => {
    const [, id, json] = /^id: (\d+)\ndata: (\{.*\})$/.exec(block)!
    expect(JSON.parse(json!).position).toBe(Number(id))
    return Number(id)
  })
}

const range = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, place) => from + place)

const settled = () => turnsUntil(() => node.subscribers.liveCount === node.subscribers.count)

/** Lets everything run that waits for nothing but its turn. */
const turns = async () => {
  for (let turn = 0; turn < 20; turn += 1) await new Promise((resolve) => setImmediate(resolve))
}

describe('events that are forgotten', () => {
  const forget = (topic: string) => {
    const headers = { 'content-type': 'application/json' }
    return node.request('/forget', { method: 'POST', headers, body: JSON.stringify({ topic }) })
  }
  beforeEach(async () => {
    node = await startNode()
  })

  test.each([0, 1, null])(
    'while a slow reader (after %s) is connected are announced before its next event',
    async (after) => {
      await publish(1)
      const reader = new Reader('orders', after)
      await settled()
      reader.full = true
      await publish(1)
      await turnsUntil(() => reader.positions.includes(2))
      const had = reader.positions.length
      await publish(3)

      await forget('orders')
      await publish(1)
      reader.full = false
      reader.following.resume()
      await turnsUntil(() => reader.positions.includes(6))

      expect(reader.losses).toEqual([[had, 5]])
    },
  )

  test('before a live reader could get them are announced', async () => {
    const [reader, other] = [new Reader('orders', null), new Reader('logs', null)]
    await settled()
    const { events } = node.backend
    const block = events.block.bind(events)
    events.block = async (...asked) => {
      events.block = block
      await forget('orders')
      return block(...asked)
    }

    await publish(2)
    await turnsUntil(() => reader.losses.length > 0)

    expect([reader.losses, other.losses]).toEqual([[[0, 2]], []])
  })

  test('cost no other event to a reader that catches up while they are announced', async () => {
    await publish(1, 'logs')
    const live = new Reader('orders', null)
    await settled()
    const { events } = node.backend
    const [block, touchedTo] = [events.block.bind(events), events.touchedTo.bind(events)]
    let late: Reader | undefined
    events.block = async (...asked) => {
      events.block = block
      await forget('orders')
      events.touchedTo = async (...asked) => {
        events.touchedTo = touchedTo
        late = new Reader('logs', 1)
        await turns()
        return touchedTo(...asked)
      }
      return block(...asked)
    }

    await node.publish(['logs', 'orders'].map((topic) => ({ topic, event_id: 'new' })))
    await turnsUntil(() => live.losses.length > 0)
    await publish(1, 'logs')
    await turnsUntil(() => late!.positions.includes(4))

    expect(late!.positions).toEqual([2, 4])
  })

  test('are not announced to a reader that has had them, or that begins with the first event', async () => {
    await publish(1, 'logs')
    await publish(2)
    const live = new Reader(null, 0)
    await live.has(3)
    await forget('orders')
    const late = new Reader(null, 0)

    await publish(1)
    await Promise.all([live.has(4), late.has(2)])

    expect([live.losses, late.losses]).toEqual([[], []])
  })
})

describe('where one begins', () => {
  test('behind the position it names: what is stored, then what comes', async () => {
    await publish(5)
    const all = new Reader(null, 0)
    const some = new Reader(null, 3)
    await some.has(2)

    await publish(2)
    await all.has(7)
    await some.has(4)

    expect(all.positions).toEqual(range(1, 7))
    expect(some.positions).toEqual(range(4, 7))
    expect(all.begins).toEqual([])
  })

  test('without a position: where the node stands, which it is told', async () => {
    await publish(5)
    const reader = new Reader(null, null)
    await settled()

    await publish(2)
    await reader.has(2)

    expect(reader.begins).toEqual([5])
    expect(reader.positions).toEqual([6, 7])
  })

  test('ahead of this node: nothing is told until it has passed that position', async () => {
    await publish(2)
    const reader = new Reader(null, 4)

    await publish(1)
    await publish(1)
    await publish(2)
    await reader.has(2)

    expect(reader.positions).toEqual([5, 6])
  })

  test('ahead of a node while others stand at its tail', async () => {
    const first = new Reader(null, 0)
    const ahead = new Reader(null, 3)
    await publish(2)
    await first.has(2)

    await publish(2)
    await ahead.has(1)
    await publish(1)
    await ahead.has(2)

    expect(ahead.positions).toEqual([4, 5])
    expect(first.positions).toEqual(range(1, 5))
  })
})

describe('what one is given', () => {
  test('what its topic or pattern matches, and no other', async () => {
    const exact = new Reader('a.b', 0)
    const level = new Reader('a.*', 0)
    const tail = new Reader('a.**', null)
    const none = new Reader('z', 0)
    await settled()

    await node.publish(
      ['a', 'a.b', 'a/b', 'a.b.c', 'b'].map((topic) => ({ topic, event_id: 'same' })),
    )
    await tail.has(4)

    expect(exact.positions).toEqual([2])
    expect(level.positions).toEqual([2, 3])
    expect(tail.positions).toEqual([1, 2, 3, 4])
    expect(none.positions).toEqual([])
  })

  test('duplicates are not told again', async () => {
    const reader = new Reader(null, 0)
    await node.publish({ topic: 'a', event_id: '1' })
    await node.publish({ topic: 'a', event_id: '1' })
    await node.publish({ topic: 'a', event_id: '2' })
    await reader.has(2)

    expect(reader.positions).toEqual([1, 2])
  })

  test('a topic that nobody has seen before finds its way, too', async () => {
    const reader = new Reader('**', 0)
    for (const topic of ['x', 'y', 'x', 'z']) await publish(1, topic)
    await reader.has(4)

    const late = new Reader('y', 0)
    await late.has(1)

    expect(late.positions).toEqual([2])
  })

  test('random filters, readers that stop and go on, batches of any size: each has exactly what matches', async () => {
    const patterns = [null, 'a', 'b', 'a.*', 'a.**', '*', '**', 'a.b', '>', 'never.seen']
    const topics = ['a', 'b', 'a.b', 'a.c', 'a.b.c', '/a']
    const step = fc.oneof(
      fc.record({
        type: fc.constant('publish' as const),
        topics: fc.array(fc.nat(5), { minLength: 1, maxLength: 40 }),
      }),
      fc.record({
        type: fc.constant('follow' as const),
        pattern: fc.nat(9),
        after: fc.option(fc.nat(30)),
      }),
      fc.record({ type: fc.constant('fill' as const), who: fc.nat() }),
      fc.record({ type: fc.constant('resume' as const), who: fc.nat() }),
      fc.record({ type: fc.constant('turn' as const) }),
    )
    await fc.assert(
      fc.property(fc.array(step, { minLength: 10, maxLength: 60 }), async (steps) => {
        node = await startNode({ limits: { subscribersMax: 1_000 } })
        const published: string[] = []
        const readers: { reader: Reader; pattern: string | null; after: number | null }[] = []
        for (const one of steps) {
          if (one.type === 'publish') {
            const chosen = one.topics.map((topic) => topics[topic]!)
            const first = published.length
            const batch = chosen.map((topic, place) => ({ topic, event_id: `${first + place}` }))
            published.push(...chosen)
            await node.publish(batch)
          } else if (one.type === 'follow') {
            const pattern = patterns[one.pattern]!
            readers.push({ reader: new Reader(pattern, one.after), pattern, after: one.after })
          } else if (one.type === 'turn') {
            await new Promise((resolve) => setImmediate(resolve))
          } else if (readers.length > 0) {
            const { reader } = readers[one.who % readers.length]!
            reader.full = one.type === 'fill'
            if (one.type === 'resume') reader.following.resume()
          }
        }
        for (const { reader } of readers) {
          reader.full = false
          reader.following.resume()
        }
        await turns()

        for (const { reader, pattern, after } of readers) {
          const wanted = pattern === null ? null : parseTopicPattern(pattern)
          const from = after ?? reader.begins[0]!
          const expected = published.flatMap((topic, place) =>
            place + 1 > from && (wanted?.matches(topic) ?? true) ? [place + 1] : [],
          )
          expect(reader.positions).toEqual(expected)
        }
        await node.stop()
      }),
      { numRuns: 60 },
    )
  })
})

describe('many at the tail', () => {
  test('the store is read once for all of them', async () => {
    const { events } = node.backend
    let blocks = 0
    let pages = 0
    const { block, page } = events
    events.block = (...wanted) => {
      blocks += 1
      return block.apply(events, wanted)
    }
    events.page = (query) => {
      pages += 1
      return page.call(events, query)
    }
    const readers = range(1, 300).map((number) => new Reader(number % 2 === 0 ? null : 'a.*', null))
    await settled()

    await publish(50, 'a.b')
    await Promise.all(readers.map((reader) => reader.has(50)))

    expect(blocks).toBe(1)
    expect(pages).toBe(0)
    for (const reader of readers) expect(reader.positions).toEqual(range(1, 50))
  })

  test('what arrives is gathered for a while, so that each is given more at once', async () => {
    const readers = range(1, 500).map(() => new Reader(null, null))
    await settled()
    await publish(1)
    await Promise.all(readers.map((reader) => reader.has(1)))
    await turns()

    for (let batch = 0; batch < 20; batch += 1) await publish(1)
    expect(readers[0]!.gifts).toBe(1)
    node.clock.advance(50)
    await readers[0]!.has(21)

    expect(readers[0]!.gifts).toBe(2)
  })

  test('publishes are answered while all are still being given what came before', async () => {
    const readers = range(1, 900).map(() => new Reader(null, null))
    await settled()
    await publish(1)
    await readers[0]!.has(1)
    expect(readers.at(-1)!.positions).toEqual([])

    await publish(1)

    expect(readers.at(-1)!.positions).toEqual([])
    for (let beat = 0; beat < 3; beat += 1) {
      node.clock.advance(15_000)
      await turns()
    }
    await Promise.all(readers.map((reader) => reader.has(2)))
    for (const reader of readers) expect(reader.positions).toEqual([1, 2])
  })

  test('one that takes no more is given nothing, holds up nobody, and has all of it later', async () => {
    const slow = new Reader(null, 0)
    const quick = new Reader(null, 0)
    slow.full = true
    await publish(3)
    await quick.has(3)
    const gifts = slow.gifts

    for (let batch = 0; batch < 30; batch += 1) await publish(100)
    await quick.has(3_003)
    expect(slow.gifts).toBe(gifts)

    slow.full = false
    slow.following.resume()
    await slow.has(3_003)
    expect(slow.positions).toEqual(range(1, 3_003))
    await settled()
  })

  test('one that is behind is given a page at a time, each only when it has taken the last', async () => {
    for (let batch = 0; batch < 10; batch += 1) await publish(500)
    const reader = new Reader(null, 0)
    reader.full = true
    await reader.has(1)

    let gifts = 1
    while (reader.positions.length < 5_000) {
      expect(reader.gifts).toBe(gifts)
      gifts += 1
      reader.following.resume()
      await turnsUntil(() => reader.gifts === gifts)
    }

    expect(gifts).toBeGreaterThan(4)
    expect(reader.positions).toEqual(range(1, 5_000))
  })

  test('a block that is too large to be given at once comes in parts', async () => {
    const reader = new Reader(null, 0)
    await settled()
    const payload = { text: 'x'.repeat(100_000) }
    await node.publish(range(1, 20).map((id) => ({ topic: 'big', event_id: `${id}`, payload })))
    await reader.has(20)

    expect(reader.positions).toEqual(range(1, 20))
    expect(reader.gifts).toBeGreaterThan(2)
  })
})

test('while clients take too little of what they were given, nobody is given more, and nothing is skipped', async () => {
  let isMemoryFull = false
  const subscribers = new Subscribers({
    backend: node.backend,
    monotonicMs: node.clock.monotonicMs,
    isMemoryFull: () => isMemoryFull,
    subscribersMax: 1,
    log: node.api.log,
  })
  const reader = new Reader(null, 0, subscribers)
  await publish(3)
  await reader.has(3)

  isMemoryFull = true
  await publish(2)
  await turnsUntil(() => subscribers.liveCount === 0)
  await publish(2)
  expect(reader.positions).toEqual([1, 2, 3])
  isMemoryFull = false
  node.clock.advance(10)

  await reader.has(7)
  expect(reader.positions).toEqual([1, 2, 3, 4, 5, 6, 7])
})

test('the terms of a filtered stream take turns with other work within one large event', async () => {
  let slices = 0
  const subscribers = new Subscribers({
    backend: node.backend,
    lane: { run: (step) => step(), later: (step) => step() },
    turns: {
      async run(work) {
        slices += 1
        return work()
      },
    },
    monotonicMs: node.clock.monotonicMs,
    isMemoryFull: () => false,
    subscribersMax: 1,
    log: node.api.log,
  })
  await node.publish([{ topic: 'big', event_id: '1', payload: { text: 'x'.repeat(100_000) } }])
  const reader = new Reader('other', null)
  const filters = { contains: Array(16).fill('x') }

  subscribers.add({ topic: null, after: 0, format: EVENT_STREAM, filters }, reader)
  await reader.has(1)

  expect(slices).toBeGreaterThan(16)
})

describe('readers with filters', () => {
  let ids = 0
  const publishAll = (payloads: object[], topic = 'orders') =>
    node.publish(payloads.map((payload) => ({ topic, event_id: `${ids++}`, payload })))
  const q = (text: string): Filters => ({ query: parseQuery(text) })
  const follow = (filters: Filters, after: number | null = null, subscribers = node.subscribers) =>
    new Reader('orders', after, subscribers, filters)

  /** Each look at its clock ends the turn, so it pauses before each test. */
  function pausingSubscribers() {
    let nowMs = 0
    const later = (step) => new Promise(setImmediate).then(step)
    return new Subscribers({
      backend: node.backend,
      lane: { run: later, later },
      turns: { run: later },
      monotonicMs: () => (nowMs += 10),
      isMemoryFull: () => false,
      subscribersMax: 1_000,
      log: node.api.log,
    })
  }

  test.each<[string, (n: number) => Filters]>([
    ['a field', (n) => ({ where: ['kind:order', `user:u${n}`] })],
    ['a number', (n) => q(`n:${n} OR n:-${n}`)],
    ['a range', (n) => q(`(n:>${n - 1} n:<=${n}) OR n:<0`)],
    ['a range with TO', (n) => q(`n:[${n} TO ${n}]`)],
    ['comparisons without a colon', (n) => q(`kind:order n>${n - 1} n<=${n}`)],
    ['a text', (n) => ({ contains: [`for user-${n}.`] })],
    ['a word', (n) => q(`user-${n}. -refund`)],
    ['a source', (n) => ({ source: `shop-${n}` })],
    ['a host', (n) => q(`host:web-${n}`)],
  ])('that differ in %s share one read, and few are tested for an event', async (_, filtersOf) => {
    const users = range(100, 399)
    const readers = users.map((n) => follow(filtersOf(n)))
    await settled()
    const { events } = node.backend
    const [blocks, pages] = [vi.spyOn(events, 'block'), vi.spyOn(events, 'page')]
    using tests = vi.spyOn(EventFilter.prototype, 'matches')

    await node.publish(
      users.map((n) => ({
        ...{ topic: 'orders', event_id: `${n}`, source: `shop-${n}` },
        payload: { kind: 'order', user: `u${n}`, n, text: `for user-${n}.`, host: `web-${n}` },
      })),
    )
    await Promise.all(readers.map((reader) => reader.has(1)))

    expect(readers.map(({ positions }) => positions)).toEqual(range(1, 300).map((at) => [at]))
    expect([blocks.mock.calls.length, pages.mock.calls.length]).toEqual([1, 0])
    expect(tests.mock.calls.length).toBeLessThan(20 * users.length)
  })

  test('with a comparison that is also a text get the events that have either', async () => {
    const readers = range(500, 509).map((n) => follow(q(`ms>${n}`)))
    await settled()

    await publishAll([{ ms: 1 }, { ms: 1, text: 'alert MS>503' }, { ms: 502 }, { ms: 600 }])
    await vi.waitUntil(() => readers.every(({ positions }) => positions.includes(4)))

    expect(readers.map(({ positions }) => positions)).toEqual([
      ...[[3, 4], [3, 4], [4], [2, 4]],
      ...Array(6).fill([4]),
    ])
  })

  test('that are too expensive read their own pages, and the others stay live', async () => {
    const terms = range(1, 20)
      .map((n) => `-no${n}`)
      .join(' ')
    const costly = range(1, 12).map((n) => follow(q(`${terms} -not${n}`)))
    const cheap = follow({ where: ['user:ana'] })
    await settled()
    const pages = vi.spyOn(node.backend.events, 'page')

    await publishAll([{ user: 'bo' }, { user: 'ana', text: 'x'.repeat(200_000) }, { user: 'no1' }])
    await vi.waitUntil(
      () => [...costly, cheap].every(({ positions }) => positions.includes(2)),
      20_000,
    )

    expect(cheap.positions).toEqual([2])
    for (const reader of costly) expect(reader.positions).toEqual([1, 2])
    expect(pages).toHaveBeenCalled()
    expect(pages.mock.calls.filter(([{ where }]) => where !== undefined)).toEqual([])
  })

  test('get no event that is erased before it is read, and are told', async () => {
    const readers = range(1, 6).map((n) => follow({ where: [`n:${n}`] }))
    await settled()
    const { events } = node.backend
    const block = events.block.bind(events)
    events.block = async (...asked) => {
      events.block = block
      const headers = { 'content-type': 'application/json' }
      await node.request('/forget', { method: 'POST', headers, body: '{"topic":"orders"}' })
      return block(...asked)
    }

    await publishAll([{ n: 1 }, { n: 2 }])
    await turnsUntil(() => readers[0]!.losses.length > 0)
    await publishAll([{ n: 1 }])
    await readers[0]!.has(1)

    expect(readers[0]).toMatchObject({ positions: [3], losses: [[0, 2]] })
    expect(readers[1]).toMatchObject({ positions: [], losses: [[0, 2]] })
  })

  test('that come, go, stop and go on between any two tests have exactly what matches', async () => {
    const step = fc.oneof(
      fc.record({ publish: fc.array(fc.nat(7), { minLength: 1, maxLength: 6 }) }),
      fc.record({ user: fc.nat(7), after: fc.option(fc.nat(20)) }),
      fc.record({ who: fc.nat(), act: fc.constantFrom('fill', 'resume', 'close') }),
      fc.record({ turns: fc.nat(4) }),
    )
    await fc.assert(
      fc.property(fc.array(step, { minLength: 30, maxLength: 60 }), async (steps) => {
        node = await startNode()
        const subscribers = pausingSubscribers()
        const published: number[] = []
        const readers: { reader: Reader; user: number; after: number | null }[] = []
        const start = [0, 1, 2, 3, 4].map((user) => ({ user, after: null }))
        for (const one of [...start, ...steps]) {
          if ('publish' in one) {
            published.push(...one.publish)
            await publishAll(one.publish.map((user) => ({ user })))
          } else if ('user' in one) {
            const reader = follow({ where: [`user:${one.user}`] }, one.after, subscribers)
            readers.push({ ...one, reader })
          } else if ('turns' in one) {
            for (const _ of range(0, one.turns)) await new Promise(setImmediate)
          } else if (readers.length > 1) {
            const at = one.who % readers.length
            const { reader } = readers[at]!
            reader.full = one.act === 'fill'
            if (one.act === 'resume') reader.following.resume()
            if (one.act === 'close') readers.splice(at, 1)[0]!.reader.following.close()
          }
        }
        for (const { reader } of readers) {
          reader.full = false
          reader.following.resume()
        }
        await turns()
        // Each reader then has a last event.
        const ends = range(0, 31).map((n) => n % 8)
        published.push(...ends)
        await publishAll(ends.map((user) => ({ user })))

        for (const { reader, user, after } of readers) {
          await turnsUntil(() => reader.positions.includes(published.lastIndexOf(user) + 1))
          const all = range((after ?? reader.begins[0]!) + 1, published.length)
          expect(reader.positions).toEqual(all.filter((at) => published[at - 1] === user))
        }
        await node.stop()
      }),
      { numRuns: 30 },
    )
  })
})

describe('a store that is built again', () => {
  const rebuild = async (upTo: number): Promise<void> => {
    await node.machine.empty()
    await node.machine.apply(node.sequencer.entries.slice(0, FOUNDING_ENTRIES + upTo))
  }

  test('everybody waits, then goes on where it was', async () => {
    const tail = new Reader(null, 0)
    await publish(3)
    await publish(3)
    await tail.has(6)

    node.replica.rebuilding = true
    const asked = new Reader(null, 2)
    const fresh = new Reader(null, null)
    await rebuild(1)
    node.clock.advance(1_000)
    await new Promise((resolve) => setImmediate(resolve))
    expect([asked.positions, fresh.begins]).toEqual([[], []])

    await node.machine.apply(node.sequencer.entries.slice(FOUNDING_ENTRIES + 1))
    node.replica.rebuilding = false
    node.clock.advance(1)
    await settled()
    await publish(1)
    await fresh.has(1)

    expect(tail.positions).toEqual(range(1, 7))
    expect(asked.positions).toEqual(range(3, 7))
    expect(fresh.begins).toEqual([6])
    expect(fresh.positions).toEqual([7])
  })

  test('a page that was asked for when the store was emptied skips nothing', async () => {
    for (let batch = 0; batch < 5; batch += 1) await publish(1)
    const { events } = node.backend
    const { page } = events
    const gate = Promise.withResolvers<void>()
    let asked = false
    events.page = async (query) => {
      asked = true
      await gate.promise
      return page.call(events, query)
    }
    const reader = new Reader(null, 0)
    await turnsUntil(() => asked)
    events.page = page

    node.replica.rebuilding = true
    await rebuild(2)
    gate.resolve()
    await turns()
    await node.machine.apply(node.sequencer.entries.slice(FOUNDING_ENTRIES + 2))
    node.replica.rebuilding = false
    node.clock.advance(1_000)
    await reader.has(5)

    expect(reader.positions).toEqual(range(1, 5))
  })
})

describe('when nothing comes', () => {
  test('a sign of life every 2 s, with the position up to which all was given', async () => {
    await publish(3)
    const reader = new Reader('other', 0)
    const ahead = new Reader(null, 9)
    await turnsUntil(() => node.subscribers.liveCount === 1)

    node.clock.advance(1_750)
    expect(reader.idles).toEqual([])
    node.clock.advance(250)
    expect(reader.idles).toEqual([3])
    expect(ahead.idles).toEqual([9])
    node.clock.advance(2_000)
    expect(reader.idles).toEqual([3, 3])
  })

  test('none to whoever was given something, or takes nothing', async () => {
    const busy = new Reader(null, 0)
    const full = new Reader(null, 0)
    full.full = true
    node.clock.advance(1_500)
    await publish(1)
    await busy.has(1)

    node.clock.advance(1_500)
    expect(busy.idles).toEqual([])
    node.clock.advance(500)
    expect(busy.idles).toEqual([1])
    expect(full.idles).toEqual([])
  })
})

describe('the end', () => {
  test('all streams end when the node stops, and who comes later is ended at once', async () => {
    const reader = new Reader(null, 0)
    await settled()

    node.subscribers.close()
    const late = new Reader(null, 0)
    await turnsUntil(() => late.ended)

    expect(reader.ended).toBe(true)
    expect(node.subscribers.count).toBe(0)
  })

  test('who has closed is given nothing more, and leaves its place', async () => {
    const limited = new Subscribers({
      backend: node.backend,
      monotonicMs: node.clock.monotonicMs,
      isMemoryFull: () => false,
      subscribersMax: 1,
      log: node.api.log,
    })
    const reader = new Reader(null, 0, limited)
    expect(() => new Reader(null, 0, limited)).toThrow('as many follow this node')

    reader.following.close()
    reader.following.close()
    const next = new Reader(null, 0, limited)
    await publish(1)
    await next.has(1)

    expect(reader.positions).toEqual([])
  })

  test('a store that cannot be read ends the streams that need it, and says so', async () => {
    const { events } = node.backend
    const tail = new Reader(null, 0)
    await settled()
    events.block = () => Promise.reject(new Error('no such block'))

    await publish(1)
    await turnsUntil(() => tail.ended)

    expect(node.faults.join()).toContain('no such block')
  })
})
