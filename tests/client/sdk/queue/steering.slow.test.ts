// Scheduled events, and the calls of `sekali.queue`.

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { GiveUp } from '../../../../client/index.ts'
import { jobsOf } from '../../../node/capabilities/queue/jobs.ts'
import { openJobs } from '../job-scene.ts'
import { problem } from '../world.ts'

const LATER = { delay_sec: 3_600 }
const refuse = () => Promise.reject(Object.assign(new Error('connect'), { code: 'ECONNREFUSED' }))

test.each([1, 3])('events and results wait for their time, with %i shards', async (shards) => {
  const { sekali, world, publish, work, until } = await openJobs({ shards })
  const startMs = world.nowMs
  const run_at = new Date(world.clock.wallMs() + 5_000)
  await publish('a', { run_at })
  await sekali.publish({ topic: 'orders', event_id: 'b', delay_sec: 2.5 })

  const orders = work('orders', () => ({ topic: 'users', delay_sec: 4 }))
  const users = work('users')
  await until(() => users.got.length === 2)

  expect(orders.got).toMatchObject([{ id: 'b' }, { id: 'a', run_at: run_at.toISOString() }])
  expect(orders.got[1].atMs - startMs).toBeGreaterThanOrEqual(5_000)
  expect(users.got[0].atMs - startMs).toBeGreaterThanOrEqual(6_500)
  expect((await sekali.get('orders', 'a')).run_at).toBe(run_at.toISOString())
})

test.each([
  ['run_at', { run_at: new Date('soon') }],
  ['run_at', { run_at: 1_800_000_000 }],
  ['run_at', { run_at: '2030-01-01T09:00:00' }],
  ['delay_sec', { delay_sec: -1 }],
  ['delay_sec', { delay_sec: Number.NaN }],
  ['delay_sec', { delay_sec: 1, run_at: new Date(0) }],
])('a bad %s is refused before anything is sent: %o', async (field, time) => {
  const { publish, network } = await openJobs()
  network.through = refuse

  await expect(publish('a', time)).rejects.toMatchObject({
    code: 'invalid_event',
    facts: { field },
  })
})

test('a delay in the outbox counts from its call, also after a restart', async () => {
  const { client, world, network, sekali } = await openJobs()
  const folder = await mkdtemp(`${tmpdir()}/sekali-outbox-`)
  onTestFinished(() => rm(folder, { recursive: true }))
  const options = { outbox: `${folder}/outbox` }
  const due = new Date(world.clock.wallMs() + 60_000).toISOString()
  network.through = refuse
  const first = client(options)
  const event = { topic: 'orders', event_id: 'a', payload: { delay_sec: 1 }, delay_sec: 60 }
  await expect(first.publish(event, { deadlineMs: 1 })).rejects.toThrow('the outbox keeps')
  const closed = first.close()
  await world.turns()
  world.clock.advance(40_000)
  await closed

  network.through = (_, pass) => pass()
  const second = client(options)
  await second.flush()
  await second.close()

  expect(await sekali.get('orders', 'a')).toMatchObject({ run_at: due, payload: event.payload })
})

test('a worker that starts keeps the pause and the rate', async () => {
  const { orders, publish, work, pass, until } = await openJobs()
  await orders.setUp({ rate: { count: 2, seconds: 5 } })
  await orders.pause()
  await publish('abcdefgh')

  const { got } = work('orders', undefined, { concurrency: 8, maxDeliveries: 3 })
  await pass(3_000)
  expect(got).toEqual([])
  await orders.resume()
  await pass(8_000)
  expect(got).toHaveLength(4)
  await orders.setRate(null)
  await until(() => got.length === 8, 0)

  expect(await orders.info()).toMatchObject([{ paused: false, rate: null, max_deliveries: 3 }])
})

test.each([1, 3])('no call creates a misspelled group, with %i shards', async (shards) => {
  const { sekali } = await openJobs({ shards })
  const typo = sekali.queue.group('**', 'typo')

  for (const call of [
    () => typo.pause(),
    () => typo.setRate(null),
    () => typo.redrive(),
    () => typo.page('dead'),
    () => typo.reasons(),
  ])
    await expect(call()).rejects.toMatchObject({ code: 'group_not_found' })
  expect(await sekali.queue.groups()).toEqual([])
})

test('an empty or missing selection never means all messages', async () => {
  const { orders, publish, stateOf } = await openJobs()
  await orders.setUp()
  await publish('a', LATER)

  expect(await orders.redrive({ state: 'scheduled', positions: [] })).toEqual({ count: 0 })
  await expect(orders.redrive({ state: 'scheduled', id: undefined })).rejects.toThrow(
    'id or positions',
  )
  await expect(orders.redrive('a')).rejects.toThrow(TypeError)
  await expect(orders.discard({})).rejects.toThrow('id or positions')
  await expect(orders.redrive({ state: 'held' })).rejects.toThrow('state must be')
  await expect(orders.setRate({ count: 0.5, seconds: 1 })).rejects.toThrow('rate must be')

  expect((await stateOf('a')).state).toBe('scheduled')
  expect(await orders.redrive({ state: 'scheduled', id: 'a' })).toEqual({ count: 1 })
})

test('a long list goes in parts, and a refusal says how far it came', async () => {
  const { orders, publish } = await openJobs()
  await orders.setUp()
  const positions = Array.from({ length: 1_002 }, (_, place) => place + 1)
  await publish(positions.map(String))

  await expect(orders.discard({ positions: [...positions, 9_999] })).rejects.toThrow(
    'first 1000 positions',
  )
  expect(await orders.discard({ positions })).toEqual({ count: 2 })
})

test.each(['dead', 'retrying', 'scheduled'])(
  'a redrive of %s jobs that is fenced after its first part says that its count may be too low',
  async (state) => {
    const { orders, publish, network, world, nodes } = await openJobs()
    const jobs = jobsOf(nodes[0])
    await orders.setUp()
    await publish(
      Array.from({ length: 1_200 }, (_, n) => `${n}`),
      state === 'scheduled' ? LATER : {},
    )
    for (let failed = 0; state !== 'scheduled' && failed < 1_200;) {
      const { token, messages } = await jobs.take({ topic: 'orders' })
      const how = state === 'dead' ? { mode: 'dead' } : LATER
      await jobs.send('nack', { topic: 'orders', token, ...how })
      failed += messages.length
    }
    const statuses = []
    network.through = async ({ path, session }, pass) => {
      if (path !== '/queue/redrive') return pass()
      if (statuses.length === 0) fenceAfterNextEntry(nodes[0], session)
      const response = await pass()
      statuses.push([response.status, response.header('retry-after')])
      return response
    }

    const steered = await world.drive(orders.redrive({ state }))

    expect(steered).toEqual({ count: 200, maybeMore: true })
    expect(statuses[0]).toEqual([503, '0'])
    expect(await orders.info()).toMatchObject([{ waiting: 1_200 }])
  },
)

/** As when another call of the same client gives up an attempt. */
function fenceAfterNextEntry({ backend }, session: string): void {
  const [id, generation, epoch] = session.split('.')
  const request = backend.request.bind(backend)
  const spy = vi.spyOn(backend, 'request').mockImplementation(async (ops, deadlineMs) => {
    const answers = await request(ops, deadlineMs)
    if (ops[0][0] !== 'sessions') return answers
    spy.mockRestore()
    await request([['sessions', ['fence', id, Number(generation), Number(epoch) + 1]]], deadlineMs)
    return answers
  })
}

test('a call that has had a part of its effect never fails as if it had none', async () => {
  const { sekali, orders, publish, network, world } = await openJobs({ shards: 3 })
  await orders.setUp()
  const positions = Array.from({ length: 1_001 }, (_, place) => place + 1)
  await publish(positions.map(String))
  const briefly = { deadlineMs: 2_000 }
  const codeOf = async (call) => (await world.failure(call)).code
  let erasures = 0
  network.through = async ({ path, body }, pass, shard) => {
    if (body?.includes('"positions":[1001]')) return problem({ code: 'behind', field: 'session' })
    if (path === '/forget' && shard === 0)
      return problem({ code: erasures++ === 0 ? 'outcome_unknown' : 'no_leader' })
    return shard === 1 && path !== '/cluster' ? refuse() : pass()
  }
  const forget = (what) => sekali.retention.forget(what, briefly)
  const ids = ['orders', 'payments'].map((topic) => ({ topic, event_id: '1' }))

  expect(await codeOf(orders.discard({ positions, ...briefly }))).toBe('outcome_unknown')
  expect(await codeOf(sekali.queue.group('**', 'all').setUp(briefly))).toBe('outcome_unknown')
  expect(await codeOf(forget({ ids }))).toBe('outcome_unknown')
  expect(await codeOf(forget({ topic: 'users' }))).toBe('outcome_unknown')
  expect(await codeOf(forget({ topic: 'payments' }))).toBe('unreachable')
})

test('a redrive that stops early says so, and sends no later positions', async () => {
  const { orders, network } = await openJobs()
  await orders.setUp()
  let requests = 0
  network.through = async (_, pass) => {
    requests += 1
    return {
      ...(await pass()),
      status: 200,
      text: '{"status":"ok","redriven":7,"stopped_early":true}',
    }
  }
  const positions = Array.from({ length: 1_500 }, (_, at) => at + 1)

  expect(await orders.redrive({ positions })).toEqual({ count: 7, stoppedEarly: true })
  expect(requests).toBe(1)
})

test('a discard and a replay whose responses are lost succeed, and act once', async () => {
  const { orders, publish, network, world, work, reaches } = await openJobs()
  await orders.setUp()
  await publish('a', LATER)
  const { got } = work('orders')
  const toLose = new Set(['/queue/discard', '/queue/replay'])
  network.through = async ({ path }, pass) => {
    const response = await pass()
    if (toLose.delete(path)) throw new Error('reset')
    return response
  }

  expect(await world.drive(orders.discard({ id: 'a' }))).toEqual({ count: 0, maybeMore: true })
  expect(await world.drive(orders.replay({ id: 'a', name: 'fix' }))).toEqual({
    count: 0,
    maybeMore: true,
  })
  await reaches('a', 'done')

  expect(got).toMatchObject([{ id: 'a', replay: 'fix' }])
})

test('a group with unfinished jobs is removed only by force, and its events stay', async () => {
  const { sekali, orders, publish } = await openJobs()
  await orders.setUp()
  await publish('ab')
  await publish('c', LATER)

  await expect(orders.remove()).rejects.toThrow('unfinished jobs (1 scheduled, 2 waiting)')
  expect(await orders.remove({ force: true })).toMatchObject([{ scheduled: 1, waiting: 2 }])

  await expect(orders.remove()).rejects.toMatchObject({ code: 'group_not_found' })
  expect(await sekali.get('orders', 'a')).not.toBeNull()
})

test('cached counts do not prove that a group is idle', async () => {
  const { sekali, publish } = await openJobs()
  await sekali.publish(Array.from({ length: 600 }, (_, at) => ({ topic: `orders.${at}` })))
  const group = sekali.queue.group('orders.*')
  await group.setUp({ start: 'now' })
  await group.info()
  await publish('a', { topic: 'orders.1' })

  await expect(group.remove()).rejects.toThrow('any that are not counted yet')
})

test('a removal survives the loss of its response', async () => {
  const { sekali, orders, network, until } = await openJobs()
  await orders.setUp()
  let removals = 0
  network.through = async ({ method }, pass) => {
    const response = await pass()
    if (method === 'DELETE' && ++removals === 1) throw new Error('the connection was reset')
    return response
  }

  const removed = orders.remove()
  await until(() => removals === 2)

  expect(await removed).toMatchObject([{ group: 'default' }])
  expect(await sekali.queue.groups()).toEqual([])
})

describe('a group over all shards', () => {
  async function withDead() {
    const scene = await openJobs({ shards: 3 })
    for (const topic of ['users', 'orders']) await scene.publish('abc', { topic })
    const all = scene.sekali.queue.group('**')
    const { worker, errors } = scene.work('**', ({ position }) => {
      throw new GiveUp(`no customer ${position}`)
    })
    await scene.until(() => errors.length === 6)
    await worker.stop()
    const dead = () =>
      Array.fromAsync(all.messages('dead', { pageSize: 2 }), ({ shard, id }) => shard + id)
    return { ...scene, all, dead }
  }

  test('is listed and counted as one, also if a shard lacks it', async () => {
    const { all, dead, nodes } = await withDead()
    await nodes[1].request('/queue/groups?topic=**', { method: 'DELETE' })

    expect(await dead()).toEqual(['0a', '0b', '0c', '2a', '2b', '2c'])
    expect(await all.reasons()).toMatchObject({
      reasons: [{ pattern: 'no customer <*>', count: 6 }],
    })
    expect(await all.redrive()).toEqual({ count: 6 })
  })

  test('takes positions only with their shard, and an id only with its topic', async () => {
    const { all, dead } = await withDead()

    await expect(all.discard({ positions: [1] })).rejects.toThrow('need their shard')
    await expect(all.discard({ id: 'a' })).rejects.toThrow('needs the topic')
    await all.discard({ positions: [1], shard: 2 })
    await all.discard({ id: 'b', topic: 'users' })

    expect(await dead()).toEqual(['0a', '0c', '2b', '2c'])
  })

  test('is removed in no shard until all are counted, and then in all that have it', async () => {
    const { sekali, all, network, world, nodes } = await withDead()
    network.through = (_, pass, shard) => (shard === 1 ? refuse() : pass())
    const failure = await world.failure(all.remove({ force: true, deadlineMs: 2_000 }))
    expect(String(failure)).toContain('in shard 1; nothing was removed')
    network.through = (_, pass) => pass()
    await nodes[1].request('/queue/groups?topic=**', { method: 'DELETE' })

    await expect(all.remove()).rejects.toThrow('(6 dead)')
    expect(await all.remove({ force: true })).toMatchObject([{ shard: 0 }, { shard: 2 }])
    expect(await sekali.queue.groups()).toEqual([])
  })

  test('is paused where it can be, and the error names the shard that is down', async () => {
    const { all, network, world } = await withDead()
    network.through = (_, pass, shard) => (shard === 1 ? refuse() : pass())

    const paused = all.pause({ deadlineMs: 2_000 })
    expect(String(await world.failure(paused))).toContain('in shard 1')

    network.through = (_, pass) => pass()
    expect((await all.info()).map((one) => one.paused)).toEqual([true, false, true])
  })
})
