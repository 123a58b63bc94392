// What the replicated queue decides, case by case. The invariants over any order of requests stand
// in queue-properties.slow.test.ts.

import { describe, expect, test } from 'vitest'
import { deadAfter } from '../../../../../node/capabilities/queue/local/dead-list.ts'
import {
  GROUP_BYTES_MIN,
  MESSAGE_BYTES_WITHOUT_KEY,
  QUEUE_BYTES_MAX,
  UNFINISHED_PER_GROUP_MAX,
} from '../../../../../node/capabilities/queue/replicated/limits.ts'
import type { Match } from '../../../../../node/capabilities/queue/replicated/ops.ts'
import { QueueMachine } from '../../../../../node/capabilities/queue/replicated/queue-machine.ts'
import { NEWEST_LOG_FORMAT } from '../../../../../node/machine/formats/log-format.ts'
import { NO_EVENTS, type Records } from '../../../../../node/machine/records/contract.ts'
import { ReplicatedRecords } from '../../../../../node/machine/records/replicated-records.ts'
import { QueueTrial, TIME_IS_OVER_MS } from './queue-trial.ts'

const NEW_RESULT = { count: 1, known: 0 }
const KNOWN_RESULT = { count: 1, known: 1 }

describe('one worker for each message', () => {
  test('messages are given out in order, each once', () => {
    const queue = new QueueTrial()
    queue.stock([1, 2, 5])

    expect(queue.take(2).messages).toEqual([
      [1, 1],
      [2, 1],
    ])
    expect(queue.positions(2)).toEqual([5])
    expect(queue.positions(2)).toEqual([])
  })

  test('what is done is done, however often it is said', () => {
    const queue = new QueueTrial()
    queue.stock([1, 2])
    const { token } = queue.take(2)

    expect(queue.ack({ token, positions: [1] })).toEqual([1])
    expect(queue.ack({ token, positions: [1, 2] })).toEqual([2])
    expect(queue.ack({ token, positions: [1, 2] })).toEqual([])
    expect(queue.ack({ positions: [1] })).toEqual([])
    expect(queue.store.count).toBe(1) // the group
  })

  test('without positions, an ack ends all that the token has', () => {
    const queue = new QueueTrial()
    queue.stock([1, 2, 3])
    const { token } = queue.take(2)

    expect(queue.ack({ token })).toEqual([1, 2])
    expect(queue.ack({ token })).toEqual([])
  })

  test('nobody can end what nobody had', () => {
    const queue = new QueueTrial()
    queue.stock([1, 2])
    const { token } = queue.take()

    expect(queue.ack({ positions: [2] })).toBe('not_held')
    expect(queue.ack({ positions: [7] })).toBe('not_held')
    expect(queue.ack({ token, positions: [1, 2] })).toBe('not_held')
    expect(queue.group.counts).toMatchObject({ held: 1, waiting: 1 })
  })

  test('the same attempt gets the same messages, as long as it has them', () => {
    const queue = new QueueTrial()
    queue.stock([1, 2, 3])
    const first = queue.take(2, 'a')
    queue.ack({ token: first.token, positions: [1] })

    expect(queue.take(2, 'a')).toEqual({ token: first.token, messages: [[2, 1]] })
    queue.ack({ token: first.token })
    expect(queue.take(2, 'a').messages).toEqual([[3, 1]])
  })

  test('two nodes may tell of the same events at once', () => {
    const queue = new QueueTrial()
    queue.stock([1, 2, 3], 0)
    queue.stock([1, 2, 3, 4], 0)
    queue.stock([9], 5) // it knows nothing of what is between

    expect(queue.positions(10)).toEqual([1, 2, 3, 4])
    expect(queue.group.frontier).toBe(4)
  })
})

describe('time', () => {
  test('a message comes back when the time of its worker is over, and not before', () => {
    const queue = new QueueTrial()
    queue.stock([1, 2])
    queue.take(2)

    queue.pass(10_000)
    expect(queue.positions()).toEqual([])
    queue.pass(1_250)
    expect(queue.take(2).messages).toEqual([
      [1, 2],
      [2, 2],
    ])
  })

  test('a worker can ask for more time, and never gets less', () => {
    const queue = new QueueTrial()
    queue.stock([1])
    const { token } = queue.take()

    queue.ask({ type: 'extend', token, ttlMs: 60_000 })
    queue.ask({ type: 'extend', token, ttlMs: 1_000 })
    queue.pass(TIME_IS_OVER_MS)
    expect(queue.group.counts.held).toBe(1)
    queue.pass(60_000)
    expect(queue.ask({ type: 'extend', token, ttlMs: 1_000 })).toMatchObject({ code: 'not_held' })
  })

  test('a late ack counts, unless another worker has the message', () => {
    const queue = new QueueTrial()
    queue.stock([1, 2])
    const late = queue.take(2)
    queue.pass(TIME_IS_OVER_MS)
    queue.take()

    expect(queue.ack({ token: late.token, positions: [1] })).toBe('not_held')
    expect(queue.ack({ token: late.token, positions: [2] })).toEqual([2])
  })

  test('from the second failure on, a message is given out alone', () => {
    const queue = new QueueTrial()
    queue.stock([1, 2])
    for (let time = 0; time < 2; time += 1) {
      queue.take(2)
      queue.pass(TIME_IS_OVER_MS)
    }
    queue.stock([3, 4])

    const takes = [1, 2, 3].map(() => queue.positions(10))
    expect(takes.sort()).toEqual([[1], [2], [3, 4]])
  })

  test('a message that failed too often is dead, until it is sent again', () => {
    const queue = new QueueTrial({ maxDeliveries: 2 })
    queue.stock([1, 2])
    for (let time = 0; time < 2; time += 1) {
      queue.take()
      queue.pass(TIME_IS_OVER_MS)
    }
    expect([queue.group.deadCount, queue.group.counts.waiting]).toEqual([1, 1])
    expect(queue.positions(10)).toEqual([2])

    const redrive = { type: 'redrive', group: queue.number } as const
    expect(queue.ask({ ...redrive, positions: [1, 2] })).toEqual({ redriven: 1, isMore: false })
    expect(queue.take(10).messages).toEqual([[1, 1]])
  })

  test('who names a dead message drops it', () => {
    const queue = new QueueTrial()
    queue.stock([1])
    const { token } = queue.take()
    queue.nack({ token, mode: 'dead', reason: 'no such customer' })

    expect(queue.ack({ positions: [1] })).toEqual([1])
    expect(queue.group.deadCount).toBe(0)
  })

  test('dead neighbours take no more room than one of them', () => {
    const queue = new QueueTrial({ maxDeliveries: 1 })
    queue.stock(Array.from({ length: 3_000 }, (_, place) => place + 1))
    const die = () => queue.nack({ token: queue.take(500).token, mode: 'retry', reason: 'down' })
    die()
    const { bytes } = queue.group.deadLetters
    die()
    expect(queue.group.deadLetters.bytes).toBe(bytes)
    for (let times = 2; times < 6; times += 1) die()

    expect(queue.group.deadCount).toBe(3_000)
    expect(queue.store.count, 'records beside the group').toBe(1 + 3)
    expect(queue.group.deadLetters.bytes).toBeLessThan(300)
    const [first] = deadAfter(2_000, queue.group, queue.machine.bundles)
    expect(first).toEqual({ position: 2_001, failures: 1, key: undefined, reason: 'down' })
  })

  test('those that died before an upgrade are listed, sent again and dropped like all others', () => {
    const queue = new QueueTrial({ maxDeliveries: 1, order: 'source' }, 1)
    queue.stock([1, 2, 3, 4, 5].map((position) => [position, `k${position}`]))
    const die = (position: number) =>
      queue.nack({ token: queue.take().token, mode: 'dead', reason: `r${position}` })
    for (const position of [1, 2]) die(position)
    queue.raise(2)
    for (const position of [3, 4]) die(position)
    queue.ack({ positions: [2, 3] })

    const dead = [...deadAfter(0, queue.group, queue.machine.bundles)]
    expect(dead.map(({ position, key, reason }) => [position, key, reason])).toEqual([
      [1, 'k1', 'r1'],
      [4, 'k4', 'r4'],
    ])
    const redrive = { type: 'redrive', group: queue.number } as const
    expect(queue.ask(redrive)).toEqual({ redriven: 2, isMore: false })
    expect(queue.positions(10)).toEqual([1, 4, 5])
  })

  test('a group that is removed leaves no dead messages behind', () => {
    const queue = new QueueTrial({ maxDeliveries: 1 })
    queue.stock([1, 5_000])
    queue.nack({ token: queue.take(2).token, mode: 'dead' })
    queue.ask({ type: 'remove', group: queue.number })
    queue.pass(1_000)

    expect(queue.store.count).toBe(0)
  })
})

describe('giving back', () => {
  test('a message that failed comes back later, and later each time', () => {
    const queue = new QueueTrial({ retrySeconds: [1, 5] })
    queue.stock([1])
    const delays: number[] = []
    for (let time = 0; time < 3; time += 1) {
      queue.nack({ token: queue.take().token, mode: 'retry' })
      let waitedMs = 0
      for (; queue.group.ready.count === 0; waitedMs += 250) queue.pass(250)
      delays.push(waitedMs)
    }

    expect(delays).toEqual([2_000, 6_000, 6_000]) // a second is added, so that none comes early
    expect(queue.take().messages).toEqual([[1, 4]])
  })

  test('to release a message counts as nothing', () => {
    const queue = new QueueTrial()
    queue.stock([1, 2])
    const { token } = queue.take(2)

    expect(queue.nack({ token, mode: 'release' })).toEqual({ returned: [1, 2], dead: [] })
    expect(queue.nack({ token, positions: [1], mode: 'release' })).toEqual({
      returned: [],
      dead: [],
    })
    expect(queue.take(2).messages).toEqual([
      [1, 1],
      [2, 1],
    ])
    expect(queue.nack({ token, positions: [1], mode: 'dead' })).toBe('not_held')
  })

  test('a request that nobody is told of gives back what it got', () => {
    const queue = new QueueTrial()
    queue.stock([1])
    const take = { type: 'take', group: queue.number, attempt: 'a', max: 1, ttlMs: 10_000 } as const
    const withdraw = { type: 'withdraw', group: queue.number, attempt: 'a' } as const
    queue.ask({ ...take, request: 'through n1' })
    queue.ask({ ...take, request: 'through n2' })

    queue.ask({ ...withdraw, request: 'through n2' })
    queue.ask({ ...withdraw, request: 'through n2' })
    expect(queue.group.counts.held).toBe(1)
    queue.ask({ ...withdraw, request: 'through n1' })
    expect(queue.take().messages).toEqual([[1, 1]])
  })
})

describe('results', () => {
  test('they need a message that is still the worker’s own', () => {
    const queue = new QueueTrial()
    queue.stock([1, 2])
    const { token } = queue.take(2)
    queue.pass(TIME_IS_OVER_MS)
    const next = queue.take()

    expect(queue.ack({ token, positions: [1] }, NEW_RESULT)).toBe('not_held')
    expect(queue.ack({ token, positions: [2] }, NEW_RESULT)).toEqual([2])
    expect(queue.ack({ token: next.token }, NEW_RESULT)).toEqual([1])
  })

  test('the same request again is a repetition only if all its results are known', () => {
    const queue = new QueueTrial()
    queue.stock([1])
    const { token } = queue.take()
    queue.ack({ token, positions: [1] }, NEW_RESULT)

    expect(queue.ack({ token, positions: [1] }, KNOWN_RESULT)).toEqual([])
    expect(queue.ack({ token, positions: [1] }, { count: 2, known: 1 })).toBe('not_held')
    expect(queue.ack({ token }, NEW_RESULT)).toBe('not_held')
  })

  test('a late token alone does not bring results of messages that others have got since', () => {
    const queue = new QueueTrial()
    queue.stock([1, 2, 3])
    const two = queue.take(2)
    const one = queue.take()
    queue.pass(TIME_IS_OVER_MS)
    queue.take()

    expect(queue.ack({ token: two.token }, NEW_RESULT)).toBe('not_held')
    expect(queue.ack({ token: one.token }, NEW_RESULT)).toEqual([3])
    expect(queue.ack({ token: two.token })).toEqual([2])
  })
})

describe('an order', () => {
  test('messages of one key are worked on one after the other, all keys at the same time', () => {
    const queue = new QueueTrial({ order: 'source' })
    queue.stock([[1, 'a'], [2, 'a'], [3, 'b'], [4, 'a'], 5])
    const first = queue.take(10)

    expect(first.messages.map(([position]) => position)).toEqual([1, 3, 5])
    expect(queue.positions(10)).toEqual([])
    queue.ack({ token: first.token, positions: [1] })
    expect(queue.positions(10)).toEqual([2])
  })

  test('a message that is tried again later holds its key up', () => {
    const queue = new QueueTrial({ order: 'source', retrySeconds: [1] })
    queue.stock([
      [1, 'a'],
      [2, 'a'],
    ])
    queue.nack({ token: queue.take().token, mode: 'retry' })

    expect(queue.positions()).toEqual([])
    queue.pass(2_000)
    expect(queue.positions(2)).toEqual([1])
  })

  test('a dead message lets its key go on', () => {
    const queue = new QueueTrial({ order: 'source' })
    queue.stock([
      [1, 'a'],
      [2, 'a'],
    ])
    queue.nack({ token: queue.take().token, mode: 'dead' })

    expect(queue.positions(2)).toEqual([2])
  })

  test('per_key says how many of one key may be worked on at a time, and can change', () => {
    const queue = new QueueTrial({ order: 'source', perKey: 2 })
    queue.stock([1, 2, 3, 4, 5].map((position) => [position, 'a'] as const))

    expect(queue.positions(10)).toEqual([1, 2])
    queue.setUp({ settings: { perKey: 3 } })
    expect(queue.positions(10)).toEqual([3])
  })
})

describe('groups', () => {
  test('to set up a group again changes what is given', () => {
    const queue = new QueueTrial()

    expect(queue.setUp({ settings: { maxDeliveries: 3 } })).toBe(queue.number)
    expect(queue.group.record).toMatchObject({ maxDeliveries: 3, order: 'none' })
    expect(() => queue.setUp({ settings: { order: 'topic' } })).toThrow('group_exists')
    expect(() => queue.setUp({ start: 'now' })).toThrow('group_exists')
  })

  test('a removed group goes bit by bit, and one with its name begins anew', () => {
    const queue = new QueueTrial()
    const positions = Array.from({ length: 2_500 }, (_, place) => place + 1)
    queue.stock(positions)
    const { token } = queue.take(10)
    queue.ask({ type: 'remove', group: queue.number })

    const again = queue.setUp()
    expect(again).not.toBe(queue.number)
    expect(queue.ack({ token })).toBe('not_held')
    expect(queue.ask({ type: 'extend', token, ttlMs: 9_000 })).toMatchObject({ code: 'not_held' })
    expect(queue.positions()).toEqual([])
    queue.pass(1_000)
    expect(queue.store.count).toBe(1)
  })

  test('a late report from before a group was removed ends nothing in the new one', () => {
    const queue = new QueueTrial()
    queue.stock([1])
    const { token } = queue.take()
    queue.ask({ type: 'remove', group: queue.number })
    const group = queue.setUp()
    queue.ask({ type: 'stock', group, after: 0, to: 1, matches: [[1]] })
    const take = { type: 'take', attempt: 'a', request: 'a', max: 1, ttlMs: 10_000 } as const
    const next = queue.ask({ ...take, group }) as { token: number }
    queue.ask({ type: 'nack', group, token: next.token, mode: 'release' })

    const late = { type: 'ack', group, token, positions: [1] } as const
    expect(queue.ask(late)).toMatchObject({ code: 'not_held' })
    expect(queue.ask({ ...late, token: next.token })).toEqual({ acked: [1] })
  })

  test('a token is worth nothing in another group', () => {
    const queue = new QueueTrial()
    const other = queue.setUp({ group: 'other' })
    queue.stock([1])
    queue.ask({ type: 'stock', group: other, after: 0, to: 1, matches: [[1]] })
    const take = { type: 'take', attempt: 'a', request: 'a', max: 1, ttlMs: 10_000 } as const
    const { token } = queue.ask({ ...take, group: other }) as { token: number }
    queue.nack({ token: queue.take().token, mode: 'release' })

    expect(queue.ack({ token })).toEqual([])
    expect(queue.group.counts.back).toBe(1)
  })

  test('a group that is full takes no more until something is done', () => {
    const queue = new QueueTrial()
    for (let from = 1; from <= UNFINISHED_PER_GROUP_MAX; from += 20_000) {
      queue.stock(Array.from({ length: 20_001 }, (_, place) => from + place))
    }
    expect(queue.group.messages.size).toBe(UNFINISHED_PER_GROUP_MAX)
    expect(queue.group.frontier).toBe(UNFINISHED_PER_GROUP_MAX)

    queue.ack({ token: queue.take(5).token })
    queue.stock([UNFINISHED_PER_GROUP_MAX + 1, UNFINISHED_PER_GROUP_MAX + 9])
    expect(queue.group.frontier).toBe(UNFINISHED_PER_GROUP_MAX + 9)
  })

  test('no group can stop another one, however many take all they can', () => {
    const create = (records: Records<never>) => new QueueMachine(records)
    const store = new ReplicatedRecords({ it: { create, bytesMax: QUEUE_BYTES_MAX } }, (error) => {
      throw error
    })
    store.raise(NEWEST_LOG_FORMAT)
    const machine = store.machine(QueueMachine)
    const matches = Array.from(
      { length: UNFINISHED_PER_GROUP_MAX },
      (_, place): Match => [place + 1],
    )
    const to = matches.length
    const taken = Array.from({ length: 30 }, (_, place) => {
      const setUp = { type: 'setUp', topic: 'a', group: `g${place}`, after: 0, settings: {} }
      const [{ group }] = store.carryOut([['it', setUp]], NO_EVENTS) as [{ group: number }]
      store.carryOut([['it', { type: 'stock', group, after: 0, to, matches }]], NO_EVENTS)
      expect(machine.isFull(machine.groupAt(group)!)).toBe(true)
      return machine.groupAt(group)!.messages.size
    })

    expect(taken[0]).toBe(UNFINISHED_PER_GROUP_MAX)
    expect(taken[1]).toBeGreaterThan(50_000)
    expect(taken.at(-1)).toBe(Math.floor(GROUP_BYTES_MIN / MESSAGE_BYTES_WITHOUT_KEY))
  })
})

test('a group from before log format 8 replays nothing before the position of its start', () => {
  const trial = new QueueTrial({}, 7)
  const group = trial.setUp({ group: 'old', start: 5, after: 5 })
  trial.raise(8)

  expect(
    trial.ask({ type: 'replay', group, matches: [[5]], replay: { name: 'fix' } }),
  ).toMatchObject({ code: 'invalid_request' })
})

test('the cursor does not pass scheduled events that a lost request told of', () => {
  const trial = new QueueTrial()
  const stock = (position, cursor) =>
    trial.ask({
      type: 'stock',
      group: trial.number,
      after: 0,
      to: 2,
      matches: [[position, null, 9]],
      cursors: [cursor, [9, position]],
    })

  stock(2, [9, 1])
  expect(trial.positions()).toEqual([])

  stock(1, trial.group.cursor)
  stock(2, [9, 1])
  expect(trial.positions(2)).toEqual([1, 2])
})
