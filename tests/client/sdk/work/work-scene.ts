// A client of the SDK and a real node (the app, its log and its queue) in this process, with one clock.

import type { HttpAnswer, HttpRequest } from '../../../../client/sdk/platform/transport.ts'
import type { Sekali } from '../../../../client/sekali.ts'
import { startNode, type TestNode } from '../../../node/harness.ts'
import { A, B, World } from '../world.ts'

export interface Scene {
  readonly world: World
  readonly node: TestNode
  readonly sekali: Sekali
  /** What the node got, by its path. */
  readonly asked: (path: string) => number
}

export async function openScene(): Promise<Scene> {
  const world = new World()
  const node = await startNode()
  world.clock.onAdvance(() =>
    node.clock.advance(Math.max(0, world.nowMs - node.clock.monotonicMs())),
  )
  for (const url of [A, B]) world.script(url, (request) => throughApp(node, request))
  const asked = (path: string) => world.asked.filter((one) => one.path === path).length
  return { world, node, sekali: world.client(), asked }
}

export async function throughApp(node: TestNode, request: HttpRequest): Promise<HttpAnswer> {
  const { method, path, body, signal } = request
  const headers = { 'content-type': 'application/json' }
  const init = body === null ? { method, signal } : { method, signal, headers, body }
  const reply = await node.request(path, init)
  signal.throwIfAborted()
  return { status: reply.status, text: reply.text, header: (name) => reply.headers.get(name) }
}

export async function publish({ node }: Scene, count: number): Promise<void> {
  const events = Array.from({ length: count }, (_, place) => {
    return { topic: 'orders', event_id: `o${place + 1}`, source: `s${place % 3}` }
  })
  await node.publish(events)
}

/** Time goes by in small steps until it is so. */
export async function until({ world }: Scene, isSo: () => boolean): Promise<void> {
  for (let steps = 0; steps < 4_000; steps += 1) {
    await world.turns()
    if (isSo()) return
    world.clock.advance(50)
  }
  throw new Error('it never came to be so')
}

/** A client whose program can stand still: time goes by, and none of its timers fires. */
export function sleepy({ world, node }: Scene) {
  const ports = world.ports()
  let stillMs = 0
  const standStill = (ms: number): void => {
    stillMs += ms
    node.clock.advance(ms)
  }
  const client = world.client({}, undefined, { wallMs: () => ports.wallMs() + stillMs })
  return { client, standStill }
}

export const eventsOf = async ({ node }: Scene, topic: string) =>
  (await node.request(`/events?topic=${topic}&limit=1000`)).body.events

export const groupOf = async ({ node }: Scene) =>
  (await node.request('/queue/groups')).body.groups[0]

export const deadOf = async ({ node }: Scene) =>
  (await node.request('/queue/dead?topic=orders')).body.messages
