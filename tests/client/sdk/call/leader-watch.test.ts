// A leader that hangs keeps its connections. The client must not wait for it after an election.

import { expect, test } from 'vitest'
import type { Retry } from '../../../../client/sdk/call/tries.ts'
import type { HttpRequest } from '../../../../client/sdk/platform/transport.ts'
import { A, B, C, eventNumber, World } from '../world.ts'

const IDS: Record<string, string> = { [A]: 'a', [B]: 'b', [C]: 'c' }

/** A client that has published once, and knows that A leads. */
async function ledByA(nodes = [A, B, C]) {
  const world = new World()
  world.members = Object.entries(IDS).map(([url, node_id]) => ({ url, node_id }))
  const view = { leader: 'a', term: 1, silent: [] as string[] }
  const questions: number[] = []
  const retries: Retry[] = []
  const { transport } = world.ports()
  const request = async (url: string, sent: HttpRequest) => {
    if (sent.path === '/cluster') questions.push(world.nowMs)
    // The scripts of the world do not apply to /cluster.
    const answer = await transport.request(url, {
      ...sent,
      ...(view.silent.includes(url) && { path: '/silent' }),
    })
    const headers: Record<string, string | undefined> = {
      'sekali-node': IDS[url],
      'sekali-leader': view.leader,
      'sekali-term': String(view.term),
    }
    return { ...answer, header: (name: string) => headers[name] ?? null }
  }
  const sekali = world.client({ nodes, onRetry: (retry) => retries.push(retry) }, () => 0, {
    transport: { ...transport, request },
  })
  await world.drive(sekali.publish(eventNumber(0)))
  questions.length = 0
  const at = (ms: number, change: Partial<typeof view>) =>
    world.ports().after(ms, () => Object.assign(view, change))
  return { world, sekali, view, at, questions, retries }
}

test('a publish goes to the new leader soon after the election', async () => {
  const { world, sekali, at, retries } = await ledByA()
  world.script(A, 'storesAndHangs')
  at(600, { leader: '' })
  at(800, { leader: 'c', term: 2 })

  const published = await world.drive(sekali.publish(eventNumber(1)))

  expect(published).toMatchObject({ outcome: 'duplicate', maybeOwn: true })
  expect(retries).toEqual([
    { url: A, reason: 'another node leads now', open: true, pauseMs: 0, cause: expect.any(Error) },
  ])
  expect(world.asked.at(-1)).toMatchObject({ url: C })
  expect(world.nowMs).toBeGreaterThanOrEqual(800)
  expect(world.nowMs).toBeLessThanOrEqual(880)
  expect(world.timers).toBe(0)
})

test('a follower that hangs, too, does not keep the client from asking the next', async () => {
  const { world, sekali, view, at } = await ledByA()
  world.script(A, 'hangs')
  world.script(B, 'hangs')
  view.silent = [B]
  at(800, { leader: 'c', term: 2 })

  await world.drive(sekali.publish(eventNumber(1)))

  expect(world.asked.at(-1)).toMatchObject({ url: C })
  expect(world.nowMs).toBeLessThanOrEqual(1_100)
})

test('a leader that is only slow keeps its requests, and the others get few questions', async () => {
  const { world, sekali, questions, retries } = await ledByA()
  const { after } = world.ports()
  world.script(
    A,
    (request) => new Promise((done) => after(2_900, () => done(world.store(request)))),
  )

  const calls = [1, 2, 3].map((number) => sekali.publish(eventNumber(number, `topic${number}`)))
  await world.drive(Promise.all(calls))

  expect(retries).toEqual([])
  expect(questions[0]).toBe(500)
  expect(questions.length).toBeLessThan(20)
  expect(world.timers).toBe(0)
})

test('a node that lags and names a leader of an older term ends nothing', async () => {
  const { world, sekali, at, retries } = await ledByA()
  world.script(A, 'hangs', 'answers')
  at(100, { leader: 'b', term: 0 })

  await world.drive(sekali.publish(eventNumber(1)))

  expect(retries).toMatchObject([{ url: A, reason: 'no answer in time' }])
})

test('with one address, perhaps that of a load balancer, nobody else is asked', async () => {
  const { world, sekali, questions } = await ledByA([A])
  world.script(A, 'hangs', 'answers')

  await world.drive(sekali.publish(eventNumber(1)))

  expect(questions.filter((atMs) => atMs < 3_000)).toEqual([])
})
