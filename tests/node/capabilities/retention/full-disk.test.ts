// A node whose disk is too full for log entries learns what is forgotten from the leader's reports.

import { beforeEach, expect, test } from 'vitest'
import { EVENT_STREAM } from '../../../../node/capabilities/events/follow/stream-text.ts'
import {
  type NodeOptions,
  startNode,
  startNodes,
  type TestNode,
  turnsUntil,
} from '../../harness.ts'
import {
  changeRule,
  forget,
  idsIn,
  MINUTE_MS,
  pass,
  publish,
  purge,
  rulesOf,
  send,
  useNewestFormat,
} from './tools.ts'

let leader: TestNode
let other: TestNode
let full: TestNode

async function start(options: NodeOptions = {}) {
  ;[leader, other, full] = (await startNodes(3, options)) as [TestNode, TestNode, TestNode]
  await useNewestFormat([leader, other, full])
  await publish(leader, 'logs', 'old')
  await publish(leader, 'orders', 'order')
  await send(leader, 'PUT', '/queue/groups', { topic: 'orders' })
  await full.replica.settle()
  full.replica.diskLow = true
  full.replica.pauseApply()
  await publish(leader, 'logs', 'missed')
}

beforeEach(() => start())

async function exchangeReports(from = leader, name = 'n1') {
  for (let time = 0; time < 3; time += 1) {
    await pass([leader, other], 1_000)
    from.view.gossip.hear('n3', full.told.at(-1)!)
    full.view.gossip.hear(name, from.told.at(-1)!)
  }
}

async function contentOf({ machine }: TestNode): Promise<string> {
  return Buffer.from((await machine.readChunk(machine.offer(), 0, 1_000_000)).data).toString()
}

test('a rule hides and purges there, and the node is equal to the others afterwards', async () => {
  await changeRule(leader, { topic: 'logs', max_age_sec: 60 })
  await pass([leader, other], 2 * MINUTE_MS)
  await exchangeReports()
  await purge(full)

  expect(await idsIn(full)).toEqual(['order'])
  expect(await rulesOf(full)).toMatchObject([{ topic: 'logs', forgotten_to: 2 }])
  expect(await contentOf(full)).not.toContain('about old')
  full.machine.cuts.borrowed.clear() // as after a restart
  expect([await full.machine.maintenance.scrub(), await idsIn(full)]).toEqual([true, ['order']])

  full.replica.resumeApply()
  await full.replica.settle()
  const digests = [leader, full].map(({ machine }) => machine.digestsAt(machine.appliedIndex))
  expect(digests[1]).toEqual(digests[0])
})

test('a learner gets the watermarks too, but lends none', async () => {
  leader.sequencer.changeVoters(['n1'])
  await changeRule(leader, { topic: 'logs', max_age_sec: 60 })
  await pass([leader, other], 2 * MINUTE_MS)

  await exchangeReports(other, 'n2')
  expect(await idsIn(full)).toEqual(['old', 'order'])
  await exchangeReports()
  expect(await idsIn(full)).toEqual(['order'])
})

test('an erased topic makes room there; until it has the erasure, the node shows no events', async () => {
  await forget(leader, { topic: 'logs' })
  await exchangeReports()
  await purge(full)

  expect(await contentOf(full)).not.toContain('about old')
  expect((await full.request('/events/orders/order')).body).toMatchObject({
    status: 503,
    code: 'behind',
  })
  expect((await full.request('/metrics')).status).toBe(200)

  full.replica.resumeApply()
  await full.replica.settle()
  expect(await idsIn(full)).toEqual(['order'])
})

test('an unfinished snapshot goes when the leader has purged, and at most once a minute', async () => {
  const discarded = () => exchangeReports().then(() => full.replica.discardedDownloads)
  await purge(leader)
  await forget(leader, { topic: 'logs' })
  expect(await discarded()).toBe(0)
  await purge(leader)
  expect(await discarded()).toBe(1)

  await forget(leader, { topic: 'orders' })
  await purge(leader)
  expect(await discarded()).toBe(1)

  for (let minutes = 0; minutes < 2; minutes++) {
    await pass([leader, other], MINUTE_MS)
    expect(await discarded()).toBe(2)
  }
})

test('it takes the word of no node but its leader', async () => {
  await forget(leader, { topic: 'logs' })
  await exchangeReports(leader, 'n2')

  expect(await idsIn(full)).toEqual(['old', 'order'])
})

test('it also learns what a rule has forgotten before its exceptions changed', async () => {
  await changeRule(leader, { topic: '**', max_age_sec: 60, add_except: ['orders'] })
  await pass([leader, other], 2 * MINUTE_MS)
  await changeRule(leader, { topic: '**', add_except: ['logs'] })
  await exchangeReports()

  expect(await idsIn(full)).toEqual(['order'])
})

const BEHIND = { status: 503, code: 'behind' }

test('it also learns what a removed rule has forgotten with its ids', async () => {
  await changeRule(leader, { topic: 'logs', max_age_sec: 60, max_id_age_sec: 60 })
  await pass([leader, other], 2 * MINUTE_MS)
  await changeRule(leader, { topic: 'logs', remove: true })
  await exchangeReports()

  expect([await rulesOf(leader), await idsIn(full)]).toEqual([[], ['order']])
})

async function expireIds() {
  await changeRule(leader, { topic: 'logs', max_age_sec: 60, max_id_age_sec: 60 })
  await pass([leader, other], 2 * MINUTE_MS)
  await exchangeReports()
  for (const node of [leader, full]) await purge(node)
}

test('it keeps expired ids, because an entry that it lacks may be a duplicate of one', async () => {
  await publish(leader, 'logs', 'old')
  await expireIds()
  expect(await contentOf(leader)).not.toContain('logsold')
  expect(await contentOf(full)).toContain('logsold')

  full.replica.resumeApply()
  await full.replica.settle()

  expect(full.machine.stats()).toMatchObject({
    duplicates: 1,
    digest: leader.machine.stats().digest,
  })
})

test('a store that is deleted there comes back without the expired ids', async () => {
  await expireIds()
  const emptied = await startNode()
  const { machine } = emptied
  const offer = leader.machine.offer()

  await machine.empty()
  for (let at = await machine.beginInstall(offer); !machine.installComplete();) {
    at = await machine.installChunk((await leader.machine.readChunk(offer, at, 1_000_000)).data)
  }
  expect(await machine.verifyInstall()).toBe(true)
  await machine.restore(offer)

  expect(await contentOf(emptied)).not.toContain('logsold')
  expect(await contentOf(emptied)).toContain('about order')
})

test('it shows no events while a watermark is too large for a report', async () => {
  const add_except = Array.from({ length: 20 }, (_, number) => `${'x'.repeat(200)}${number}`)
  await changeRule(leader, { topic: '*', max_age_sec: 60, add_except, also_unfinished: true })
  await pass([leader, other], 2 * MINUTE_MS)
  await exchangeReports()

  expect(await idsIn(leader)).toEqual([])
  expect((await full.request('/events')).body).toMatchObject(BEHIND)
})

// The clock stands still, so a request that waited would never end.
test.each([
  '/events?consistency=linearizable',
  '/events?min_position=3',
  '/events?after=3',
  '/events?after=2&wait=30000',
  '/events?after=3&wait=30000',
  '/queue/groups?topic=orders',
  '/backup?consistency=linearizable',
])('it refuses %s at once', async (path) => {
  expect((await full.request(path)).body).toMatchObject(BEHIND)
})

test('it ends the streams of its readers, so that they move on', async () => {
  const ended: string[] = []
  for (const [name, node] of Object.entries({ other, full })) {
    const sink = { begin() {}, take: () => true, idle() {}, end: () => void ended.push(name) }
    node.subscribers.add({ topic: null, after: null, format: EVENT_STREAM }, sink)
  }
  await turnsUntil(() => other.subscribers.liveCount + full.subscribers.liveCount === 2)

  await pass([leader, other], 1_000)

  expect(ended).toEqual(['full'])
})

test('if all disks are full, it serves linearizable reads', async () => {
  full.replica.clusterFull = true
  full.replica.resumeApply()
  await full.replica.settle()

  expect(await idsIn(full, '?consistency=linearizable')).toEqual(['old', 'order', 'missed'])
  expect(full.backend.isStalled).toBe(false)
})
