// What an operator does to a group: pause, rate, discard, redrive and replay.

import { beforeEach, describe, expect, test } from 'vitest'
import { PAGE_BYTES_MAX } from '../../../../node/capabilities/events/index.ts'
import { turnsUntil } from '../../harness.ts'
import { type jobsOf, oneInEachState, startJobs } from './jobs.ts'

let jobs: ReturnType<typeof jobsOf>

beforeEach(async () => {
  jobs = await startJobs()
})

const NOTHING_LEFT = { scheduled: 0, waiting: 0, retrying: 0, dead: 0, forgotten: 0 }

describe('pause and rate', () => {
  test('a paused group delivers and writes nothing, whatever a starting worker sets', async () => {
    const rate = { count: 9, seconds: 1 }
    await jobs.publish({ a: {} })
    await jobs.setUp({ paused: true, rate })
    expect(await jobs.setUp({ max_deliveries: 3 })).toMatchObject({
      paused: true,
      rate,
      waiting: 1,
    })
    const { length } = jobs.node.sequencer.entries

    const taken = jobs.take({ wait_sec: 30 })
    expect(await jobs.work()).toEqual([])
    expect(jobs.node.sequencer.entries).toHaveLength(length)

    await jobs.setUp({ paused: false })
    expect((await taken).messages).toMatchObject([{ id: 'a' }])
  })

  test('a worker that missed its response gets the same messages in a pause', async () => {
    await jobs.publish({ a: {} })
    const first = await jobs.take({ attempt_id: 'one' })
    await jobs.setUp({ paused: true })

    expect(await jobs.take({ attempt_id: 'one' })).toEqual(first)
  })

  test('no span has more deliveries than the rate, and null removes it', async () => {
    await jobs.setUp({ rate: { count: 3, seconds: 10 } })
    await jobs.publish({ a: {} })
    expect(await jobs.work()).toEqual(['a'])
    jobs.node.clock.advance(9_000)
    await jobs.publish({ b: {}, c: {}, d: {}, e: {}, f: {} })
    expect(await jobs.work()).toEqual(['b', 'c'])

    const { length } = jobs.node.sequencer.entries
    expect(await jobs.work()).toEqual([])
    expect(jobs.node.sequencer.entries).toHaveLength(length)

    jobs.node.clock.advance(1_000)
    expect(await jobs.work()).toEqual(['d'])
    await jobs.setUp({ rate: null })
    expect(await jobs.work()).toEqual(['e', 'f'])
  })

  test('a take that commits late counts from then', async () => {
    const { sequencer, backend, clock } = jobs.node
    await jobs.setUp({ rate: { count: 1, seconds: 1 } })
    await jobs.publish({ a: {}, b: {} })
    sequencer.stall()
    const late = jobs.take({ wait_sec: 30 })
    await turnsUntil(() => backend.pending > 0)
    clock.advance(2_000)
    sequencer.heal()
    expect((await late).messages).toMatchObject([{ id: 'a' }])

    expect(await jobs.work()).toEqual([])
    clock.advance(1_000)
    expect(await jobs.work()).toEqual(['b'])
  })

  test.each([{ count: 0, seconds: 1 }, { count: 5 }, { count: 0.5, seconds: 1 }, 5])(
    'the rate %j is refused',
    async (rate) => {
      expect((await jobs.queue('groups', { rate }, 'PUT')).body.field).toMatch(/^rate/)
    },
  )
})

describe('discard', () => {
  test('a message that is erased afterwards stays done, and hides no other', async () => {
    await jobs.setUp()
    await jobs.publish({ erased: {}, discarded: {}, kept: {} })
    await jobs.send('discard', { positions: [1, 2] })
    await jobs.ok(jobs.request('/forget', { ids: [{ topic: 'jobs', event_id: 'erased' }] }))

    expect(await jobs.figures()).toMatchObject({ waiting: 1, forgotten: 0, done: 2 })
    expect(await jobs.work()).toEqual(['kept'])
    expect(await jobs.figures()).toMatchObject({ waiting: 0, forgotten: 0, done: 3 })
  })

  test('ends a message in each state, once, and only in its group', async () => {
    await oneInEachState(jobs)
    const positions = [1, 2, 3, 5, 6, 7]

    expect((await jobs.send('discard', { positions })).discarded).toEqual([2, 3, 5, 6, 7])
    expect((await jobs.send('discard', { positions })).discarded).toEqual([])
    expect(await jobs.figures()).toMatchObject(NOTHING_LEFT)

    await jobs.fallDue(60)
    expect(await jobs.work()).toEqual([])
    expect(await jobs.figures()).toMatchObject(NOTHING_LEFT)
    expect(await jobs.work({ group: 'other' })).toHaveLength(7)
    expect((await jobs.publish({ scheduled: {} })).results).toMatchObject([
      { outcome: 'duplicate' },
    ])
  })

  test.each([
    [{ positions: [2, 4] }, { code: 'invalid_request', positions: [4] }],
    [{ positions: [2, 99] }, { code: 'invalid_request', positions: [99] }],
    [{ id: 'misspelt' }, { code: 'event_not_found', field: 'id' }],
    [
      { id: 'dead', group: 'misspelt' },
      { code: 'group_not_found', field: 'group' },
    ],
    [{}, { code: 'invalid_request', field: 'id' }],
  ])('%j is refused, and changes nothing', async (asked, problem) => {
    await oneInEachState(jobs)

    expect((await jobs.queue('discard', asked)).body).toMatchObject(problem)
    expect(await jobs.figures()).toMatchObject({ dead: 1, held: 1 })
  })
})

describe('redrive', () => {
  test.each(['dead', 'retrying', 'scheduled'])(
    'runs the %s message now, and once',
    async (state) => {
      await oneInEachState(jobs)
      await jobs.work()

      expect(await jobs.send('redrive', { state, id: 'held' })).toMatchObject({ redriven: 0 })
      expect(await jobs.send('redrive', { state })).toMatchObject({ redriven: 1 })
      expect(await jobs.send('redrive', { state, id: state })).toMatchObject({ redriven: 0 })
      expect(await jobs.figures()).toMatchObject({ [state]: 0, waiting: 1 })
      expect(await jobs.work()).toEqual([state])

      await jobs.fallDue(60)
      expect(await jobs.work()).toEqual(state === 'scheduled' ? [] : ['scheduled'])
    },
  )

  test('another state is refused', async () => {
    expect((await jobs.queue('redrive', { state: 'done' })).body).toMatchObject({ field: 'state' })
  })
})

test('a nack with the mode `later` counts no failure', async () => {
  await jobs.setUp({ max_deliveries: 1 })
  await jobs.publish({ a: {} })

  expect(await jobs.fail({ mode: 'later', delay_sec: 5 })).toMatchObject({
    returned: [1],
    dead: [],
  })
  expect(await jobs.work()).toEqual([])
  await jobs.until(async () => (await jobs.figures()).waiting === 1, 1_000)

  expect((await jobs.take()).messages).toMatchObject([{ deliveries: 1 }])
})

describe('replay', () => {
  const replay = { name: 'fix', positions: [1] }

  test('keeps the key, and its retry does nothing, also after the message is done again', async () => {
    await jobs.publish({ a: {} })
    const { messages, token } = await jobs.take()
    await jobs.send('ack', { token })

    const twice = await Promise.all([jobs.send('replay', replay), jobs.send('replay', replay)])
    expect(twice.map(({ replayed }) => replayed).sort()).toEqual([0, 1])
    const again = await jobs.take()
    expect(again.messages).toEqual([{ ...messages[0], replay: 'fix' }])
    await jobs.send('ack', { token: again.token })

    expect(await jobs.send('replay', replay)).toMatchObject({ replayed: 0 })
    expect(await jobs.send('replay', { ...replay, name: 'second' })).toMatchObject({ replayed: 1 })
  })

  test.each([{ mode: 'release' }, { mode: 'dead' }])(
    'a late ack of the first run does not end it after %j',
    async (how) => {
      await jobs.publish({ a: {} })
      const { token } = await jobs.take()
      await jobs.send('ack', { token })
      await jobs.send('replay', { ...replay, new_results: true })
      await jobs.fail(how)

      await jobs.queue('ack', { token, positions: [1] })

      await jobs.send('redrive')
      expect((await jobs.take()).messages).toMatchObject([{ replay: 'fix', new_results: true }])
    },
  )

  test('takes only messages that are done and kept', async () => {
    await oneInEachState(jobs)
    const all = { name: 'fix', positions: [1, 2, 3, 4, 5, 6, 7] }
    expect((await jobs.queue('replay', all)).body).toMatchObject({
      code: 'invalid_request',
      positions: [2, 3, 4, 5, 6, 7],
    })

    await jobs.ok(jobs.request('/forget', { ids: [{ topic: 'jobs', event_id: 'done' }] }))
    expect((await jobs.queue('replay', replay)).body).toMatchObject({
      code: 'invalid_request',
      positions: [1],
    })
  })
})

test('a discard and a replay take more events than fit in a page', async () => {
  const payload = { text: 'x'.repeat(200_000) }
  const positions = Array.from({ length: PAGE_BYTES_MAX / 200_000 + 2 }, (_, at) => at + 1)
  await jobs.setUp()
  for (const at of positions) await jobs.publish({ [at]: { payload, delay_sec: 60 } })

  expect((await jobs.send('discard', { positions })).discarded).toEqual(positions)
  expect((await jobs.send('replay', { name: 'all', positions })).replayed).toBe(positions.length)
  expect(await jobs.work()).toEqual(positions.map(String))
})
