// Bits flip in the tables of running nodes, and keys vanish. The damage stays on the disk that has it.

import { readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { Level } from 'level'
import { expect } from 'vitest'
import { versionIn } from '../../node/leveldb/manifest.ts'
import { TableFile } from '../../node/leveldb/table-file.ts'
import { idKey } from '../../node/machine/formats/keys.ts'
import { flipBit, flipLastOf } from '../bit-flips.ts'
import { compare } from '../cluster/load.ts'
import { SHORT_LOG, test } from '../fixture.ts'
import { Stream } from '../simulation/world/stream.ts'
import { IS_FULL, SEED } from '../volume.ts'

const FLIPS = 100
/** Only requests find the damage. */
const UNSCRUBBED = { ...SHORT_LOG, SCRUB_DAYS: '0' }

const orders = (...ids) => ids.map((event_id) => ({ topic: 'orders', event_id }))
const idsOf = ({ events }) => events.map(({ position, event_id }) => `${position}:${event_id}`)
const list = (query) => `/events?consistency=linearizable&limit=1000&${query}`

function nodeOf(cluster, id) {
  const call = async (route, body) => {
    const post = body && { method: 'POST', body: JSON.stringify(body) }
    const headers = { 'content-type': 'application/json', connection: 'close' }
    const response = await fetch(cluster.url(id) + route, { headers, ...post }).catch(() => null)
    return { status: response?.status, text: await response?.text() }
  }
  const must = async (route, body) => {
    const last = {}
    await expect
      .poll(async () => Object.assign(last, await call(route, body)))
      .toMatchObject({ status: 200 })
    return JSON.parse(last.text)
  }
  const metric = async (name) =>
    Number(new RegExp(`^sekali_${name} (.*)`, 'm').exec((await call('/metrics')).text)?.[1])
  const state = path.join(cluster.dataDir.nodeDir(id), 'state')
  const output = () => readFileSync(cluster.logPath(id), 'utf8')
  return { id, call, must, metric, state, output }
}

/** Afterwards, only a snapshot can repair a store. The filler is one event. */
async function withCompactedLogs(cluster) {
  const nodes = cluster.ids.map((id) => nodeOf(cluster, id))
  const filler = { topic: 'filler', event_id: '1', payload: { text: 'x'.repeat(10_000) } }
  const firstIndex = async () => {
    await nodes[0].must('/publish', Array(35).fill(filler))
    return Math.min(...(await Promise.all(nodes.map((node) => node.metric('raft_first_index')))))
  }
  await expect.poll(firstIndex).toBeGreaterThan(1)
  return nodes
}

/** A stop writes the tables, and empties the cache of recent ids. */
async function stopAll(cluster, nodes) {
  for (const node of nodes) await node.must(list('topic=orders'))
  await Promise.all(nodes.map(({ id }) => cluster.stop(id)))
}

async function expectOnAll(cluster, nodes, query, ids) {
  await cluster.up()
  for (const node of nodes) expect(idsOf(await node.must(list(query)))).toEqual(ids)
  expect(await compare(cluster.urls)).toMatchObject({ code: 0 })
}

test('a flipped id at the leader is not stored again, and shifts no erasure, while a node has lost its disk', async ({
  newCluster,
}) => {
  const cluster = await newCluster({ env: UNSCRUBBED, supervise: true })
  const nodes = await withCompactedLogs(cluster)
  await nodes[0].must('/publish', orders('a', 'paid-4710', 'z'))
  await stopAll(cluster, nodes)
  rmSync(cluster.dataDir.nodeDir('n3'), { recursive: true })
  for (const id of ['n1', 'n2']) cluster.start(id)
  const leader = await cluster.waitForLeader()
  const [damaged, intact] = leader === 'n1' ? nodes : [nodes[1], nodes[0]]

  flipLastOf(damaged.state, 'paid-4710', '\x01')

  expect(await damaged.must('/publish', orders('paid-4710'))).toMatchObject({ duplicates: 1 })
  await damaged.must('/publish', orders('erase-me', 'keep-me'))
  await damaged.must('/forget', { ids: orders('erase-me') })
  await expectOnAll(cluster, nodes, 'topic=orders', ['2:a', '3:paid-4710', '4:z', '6:keep-me'])
  expect(damaged.output()).toMatch(/\d+\.ldb is damaged/)
  expect(await intact.metric('store_damage_total')).toBe(0)
})

test('an id that has vanished without a trace is found by the digests, with only one witness', async ({
  newCluster,
}) => {
  const cluster = await newCluster({ env: UNSCRUBBED })
  const nodes = await withCompactedLogs(cluster)
  const [damaged, intact] = nodes
  await intact.must('/publish', orders('paid-4710'))
  await stopAll(cluster, nodes)
  rmSync(cluster.dataDir.nodeDir('n3'), { recursive: true })
  const level = new Level(damaged.state, { keyEncoding: 'view', compression: false })
  await level.del(idKey(0, 'orders', 'paid-4710'))
  await level.close()
  for (const id of ['n1', 'n2']) cluster.start(id)

  await intact.must('/publish', orders('paid-4710', 'erase-me', 'keep-me'))
  // Only the first success counts.
  await damaged.must('/forget', { ids: orders('erase-me') })

  await expect.poll(damaged.output).toContain('no id leads to the event at position 2')
  await expectOnAll(cluster, nodes, 'topic=orders', ['2:paid-4710', '4:keep-me'])
  expect(await intact.metric('store_damage_total')).toBe(0)
})

test('a flipped key of the topic index neither hides events from a read, nor from the purge', async ({
  newCluster,
}) => {
  const cluster = await newCluster({ env: UNSCRUBBED })
  const nodes = cluster.ids.map((id) => nodeOf(cluster, id))
  const [read, purging, intact] = nodes
  const topic = 'customers.4710'
  for (const event_id of ['1', '2', '3']) await intact.must('/publish', { topic, event_id })
  await stopAll(cluster, nodes)
  await cluster.up()

  for (const { state } of [read, purging]) flipLastOf(state, `t\0\x0e${topic}`)

  expect(await read.call(list(`topic=${topic}`))).toMatchObject({ status: 503 })
  await intact.must('/forget', { topic })
  await expect.poll(() => purging.metric('store_damage_total')).toBe(1)
  await purging.must(list('topic=**'))
  await expect.poll(() => purging.metric('retention_unpurged_erasures')).toBe(0)
  await expectOnAll(cluster, nodes, 'topic=**', [])
})

function flipAnywhere(directory, random) {
  const tables = [...versionIn(directory).tables.values()]
  let at = random.below(tables.reduce((sum, { bytes }) => sum + bytes, 0))
  while (at >= tables[0].bytes) at -= tables.shift().bytes
  flipBit(path.join(directory, tables[0].name), 8 * at + random.below(8))
}

function verifyTables(directory) {
  for (const facts of versionIn(directory).tables.values())
    new TableFile(directory, facts).verifyAll()
  return true
}

/** Each is a route, a body, and the check of a response. */
function requestsFor(batches, kept, doomed) {
  const shows = (matches) => (page) =>
    expect(idsOf(page)).toEqual(idsOf({ events: kept.filter(matches) }))
  const retries = batches.map((batch) => [
    '/publish',
    batch.map(({ position, ...event }) => event),
    ({ results }) =>
      expect(results).toMatchObject(
        batch.map(({ position }) => ({ outcome: 'duplicate', position })),
      ),
  ])
  const reads = [...new Set(kept.map(({ topic }) => topic))].map((topic) => [
    list(`topic=${topic}`),
    undefined,
    shows((event) => event.topic === topic),
  ])
  const search = [
    list('contains=needle'),
    undefined,
    shows(({ payload }) => payload.w === 'needle'),
  ]
  const ids = [{ topic: doomed.topic, event_id: doomed.event_id }]
  const erasure = [
    '/forget',
    { ids },
    (body) => expect(body).toMatchObject({ results: [{ position: doomed.position }] }),
  ]
  return { probes: [...retries, ...reads, search], erasure }
}

test.runIf(IS_FULL)(
  `after each of ${FLIPS} random flips, every response is right or 503, and the node is repaired`,
  {
    timeout: (FLIPS + 2) * 120_000,
  },
  async ({ newCluster }) => {
    const random = new Stream(SEED)
    // A round of the scrubber takes 9 s.
    const cluster = await newCluster({
      env: { ...SHORT_LOG, SCRUB_DAYS: '0.0001' },
      supervise: true,
    })
    const tally = { right: 0, refused: 0, unanswered: 0, aborts: 0 }
    cluster.on('restarting', () => tally.aborts++)
    const nodes = await withCompactedLogs(cluster)
    const kept = Array.from({ length: 2_500 }, (_, n) => ({
      ...{ topic: `shop.${n % 23}`, event_id: random.hex(24), position: n + 2 },
      payload: { w: n % 11 === 0 ? 'needle' : 'hay' },
    }))
    const batches = Object.values(Object.groupBy(kept, (_, n) => Math.floor(n / 100)))
    for (const batch of batches)
      await nodes[0].must(
        '/publish',
        batch.map(({ position, ...event }) => event),
      )

    for (let flip = 0; flip < FLIPS; flip++) {
      const node = random.pick(nodes)
      await node.must(list('topic=orders'))
      await cluster.stop(node.id)
      await cluster.up()
      await node.must('/readyz')
      const doomed = random.pick(kept)
      const { probes, erasure } = requestsFor(batches, kept, doomed)
      const before = { ...tally }

      flipAnywhere(node.state, random)

      for (const [route, body, check] of [...random.shuffle(probes), erasure]) {
        const { status, text } = await node.call(route, body)
        expect([200, 503, undefined], text).toContain(status)
        if (status === 200) check(JSON.parse(text))
        tally[status === 200 ? 'right' : status === 503 ? 'refused' : 'unanswered']++
      }
      await expect.poll(() => verifyTables(node.state), { interval: 200 }).toBe(true)
      await node.must(erasure[0], erasure[1])
      kept.splice(kept.indexOf(doomed), 1)
      for (const [route, body, check] of probes) check(await node.must(route, body))
      // LevelDB ends the process for some malformed blocks. Nothing else excuses a missing response.
      if (tally.aborts === before.aborts) expect(tally.unanswered).toBe(before.unanswered)
    }

    const repairs = nodes.flatMap((node) => node.output().match(/is built again/g) ?? []).length
    console.log(`seed ${SEED}: ${JSON.stringify({ flips: FLIPS, repairs, ...tally })}`)
    expect(await compare(cluster.urls)).toMatchObject({ code: 0 })
  },
)
