// The sweep of backlogs that are too large for a request to wait for. Its work is counted in log entries
// and reads, and time passes only where a test says so. tests/tools/jobs/forgotten.ts measures its speed.

import { expect, test, vi } from 'vitest'
import { FORGET_IDS_MAX } from '../../../../client/contract/api/retention.ts'
import { REREADING } from '../../../../node/capabilities/queue/local/sweep.ts'
import { QueueMachine } from '../../../../node/capabilities/queue/replicated/queue-machine.ts'
import { SKIPPING_MS_MAX } from '../../../../node/capabilities/queue/routes/routes.ts'
import { nextTurn } from '../../../../node/front/admission/turns.ts'
import { drawn, volume } from '../../../volume.ts'
import { startJobs } from './jobs.ts'

const FORGOTTEN = volume(48_000, 400_000)
const BACKLOG = 20_000
const ALL = 'jobs.**'

const numbers = (count: number) => Array.from({ length: count }, (_, at) => at)
const eventsOf = (topic: string, count: number) =>
  numbers(count).map((at) => ({ topic, event_id: `${at}`, source: 'acme' }))

async function start() {
  const jobs = await startJobs()
  const { node } = jobs
  const groupOf = (topic: string) => node.backend.machine(QueueMachine).group(topic, 'default')!
  const read = node.backend.events.at.bind(node.backend.events)
  const reads = vi.spyOn(node.backend.events, 'at')
  const forget = (body: object) => jobs.ok(jobs.request('/forget', body))
  return {
    ...jobs,
    groupOf,
    forget,
    reads,
    readCount: () => reads.mock.calls.reduce((sum, [positions]) => sum + positions.length, 0),
    /** `first` runs before each read of events. They are counted from here. */
    beforeReads: (first: () => unknown) =>
      reads.mockClear().mockImplementation(async (...asked) => {
        await first()
        return read(...asked)
      }),
    async load(topic: string, events: readonly object[], settings: object = { fair: true }) {
      await jobs.setUp({ topic, ...settings })
      for (let at = 0; at < events.length; at += 5_000)
        await jobs.ok(node.publish(events.slice(at, at + 5_000)))
      // An ordered group loads only while a worker has one of its jobs.
      const { token } = await jobs.take({ topic, max: 1 })
      await jobs.until(() => groupOf(topic).record.stocked === events.length)
      await jobs.send('nack', { topic, token, mode: 'release' })
    },
    async forgetIds(events: readonly { topic: string; event_id: string }[]) {
      const ids = events.map(({ topic, event_id }) => ({ topic, event_id }))
      while (ids.length > 0) await forget({ ids: ids.splice(0, FORGET_IDS_MAX) })
    },
    /** One second passes, and then the rounds that have begun run to their end. */
    async second() {
      const progress = () => reads.mock.calls.length + node.sequencer.entries.length
      node.clock.advance(1_000)
      for (let before = -1; before !== progress();) {
        before = progress()
        await Promise.allSettled(reads.mock.results.map(({ value }) => value))
        for (const _ of numbers(20)) {
          await nextTurn()
          await node.replica.settle()
        }
      }
    },
    dropped: (topic: string) => groupOf(topic).record.dropped ?? 0,
  }
}

test.each(
  drawn(
    [
      ['a topic', 1, { fair: true }],
      ['a pattern', 10_000, { fair: true }],
      ['a pattern', 1, { order: 'source', per_key: 1_000 }],
      ['ids', 1, { fair: true }],
      ['ids', 10_000, { order: 'source' }],
    ],
    2,
  ),
)(
  'after an erasure of %s, with %d sources and %o, one round drops all but the live jobs between them',
  async (kind, sources, settings) => {
    const jobs = await start()
    const events = numbers(1.25 * FORGOTTEN).map((at) => ({
      topic: at % 5 === 4 ? 'jobs.live.a' : 'jobs.old.a',
      event_id: `${at}`,
      source: `customer-${Math.floor(at / 5) % sources}`,
    }))
    const { live, old } = Object.groupBy(events, ({ topic }) => topic.split('.')[1]!)
    await jobs.load(ALL, events, settings)
    if (kind === 'ids') await jobs.forgetIds(old!)
    else await jobs.forget({ topic: kind === 'a topic' ? 'jobs.old.a' : 'jobs.old.*' })
    const entries = jobs.node.sequencer.entries.length

    await jobs.second()

    expect(await jobs.figures()).toMatchObject({ waiting: live!.length, forgotten: FORGOTTEN })
    expect(jobs.node.sequencer.entries.length - entries).toBeLessThan(FORGOTTEN / 1_000)
    const done = await jobs.work({ topic: ALL })
    expect(done.toSorted((one, other) => one - other)).toEqual(live!.map((one) => one.event_id))
    expect(await jobs.figures()).toMatchObject({ waiting: 0, done: live!.length })
    expect(jobs.node.faults).toEqual([])
  },
)

test('a group waits neither for the round of another one, nor after it', async () => {
  const jobs = await start()
  await jobs.load('exports', eventsOf('exports', FORGOTTEN))
  await jobs.load('imports', eventsOf('imports', 100))
  await jobs.load('reports', eventsOf('reports', 100))
  await jobs.forget({ topic: 'exports' })
  jobs.beforeReads(async () => {
    if (jobs.reads.mock.calls.length === 1) await jobs.forget({ topic: 'imports' })
    jobs.node.clock.advance(1_000)
  })
  const { backend } = jobs.node
  const request = backend.request.bind(backend)
  // Unlike the sequencer, a real log lets the event loop turn.
  vi.spyOn(backend, 'request').mockImplementation(async (...asked) => {
    await nextTurn()
    return request(...asked)
  })
  let exportsBeforeImports = 0
  backend.onMoved(() => {
    if (jobs.dropped('imports') < 100) exportsBeforeImports = jobs.dropped('exports')
  })

  await jobs.second()
  await jobs.forget({ topic: 'reports' })
  await jobs.second()

  expect(exportsBeforeImports).toBeLessThan(FORGOTTEN / 2)
  expect(['exports', 'imports', 'reports'].map(jobs.dropped)).toEqual([FORGOTTEN, 100, 100])
})

test('a backlog is read once, and then only where an erasure or a cut may have hit it', async () => {
  const jobs = await start()
  const events = eventsOf('jobs.a', BACKLOG)
  await jobs.load(ALL, events)
  await jobs.ok(jobs.node.publish(eventsOf('logs', 2)))
  await jobs.forgetIds(eventsOf('logs', 1))
  await jobs.second()
  jobs.reads.mockClear()

  await jobs.forget({ topic: 'logs' })
  await jobs.second()
  expect(jobs.readCount()).toBe(0)

  await jobs.forgetIds([events[7]!, events[15_000]!])
  jobs.reads.mockClear()
  await jobs.second()
  expect([jobs.readCount(), jobs.dropped(ALL)]).toEqual([2, 2])

  // The cut that the leader lends to a node with a full disk.
  for (const to of [1_000, 3_000]) {
    jobs.reads.mockClear()
    jobs.node.backend.events.cuts.borrow('jobs.*', to)
    await jobs.second()
    expect(jobs.dropped(ALL)).toBe(to + 1)
    expect(jobs.readCount()).toBeLessThan(2_010)
  }
})

test('more erasures at once than the sweep reads are dropped too', async () => {
  const jobs = await start()
  const events = eventsOf(`jobs.${'a'.repeat(100)}`, BACKLOG)
  await jobs.load(ALL, events)
  await jobs.forgetIds(events.slice(0, 1))
  await jobs.second()

  await jobs.forgetIds(events.slice(1, -1))
  await jobs.second()

  expect(jobs.dropped(ALL)).toBe(BACKLOG - 1)
  expect(await jobs.work({ topic: ALL })).toEqual([`${BACKLOG - 1}`])
})

test('a forgotten job that a worker holds does not make the group read its backlog again', async () => {
  const jobs = await start()
  const events = eventsOf('jobs', BACKLOG)
  await jobs.load('jobs', events)
  const { token } = await jobs.take({ max: 1 })
  await jobs.forgetIds(events.slice(0, 1))
  await jobs.second()
  jobs.reads.mockClear()

  await jobs.second()
  expect([jobs.readCount(), jobs.dropped('jobs')]).toEqual([1, 0])

  await jobs.send('nack', { token, mode: 'dead' })
  await jobs.second()
  expect(jobs.dropped('jobs')).toBe(1)
})

test('steady erasures of single topics of a pattern get a share of the time', async () => {
  const jobs = await start()
  const customers = numbers(4).flatMap((at) => eventsOf(`jobs.${at}`, 1))
  await jobs.load(ALL, [...eventsOf('jobs.live', BACKLOG), ...customers])
  const eraseSlowly = async (topic: string, readMs: number) => {
    await jobs.forget({ topic })
    let leftMs = readMs
    jobs.beforeReads(() => {
      jobs.node.clock.advance(leftMs)
      leftMs = 0
    })
    await jobs.second()
    return jobs.dropped(ALL)
  }
  const allowedMs = REREADING.share * REREADING.aheadMsMax

  // The first round reads everything anyway.
  expect(await eraseSlowly('jobs.0', 2 * allowedMs)).toBe(1)
  expect(await eraseSlowly('jobs.1', 0.6 * allowedMs)).toBe(2)
  expect(await eraseSlowly('jobs.2', 0.6 * allowedMs)).toBe(3)
  expect(await eraseSlowly('jobs.3', 0)).toBe(3)

  jobs.node.clock.advance(0.2 * REREADING.aheadMsMax)
  await jobs.second()
  expect(jobs.dropped(ALL)).toBe(4)
})

test('a round that fails is repeated', async () => {
  const jobs = await start()
  await jobs.load('jobs', eventsOf('jobs', BACKLOG))
  await jobs.forget({ topic: 'jobs' })
  jobs.beforeReads(() => {
    if (jobs.reads.mock.calls.length === 2) throw new Error('a failed read')
  })

  await jobs.second()
  expect((jobs.node.faults as string[]).splice(0)).toHaveLength(1)
  expect(jobs.dropped('jobs')).toBeLessThan(BACKLOG)
  await jobs.second()

  expect(await jobs.figures()).toMatchObject({ waiting: 0, forgotten: BACKLOG })
})

test('a dead letter that is redriven during a round is dropped', async () => {
  const jobs = await start()
  const events = eventsOf('jobs', 2)
  await jobs.load('jobs', events)
  await jobs.fail({ mode: 'dead' })
  await jobs.forgetIds(events)
  const { number } = jobs.groupOf('jobs')
  const redrive = { type: 'redrive', group: number }
  jobs.beforeReads(() => jobs.node.backend.request([['queue', redrive]], Infinity))

  await jobs.second()

  expect(jobs.dropped('jobs')).toBe(2)
})

test('jobs that fall due after a round, although they were read before their erasure, are dropped', async () => {
  const jobs = await start()
  const events = eventsOf('jobs', 600).map((event) => ({ ...event, delay_sec: 60 }))
  await jobs.ok(jobs.node.publish(events))
  await jobs.setUp({ fair: true })
  await jobs.publish({ plain: { source: 'acme' } })
  const group = jobs.groupOf('jobs')
  await jobs.until(() => group.frontier > events.length)
  const { backend } = jobs.node
  const request = backend.request.bind(backend)
  const erased = Promise.withResolvers<void>()
  let isStockHeldUp = false
  vi.spyOn(backend, 'request').mockImplementation(async (ops, deadlineMs) => {
    if (ops.some(([, op]) => (op as { type: string }).type === 'stock')) {
      isStockHeldUp = true
      await erased.promise
    }
    return request(ops, deadlineMs)
  })
  await jobs.fallDue(60)
  await jobs.until(() => isStockHeldUp)
  await jobs.forgetIds(events)
  await jobs.second()

  erased.resolve()
  await jobs.until(() => group.record.released === events.length, 1)
  await jobs.second()

  expect(jobs.dropped('jobs')).toBe(events.length)
})

test('a poll that meets only forgotten jobs responds before its client gives up', async () => {
  const jobs = await start()
  await jobs.load('jobs', eventsOf('jobs', BACKLOG))
  await jobs.forget({ topic: 'jobs' })
  const sweepMayRead = Promise.withResolvers<void>()
  jobs.beforeReads(() =>
    jobs.reads.mock.lastCall![0].length > 1 ? sweepMayRead.promise : jobs.node.clock.advance(500),
  )
  const startMs = jobs.node.clock.monotonicMs()

  expect(await jobs.take({ max: 1, wait_sec: 1 })).toEqual({ messages: [] })

  expect(jobs.node.clock.monotonicMs() - startMs).toBe(1_000 + SKIPPING_MS_MAX)
  sweepMayRead.resolve()
  await jobs.second()
  expect(await jobs.figures()).toMatchObject({ waiting: 0, held: 0, forgotten: BACKLOG })
})
