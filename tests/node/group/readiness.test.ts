// A node that refuses what others can serve is not ready, and a new node shows nothing of the past.

import { describe, expect, test } from 'vitest'
import { CASES, send } from '../front/http/openapi/world.ts'
import { READY_GRACE_MS, startNode, startNodes, turnsUntil } from '../harness.ts'

const EVENT = { topic: 't', event_id: '1' }

function pass({ clock }, ms) {
  for (let passed = 0; passed < ms; passed += 100) clock.advance(100)
}

const OBSTACLES = {
  rebuilds: ({ replica }) => Object.assign(replica, { rebuilding: true }),
  'has a full disk': ({ replica }) => Object.assign(replica, { diskLow: true }),
  'is claimed by another cluster': ({ replica }) => Object.assign(replica, { contestedBy: 'n7' }),
  stops: ({ backend }) => backend.stopTaking(),
}

describe.each([
  ['leader', 0],
  ['follower', 1],
])('a %s', (_, place) => {
  const start = async () => (await startNodes(3))[place]

  test.each(Object.keys(OBSTACLES))('that %s refuses writes, and is not ready', async (what) => {
    const node = await start()

    OBSTACLES[what](node)

    expect((await node.publish(EVENT)).status).toBeGreaterThanOrEqual(429)
    expect((await node.request('/readyz')).status).toBe(503)
  })

  test('that drains is not ready, but takes writes', async () => {
    const node = await start()

    node.backend.drain()

    expect((await node.request('/readyz')).body).toMatchObject({ status: 503, code: 'stopping' })
    expect((await node.publish(EVENT)).status).toBe(200)
  })
})

test('a leader that drains hands over, so that a balancer that wants the leader has one', async () => {
  const [leader, successor] = await startNodes(3)

  leader.backend.drain()

  await expect.poll(async () => (await successor.request('/readyz?leader=1')).status).toBe(200)
})

test('a follower that others outpace stays ready for one slow write, and then not until it has kept pace', async () => {
  const [, node] = await startNodes(3)

  pass(node, 100)
  node.replica.isOutpaced = true
  pass(node, 800)
  expect(node.backend.unready()).toEqual([])
  pass(node, 400)
  expect(node.backend.unready()).toEqual(['behind'])
  node.replica.isOutpaced = false
  pass(node, READY_GRACE_MS - 200)
  expect(node.backend.unready()).toEqual(['behind'])
  pass(node, 200)

  expect(node.backend.unready()).toEqual([])
})

test('a write that has blocked the process counts as that one slow write', async () => {
  const [, node] = await startNodes(3)

  node.clock.advance(4_000)
  pass(node, 500)
  node.replica.isOutpaced = true
  pass(node, 100)

  expect(node.backend.unready()).toEqual(['behind'])
})

test('a follower that hears its leader, but cannot reach it, is not ready after the grace time', async () => {
  const [, node] = await startNodes(3)

  node.unreached.add('n1')
  pass(node, READY_GRACE_MS - 100)
  expect(node.backend.unready()).toEqual([])
  pass(node, 200)

  expect(node.backend.unready()).toEqual(['no_leader'])
})

test('while the whole cluster is full, each node is ready: no other could take the write', async () => {
  const node = await startNode()

  Object.assign(node.replica, { diskLow: true, clusterFull: true })

  expect((await node.publish(EVENT)).body.code).toBe('disk_full')
  expect(node.backend.unready()).toEqual([])
})

describe('a node that began with an empty disk', () => {
  /** These show the node and the cluster, or answer a sender's handshake, and show nothing that clients have stored. */
  const OF_THE_NODE =
    /^GET \/($|stats|cluster|overview|health|livez|readyz|metrics|openapi|explore|jobs|assets|client|docs|problems|hooks)/

  test('responds with 200 to no read until it has caught up once', async () => {
    let caughtUp = 0
    const [node] = await startNodes(3, { onFirstCatchUp: () => caughtUp++, readyLagEntriesMax: 9 })
    const reads = CASES.filter(({ route }) => /^GET |^POST \/seen/.test(route))
    const served = []

    for (const read of reads.filter(({ route }) => !OF_THE_NODE.test(route))) {
      let reply = null
      void send(node, read).then((ended) => (reply = ended))
      await turnsUntil(() => {
        node.clock.advance(1_000)
        return reply !== null
      })
      if (reply.status !== 503) served.push(`${read.route}: ${reply.status}`)
    }
    for (const path of ['/cache/get?key=k', '/locks/state?limit=1']) {
      const { status } = await node.request(`${path}&consistency=local`)
      if (status !== 503) served.push(`${path}: ${status}`)
    }

    expect(served).toEqual([])
    expect([reads.length > 15, caughtUp]).toEqual([true, 0])
    node.sequencer.heal()
    await turnsUntil(() => caughtUp === 3)
    node.sequencer.loseLeader()
    expect((await node.request('/events')).status).toBe(200)
  })

  test('lets a read wait for a moment when it has a leader', async () => {
    const [first, node] = await startNodes(3, { onFirstCatchUp: () => {}, readyLagEntriesMax: 9 })
    node.replica.pauseApply()
    const op = { type: 'setUp', topic: 'a', group: 'g', after: 0, settings: {} }
    const written = first.backend.request([['queue', op]], Number.POSITIVE_INFINITY)
    await turnsUntil(() => first.backend.pending > 0)
    node.sequencer.heal()
    await written
    await first.publish(EVENT)
    const read = async (then) => {
      const reply = node.request(`/events/${EVENT.topic}/${EVENT.event_id}`)
      await turnsUntil(() => node.backend.waiting > 0)
      then()
      return (await reply).status
    }

    expect(await read(() => node.clock.advance(1_000))).toBe(503)
    expect(await read(() => node.replica.resumeApply())).toBe(200)
  })

  test('waits for its own election if it is the only node', async () => {
    const node = await startNode({ onFirstCatchUp: () => {}, readyLagEntriesMax: 9 })

    const read = node.request('/events')
    await turnsUntil(() => node.backend.waiting > 0)
    node.sequencer.heal()

    expect((await read).status).toBe(200)
  })
})
