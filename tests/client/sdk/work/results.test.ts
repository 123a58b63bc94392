// The results of a worker: their ids, and those that no retry can store.

import { describe, expect, test } from 'vitest'
import type { HttpRequest } from '../../../../client/sdk/platform/transport.ts'
import type { ResultError } from '../../../../client/sdk/work/results.ts'
import type { JobHandler, WorkOptions } from '../../../../client/sdk/work/work-options.ts'
import { A, B, type json, problem } from '../world.ts'
import {
  deadOf,
  eventsOf,
  groupOf,
  openScene,
  publish,
  type Scene,
  throughApp,
  until,
} from './work-scene.ts'

/** Works until the handler was called so often, and returns what onError got. */
async function work(
  scene: Scene,
  calls: number,
  handler: (...all: Parameters<JobHandler>) => unknown,
  options: WorkOptions = {},
) {
  const errors: ResultError[] = []
  let called = 0
  const onError = (error: unknown) => errors.push(error as ResultError)
  const worker = scene.sekali.work('orders', { ...options, onError }, (...all) => {
    called += 1
    return handler(...all) as undefined
  })
  await until(scene, () => called >= calls)
  await scene.world.drive(worker.stop())
  return errors
}

const invoice = ({ id }: { id: string }) => ({ topic: 'invoices', payload: { order: id } })
const ordersOf = async (scene: Scene) =>
  (await eventsOf(scene, 'invoices')).map(
    ({ payload }: { payload: { order: string } }) => payload.order,
  )

/** Into another cluster, as `tail --json` and `publish --ndjson` do. */
async function importInto(scene: Scene, events: Record<string, unknown>[]): Promise<void> {
  scene.world.clock.advance(3_600_000)
  await scene.node.publish(events.map(({ position: _, received_at: __, ...event }) => event))
}

function script(
  { world }: Scene,
  behaviour: (request: HttpRequest) => ReturnType<typeof throughApp> | ReturnType<typeof json>,
): void {
  for (const url of [A, B]) world.script(url, behaviour)
}

describe('the id of a result', () => {
  test('is the same after an import, and new messages at the old positions get results of their own', async () => {
    const [first, second] = [await openScene(), await openScene()]
    await first.node.publish(['1', '2', '3', '4'].map((event_id) => ({ topic: 'logs', event_id })))
    await publish(first, 2)
    await work(first, 2, invoice)
    await importInto(second, [
      ...(await eventsOf(first, 'orders')),
      ...(await eventsOf(first, 'invoices')),
    ])
    await second.node.publish(['o3', 'o4'].map((event_id) => ({ topic: 'orders', event_id })))

    expect(await work(second, 4, invoice)).toEqual([])

    expect(await ordersOf(second)).toEqual(['o1', 'o2', 'o3', 'o4'])
  })

  test('fits whatever the name of the group is', async () => {
    const scene = await openScene()
    await publish(scene, 1)

    expect(await work(scene, 1, invoice, { group: 'g'.repeat(255) })).toEqual([])
    expect(await ordersOf(scene)).toEqual(['o1'])
  })

  test('that another event has is reported, and the message is done', async () => {
    const scene = await openScene()
    await publish(scene, 2)

    const errors = await work(scene, 2, (message) => ({ ...invoice(message), event_id: 'same' }))

    expect(errors).toMatchObject([{ code: 'result_conflict' }])
    expect(await groupOf(scene)).toMatchObject({ waiting: 0, held: 0, retrying: 0, dead: 0 })
  })
})

test('a result costs no request beside its ack', async () => {
  const scene = await openScene()
  await publish(scene, 1)

  await work(scene, 1, invoice)

  const routes = new Set(scene.world.asked.map(({ path }) => path))
  expect([...routes]).toEqual(['/queue/groups', '/queue/consume', '/queue/ack'])
  expect(await ordersOf(scene)).toEqual(['o1'])
})

describe('what no retry can store makes its message dead at once', () => {
  const circular: Record<string, unknown> = {}
  circular.self = circular

  test.each([
    [
      { messageId: '<1@example.com>' },
      'the function returned { messageId }, which is not an event; return nothing',
    ],
    [new Response('ok'), 'returned an object of the class Response'],
    [true, 'returned a boolean'],
    [{ topic: 'a', event_id: '1', outcome: 'accepted' }, 'returned { topic, event_id, outcome }'],
    [{ topic: 'a..b' }, 'the result cannot be stored: topic has an empty level'],
    [{ topic: 'a', payload: circular }, 'the result cannot be stored: Converting circular'],
    [
      { topic: 'a', payload: { text: 'x'.repeat(7 << 20) } },
      'the result cannot be stored: the event takes',
    ],
  ])('value %#', async (returned, reason) => {
    const scene = await openScene()
    await publish(scene, 1)

    expect(await work(scene, 1, () => returned)).toMatchObject([{ code: 'result_refused' }])

    expect(await deadOf(scene)).toMatchObject([
      { deliveries: 1, reason: expect.stringContaining(reason) },
    ])
  })

  test('also if only the node refuses it; the other messages of the ack are done', async () => {
    const scene = await openScene()
    await publish(scene, 3)
    script(scene, (request) =>
      request.body?.includes('"secret"')
        ? problem({ code: 'forbidden' })
        : throughApp(scene.node, request),
    )

    await work(
      scene,
      3,
      (message) => (message.id === 'o2' ? { topic: 'secret' } : invoice(message)),
      { concurrency: 3 },
    )

    expect(await deadOf(scene)).toMatchObject([{ id: 'o2', deliveries: 1 }])
    expect((await ordersOf(scene)).toSorted()).toEqual(['o1', 'o3'])
  })

  test('but null and a list of nothing are no result', async () => {
    const scene = await openScene()
    await publish(scene, 2)

    expect(await work(scene, 2, ({ id }) => (id === 'o1' ? null : [undefined, null]))).toEqual([])
  })
})
