// Fair and ordered groups under any order of ops, beside a model that keeps every message in a list.
// The trial's twin is loaded from the records before each op, so turns and lanes also survive a restart.

import { expect, test } from 'vitest'
import { keyingOf } from '../../../../../node/capabilities/queue/replicated/keys.ts'
import fc from '../../../../properties.ts'
import { QueueTrial, TIME_IS_OVER_MS } from './queue-trial.ts'

const step = fc.oneof(
  fc.record({
    type: fc.constant('publish'),
    count: fc.constantFrom(1, 1, 2, 5, 300),
    sources: fc.array(fc.constantFrom('a', 'b', 'c', 'x..y', ''), { minLength: 1, maxLength: 3 }),
    topics: fc.array(fc.constantFrom('t', 'u', 'v'), { minLength: 1, maxLength: 2 }),
    isDeferred: fc.boolean(),
  }),
  { weight: 4, arbitrary: fc.record({ type: fc.constant('take'), max: fc.nat({ max: 4 }) }) },
  {
    weight: 4,
    arbitrary: fc.record({
      type: fc.constant('end'),
      which: fc.nat(),
      mode: fc.constantFrom('ack', 'ack', 'later', 'release'),
    }),
  },
  fc.record({ type: fc.constantFrom('discard', 'drop'), every: fc.integer({ min: 1, max: 7 }) }),
  fc.record({ type: fc.constant('retryNow') }),
  fc.record({ type: fc.constant('perKey'), perKey: fc.integer({ min: 1, max: 3 }) }),
)

const settings = fc.constantFrom(
  { order: 'none', fair: true },
  { order: 'source' },
  { order: 'topic' },
  { order: 'topic', fair: true },
)

test('a take serves the tenant with the fewest held messages, in the order of its key', async () => {
  await fc.assert(
    fc.property(settings, fc.array(step, { minLength: 20, maxLength: 60 }), (given, steps) => {
      const story = new Story(given)
      for (const one of steps) story.go(one)
      story.drain()
    }),
    { numRuns: 100 },
  )
})

test('a removed group leaves no record of its backlog', () => {
  const queue = new QueueTrial({ fair: true })
  queue.hasTwin = false
  queue.stock(Array.from({ length: 60_000 }, (_, at) => [at + 1, `source-${at % 3_000}`]))
  queue.take(10)

  queue.ask({ type: 'remove', group: queue.number })
  queue.pass(TIME_IS_OVER_MS)

  expect(queue.store.count).toBe(0)
})

class Story {
  /** Those that are not done, in the order in which they became available. */
  jobs = []
  last = 0

  constructor(given) {
    this.queue = new QueueTrial(given)
    this.keying = keyingOf(given)
  }

  go(one) {
    this[one.type](one)
    const { group } = this.queue
    const count = (state) => this.jobs.filter((job) => job.state === state).length
    for (const state of ['waiting', 'held', 'back', 'later'])
      expect(group.count(state), state).toBe(count(state))
  }

  ask(op) {
    return this.queue.ask({ group: this.queue.number, ...op })
  }

  publish({ count, sources, topics, isDeferred }) {
    const positions = Array.from({ length: count }, (_, at) => this.last + at + 1)
    if (isDeferred) positions.reverse()
    const after = this.last
    this.last += count
    const matches = positions.map((position, at) => {
      const source = sources[at % sources.length]
      const topic = topics[at % topics.length]
      const key = { source, topic, 'topic and source': `${topic}..${source}` }[this.keying] || null
      const match = isDeferred ? [position, key, after + at + 1, after] : [position, key]
      const tenant = this.keying === 'topic' ? topic : source
      this.jobs.push({ position, source, topic, tenant, match, state: 'waiting' })
      return match
    })
    this.ask({ type: 'stock', after, to: this.last, matches, order: this.keying })
  }

  ready() {
    const { order, perKey } = this.queue.group.record
    const nameOf = (job) => (order === 'topic' ? job.topic : job.source)
    const firsts = [...Map.groupBy(this.jobs, nameOf)].flatMap(([name, own]) => {
      const begun = own.filter(({ state }) => state !== 'waiting').length
      const mayBegin = order === 'none' || name === '' || begun < perKey
      return mayBegin ? (own.find(({ state }) => state === 'waiting') ?? []) : []
    })
    return [...firsts, ...this.jobs.filter(({ state }) => state === 'back')]
  }

  take({ max }) {
    const { token, messages } = this.queue.take(max)
    const heldBy = ({ tenant }) =>
      this.jobs.filter((job) => job.tenant === tenant && job.state === 'held').length
    for (const [position] of messages) {
      const ready = this.ready()
      const job = ready.find((one) => one.position === position)
      expect(job, `${position} is ready`).toBeDefined()
      expect(heldBy(job)).toBe(Math.min(...ready.map(heldBy)))
      job.state = 'held'
      job.token = token
    }
    if (messages.length < max) expect(this.ready()).toEqual([])
  }

  end({ which, mode }) {
    const held = this.jobs.filter(({ state }) => state === 'held')
    const job = held[which % held.length]
    if (job === undefined) return
    const named = { token: job.token, positions: [job.position] }
    if (mode === 'ack') this.finish(this.queue.ack(named), [job])
    else {
      this.queue.nack({ ...named, mode })
      job.state = mode === 'later' ? 'later' : 'back'
    }
  }

  finish(acked, jobs) {
    expect(new Set(acked)).toEqual(new Set(jobs.map(({ position }) => position)))
    this.jobs = this.jobs.filter((job) => !jobs.includes(job))
  }

  chosen(every) {
    return this.jobs.filter(({ state, position }) => state !== 'held' && position % every === 0)
  }

  discard({ every }) {
    const jobs = this.chosen(every)
    this.finish(this.ask({ type: 'discard', matches: jobs.map(({ match }) => match) }).acked, jobs)
  }

  drop({ every }) {
    const jobs = this.chosen(every)
    const positions = jobs.map(({ position }) => position)
    this.finish(this.ask({ type: 'drop', positions }).acked, jobs)
  }

  retryNow() {
    const later = this.jobs.filter(({ state }) => state === 'later')
    this.ask({ type: 'retryNow', positions: later.map(({ position }) => position) })
    for (const job of later) job.state = 'back'
  }

  perKey({ perKey }) {
    this.queue.setUp({ settings: { perKey } })
  }

  drain() {
    this.go({ type: 'discard', every: 1 })
    while (this.jobs.length > 0) this.go({ type: 'end', which: 0, mode: 'ack' })
    const keys = this.queue.store.of('it').entries()
    // The group remembers its discards.
    expect(keys.filter(([key]) => !/^g|^c\d|^t\d+ -$/.test(key))).toEqual([])
  }
}
