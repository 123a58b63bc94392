// The epoch of a client rises exactly when one of its requests may still arrive.

import { expect, test } from 'vitest'
import type { Sekali } from '../../../../client/index.ts'
import { A, type Behaviour, json, problem, World } from '../world.ts'

const STORED: Behaviour = () => json(200, { status: 'ok', key: 'k', version: 1, state: 'M' })

/** The sessions of all tries of two writes, with letters for their ids. */
async function sessionsAfter(...first: Behaviour[]): Promise<(string | undefined)[]> {
  const world = new World()
  world.identities.set(A, 'x')
  world.script(A, ...first, STORED)
  const cache = world.client({ nodes: A }).cache()
  await world.drive(cache.set('k', 1))
  await world.drive(cache.set('k', 2))
  const ids = [...new Set(world.asked.map(({ session }) => session!.split('.')[0]!))]
  return world.asked.map(({ session }) =>
    session!.replace(/^[^.]+/, (id) => 'ab'[ids.indexOf(id)]!),
  )
}

test.each<Behaviour>(['hangs', 'losesConnection', 'isNoNode', { code: 'outcome_unknown' }])(
  'after %j, the next request fences the lost one',
  async (failure) => {
    expect(await sessionsAfter(failure)).toEqual(['a.0.0', 'a.0.1', 'a.0.1'])
  },
)

test.each<Behaviour>(['refusesConnection', { code: 'no_leader' }])(
  'after %j, there is nothing to fence',
  async (failure) => {
    expect(await sessionsAfter(failure)).toEqual(['a.0.0', 'a.0.0', 'a.0.0'])
  },
)

test('a session that the cluster has forgotten is replaced at once', async () => {
  const forgotten = () =>
    problem({ code: 'behind', field: 'session', generation: 4, retryAfter: '2' })

  expect(await sessionsAfter('hangs', forgotten)).toEqual(['a.0.0', 'a.0.1', 'b.4.0', 'b.4.0'])
})

test('a call that its signal has ended is fenced by the next one', async () => {
  const world = new World()
  const controller = new AbortController()
  world.identities.set(A, 'x')
  world.script(A, 'hangs', STORED)
  const cache = world.client().cache()
  const first = cache.set('k', 1, { signal: controller.signal })
  await world.turns()
  controller.abort()
  await world.failure(first)

  await world.drive(cache.set('k', 2))

  expect(world.asked.at(-1)!.session).toMatch(/\.0\.1$/)
})

test.each<[string, string, (client: Sekali, signal: AbortSignal) => Promise<unknown>]>([
  ['a lock', '/locks/', (client, signal) => client.lock('l', { waitMs: 5_000, signal })],
  ['the cache', '/cache/', (client, signal) => client.cache().set('k', 1, { signal })],
])('an aborted call for %s fences its own kind, and no other', async (_, prefix, call) => {
  const world = new World()
  world.identities.set(A, 'x')
  world.script(A, 'hangs')
  const client = world.client({ nodes: A })
  const erasing = new AbortController()
  const forget = () => client.retention.forget({ topic: 't' }, { signal: erasing.signal })
  const erasures = [forget()]
  for (const controller of [new AbortController(), new AbortController()]) {
    const aborted = call(client, controller.signal)
    await world.turns()
    controller.abort()
    await world.failure(aborted)
  }
  erasures.push(forget())
  await world.turns()
  erasing.abort()
  await Promise.allSettled(erasures)

  const epochsOf = (start: string) =>
    world.asked.filter(({ path }) => path.startsWith(start)).map(({ session }) => session!.at(-1))
  expect(epochsOf('/forget')).toEqual(['0', '0'])
  expect(epochsOf(prefix).slice(0, 2)).toEqual(['0', '1'])
})
