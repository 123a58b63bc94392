// A worker of the SDK against a real node: the app, its log and its queue, in this process.

import { describe, expect, test } from 'vitest'
import type { Message } from '../../../../client/contract/api/queue.ts'
import type { HttpRequest } from '../../../../client/sdk/platform/transport.ts'
import { jobsOf } from '../../../node/capabilities/queue/jobs.ts'
import { startNode } from '../../../node/harness.ts'
import { A, B, problem } from '../world.ts'
import { eventsOf, openScene, publish, sleepy, throughApp, until } from './work-scene.ts'

describe('a worker', () => {
  test('works on each event once, and stores what its function returns', async () => {
    const scene = await openScene()
    await publish(scene, 20)
    const seen: string[] = []

    const worker = scene.sekali.work('orders', { concurrency: 4 }, async ({ id }) => {
      seen.push(id)
      return { topic: 'invoices', payload: { order: id } }
    })
    await until(scene, () => seen.length === 20)
    await scene.world.drive(worker.stop())

    expect(new Set(seen).size).toBe(20)
    const invoices = await eventsOf(scene, 'invoices')
    expect(invoices).toHaveLength(20)
    expect(invoices[0]).toMatchObject({
      event_id: expect.stringMatching(/^default\/[0-9a-f]{32}\/0$/),
      payload: { order: 'o1' },
    })
    expect((await scene.node.request('/queue/groups')).body.groups).toMatchObject([
      { waiting: 0, held: 0, retrying: 0, dead: 0 },
    ])
  })

  test('a message that failed comes back, with its reason, and is done in the end', async () => {
    const scene = await openScene()
    await publish(scene, 2)
    const errors: (number | undefined)[] = []
    const deliveries: number[] = []
    const onError = (_: unknown, message?: Message) => errors.push(message?.position)

    scene.sekali.work('orders', { onError, retrySeconds: [1] }, ({ id, deliveries: count }) => {
      if (id === 'o1' && count < 3) throw new Error('no paper')
      deliveries.push(count)
      return undefined
    })
    await until(scene, () => deliveries.length === 2)

    expect(deliveries).toEqual([1, 3])
    expect(errors).toEqual([1, 1])
    await scene.world.drive(scene.sekali.close())
  })

  test('long work keeps its message, since the worker asks for more time', async () => {
    const scene = await openScene()
    await publish(scene, 1)
    const { promise, resolve } = Promise.withResolvers<undefined>()
    const times: number[] = []
    scene.sekali.work('orders', { timeoutSeconds: 5 }, (message) => {
      times.push(message.deliveries)
      return promise
    })
    await until(scene, () => scene.world.nowMs > 60_000)
    resolve(undefined)
    await until(scene, () => scene.asked('/queue/ack') > 0)

    expect(times).toEqual([1])
    await scene.world.drive(scene.sekali.close())
  })

  test('a worker that is cut off is told that its message is no longer its own', async () => {
    const scene = await openScene()
    await publish(scene, 1)
    let lost = false
    scene.sekali.work('orders', { timeoutSeconds: 5, onError: () => {} }, async (_, { signal }) => {
      for (const url of [A, B]) scene.world.script(url, 'hangs')
      await new Promise((resolve) => signal.addEventListener('abort', resolve))
      lost = true
    })

    await until(scene, () => lost)
    expect(scene.world.nowMs).toBeLessThan(5_000)
  })

  test('a worker that stood still for too long says so, though another one has done its message', async () => {
    const scene = await openScene()
    await publish(scene, 1)
    const { client, standStill } = sleepy(scene)
    const errors: string[] = []
    const onError = (error: unknown, message?: Message) => {
      errors.push(`${message?.id}: ${(error as Error).message}`)
    }
    client.work('orders', { timeoutSeconds: 5, onError }, async () => {
      standStill(10_000)
      const other = scene.world.client({}, () => 0.5)
      await new Promise((resolve) => other.work('orders', () => void resolve(null)))
      await other.close()
    })

    await until(scene, () => errors.length > 0)

    expect(errors).toHaveLength(1)
    expect(errors[0]).toMatch(
      /^o1: done too late.*stood still for (9\.\d|10\.0) s.*longer timeoutSeconds/,
    )
    await scene.world.drive(client.close())
  })

  test('no ack waits for the request that finds out why another ack was refused', async () => {
    const scene = await openScene()
    await publish(scene, 6)
    const { promise: looked, resolve: endLook } = Promise.withResolvers<void>()
    let refusals = 3
    const node = async (request: HttpRequest) => {
      if (request.path.startsWith('/queue/groups?')) await looked
      if (request.path === '/queue/ack' && refusals-- > 0) return problem({ code: 'not_held' })
      return throughApp(scene.node, request)
    }
    for (const url of [A, B]) scene.world.script(url, node)
    const errors: unknown[] = []
    const worker = scene.sekali.work('orders', { onError: (error) => errors.push(error) }, () => {})

    await until(scene, () => scene.asked('/queue/ack') === 6)
    expect(scene.world.nowMs).toBeLessThan(1_000)
    const stopped = worker.stop()
    await scene.world.turns()
    endLook()
    await scene.world.drive(stopped)

    expect(errors).toMatchObject(Array(3).fill({ code: 'not_held' }))
  })

  test('a message whose time ended behind a slow one is not begun, and comes again', async () => {
    const scene = await openScene()
    await publish(scene, 3)
    const { client, standStill } = sleepy(scene)
    const begun: [string, boolean][] = []
    const options = { timeoutSeconds: 5, concurrency: 3, onError: () => {} }
    client.work('orders', options, ({ id }, { signal }) => {
      begun.push([id, signal.aborted])
      if (begun.length === 1) standStill(10_000)
      return undefined
    })

    await until(scene, () => new Set(begun.map(([id]) => id)).size === 3)

    expect(begun.map(([, aborted]) => aborted)).not.toContain(true)
    await scene.world.drive(client.close())
  })

  test('a worker that stops finishes what it has begun, and takes nothing more', async () => {
    const scene = await openScene()
    await publish(scene, 10)
    const done: string[] = []
    const { promise, resolve } = Promise.withResolvers<undefined>()
    const worker = scene.sekali.work('orders', { concurrency: 2 }, async ({ id }) => {
      await promise
      done.push(id)
    })
    await until(scene, () => scene.asked('/queue/consume') > 0)
    await scene.world.turns()
    const stopped = worker.stop()
    resolve(undefined)
    await scene.world.drive(stopped)

    expect(done).toEqual(['o1', 'o2'])
    const { groups } = (await scene.node.request('/queue/groups')).body
    expect(groups).toMatchObject([{ waiting: 8, held: 0 }])
  })

  test('a group that exists with another order ends the worker, and says why', async () => {
    const scene = await openScene()
    await scene.world.drive(scene.sekali.queue.group('orders').setUp({ order: 'source' }))
    const told: unknown[] = []
    const options = { order: 'topic', onError: (error: unknown) => told.push(error) } as const

    const worker = scene.sekali.work('orders', options, () => undefined)

    expect(await scene.world.failure(worker.ended)).toMatchObject({ code: 'group_exists' })
    expect(told).toHaveLength(1)
  })

  test('of all topics ends when its cluster becomes a shard, and releases what it has got', async () => {
    const scene = await openScene()
    const errors: unknown[] = []
    const worker = scene.sekali.work(
      '**',
      { onError: (error) => errors.push(error) },
      () => undefined,
    )
    const shard = await startNode({ shard: { number: 0, of: 2, places: { orders: 0 } } })
    await publish({ ...scene, node: shard }, 1)
    await jobsOf(shard).setUp({ topic: '**' })
    await until(scene, () => scene.asked('/queue/consume') > 0)

    for (const url of [A, B]) scene.world.script(url, (request) => throughApp(shard, request))
    await until(scene, () => errors.length > 0)

    expect(await scene.world.failure(worker.ended)).toBeInstanceOf(RangeError)
    expect((await shard.request('/queue/groups')).body.groups).toMatchObject([
      { waiting: 1, held: 0 },
    ])
  })

  test('whose messages ended before their late answer came takes others', async () => {
    const scene = await openScene()
    await publish(scene, 1)
    const done: string[] = []
    let isLate = true
    scene.world.script(A, async (request) => {
      const answer = await throughApp(scene.node, request)
      if (request.path === '/queue/consume' && isLate) {
        isLate = false
        const endMs = scene.world.nowMs + 10_000
        while (scene.world.nowMs < endMs) await new Promise((resolve) => setImmediate(resolve))
      }
      return answer
    })

    scene.sekali.work('orders', { timeoutSeconds: 5 }, ({ id }) => void done.push(id))
    await until(scene, () => done.length > 0)

    expect(done).toEqual(['o1'])
    await scene.world.drive(scene.sekali.close())
  })

  test('repeats a report whose answer was lost, and tells no error', async () => {
    const scene = await openScene()
    await publish(scene, 2)
    for (const url of [A, B]) {
      scene.world.script(url, async (request) => {
        const answer = await throughApp(scene.node, request)
        const isFirst = request.path === '/queue/ack' && scene.asked('/queue/ack') === 1
        return isFirst
          ? new Promise((_, reject) => {
              request.signal.addEventListener('abort', () => reject(request.signal.reason))
            })
          : answer
      })
    }
    const deliveries: number[] = []
    const errors: unknown[] = []
    const options = { timeoutSeconds: 5, onError: (error: unknown) => errors.push(error) }
    scene.sekali.work('orders', options, (message) => void deliveries.push(message.deliveries))
    await until(scene, () => deliveries.length === 2)

    expect(errors).toEqual([])
    await scene.world.drive(scene.sekali.close())
  })

  test('can be closed although no node answers its report any more', async () => {
    const scene = await openScene()
    await publish(scene, 1)
    for (const url of [A, B]) {
      scene.world.script(url, (request) => {
        if (/consume|groups/.test(request.path)) return throughApp(scene.node, request)
        throw new Error('connection refused')
      })
    }
    const sekali = scene.world.client({}, () => 0.5)
    sekali.work('orders', { timeoutSeconds: 5, onError: () => {} }, () => undefined)
    await until(scene, () => scene.asked('/queue/ack') > 3)

    await scene.world.drive(sekali.close())
  })

  test('that sets up its group waits as long as no node answers', async () => {
    const scene = await openScene()
    await publish(scene, 1)
    for (const url of [A, B]) scene.world.script(url, 'hangs')
    const done: string[] = []
    scene.sekali.work('orders', { maxDeliveries: 3 }, ({ id }) => void done.push(id))
    await until(scene, () => scene.world.nowMs > 60_000)

    for (const url of [A, B]) scene.world.script(url, (request) => throughApp(scene.node, request))
    await until(scene, () => done.length > 0)
    await scene.world.drive(scene.sekali.close())
  })

  test('with more results than one request takes reports them in a few parts', async () => {
    const scene = await openScene()
    await publish(scene, 64)
    const send = (request: HttpRequest) => {
      const { publish: results = [] } = JSON.parse(request.body ?? '{}')
      return results.length > 100
        ? problem({ code: 'batch_too_large' })
        : throughApp(scene.node, request)
    }
    for (const url of [A, B]) scene.world.script(url, send)
    const results = Array.from({ length: 5 }, () => ({ topic: 'parts' }))
    const worker = scene.sekali.work('orders', { concurrency: 64 }, () => results)
    await until(scene, () => scene.asked('/queue/ack') > 0)
    await scene.world.drive(worker.stop())

    expect(scene.asked('/queue/ack')).toBe(7)
    expect(await eventsOf(scene, 'parts')).toHaveLength(320)
  })
})
