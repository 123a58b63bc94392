// A message that kills its process dies alone. A process here is a client whose requests stop.

import { expect, test } from 'vitest'
import { Quarantine } from '../../../../client/sdk/base/quarantine.ts'
import type { Transport } from '../../../../client/sdk/platform/transport.ts'
import { deadOf, groupOf, openScene, publish, type Scene, until } from './work-scene.ts'

const POISON = 'o4'

async function open(): Promise<Scene> {
  const scene = await openScene()
  scene.world.clock.advance(scene.node.clock.monotonicMs())
  return scene
}

/** Its workers need 200 ms for a message. After 50 ms with the poison, the process is gone. */
function startProcess({ world }: Scene, workers: number, done: Set<string>) {
  const ports = world.ports()
  const death = new AbortController()
  const after = (ms: number, callback: () => void) =>
    ports.after(ms, () => death.signal.aborted || callback())
  const request: Transport['request'] = async (url, asked) => {
    if (death.signal.aborted) return new Promise(() => {})
    // The death closes only connections whose response has not come.
    const cut = new AbortController()
    const abort = () => cut.abort()
    for (const signal of [asked.signal, death.signal]) signal.addEventListener('abort', abort)
    const answer = await ports.transport.request(url, { ...asked, signal: cut.signal })
    for (const signal of [asked.signal, death.signal]) signal.removeEventListener('abort', abort)
    return answer
  }
  const own = { after, transport: { request, close: () => {} }, quarantine: new Quarantine() }
  const sekali = world.client({}, undefined, own)
  const options = {
    concurrency: 8 / workers,
    timeoutSeconds: 1,
    maxDeliveries: 4,
    onError: () => {},
  }
  for (let worker = 0; worker < workers; worker += 1) {
    sekali.work('orders', options, async ({ id }) => {
      if (id === POISON) after(50, () => death.abort())
      await new Promise<void>((resolve) => after(200, resolve))
      done.add(id)
    })
  }
  return death
}

test.each([1, 4])(
  'with %i workers in the process, only the poison is dead in the end',
  async (workers) => {
    const scene = await open()
    await publish(scene, 8)
    const done = new Set<string>()

    for (let life = 1; life <= 4; life += 1) {
      const { signal } = startProcess(scene, workers, done)
      await until(scene, () => signal.aborted)
      const diedMs = scene.world.nowMs
      await until(scene, () => scene.world.nowMs > diedMs + 2_500)
    }
    startProcess(scene, workers, done)
    await until(scene, () => done.size === 7)

    expect(await deadOf(scene)).toMatchObject([{ id: POISON, deliveries: 4 }])
  },
)

test('messages that fail by exceptions still run at the same time', async () => {
  const scene = await open()
  await publish(scene, 8)
  const { promise, resolve } = Promise.withResolvers<undefined>()
  let running = 0

  scene.sekali.work(
    'orders',
    { concurrency: 8, retrySeconds: [1], onError: () => {} },
    ({ deliveries }) => {
      if (deliveries < 4) throw new Error('not yet')
      running += 1
      return promise
    },
  )
  await until(scene, () => running === 8)

  expect(await groupOf(scene)).toMatchObject({ held: 8 })
  resolve(undefined)
  await scene.world.drive(scene.sekali.close())
})
