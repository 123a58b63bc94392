// A group tells a discarded message from one that has run, and a discard can name the state that it expects.

import { beforeEach, expect, test } from 'vitest'
import { QueueMachine } from '../../../../node/capabilities/queue/replicated/queue-machine.ts'
import { startNode, startNodes } from '../../harness.ts'
import { jobsOf, oneInEachState, startJobs } from './jobs.ts'

let jobs: ReturnType<typeof jobsOf>

beforeEach(async () => {
  jobs = await startJobs()
})

const get = (query) =>
  jobs.ok(jobs.node.request(`/queue/messages?${new URLSearchParams({ topic: 'jobs', ...query })}`))

async function endOf(id) {
  const [{ state, discarded, maybe_discarded }] = (await get({ id })).messages
  return [state, discarded && 'discarded', maybe_discarded && 'maybe'].filter(Boolean).join(' ')
}

async function pagesOf(query) {
  const { messages, next } = await get(query)
  const rest = next === null ? [] : await pagesOf({ ...query, after: next })
  return [messages.map(({ id }) => id), ...rest]
}

const listed = async (query) => (await pagesOf({ limit: 2, ...query })).flat()

test.each([{}, { fair: true }, { order: 'source', per_key: 9 }])(
  'in a group with %j, a discard stays known after the cursors have passed it',
  async (settings) => {
    await jobs.setUp(settings)
    await oneInEachState(jobs)
    const ids = ['dead', 'retrying', 'scheduled', 'waiting', 'unread']

    for (const id of ['done', ...ids]) await jobs.send('discard', { id })
    await jobs.fallDue(60)
    await jobs.publish({ last: {} })
    expect(await jobs.work()).toEqual(['last'])

    for (const id of ids) expect(await endOf(id)).toBe('done discarded')
    expect(await endOf('done')).toBe('done')
    expect(await listed({ state: 'done', discarded: true })).toEqual(ids)
    expect(await listed({ state: 'done', discarded: false })).toEqual(['done', 'last'])
    expect(await jobs.figures()).toMatchObject({ done: 7, discarded: 5 })
  },
)

test('a replay undoes a discard, and an erasure hides it', async () => {
  await jobs.setUp()
  await jobs.publish({ replayed: {}, erased: {}, kept: {} })
  await jobs.send('discard', { positions: [1, 2, 3] })

  await jobs.send('replay', { name: 'undo', positions: [1] })
  await jobs.ok(jobs.request('/forget', { ids: [{ topic: 'jobs', event_id: 'erased' }] }))

  expect(await endOf('replayed')).toBe('waiting')
  expect(await jobs.work()).toEqual(['replayed'])
  expect(await endOf('replayed')).toBe('done')
  expect(await listed({ state: 'done', discarded: true })).toEqual(['kept'])
  expect(await jobs.figures()).toMatchObject({ done: 3, discarded: 2 })
})

test.each([
  ['waiting', 'discard'],
  ['retrying', 'discard'],
  ['dead', 'discard'],
  ['dead', 'ack'],
])('a %s replay that is ended by %s leaves its job as it was before', async (state, route) => {
  await jobs.setUp()
  await jobs.publish({ ran: {} })
  await jobs.work()
  await jobs.publish({ cancelled: {} })
  await jobs.send('discard', { id: 'cancelled' })
  await jobs.send('replay', { name: 'again', positions: [1, 2] })
  if (state !== 'waiting') {
    const how = state === 'dead' ? { mode: 'dead' } : { delay_sec: 3_600 }
    await jobs.send('nack', { token: (await jobs.take()).token, ...how })
  }
  expect([await endOf('ran'), await endOf('cancelled')]).toEqual([state, state])

  await jobs.send(route, { positions: [1, 2] })

  expect([await endOf('ran'), await endOf('cancelled')]).toEqual(['done', 'done discarded'])
  expect(await listed({ state: 'done', discarded: true })).toEqual(['cancelled'])
  expect(await jobs.figures()).toMatchObject({ done: 2, discarded: 1 })
})

test('an ack discards a dead message, unless its worker reports a late success', async () => {
  await jobs.publish({ late: {}, dropped: {} })
  const { token } = await jobs.take()
  await jobs.send('nack', { token, mode: 'dead' })

  await jobs.send('ack', { token, positions: [1] })
  await jobs.send('ack', { positions: [2] })

  expect([await endOf('late'), await endOf('dropped')]).toEqual(['done', 'done discarded'])
})

const EXPECTED = [
  ['dead', [2]],
  ['retrying', [3]],
  ['scheduled', [5]],
  ['waiting', [6, 7]],
  [
    ['retrying', 'scheduled'],
    [3, 5],
  ],
]
const ALL = [1, 2, 3, 4, 5, 6, 7]

test.each(EXPECTED)('a discard that expects %j takes only %j', async (state, discarded) => {
  await oneInEachState(jobs)

  expect(await jobs.send('discard', { positions: ALL, state })).toMatchObject({ discarded })
  expect(await jobs.figures()).toMatchObject({ held: 1, discarded: discarded.length })
})

test.each(['held', 'done', [], ['dead', 'lost']].map((state) => [state]))(
  'a discard cannot expect %j',
  async (state) => {
    const { body } = await jobs.queue('discard', { positions: [1], state })

    expect(body).toMatchObject({ code: 'invalid_request', field: expect.stringMatching(/^state/) })
  },
)

test('before the upgrade is complete, a discard still leaves other states alone', async () => {
  jobs = jobsOf(await startNode({ logFormatMax: 10 }))
  await oneInEachState(jobs)

  for (const [state, discarded] of EXPECTED.slice(0, 4))
    expect(await jobs.send('discard', { positions: ALL, state })).toMatchObject({ discarded })

  expect(await endOf('scheduled')).toBe('done discarded')
  expect([await endOf('done'), await endOf('dead')]).toEqual(['done maybe', 'done maybe'])
})

test('only the jobs from before the upgrade may have been discarded without a note', async () => {
  const [node] = await startNodes(3, { isLeaderless: true })
  node.sequencer.otherFormats.set('n3', 10)
  node.sequencer.heal()
  jobs = jobsOf(node)
  await jobs.publish({ old: {} })
  await jobs.work()
  node.sequencer.otherFormats.delete('n3')
  await jobs.until(() => node.backend.process().log_format > 10, 1_000)

  await jobs.publish({ new: {} })
  await jobs.work()

  expect([await endOf('old'), await endOf('new')]).toEqual(['done maybe', 'done'])
})

test('where the notes are lost, the state is unknown', async () => {
  await jobs.publish({ a: {}, b: {}, c: {} })
  await jobs.work()
  const group = jobs.node.backend.machine(QueueMachine).group('jobs', 'default')
  group.record = { ...group.record, notesLostTo: 2 }

  expect([await endOf('b'), await endOf('c')]).toEqual(['unknown maybe', 'done'])
  expect(await listed({ state: 'unknown' })).toEqual(['a', 'b'])
  expect(await listed({ state: 'done' })).toEqual(['c'])
})

test.each([
  ['waiting', {}],
  ['scheduled', { delay_sec: 60 }],
])('the pages of one source are full, among other %s jobs', async (state, time) => {
  await jobs.setUp()
  const events = Array.from({ length: 70 }, (_, at) => [at, { source: `s${at % 10}`, ...time }])
  await jobs.publish(Object.fromEntries(events))
  await jobs.send('discard', { id: '13' })

  expect(await pagesOf({ state, source: 's3', limit: 4 })).toEqual([
    ['3', '23', '33', '43'],
    ['53', '63'],
  ])
})
