// Where calls vanish with their request, as in workerd, no call may depend on work that another has begun.

import { AsyncLocalStorage } from 'node:async_hooks'
import { expect, test } from 'vitest'
import { adapted } from '../../../../client/sdk/edge/adapter.ts'
import { LockWorld } from '../locks/lock-world.ts'
import { A, B, C, eventNumber, hang } from '../world.ts'
import { watchKnownNodes } from './known-nodes.ts'

const never = () => new Promise(() => {})

/** `request(work)` runs it as a request. After `end()`, the request gets no timer and no answer. */
function scene(options = {}) {
  const world = new LockWorld()
  const current = new AsyncLocalStorage()
  const { after, transport: network } = world.ports()
  const warnings = []
  const own = {
    ...world.ports(() => 0.2),
    after(ms, callback) {
      const owner = current.getStore()
      return after(ms, () => owner?.hasEnded || current.run(owner, callback))
    },
    transport: {
      ...network,
      request: (url, sent) =>
        network.request(url, sent).finally(() => current.getStore()?.hasEnded && never()),
    },
  }
  const ports = adapted(own, true)
  const sekali = world.client(
    { onWarning: (text) => warnings.push(text), ...options },
    () => 0.2,
    ports,
  )
  const request = async (work) => {
    const owner = { hasEnded: false }
    current.run(owner, work)
    await world.turns()
    return { end: () => Object.assign(owner, { hasEnded: true }) }
  }
  return { world, sekali, warnings, network, request }
}

const answers = (request, world) => world.answer(request)

test('publishes that have vanished hold up no other, nor ready, flush() or close()', async () => {
  const { world, sekali, request } = scene()
  const payload = { text: 'x'.repeat(200_000) }
  const large = Array.from({ length: 20 }, () => ({ topic: 'orders', payload }))
  world.script(A, 'hangs', 'hangs', 'hangs', answers)
  for (let count = 0; count < 3; count += 1) (await request(() => sekali.publish(large))).end()

  await world.drive(sekali.publish(eventNumber(1)))
  expect(world.nowMs).toBe(world.asked[0].atMs)

  await world.drive(Promise.all([sekali.ready, sekali.flush()]))
  await world.drive(sekali.close())
})

test('with inOrder, a call waits for a slow one, also if a call between them gives up', async () => {
  const { world, sekali } = scene({ inOrder: true })
  world.script(A, 'hangs')

  const calls = [30_000, 100, 30_000].map((deadlineMs, number) =>
    sekali.publish(eventNumber(number), { deadlineMs }).catch(({ code }) => code),
  )

  expect(await world.drive(Promise.all(calls))).toMatchObject([
    { position: 1 },
    'unreachable',
    { position: 2 },
  ])
})

test('with inOrder, a call that has vanished is fenced off within two seconds', async () => {
  const { world, sekali, request } = scene({ inOrder: true })
  world.script(A, 'hangs', answers)
  const first = await request(() => sekali.publish(eventNumber(0), { deadlineMs: Infinity }))
  first.end()

  await world.drive(sekali.publish(eventNumber(1), { deadlineMs: 2_000 }))

  expect(world.asked.map(({ session }) => session.split('.').at(-1))).toEqual(['0', '1'])
})

test('each call asks for the token itself', async () => {
  const tokens = [never(), 'secret']
  const { world, sekali, request } = scene({ token: () => tokens.shift() })
  const first = await request(() => sekali.publish(eventNumber(0)))
  first.end()

  await world.drive(sekali.publish(eventNumber(1), { deadlineMs: 100 }))

  expect(world.asked.map(({ token }) => token)).toEqual(['secret'])
})

test('each call asks for the map of shards itself', async () => {
  const { world, sekali, request } = scene({ nodes: undefined, shards: [A] })
  world.intercept = (_, { signal }) => hang(signal)
  const first = await request(() => sekali.publish(eventNumber(0)))
  first.end()
  world.intercept = () => null

  expect(await world.drive(sekali.publish(eventNumber(1)))).toMatchObject({ position: 1 })
})

test('a lock is renewed as long as its own request runs', async () => {
  const { world, sekali, request } = scene()
  const lock = await world.drive(sekali.lock('kept', { ttlMs: 3_000 }))
  const other = await request(() => sekali.lock('left', { ttlMs: 3_000 }))
  other.end()

  await world.pass(10_000)

  const renewals = world.asked.filter(({ path }) => path === '/locks/renew')
  expect(new Set(renewals.map(({ body }) => body))).toEqual(new Set(['{"tokens":[1]}']))
  expect(lock.signal.aborted).toBe(false)
})

test('the client moves to another cluster without the token of its lock, although a call has vanished', async () => {
  const { world, sekali, network, request } = scene()
  for (const url of [A, B]) world.identities.set(url, 'x')
  const lock = await world.drive(sekali.lock('old'))
  for (const url of [A, B]) world.identities.set(url, 'y')
  const { transport } = world.ports()
  network.request = never
  const first = await request(() => sekali.publish(eventNumber(0)))
  first.end()
  network.request = transport.request

  const error = await world.failure(sekali.publish(eventNumber(1), { ifHeld: lock }))

  expect(error).toMatchObject({ code: 'not_held' })
  expect(world.published).toEqual([])
  expect(lock.signal.aborted).toBe(true)
})

test('the members are learned, although each request ends with its call', async () => {
  const known = watchKnownNodes()
  const { world, sekali, request } = scene({ nodes: A })
  world.members = [A, B, C].map((url) => ({ node_id: url, url }))
  world.intercept = (_, { path }) => (path === '/cluster' ? never() : null)
  const first = await request(() => sekali.publish(eventNumber(0)))
  first.end()
  await world.pass(1_000)
  world.intercept = (_, { path }) => (path === '/cluster' ? null : never())

  await request(() => sekali.publish(eventNumber(1)))

  expect(known()).toEqual([A, B, C])
})

test('an outage and its end are told, although a call has vanished in it', async () => {
  const { world, sekali, warnings, request } = scene()
  for (const url of [A, B]) world.script(url, 'refusesConnection')
  const first = await request(() => sekali.publish(eventNumber(0)))
  first.end()

  await world.failure(sekali.publish(eventNumber(1), { deadlineMs: 15_000 }))
  world.script(A, answers)
  await world.drive(sekali.publish(eventNumber(1)))

  expect(warnings).toEqual([expect.stringContaining('cannot work'), 'the client works again'])
})
