// Programs of the first release: they publish through a publisher, and ask the client for things that it no longer needs.

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import * as exported from 'sekali/client'
import { expect, onTestFinished, test } from 'vitest'
import type { Refused } from '../../client/publisher.ts'
import { Sekali } from '../../client/sekali.ts'
import { A, B, eventNumber, events, World } from './sdk/world.ts'

test('they import sekali/client', () => {
  expect(exported.Sekali).toBe(Sekali)
})

test('a publisher counts what is pending, and flush() waits for it', async () => {
  const world = new World()
  const sekali = world.client()
  const publisher = sekali.publisher({ lingerMs: 1, batchEventsMax: 10, inFlightMax: 2 })

  const published = events(3).map((event) => publisher.publish(event))
  expect(publisher.pending).toBe(3)
  await publisher.ready
  await world.drive(publisher.flush())

  expect(publisher.pending).toBe(0)
  expect((await Promise.all(published)).map(({ outcome }) => outcome)).toEqual([
    'accepted',
    'accepted',
    'accepted',
  ])
  await publisher.close()
  await expect(publisher.publish(eventNumber(4))).rejects.toThrow('this publisher is closed')
})

test.each(['flush', 'close'] as const)(
  '%s() of the publisher or the client reports a failure that nobody has looked at, once',
  async (end) => {
    for (const from of ['publisher', 'client']) {
      const world = new World()
      world.script(A, { code: 'invalid_event', index: 0 }, 'answers')
      const sekali = world.client({ nodes: A })
      const publisher = sekali.publisher()
      void publisher.publish(eventNumber(1))

      const ended = from === 'publisher' ? publisher[end]() : sekali[end]()

      expect(await world.failure(ended)).toMatchObject({ code: 'invalid_event' })
      await world.drive(publisher.flush())
    }
  },
)

test('with inFlightMax: 1, a request waits for the one before it', async () => {
  const world = new World()
  const publisher = world.client().publisher({ inFlightMax: 1 })
  let underWay = 0
  let underWayMost = 0
  const alone = async (request: Parameters<World['store']>[0]) => {
    underWay += 1
    underWayMost = Math.max(underWay, underWayMost)
    await world.turns()
    underWay -= 1
    return world.store(request)
  }
  world.script(A, alone)
  world.script(B, alone)

  for (const event of events(5)) {
    void publisher.publish(event)
    await Promise.resolve()
  }
  await world.drive(publisher.flush())

  expect(underWayMost).toBe(1)
  expect(world.published.length).toBeGreaterThan(1)
})

test('outboxCount() and nodes answer, and onRefused gets the event by its fields', async () => {
  const directory = await mkdtemp(path.join(tmpdir(), 'sekali-publisher-'))
  const world = new World()
  world.script(A, 'hangs')
  const refused: Refused[] = []
  const onRefused = ({ topic, eventId, json, error }: Refused) => {
    refused.push({ topic, eventId, json, error })
  }
  const sekali = world.client({ nodes: A, outbox: path.join(directory, 'outbox'), onRefused })
  onTestFinished(async () => {
    await sekali.close()
    await rm(directory, { recursive: true })
  })
  const signal = AbortSignal.abort(new Error('given up'))

  expect(await sekali.outboxCount()).toBe(0)
  const event = eventNumber(1)
  await expect(sekali.publish(event, { signal })).rejects.toThrow('given up')
  world.script(A, { code: 'invalid_event', index: 0 })
  expect(await sekali.outboxCount()).toBe(1)
  await sekali.flush()

  expect(sekali.nodes).toEqual([A])
  expect(refused).toMatchObject([
    { topic: 'orders', eventId: event.event_id, json: JSON.stringify(event) },
  ])
  expect(refused[0]!.error.code).toBe('invalid_event')
  expect(await sekali.outboxCount()).toBe(0)
})
