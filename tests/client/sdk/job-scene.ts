// A client and a real node for each shard, in this process and with one clock. Of three shards, 0 has
// `users`, 1 has `payments`, and 2 has `orders`.

import { Sekali } from '../../../client/index.ts'
import { startNode } from '../../node/harness.ts'
import { throughApp } from './work/work-scene.ts'
import { World, withoutPreconditions } from './world.ts'

export async function openJobs({ shards = 1, ...ofNode } = {}) {
  const world = new World()
  const nodes = []
  for (let number = 0; number < shards; number += 1) {
    const node = await startNode({
      ...ofNode,
      ...(shards > 1 && { shard: { number, of: shards, places: {} } }),
    })
    world.clock.onAdvance(() =>
      node.clock.advance(Math.max(0, world.nowMs - node.clock.monotonicMs())),
    )
    nodes.push(node)
  }
  world.clock.advance(Math.max(...nodes.map(({ clock }) => clock.monotonicMs())))
  const urls = nodes.map((_, number) => `http://shard${number}.test`)
  const network = { through: (_request, pass, _shard) => pass() }
  const request = async (url, sent) => {
    sent.onSend?.()
    const shard = urls.indexOf(url)
    return network.through(withoutPreconditions(sent), () => throughApp(nodes[shard], sent), shard)
  }
  const ports = { ...world.ports(() => 0.5), transport: { request, close: () => {} } }
  const client = (options = {}) =>
    new Sekali({ ...(shards > 1 ? { shards: urls } : { nodes: urls }), ...options }, ports)
  const sekali = client()

  async function until(isSo, stepMs = 100) {
    for (let steps = 0; steps < 2_000; steps += 1) {
      await world.turns()
      if (await isSo()) return
      world.clock.advance(stepMs)
    }
    throw new Error('it never came to be so')
  }

  function work(topic, handler = () => {}, options = {}) {
    const got = []
    const errors = []
    const onError = (error) => errors.push(error)
    const worker = sekali.work(topic, { onError, ...options }, (message, context) => {
      got.push({ ...message, atMs: world.nowMs })
      return handler(message, context)
    })
    return { worker, got, errors, ids: () => got.map(({ id }) => id) }
  }

  const stateOf = async (id, topic = 'orders') => (await sekali.queue.states(topic, id))[0]
  return {
    world,
    nodes,
    network,
    client,
    sekali,
    until,
    work,
    stateOf,
    orders: sekali.queue.group('orders'),
    publish: (ids, more = {}) =>
      sekali.publish([...ids].map((event_id) => ({ topic: 'orders', event_id, ...more }))),
    reaches: (id, state) => until(async () => (await stateOf(id))?.state === state),
    sleep: (ms) => new Promise((resolve) => ports.after(ms, resolve)),
    pass(ms) {
      const endMs = world.nowMs + ms
      return until(() => world.nowMs >= endMs)
    },
  }
}
