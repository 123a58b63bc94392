// Calls that publish at the same time share requests, and each of them ends as if it were alone.

import { getEventListeners } from 'node:events'
import { describe, expect, test } from 'vitest'
import { PublishError, type Published } from '../../../../client/sdk/base/outcome.ts'
import type { HttpAnswer, HttpRequest } from '../../../../client/sdk/platform/transport.ts'
import type { Sekali } from '../../../../client/sekali.ts'
import fc from '../../../properties.ts'
import { A, B, type Behaviour, eventNumber, events, problem, World } from '../world.ts'

/** A client of one node that answers when the test lets it. */
function held() {
  const world = new World()
  const answers: (() => void)[] = []
  world.script(
    A,
    (request) => new Promise((resolve) => answers.push(() => resolve(world.store(request)))),
  )
  const answerNext = async (): Promise<void> => {
    answers.shift()!()
    await world.turns()
  }
  return { world, sekali: world.client({ nodes: A }), answerNext, sizes: () => sizesOf(world) }
}

const sizesOf = (world: World): number[] => world.published.map((batch) => batch.length)

const publishAll = (sekali: Sekali, count: number, from = 0): Promise<Published>[] =>
  events(from + count)
    .slice(from)
    .map((event) => sekali.publish(event))

describe('calls', () => {
  test('of one turn go together, at once, and each has its own result', async () => {
    const world = new World()

    const published = await world.drive(Promise.all(publishAll(world.client(), 5)))

    expect(sizesOf(world)).toEqual([5])
    expect(published).toEqual(
      events(5).map((event, at) => ({ ...event, outcome: 'accepted', position: at + 1 })),
    )
    expect(world.nowMs).toBe(0)
  })

  test('that come while two requests are on their way wait for the next answer', async () => {
    const { world, sekali, answerNext, sizes } = held()

    const published: Promise<Published>[] = []
    for (let number = 0; number < 5; number += 1) {
      published.push(sekali.publish(eventNumber(number)))
      await world.turns()
    }
    expect(sizes()).toEqual([1, 1])
    await answerNext()
    expect(sizes()).toEqual([1, 1, 3])
    await answerNext()
    await answerNext()

    expect(await Promise.all(published)).toHaveLength(5)
  })

  test('are stored in their order, if asked for: one request at a time', async () => {
    const world = new World()
    const answers: (() => void)[] = []
    world.script(
      A,
      (request) => new Promise((resolve) => answers.push(() => resolve(world.store(request)))),
    )
    const sekali = world.client({ nodes: A, inOrder: true })

    const published = [sekali.publish(eventNumber(0))]
    await world.turns()
    published.push(sekali.publish(eventNumber(1)))
    await world.turns()

    expect(sizesOf(world)).toEqual([1])
    for (const answer of answers) {
      answer()
      await world.turns()
    }
    expect(await Promise.all(published)).toMatchObject([{ position: 1 }, { position: 2 }])
  })

  test('share no more than 1,000 events or 1 MiB', async () => {
    const many = new World()
    await many.drive(Promise.all(publishAll(many.client(), 2_500)))
    expect(sizesOf(many)).toEqual([1_000, 1_000, 500])

    const large = new World()
    const sekali = large.client()
    const payload = { text: 'é'.repeat(200_000) }
    const sent = events(5).map((event) => sekali.publish({ ...event, payload }))
    await large.drive(Promise.all(sent))
    expect(sizesOf(large)).toEqual([2, 2, 1])
  })

  test('are cut smaller where a node takes less, which is found out once', async () => {
    const world = new World()
    world.script(A, (request) =>
      JSON.parse(request.body!).events.length > 300
        ? problem({ code: 'batch_too_large' })
        : world.store(request),
    )
    const sekali = world.client({ nodes: A })

    await world.drive(Promise.all(publishAll(sekali, 1_000)))
    expect(sizesOf(world)).toEqual([1_000, 500, 500, 250, 250, 250, 250])
    world.asked.length = 0
    await world.drive(Promise.all(publishAll(sekali, 500, 1_000)))

    expect(sizesOf(world)).toEqual([250, 250])
    expect(world.stored.size).toBe(1_500)
  })

  test('with few large events stay whole after too many events, and with small ones after too many bytes', async () => {
    const payload = { text: 'x'.repeat(2_000) }
    const many = new World()
    many.script(A, { code: 'batch_too_large' }, 'answers')
    const counted = many.client({ nodes: A })
    await many.drive(counted.publish(events(1_000)))
    many.asked.length = 0
    await many.drive(counted.publish(events(500).map((event) => ({ ...event, payload }))))
    expect(sizesOf(many)).toEqual([500])

    const large = new World()
    large.script(A, { code: 'body_too_large' }, 'answers')
    const weighed = large.client({ nodes: A })
    const list = events(500).map((event, at) => (at < 250 ? { ...event, payload } : event))
    await large.drive(weighed.publish(list))
    large.asked.length = 0
    await large.drive(weighed.publish(events(1_000)))
    expect(sizesOf(large)).toEqual([1_000])
  })
})

describe('a refusal', () => {
  test('fails only the call whose event it names', async () => {
    const world = new World()
    world.script(
      A,
      { code: 'invalid_event', index: 2 },
      { code: 'event_too_large', index: 0 },
      'answers',
    )

    const settled = await world.drive(Promise.allSettled(publishAll(world.client(), 5)))

    expect(settled).toMatchObject([
      { status: 'rejected', reason: { code: 'event_too_large' } },
      { status: 'fulfilled' },
      {
        status: 'rejected',
        reason: { code: 'invalid_event', events: [eventNumber(2)], results: [null] },
      },
      { status: 'fulfilled' },
      { status: 'fulfilled' },
    ])
    expect([...world.stored.keys()]).toEqual(['orders o-1', 'orders o-3', 'orders o-4'])
  })

  test('of an event in a list fails the whole list, and no other call', async () => {
    const world = new World()
    world.script(A, { code: 'invalid_event', index: 3 }, 'answers')
    const sekali = world.client()

    const calls = [
      sekali.publish(eventNumber(9)),
      sekali.publish(events(3)),
      sekali.publish(eventNumber(8)),
    ]
    const settled = await world.drive(Promise.allSettled(calls))

    expect(settled).toMatchObject([
      { status: 'fulfilled' },
      { status: 'rejected', reason: { facts: { index: 2 }, results: [null, null, null] } },
      { status: 'fulfilled' },
    ])
    expect([...world.stored.keys()]).toEqual(['orders o-9', 'orders o-8'])
  })

  /** Publishes 2,000 events, and counts the round trips after which each valid one was stored. */
  async function amidRefusals(inOrder: boolean, isBad: (number: number) => boolean) {
    const world = new World()
    const answers: (() => void)[] = []
    const storedIn: number[] = []
    const answerTo = (request: HttpRequest): HttpAnswer => {
      const sent: { event_id: string }[] = JSON.parse(request.body!).events
      const index = sent.findIndex(({ event_id }) => isBad(Number(event_id.slice(2))))
      return index === -1 ? world.store(request) : problem({ code: 'invalid_event', index })
    }
    world.script(
      A,
      (request) => new Promise((resolve) => answers.push(() => resolve(answerTo(request)))),
    )
    const settled = Promise.allSettled(publishAll(world.client({ nodes: A, inOrder }), 2_000))
    await world.turns()
    for (let round = 1; answers.length > 0; round += 1) {
      for (const answer of answers.splice(0)) answer()
      await world.turns()
      while (storedIn.length < world.stored.size) storedIn.push(round)
    }
    expect((await settled).map(({ status }) => status === 'rejected')).toEqual(
      events(2_000).map((_, number) => isBad(number)),
    )
    return { world, storedIn }
  }

  test('of every second call does not starve the others', async () => {
    const { storedIn } = await amidRefusals(false, (number) => number % 2 === 1)

    expect(storedIn[0]).toBe(2)
    expect(storedIn.at(-1)).toBeLessThan(200)
  })

  test('of every second call lets the others pass steadily and in order, if asked for', async () => {
    const { world, storedIn } = await amidRefusals(true, (number) => number % 2 === 1)

    expect(storedIn.filter((round, at) => round > 2 * at + 3)).toEqual([])
    expect([...world.stored.keys()]).toEqual(storedIn.map((_, at) => `orders o-${2 * at}`))
  })

  test.each([false, true])('of few calls costs few round trips (inOrder: %s)', async (inOrder) => {
    const { storedIn } = await amidRefusals(inOrder, (number) => number < 2)

    expect(storedIn.at(-1)).toBeLessThan(15)
  })

  test('that names no event fails only the call to blame: each then goes alone', async () => {
    const world = new World()
    world.script(A, (request) =>
      request.body!.includes('"o-2"') ? problem({ code: 'malformed_json' }) : world.store(request),
    )

    const settled = await world.drive(Promise.allSettled(publishAll(world.client(), 4)))

    expect(settled.map(({ status }) => status)).toEqual([
      'fulfilled',
      'fulfilled',
      'rejected',
      'fulfilled',
    ])
    expect(settled[2]).toMatchObject({ reason: { code: 'malformed_json' } })
    expect(sizesOf(world)).toEqual([4, 1, 1, 1, 1])
  })
})

describe('a call with an end of its own', () => {
  const reason = new Error('enough')

  test('ends at its deadline, and its request goes on for the others', async () => {
    const world = new World()
    world.script(A, 'storesAndHangs')
    const sekali = world.client()
    const endedAt: number[] = []
    const note = (): void => void endedAt.push(world.nowMs)

    const short = sekali.publish(eventNumber(1), { deadlineMs: 100 }).finally(note)
    const long = sekali.publish(eventNumber(2)).finally(note)
    const settled = await world.drive(Promise.allSettled([short, long]))

    expect(settled).toMatchObject([
      { reason: { code: 'outcome_unknown', events: [eventNumber(1)] } },
      { value: { outcome: 'duplicate', maybeOwn: true, position: 2 } },
    ])
    expect(endedAt).toEqual([100, 3_000])
    expect(world.timers).toBe(0)
  })

  test('ends at its deadline before it was sent: certainly not stored', async () => {
    const { world, sekali, answerNext, sizes } = held()
    const others = [sekali.publish(eventNumber(1))]
    await world.turns()
    others.push(sekali.publish(eventNumber(2)))
    await world.turns()

    const late = sekali.publish(eventNumber(3), { deadlineMs: 100 })
    const error = await world.failure(late)
    await answerNext()
    await answerNext()

    expect(error).toMatchObject({ code: 'unreachable', events: [eventNumber(3)] })
    expect(world.nowMs).toBe(100)
    expect(sizes()).toEqual([1, 1])
    expect(await Promise.all(others)).toHaveLength(2)
  })

  test('leaves at its signal; without anybody left the request ends, too', async () => {
    const world = new World()
    const requests: HttpRequest[] = []
    world.script(A, (request) => {
      requests.push(request)
      return new Promise<HttpAnswer>((_, reject) => {
        request.signal.addEventListener('abort', () => reject(request.signal.reason))
      })
    })
    const sekali = world.client({ nodes: A })
    const controllers = [new AbortController(), new AbortController()]

    const published = controllers.map(({ signal }, at) =>
      sekali.publish(eventNumber(at), { signal }),
    )
    await world.turns()
    controllers[0]!.abort(reason)
    await expect(published[0]).rejects.toBe(reason)
    await world.turns()
    expect(requests.map(({ signal }) => signal.aborted)).toEqual([false])
    controllers[1]!.abort(reason)
    await expect(published[1]).rejects.toBe(reason)
    await world.turns()

    expect(requests.map(({ signal }) => signal.aborted)).toEqual([true])
    expect(world.timers).toBe(0)
  })
})

test('a signal that many calls share has one listener, and ends all of them', async () => {
  const { world, sekali } = held()
  const controller = new AbortController()
  const { signal } = controller
  const reason = new Error('enough')

  const published = events(100).map((event) => sekali.publish(event, { signal }))
  await world.turns()
  expect(getEventListeners(signal, 'abort')).toHaveLength(1)
  controller.abort(reason)

  const settled = await Promise.allSettled(published)
  expect(settled).toEqual(Array(100).fill({ status: 'rejected', reason }))
  expect(getEventListeners(signal, 'abort')).toEqual([])
})

test('while no node can be reached, calls that wait are told the reason, too', async () => {
  const world = new World()
  for (const url of [A, B]) world.script(url, { code: 'no_leader' })
  const sekali = world.client({}, () => 0.5)

  const published: Promise<Published>[] = []
  for (let number = 0; number < 6; number += 1) {
    published.push(sekali.publish({ topic: 'orders', payload: { number } }))
    await world.turns()
  }
  const errors = (await world.drive(Promise.allSettled(published))).map(
    (one) => (one as PromiseRejectedResult).reason as PublishError,
  )

  expect(errors.map(({ code }) => code)).toEqual(Array(6).fill('no_leader'))
  expect(errors.map((error) => error.events[0]!.payload!.number)).toEqual([0, 1, 2, 3, 4, 5])
})

describe('a loop that does not wait for outcomes', () => {
  test('is held back by `ready`, and goes on when there is room', async () => {
    const { world, sekali, answerNext } = held()
    let published = 0
    let pending = 0
    let most = 0

    const loop = (async () => {
      for (const event of events(20_000)) {
        await sekali.ready
        published += 1
        pending += 1
        most = Math.max(most, pending)
        void sekali.publish(event).then(() => {
          pending -= 1
        })
      }
    })()
    while (pending > 0 || published < 20_000) {
      await world.turns()
      if (pending > 0) await answerNext()
    }
    await loop

    expect(most).toBeGreaterThan(2_000)
    expect(most).toBeLessThan(10_000)
    expect(world.stored.size).toBe(20_000)
  })

  test('is held back by large events, too', async () => {
    const { world, sekali, answerNext } = held()
    const payload = { text: 'x'.repeat(1_000_000) }
    for (const event of events(9)) void sekali.publish({ ...event, payload })
    let isReady = false

    const ready = sekali.ready.then(() => {
      isReady = true
    })
    await world.turns()
    expect(isReady).toBe(false)
    await answerNext()

    await ready
  })
})

test('flush waits for what was published before, and close for everything', async () => {
  const { world, sekali, answerNext } = held()
  const first = sekali.publish(eventNumber(1))
  await world.turns()
  let isFlushed = false

  const flushed = sekali.flush().then(() => {
    isFlushed = true
  })
  const second = sekali.publish(eventNumber(2))
  await world.turns()
  expect(isFlushed).toBe(false)
  await answerNext()
  await flushed
  const closed = sekali.close()
  await expect(sekali.publish(eventNumber(3))).rejects.toThrow('closed')
  await answerNext()
  await closed

  expect(await Promise.all([first, second])).toMatchObject([{ position: 1 }, { position: 2 }])
  expect(world.timers).toBe(0)
})

test('PROPERTY: whatever nodes do, each call ends in time and truly', async () => {
  const behaviours: Behaviour[] = [
    'answers',
    'refusesConnection',
    'losesConnection',
    'hangs',
    'storesAndLosesConnection',
    'storesAndHangs',
    'storesAndSaysUnknown',
    'storesBehindProxyThatGivesUp',
    { code: 'no_leader', retryAfter: '1' },
    { code: 'body_too_large' },
    { code: 'batch_too_large' },
    { code: 'internal' },
    { code: 'invalid_event', index: 0 },
    { code: 'invalid_event', index: 3 },
  ]
  const script = fc.array(fc.constantFrom(...behaviours), { minLength: 1, maxLength: 8 })
  const call = fc.record({
    count: fc.integer({ min: 1, max: 4 }),
    deadlineMs: fc.constantFrom(10, 1_000, 5_000, 30_000),
    isSameTurn: fc.boolean(),
  })

  await fc.assert(
    fc.property(
      script,
      script,
      fc.array(call, { minLength: 1, maxLength: 8 }),
      async (first, second, calls) => {
        const world = new World()
        world.script(A, ...first)
        world.script(B, ...second)
        const sekali = world.client({}, () => 0.5)
        const ending: Promise<void>[] = []
        for (const [number, { count, deadlineMs, isSameTurn }] of calls.entries()) {
          const sent = events(count).map(({ event_id }) => ({ topic: `t${number}`, event_id }))
          const endMs = world.nowMs + deadlineMs
          const ended = sekali
            .publish(sent, { deadlineMs })
            .catch((error: PublishError) => error)
            .then((end) => {
              expect(world.nowMs).toBeLessThanOrEqual(endMs)
              expectTrue(world, sent, end)
            })
          ending.push(ended)
          if (!isSameTurn) await world.turns()
        }
        await world.drive(Promise.all(ending))
        expect(world.timers).toBe(0)
      },
    ),
    { numRuns: 300 },
  )
})

/** What a call was told holds at this moment. */
function expectTrue(
  world: World,
  sent: readonly { readonly topic: string; readonly event_id: string }[],
  end: Published[] | PublishError,
): void {
  const isError = end instanceof PublishError
  const results = isError ? end.results : end
  expect(results).toHaveLength(sent.length)
  for (const [place, { topic, event_id }] of sent.entries()) {
    const storedAt = world.stored.get(`${topic} ${event_id}`)
    const result = results[place]!
    if (result !== null) expect(result.position).toBe(storedAt)
    else if (isError && end.code !== 'outcome_unknown' && end.code !== 'internal')
      expect(storedAt).toBe(undefined)
  }
}
