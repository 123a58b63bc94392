// Requests of retention to nodes of tests/node/harness.ts, and the passing of time.

import { expect } from 'vitest'
import type { Reply, TestNode } from '../../harness.ts'

export const MINUTE_MS = 60_000

export async function send(
  node: TestNode,
  method: string,
  path: string,
  body: object,
): Promise<Reply> {
  const headers = { 'content-type': 'application/json' }
  return node.request(path, { method, headers, body: JSON.stringify(body) })
}

export const publish = (node: TestNode, topic: string, ...ids: string[]) =>
  node.publish(ids.map((event_id) => ({ topic, event_id, payload: { text: `about ${event_id}` } })))

export const setRules = (node: TestNode, ...rules: object[]) =>
  send(node, 'PUT', '/retention', { rules })
export const changeRule = (node: TestNode, body: object, query = '') =>
  send(node, 'POST', `/retention/change${query}`, body)
export const forget = (node: TestNode, body: object) => send(node, 'POST', '/forget', body)
export const rulesOf = async (node: TestNode) => (await node.request('/retention')).body.rules

export async function idsIn(node: TestNode, query = ''): Promise<string[]> {
  const { status, body } = await node.request(`/events${query}`)
  expect(status).toBe(200)
  return body.events.map(({ event_id }: { event_id: string }) => event_id)
}

/** Time passes in steps, and every node looks whether something is too old. */
export async function pass(nodes: readonly TestNode[], ms: number): Promise<void> {
  for (let step = 0; step < 4; step += 1) {
    nodes[0]!.clock.advance(ms / 4)
    for (let turns = 0; turns < 30; turns += 1) {
      await new Promise((resolve) => setImmediate(resolve))
      for (const node of nodes) await node.replica.settle()
      // After such a jump of time, a node is ready only when it has heard its leader again.
      if (turns === 0) for (const node of nodes) node.replica.moved()
    }
  }
}

/** Minutes pass until the first rule has expired the ids up to this position. */
export async function untilIdsExpired(node: TestNode, position: number): Promise<void> {
  for (let minutes = 0; (await rulesOf(node))[0].ids_forgotten_to < position; minutes += 1) {
    expect(minutes).toBeLessThan(30)
    await pass([node], MINUTE_MS)
    // While a worker holds a message, a node is not ready right after a jump of time.
    await pass([node], 400)
  }
}

export async function useNewestFormat(nodes: readonly TestNode[]): Promise<void> {
  await pass(nodes, 1)
  await pass(nodes, MINUTE_MS)
}

/** What the job in the background does, until nothing is left. */
export async function purge({ machine }: TestNode): Promise<void> {
  for (
    let step = await machine.maintenance.purge();
    step !== 'done';
    step = await machine.maintenance.purge()
  ) {
    if (step === 'checkpoint') await machine.recorded((await machine.checkpoint())!.index)
  }
}
