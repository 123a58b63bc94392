// Recurring jobs against real nodes, with a virtual clock.

import { expect, onTestFinished, test } from 'vitest'
import { z } from 'zod'
import { openJobs } from '../job-scene.ts'
import { problem } from '../world.ts'

const MINUTE_MS = 60_000
const CHECKPOINTS = 'sekali-recurring.orders.tick'

/** It begins ten seconds after a full hour, from which `runs` counts its minutes. */
async function open(ofNode = {}) {
  const scene = await openJobs(ofNode)
  const { world, sekali } = scene
  const zeroMs = Math.ceil(world.clock.wallMs() / 3_600_000) * 3_600_000
  const warnings = []
  const stored = (topic) => Array.fromAsync(sekali.events({ topic, consistency: 'linearizable' }))
  let pending = 0
  scene.network.through = async (_request, pass) => {
    pending += 1
    return pass().finally(() => (pending -= 1))
  }
  async function settle() {
    do await world.turns()
    while (pending > 0)
  }
  async function jumpTo(minute) {
    world.clock.advance(zeroMs + minute * MINUTE_MS + 10_000 - world.clock.wallMs())
    await settle()
  }
  await jumpTo(0)
  return {
    ...scene,
    zeroMs,
    warnings,
    stored,
    settle,
    jumpTo,
    async walkTo(minute) {
      const now = Math.floor((world.clock.wallMs() - zeroMs) / MINUTE_MS)
      for (let next = now + 1; next <= minute; next += 1) await jumpTo(next)
    },
    async start(cron, options = {}) {
      const client = scene.client({ onWarning: (text) => warnings.push(text) })
      const recurring = client.topic('orders').recur('tick', { kind: 'a' }, { cron, ...options })
      onTestFinished(() => recurring.stop())
      await settle()
      return { client, stop: () => recurring.stop() }
    },
    runs: async () =>
      (await stored('orders')).map(({ run_at }) => (Date.parse(run_at) - zeroMs) / MINUTE_MS),
  }
}

test.for([1, 3])('three instances store each run once, in %i shards', async (shards) => {
  const { start, walkTo, runs, stored, zeroMs, warnings } = await open({ shards })
  for (const _ of [1, 2, 3]) await start('*/5 * * * *')

  await walkTo(19)

  const time = new Date(zeroMs + 5 * MINUTE_MS).toISOString()
  expect(await runs()).toEqual([5, 10, 15])
  expect((await stored('orders'))[0]).toMatchObject({
    event_id: `tick/${time}`,
    timestamp: time,
    payload: { kind: 'a' },
  })
  expect(await stored(CHECKPOINTS)).toHaveLength(1 + 3)
  expect(warnings).toEqual([])
})

test('the first run of a schedule is caught up if all instances were down', async () => {
  const { start, jumpTo, runs } = await open()
  await (await start('30 * * * *')).stop()
  await jumpTo(100)

  await start('30 * * * *')

  expect(await runs()).toEqual([30, 90])
})

test('two days are caught up, and older runs are reported once', async () => {
  const { start, jumpTo, runs, warnings, zeroMs } = await open()
  await (await start('*/10 * * * *')).stop()
  await jumpTo(3 * 1_440)

  await start('*/10 * * * *')
  await start('*/10 * * * *')

  const [from, to] = [10, 1_440].map((at) => new Date(zeroMs + at * MINUTE_MS).toISOString())
  expect(await runs()).toEqual(Array.from({ length: 288 }, (_, at) => 1_450 + 10 * at))
  expect(warnings).toEqual([
    `the recurring job tick of orders has missed its runs from ${from} to ${to}`,
  ])
})

test('a schedule that is changed and changed back begins anew each time', async () => {
  const { start, walkTo, runs } = await open()

  for (const [cron, until] of [
    ['*/2 * * * *', 6],
    ['*/5 * * * *', 13],
    ['*/2 * * * *', 16],
  ]) {
    const instance = await start(cron)
    await walkTo(until)
    await instance.stop()
  }

  expect(await runs()).toEqual([2, 4, 6, 10, 14, 16])
})

test.for([
  ['the new one', 0, '*/3 * * * *', [9, 12]],
  ['the old one', 1, '*/2 * * * *', [8, 10, 12]],
] as const)('two versions both publish, and %s catches up later', async ([, first, cron, late]) => {
  const { start, walkTo, jumpTo, runs } = await open()
  const versions = [await start('*/2 * * * *'), await start('*/3 * * * *')]
  await walkTo(6)
  await versions[first].stop()
  await walkTo(7)
  await versions[1 - first].stop()
  await jumpTo(12)

  await start(cron)

  expect(await runs()).toEqual([2, 3, 4, 6, ...late])
})

test('a restart publishes no run again, so their ids may expire', async () => {
  const { start, walkTo, network } = await open()
  const instance = await start('* * * * *')
  await walkTo(3)
  await instance.stop()
  const { through } = network
  const published = []
  network.through = (request, ...rest) => {
    if (request.method === 'POST') published.push(request.body)
    return through(request, ...rest)
  }

  await start('* * * * *')

  expect(published).toEqual([])
})

test('a rare schedule renews its checkpoint, and replaces an erased one', async () => {
  const { start, jumpTo, stored, sekali, world } = await open()
  await start('0 0 29 2 *')
  await jumpTo(60)
  expect(await stored(CHECKPOINTS)).toHaveLength(2)

  await world.drive(sekali.retention.forget({ topic: CHECKPOINTS }))
  await jumpTo(61)

  expect(await stored(CHECKPOINTS)).toHaveLength(1)
})

test.for([
  ['no_leader', /^the client cannot work/],
  ['forbidden', /^the recurring job tick of orders cannot publish, and keeps trying: /],
] as const)('it reports %s, and catches up afterwards', async ([code, warning]) => {
  const { start, walkTo, runs, network, warnings, until } = await open()
  const { through } = network
  network.through = async () => problem({ code })
  await start('*/2 * * * *')
  await walkTo(5)

  network.through = through
  await until(async () => (await runs()).length >= 2, 1_000)

  expect((await runs()).slice(0, 2)).toEqual([2, 4])
  expect(warnings).toContainEqual(expect.stringMatching(warning))
})

test.for(['read', 'publish'])(
  'the runs go on without the right to %s checkpoints',
  async (right) => {
    const { start, walkTo, jumpTo, pass, runs, network, warnings } = await open()
    await (await start('* * * * *')).stop()
    const { through } = network
    network.through = async (request, ...rest) =>
      String(right === 'read' ? request.path : request.body).includes(CHECKPOINTS)
        ? problem({ code: 'forbidden' })
        : through(request, ...rest)
    await start('* * * * *')
    await pass(5_000) // The client pauses before it takes a refusal as final.

    await walkTo(2)
    await jumpTo(120)

    expect(await runs()).toEqual(Array.from({ length: 120 }, (_, at) => at + 1))
    const warning = expect.stringContaining(
      'needs the rights publish and read for sekali-recurring.orders.*',
    )
    expect(warnings).toEqual([warning, warning])
  },
)

test('a client runs a name once, until it is stopped', async () => {
  const { sekali, settle } = await open()
  const recur = (topic, tenant) => sekali.topic(topic).recur('a', { tenant }, { cron: '* * * * *' })
  const first = recur('orders', 1)
  await using _ofOtherTopic = recur('users', 1)
  await settle()

  expect(() => recur('orders', 2)).toThrow('the recurring job a of orders already runs')
  await first.stop()
  await using _second = recur('orders', 2)
  await settle()
  await first.stop()
  expect(() => recur('orders', 3)).toThrow('already runs')
})

test('a run that is stored with another payload is reported', async () => {
  const { start, walkTo, sekali, world, zeroMs, warnings } = await open()
  const id = `tick/${new Date(zeroMs + MINUTE_MS).toISOString()}`
  await world.drive(sekali.publish({ topic: 'orders', event_id: id, payload: { kind: 'b' } }))
  await start('* * * * *')

  await walkTo(2)

  expect(warnings).toEqual([expect.stringContaining(`tick of orders has lost its run ${id} to`)])
})

test('close() ends it, and leaves no timer', async () => {
  const { start, walkTo, runs, world, warnings } = await open()
  const { client } = await start('* * * * *')
  await walkTo(1)

  await client.close()

  expect(world.timers).toBe(0)
  await walkTo(3)
  expect(await runs()).toEqual([1])
  expect(warnings).toEqual([])
  expect(() => client.topic('orders').recur('a', {}, { cron: '* * * * *' })).toThrow('closed')
})

test('a mistake is found in the call', async () => {
  const { sekali } = await openJobs()
  const orders = sekali.topic('orders', z.object({ total: z.number().optional() }))
  const cron = '* * * * *'

  expect(() => orders.recur('a.b', {}, { cron })).toThrow('the name a.b must have')
  expect(() => orders.recur('a', {}, undefined)).toThrow('needs cron')
  expect(() => orders.recur('a', {}, { cron, catchUpSeconds: 0 })).toThrow('at least 60')
  expect(() => orders.recur('a', { total: '1' as never }, { cron })).toThrow('payload.total')
  expect(() => sekali.topic('orders.*').recur('a', {}, { cron })).toThrow('is a pattern')
  expect(() => sekali.topic('o'.repeat(250)).recur('a', {}, { cron })).toThrow('checkpoints')
})
