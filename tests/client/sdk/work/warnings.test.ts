// Where the warnings of a worker go.

import { expect, test } from 'vitest'
import { A, B, problem } from '../world.ts'
import { openScene, until } from './work-scene.ts'

test('a worker without its own onWarning tells that of its client', async () => {
  const scene = await openScene()
  const [ofClient, ofWorker]: [string[], string[]] = [[], []]
  const sekali = scene.world.client({ onWarning: (text) => ofClient.push(text) }, () => 0.5)
  for (const node of [A, B]) scene.world.script(node, () => problem({ code: 'no_leader' }))

  sekali.work('orders', () => {})
  sekali.work('invoices', { onWarning: (text) => ofWorker.push(text) }, () => {})
  await until(scene, () => scene.world.nowMs > 15_000)

  expect(ofClient).toEqual([expect.stringMatching(/^the worker of orders.* cannot work/)])
  expect(ofWorker).toEqual([expect.stringMatching(/^the worker of invoices.* cannot work/)])
})
