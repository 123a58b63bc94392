// Volumes go back to snapshots of different ages: by mistake, and by the steps of docs/operations/backup.md.

import { cpSync, renameSync, rmSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { FIRST_HISTORY, HEADERS } from '../../client/contract/api/headers.ts'
import { realFiles } from '../../raft/log/files.ts'
import { findLog } from '../../raft/log/recovery.ts'
import { backup, newFolder } from '../cluster/commands/backup/tools.ts'
import { until } from '../cluster/follow-world.ts'
import { compare } from '../cluster/load.ts'
import { SHORT_LOG, test } from '../fixture.ts'
import { IS_FULL } from '../volume.ts'
import { nodeOf } from './last-copy.ts'

const ORDERS = '/events?topic=orders&consistency=linearizable'
const order = (node, event_id) => node.post('/publish', { topic: 'orders', event_id })
const ordersAt = async (node) => (await node.json(ORDERS)).events.map((event) => event.event_id)
const tokenAt = async (node) =>
  (await node.post('/locks/acquire', { resource: 'books', client_id: 'clerk' })).token
const snapshot = ({ folder }, part = '') =>
  cpSync(path.join(folder, part), path.join(`${folder}.snapshot`, part), { recursive: true })

/** All snapshots have `early`. Only the log of the third has `paid`, because a store is not synced. */
async function withSnapshots(newCluster) {
  const cluster = await newCluster({ env: { ELECTION_TIMEOUT_MS: '1200' } })
  const nodes = cluster.ids.map((id) => nodeOf(cluster, id))
  const newest = nodes[2]
  await order(newest, 'early')
  for (const node of nodes) await node.untilOk(ORDERS)
  await Promise.all(nodes.map(({ id }) => cluster.kill(id, 'SIGKILL')))
  for (const node of nodes) snapshot(node, node === newest ? 'state' : '')
  await cluster.up()
  await order(newest, 'paid')
  const commit = await newest.metric('raft_commit_index')
  await until('the commit index is saved', async () => {
    const found = await findLog(realFiles, path.join(newest.folder, 'log')).catch(() => null)
    return found?.state.commit >= commit
  })
  snapshot(newest, 'log')
  const rollBack = async (...chosen) => {
    await Promise.all(chosen.map(({ id }) => cluster.kill(id, 'SIGKILL')))
    for (const { folder } of chosen) {
      rmSync(folder, { recursive: true })
      renameSync(`${folder}.snapshot`, folder)
    }
  }
  return { cluster, nodes, newest, rollBack }
}

test('a node whose log alone has an acknowledged event keeps it from the two older ones', async ({
  newCluster,
}) => {
  const { cluster, nodes, newest, rollBack } = await withSnapshots(newCluster)
  await rollBack(...nodes)
  for (const id of ['n1', 'n2']) cluster.start(id)
  await nodes[0].untilOk('/readyz')

  cluster.start(newest.id)

  await expect.poll(async () => (await newest.json('/stats'))?.node.diverged_from).toBeTruthy()
  expect(newest.output()).toMatch(/"level":50.*When the history has forked/)
  expect((await newest.get('/readyz')).status).toBe(503)
  const saved = await newest.savedAndRestored()
  expect((await saved.request('/events/orders/paid')).status).toBe(200)
})

test('a store that is older than the checkpoint is reported, and kept with its log for a rescue', async ({
  newCluster,
}) => {
  const cluster = await newCluster({ env: { ...SHORT_LOG, LOG_KEEP_BYTES: '1048576' } })
  const node = nodeOf(cluster, 'n3')
  await node.compactLog()
  await cluster.stop(node.id)
  snapshot(node, 'state')
  await cluster.up()
  await order(node, 'paid')
  await cluster.stop(node.id)
  rmSync(node.state, { recursive: true })
  renameSync(`${node.folder}.snapshot/state`, node.state)

  cluster.start(node.id)
  await node.untilOk('/readyz')

  expect(node.output()).toMatch(/"level":50.*the store is an old copy/)
  await cluster.stop(node.id)
  const DATA_DIR = `${node.folder}.snapshot`
  renameSync(`${node.state}.damaged/raft-log`, `${DATA_DIR}/log`)
  cluster.start(node.id, { DATA_DIR, RESCUE: 'on', RESCUE_FROM: `${node.state}.damaged` })
  await node.untilOk('/events/orders/paid')
})

test.runIf(IS_FULL)(
  'a node with an outdated store names the fork that keeps it from rejoining, and can be rescued',
  async ({ newCluster }) => {
    const env = { ...SHORT_LOG, ELECTION_TIMEOUT_MS: '1200' }
    const cluster = await newCluster({ env })
    const nodes = cluster.ids.map((id) => nodeOf(cluster, id))
    const [first, second, keeper] = nodes
    const wholeLog = { LOG_KEEP_BYTES: '16777216' }
    // The leader stops last. A handover would begin a term that the other history may have too.
    const stopAll = async () => {
      const leader = await cluster.waitForAll()
      await Promise.all(cluster.ids.filter((id) => id !== leader).map((id) => cluster.stop(id)))
      await cluster.stop(leader)
    }
    await keeper.compactLog()
    await stopAll()
    for (const node of nodes) snapshot(node, node === keeper ? 'state' : '')
    for (const { id } of nodes) cluster.start(id, wholeLog)
    await cluster.waitForAll()
    for (const id of ['ordered', 'packed', 'sent', 'paid']) await order(keeper, id)
    const { term } = await keeper.json('/stats')
    await stopAll()
    for (const node of nodes) {
      const part = node === keeper ? 'state' : ''
      rmSync(path.join(node.folder, part), { recursive: true })
      renameSync(path.join(`${node.folder}.snapshot`, part), path.join(node.folder, part))
    }
    await until('the new history has a later term', async () => {
      for (const { id } of [first, second]) if (cluster.pid(id) !== null) await cluster.stop(id)
      for (const { id } of [first, second]) cluster.start(id, wholeLog)
      await first.untilOk('/readyz')
      return (await first.json('/stats')).term > term
    })
    for (let number = 0; number < 10; number++) await order(first, `later-${number}`)

    for (const start of ['first start', 'restart']) {
      cluster.start(keeper.id, wholeLog)

      await until(`the ${start} shows the fork`, async () =>
        Boolean((await keeper.json('/stats'))?.node.diverged_from),
      )
      expect(keeper.output()).toContain('the store is an old copy')
      expect((await keeper.json('/readyz')).detail).toContain('When the history has forked')
      expect((await keeper.get('/backup?consistency=local')).status).toBe(503)
      if (start === 'first start') {
        const { code, text } = await compare(cluster.urls)
        expect([code, text]).toEqual([1, expect.stringMatching(/FORKED: n3 .*state\.damaged/)])
      }
      await cluster.stop(keeper.id)
    }
    cluster.start(keeper.id, { RESCUE: 'on', RESCUE_FROM: `${keeper.state}.damaged` })
    await keeper.untilOk('/events/orders/paid')
    const saved = await keeper.savedAndRestored()
    expect((await saved.request('/events/orders/paid')).status).toBe(200)
  },
)

test.runIf(IS_FULL)(
  'a node that sees both peers come back empty names the remedy',
  async ({ cluster }) => {
    const [first, second, survivor] = cluster.ids.map((id) => nodeOf(cluster, id))
    await order(survivor, 'paid')
    for (const { id, folder } of [first, second]) {
      await cluster.kill(id, 'SIGKILL')
      rmSync(folder, { recursive: true })
    }

    cluster.start(first.id)
    cluster.start(second.id)
    await expect.poll(survivor.output).toMatch(/"level":50.*When the majority is lost/)
  },
)

test('the steps for all nodes begin a new history with higher tokens, and those for one keep it', async ({
  newCluster,
}) => {
  const { cluster, nodes, newest, rollBack } = await withSnapshots(newCluster)
  const lostToken = await tokenAt(newest)
  await order(newest, 'after the snapshots')
  const history = (await newest.get(ORDERS)).headers.get(HEADERS.history) ?? FIRST_HISTORY
  await rollBack(...nodes)

  const logs = []
  for (const node of nodes) {
    cluster.start(node.id, { RESCUE: 'on' })
    await node.untilOk('/livez')
    logs.push({ node, ...(await node.json('/stats')).node.last_entry })
  }
  logs.sort((one, other) => other.term - one.term || other.index - one.index)
  const saved = newFolder()
  await backup(logs[0].node, saved, { consistency: 'local' })
  for (const { id, folder } of nodes) {
    await cluster.stop(id)
    renameSync(folder, `${folder}.aside`)
  }
  for (const { id } of nodes) cluster.start(id, { RESTORE_FROM: saved })
  for (const node of nodes) await node.untilOk('/readyz')

  expect(await ordersAt(nodes[0])).toEqual(['early', 'paid'])
  expect(await tokenAt(nodes[0])).toBeGreaterThan(lostToken)
  const read = await nodes[0].json(`${ORDERS}&after=3&history=${history}`)
  expect(read).toMatchObject({ code: 'history_changed', shared_position: 2 })

  await order(nodes[0], 'later')
  await cluster.kill(newest.id, 'SIGKILL')
  rmSync(newest.folder, { recursive: true })
  cluster.start(newest.id)
  await newest.untilOk('/readyz')
  expect(await ordersAt(newest)).toEqual(['early', 'paid', 'later'])
})
