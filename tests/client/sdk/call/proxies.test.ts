// What the error of a read says about addresses at which no node responds. The shipper decides by it.

import { expect, test } from 'vitest'
import type { Retry } from '../../../../client/sdk/call/tries.ts'
import { A, B, type Behaviour, eventNumber, World } from '../world.ts'

const IDS = [{ topic: 'logs', event_id: '1' }]
const DEADLINES_MS = [3_500, 5_000, 8_000, 30_000]

async function messageOf(world, nodes, deadlineMs) {
  return (await world.failure(world.client({ nodes }, () => 0.5).seen(IDS, { deadlineMs }))).message
}

test.each(DEADLINES_MS)('a slow proxy keeps its status at a deadline of %i ms', async (ms) => {
  const world = new World()
  world.script(A, (request) => {
    if (world.nowMs - startMs < ms - 2_000) return { status: 404, text: '', header: () => null }
    return new Promise((_, reject) => {
      request.signal.addEventListener('abort', () => reject(request.signal.reason))
    })
  })
  const startMs = world.nowMs

  expect(await messageOf(world, [A], ms)).toMatch(/404 from what is no node$/)
})

test.each(DEADLINES_MS)('a wrong address does not hide a node that hangs for %i ms', async (ms) => {
  const world = new World()
  world.script(A, 'isNoNode')
  world.script(B, 'hangs')

  expect(await messageOf(world, [A, B], ms)).toContain(B)
})

test('behind one address, neither short tries nor addresses that do not work lengthen the pause', async () => {
  const world = new World()
  const pausesMs: number[] = []
  const onRetry = ({ pauseMs }: Retry) => void pausesMs.push(pauseMs)
  const sekali = world.client({ nodes: [A], onRetry }, () => 0.5)
  world.members = [A, B].map((url) => ({ node_id: url, url }))
  await world.drive(sekali.publish(eventNumber(1)))
  await world.turns()
  world.script(A, ...Array<Behaviour>(7).fill('hangs'), 'answers')
  world.script(B, 'refusesConnection')

  await world.drive(sekali.publish(eventNumber(2)))

  expect(world.asked.map(({ url }) => url)).toContain(B)
  expect(new Set(pausesMs)).toEqual(new Set([25]))
})
