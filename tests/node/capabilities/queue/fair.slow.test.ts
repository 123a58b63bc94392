// Fair groups, and the backlog of a group by source.

import { describe, expect, test, vi } from 'vitest'
import { withoutQuotes } from '../../../../node/capabilities/queue/index.ts'
import { QueueMachine } from '../../../../node/capabilities/queue/replicated/queue-machine.ts'
import { SOURCES_READ_MAX } from '../../../../node/capabilities/queue/routes/sources.ts'
import { startJobs } from './jobs.ts'
import { QueueTrial } from './replicated/queue-trial.ts'

/** The ids are `a1`, `a2` and so on. */
async function burst(jobs, source, count, more = {}) {
  for (let first = 0; first < count; first += 1_000) {
    const ids = Array.from({ length: Math.min(1_000, count - first) }, (_, at) => first + at + 1)
    await jobs.publish(Object.fromEntries(ids.map((id) => [source + id, { source, ...more }])))
  }
}

async function oneByOne(jobs, count, more = {}) {
  const ids = []
  while (ids.length < count) {
    const { messages, token } = await jobs.take({ max: 1, ...more })
    await jobs.send('ack', { token, ...more })
    ids.push(messages[0].id)
  }
  return ids.join(' ')
}

const idsOf = ({ messages }) => messages.map(({ id }) => id).join(' ')
const groupOf = (jobs) => jobs.node.backend.machine(QueueMachine).group('jobs', 'default')
const loaded = (jobs) =>
  jobs.until(() => groupOf(jobs).frontier === jobs.node.backend.events.stats().lastPosition)
const get = (jobs, path) => jobs.ok(jobs.node.request(`/queue/${path}&topic=jobs`))

describe('a fair group', () => {
  test('lets sources take turns, also at a concurrency of 1', async () => {
    const jobs = await startJobs()
    expect(await jobs.setUp({ fair: true })).toMatchObject({ fair: true, order: 'none' })
    await burst(jobs, 'a', 4)
    await burst(jobs, 'b', 2)
    await burst(jobs, 'c', 3)

    expect(await oneByOne(jobs, 9)).toBe('a1 b1 c1 a2 b2 c2 a3 c3 a4')
  })

  test('gives all slots to a source that is alone, and free ones to the source with the fewest', async () => {
    const jobs = await startJobs()
    await jobs.setUp({ fair: true })
    await burst(jobs, 'a', 5_000)
    expect(idsOf(await jobs.take({ max: 3 }))).toBe('a1 a2 a3')

    await burst(jobs, 'b', 5)
    await loaded(jobs)

    expect(idsOf(await jobs.take({ max: 6 }))).toBe('b1 b2 b3 a4 b4 a5')
    expect(await jobs.figures()).toMatchObject({ waiting: 4_996, held: 9, done: 0 })
    expect(groupOf(jobs).messages.size).toBeLessThan(20)
  })

  test('gives the retries of a source no more than its turns', async () => {
    const jobs = await startJobs()
    await jobs.setUp({ fair: true })
    await burst(jobs, 'a', 5)
    await jobs.send('nack', { token: (await jobs.take({ max: 3 })).token, delay_sec: 60 })
    await jobs.send('redrive', { state: 'retrying' })
    await burst(jobs, 'b', 4)
    await loaded(jobs)

    expect(await oneByOne(jobs, 9)).toBe('b1 a1 b2 a4 b3 a2 b4 a5 a3')
  })

  test('shares a rate, and jobs that fall due at once', async () => {
    const jobs = await startJobs()
    await jobs.setUp({ fair: true, rate: { count: 4, seconds: 60 } })
    await burst(jobs, 'a', 300, { run_at: jobs.inSeconds(10) })
    await burst(jobs, 'b', 2, { run_at: jobs.inSeconds(20) })
    await jobs.fallDue(30)

    expect(idsOf(await jobs.take())).toBe('a1 b1 a2 b2')
  })

  test('keeps the order of topics, and takes turns by source', async () => {
    const jobs = await startJobs()
    const topic = 'jobs.*'
    await jobs.setUp({ topic, fair: true, order: 'topic' })
    await jobs.publish({
      a1: { source: 'a', topic: 'jobs.1' },
      a2: { source: 'a', topic: 'jobs.2' },
      a3: { source: 'a', topic: 'jobs.3' },
      b1: { source: 'b', topic: 'jobs.1' },
      b2: { source: 'b', topic: 'jobs.4' },
    })

    expect(idsOf(await jobs.take({ topic }))).toBe('a1 b2 a2 a3')
  })

  test('can be switched on and off while it works, and each job runs once', async () => {
    const jobs = await startJobs()
    await burst(jobs, 'a', 3_000)
    await burst(jobs, 'b', 2)
    const ids = [await oneByOne(jobs, 2)]

    await jobs.setUp({ fair: true })
    await loaded(jobs)
    ids.push(await oneByOne(jobs, 6))
    await jobs.setUp({ fair: false })
    await burst(jobs, 'c', 2)
    await burst(jobs, 'd', 1)
    ids.push(...(await jobs.work()))

    expect(ids[1]).toMatch(/b1.*b2/)
    expect(ids.slice(-3)).toEqual(['c1', 'c2', 'd1'])
    const all = ids.join(' ').split(' ')
    expect([all.length, new Set(all).size]).toEqual([3_005, 3_005])
    expect(groupOf(jobs).record.takesTurns).toBe(false)
  })

  test('lets a new source skip the round, but not a flood of them', () => {
    const queue = new QueueTrial({ fair: true })
    const stock = (keys) => {
      const after = queue.group.frontier
      const matches = keys.map((key, at) => [after + at + 1, key])
      const to = after + keys.length
      queue.ask({ type: 'stock', group: queue.number, after, to, matches, order: 'source' })
    }
    const next = () => queue.ack({ token: queue.take().token })[0]
    stock(['a', 'b', 'c', 'a', 'b', 'c'])
    expect([next(), next(), next()]).toEqual([1, 2, 3])

    stock(['x', 'y', 'z'])

    expect(Array.from({ length: 6 }, next)).toEqual([7, 4, 8, 5, 9, 6])
  })
})

test('in an ordered group, busy sources leave a free slot to a new one', async () => {
  const jobs = await startJobs()
  await jobs.setUp({ order: 'source', per_key: 2 })
  await burst(jobs, 'a', 3_000)
  const { token, messages } = await jobs.take()
  await burst(jobs, 'b', 1)
  await loaded(jobs)

  await jobs.send('ack', { token, positions: [messages[0].position] })

  expect(idsOf(await jobs.take({ max: 1 }))).toBe('b1')
})

test('a change to no order frees the backlog that an ordered group has loaded', async () => {
  const jobs = await startJobs()
  await jobs.setUp({ order: 'source' })
  await burst(jobs, 'a', 4)
  expect(idsOf(await jobs.take())).toBe('a1')

  await jobs.setUp({ order: 'none', change_order: true })

  expect(idsOf(await jobs.take())).toBe('a2 a3 a4')
})

describe.for([{ fair: true }, { order: 'source' }, { order: 'topic' }, {}])(
  'with %o',
  (settings) => {
    async function withBacklog() {
      const jobs = await startJobs()
      await jobs.setUp(settings)
      await burst(jobs, 'a', 2_500)
      await burst(jobs, 'b', 30)
      await burst(jobs, '', 1)
      await jobs.take({ max: 1 })
      return jobs
    }

    test('the largest backlogs are counted by source', async () => {
      expect(await get(await withBacklog(), 'sources?limit=2')).toEqual({
        sources: [
          { source: 'a', waiting: 2_499, held: 1, retrying: 0 },
          { source: 'b', waiting: 30, held: 0, retrying: 0 },
        ],
        others: 1,
        uncounted: 0,
      })
    })

    test('the jobs of one source can be listed and discarded', async () => {
      const jobs = await withBacklog()
      expect(idsOf(await get(jobs, 'messages?state=waiting&limit=1000&source='))).toBe('1')

      for (let after = 0; after !== null;) {
        const page = await get(jobs, `messages?state=waiting&source=a&limit=700&after=${after}`)
        const positions = page.messages.map(({ position }) => position)
        if (positions.length > 0)
          expect((await jobs.send('discard', { positions })).discarded).toEqual(positions)
        after = page.next
      }

      expect(await jobs.figures()).toMatchObject({ waiting: 31, held: 1, done: 2_499 })
      await jobs.send('ack', { id: 'a1' })
      expect((await jobs.work()).filter((id) => id.startsWith('a'))).toEqual([])
      expect(await jobs.figures()).toMatchObject({ waiting: 0, done: 2_531 })
    })
  },
)

test('messages that the group loads during a count by source are counted once', async () => {
  const jobs = await startJobs()
  await burst(jobs, 'a', 5)
  await burst(jobs, 'b', 2)
  await jobs.setUp({})
  await jobs.send('discard', { positions: [2, 3] })
  const { events } = jobs.node.backend
  const page = events.page.bind(events)
  const counting = Promise.withResolvers()
  // The group loads only once the count has begun, and the count then waits for it.
  vi.spyOn(events, 'page').mockImplementation(async (query) => {
    const isOfCount = query.limit === SOURCES_READ_MAX
    if (isOfCount) counting.resolve()
    await (isOfCount ? loaded(jobs) : counting.promise)
    return page(query)
  })
  await jobs.setUp({ fair: true })
  expect(groupOf(jobs).frontier).toBe(0)

  expect(await get(jobs, 'sources?limit=2')).toEqual({
    sources: [
      { source: 'a', waiting: 3, held: 0, retrying: 0 },
      { source: 'b', waiting: 2, held: 0, retrying: 0 },
    ],
    others: 0,
    uncounted: 0,
  })
})

test.for([{ fair: true }, { order: 'source' }, {}])(
  'with %o, jobs that are done during a count by source are not called uncounted',
  async (settings) => {
    const jobs = await startJobs()
    await jobs.setUp(settings)
    await burst(jobs, 'a', 40)
    await oneByOne(jobs, 1)
    const { events } = jobs.node.backend
    const at = events.at.bind(events)
    let isBusy = false
    let done = 0
    // A job is done during each read of the count. The reads for that job pass.
    vi.spyOn(events, 'at').mockImplementation(async (...query) => {
      if (isBusy) return at(...query)
      isBusy = true
      await oneByOne(jobs, 1)
      done += 1
      isBusy = false
      return at(...query)
    })

    expect(await get(jobs, 'sources?limit=1')).toMatchObject({ uncounted: 0 })
    expect(done).toBeGreaterThan(0)
  },
)

test('what a count by source does not read is uncounted', async () => {
  const jobs = await startJobs()
  await jobs.setUp({})
  await burst(jobs, 'a', SOURCES_READ_MAX + 7)

  expect(await get(jobs, 'sources?limit=1')).toEqual({
    sources: [{ source: 'a', waiting: SOURCES_READ_MAX, held: 0, retrying: 0 }],
    others: 0,
    uncounted: 7,
  })
})

test('a small source is listed at once, also if its jobs were loaded under another order', async () => {
  const jobs = await startJobs()
  await jobs.setUp({ order: 'topic' })
  await burst(jobs, 'old', 1)
  await burst(jobs, 'b', 2)
  await jobs.take({ max: 1 })
  await jobs.setUp({ order: 'none', fair: true, change_order: true })
  await burst(jobs, 'a', 3_000)
  await jobs.publish({ b3: { source: 'b' }, b4: { source: 'b' } })
  await loaded(jobs)

  expect(idsOf(await get(jobs, 'messages?state=waiting&source=b&limit=10'))).toBe('b1 b2 b3 b4')
})

describe('a parked job', () => {
  async function withParked() {
    const jobs = await startJobs()
    await jobs.setUp({ fair: true })
    await burst(jobs, 'ada@example.com', 5)
    await burst(jobs, 'b', 5)
    await loaded(jobs)
    return jobs
  }

  test('is waiting, so it can be neither acknowledged nor replayed', async () => {
    const jobs = await withParked()

    expect((await get(jobs, 'messages?id=b5')).messages[0].state).toBe('waiting')
    expect((await jobs.queue('ack', { id: 'b5' })).body.code).toBe('not_held')
    const { body } = await jobs.queue('replay', { name: 'x', positions: [10] })
    expect(body.detail).toContain('are not done')
  })

  test('is dropped when its event is erased, and its source with it', async () => {
    const jobs = await withParked()
    const ids = [1, 2, 3, 4, 5].map((id) => ({ topic: 'jobs', event_id: `ada@example.com${id}` }))

    await jobs.ok(jobs.request('/forget', { ids: [...ids, { topic: 'jobs', event_id: 'b4' }] }))

    expect(await jobs.figures()).toMatchObject({ waiting: 4, forgotten: 6 })
    expect(await jobs.work()).toEqual(['b1', 'b2', 'b3', 'b5'])
  })

  test('leaves its source in a backup only while its lane has a kept event', async () => {
    const queue = new QueueTrial({ fair: true })
    const matches = ['ada', 'ada', 'ada', 'bob', 'bob', 'bob'].map((key, at) => [at + 1, key])
    queue.ask({ type: 'stock', group: queue.number, after: 0, to: 6, matches, order: 'source' })
    const lines = queue.store.lines().map((line) => String(line).replace('"it"', '"queue"'))
    const onlyLastKept = { at: async (positions) => positions.map((at) => (at === 6 ? 'x' : '')) }

    const cleaned = await (await withoutQuotes(lines, onlyLastKept))(lines)

    expect(cleaned.join().match(/ada|bob/g)).toEqual(['bob'])
    const restored = cleaned.map((line) => line.replace('"queue"', '"it"'))
    queue.store.load(restored, queue.store.lastNumber)
    queue.machine.load()
    expect(queue.positions(6).toSorted()).toEqual([1, 2, 3, 4, 5, 6])
  })
})
