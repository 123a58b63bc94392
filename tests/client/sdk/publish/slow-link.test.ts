// Publishes that share a request get through a link that is too slow for it.

import { expect, test } from 'vitest'
import { A, events, World } from '../world.ts'

const BACKLOG = events(500).map((event) => ({ ...event, payload: { line: 'x'.repeat(1_000) } }))

function publishAll(world) {
  const sekali = world.client({ nodes: A, inOrder: true, deadlineMs: 600_000 })
  return world.drive(Promise.all(BACKLOG.map((event) => sekali.publish(event))))
}

test('a backlog arrives in its order, although no large request does', async () => {
  const world = new World()
  const never = (signal) =>
    new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)))
  world.script(A, (request) =>
    request.body.length > 100_000 ? never(request.signal) : world.store(request),
  )

  const results = await publishAll(world)

  expect(results.map(({ position }) => position)).toEqual(BACKLOG.map((_, at) => at + 1))
})

test('after a stall, requests grow again, and their duplicates may be their own', async () => {
  const world = new World()
  world.script(A, 'storesAndHangs', 'hangs', 'hangs', 'answers')

  const results = await publishAll(world)

  const [small, larger] = world.published.slice(3)
  expect(larger.length).toBeGreaterThan(small.length)
  expect(results.every(({ maybeOwn }) => maybeOwn)).toBe(true)
})
