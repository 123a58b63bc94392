// A call that gives up while its request goes on for other calls is told the truth about its events.

import { expect, test } from 'vitest'
import { A, eventNumber, World } from '../world.ts'

test('later tries are without the events of a call that was told "not stored"', async () => {
  const world = new World()
  world.script(A, 'refusesConnection')
  const sekali = world.client({ nodes: A }, () => 0.5)
  const short = sekali.publish(eventNumber(0), { deadlineMs: 100 })
  const long = sekali.publish(eventNumber(1))

  expect(await world.failure(short)).toMatchObject({ code: 'unreachable' })
  world.script(A, 'answers')
  await world.drive(long)

  expect([...world.stored.keys()]).toEqual(['orders o-1'])
})

test('a try that still waits for its connection makes the outcome unknown', async () => {
  const world = new World()
  const { after, transport } = world.ports()
  const request = async (url, sent) => {
    await new Promise<void>((resolve) => after(200, resolve))
    return transport.request(url, sent)
  }
  const sekali = world.client({ nodes: A }, undefined, { transport: { ...transport, request } })
  const short = sekali.publish(eventNumber(0), { deadlineMs: 100 })
  const long = sekali.publish(eventNumber(1))

  expect(await world.failure(short)).toMatchObject({ code: 'outcome_unknown' })
  await world.drive(long)

  expect(world.stored.size).toBe(2)
})
