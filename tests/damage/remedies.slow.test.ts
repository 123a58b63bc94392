// Real nodes with compacted logs and damaged stores. What is intact on all disks together holds every
// acknowledged event, so the remedies of docs/operations/repair.md must bring back all of them.

import { once } from 'node:events'
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import type { NodeEnv } from '../../cluster/local/processes.ts'
import { tablesIn } from '../bit-flips.ts'
import { backup, newFolder } from '../cluster/commands/backup/tools.ts'
import { until } from '../cluster/follow-world.ts'
import { type Cluster, SHORT_LOG, test } from '../fixture.ts'
import { idsIn } from '../node/capabilities/retention/tools.ts'
import { newDirectory, restored } from '../node/data-dir/restore/tools.ts'
import { drawn, IS_FULL } from '../volume.ts'

let cluster: Cluster
let fillers = 0

async function start(newCluster, count: number): Promise<void> {
  cluster = await newCluster({ count, env: { ...SHORT_LOG, SCRUB_DAYS: '0' } })
  await compactPast(1, cluster.ids)
}

const get = (id: string, route: string) => fetch(cluster.url(id) + route).catch(() => null)
const untilOk = (id: string, route: string) =>
  until(`${id} serves ${route}`, async () => (await get(id, route))?.ok === true)
const stateOf = (id: string) => path.join(cluster.dataDir.nodeDir(id), 'state')
const outputOf = (id: string) => readFileSync(cluster.dataDir.logPath(id), 'utf8')

async function post(route: string, body: object): Promise<void> {
  const init = { method: 'POST', headers: { 'content-type': 'application/json' } }
  const response = await fetch(cluster.url('n1') + route, { ...init, body: JSON.stringify(body) })
  expect(response.status).toBe(200)
}

const order = (event_id: string) => post('/publish', { topic: 'orders', event_id })

async function indexAt(id: string, which: 'first' | 'last'): Promise<number> {
  const text = await (await get(id, '/metrics'))!.text()
  return Number(new RegExp(`^sekali_raft_${which}_index (\\d+)$`, 'm').exec(text)![1])
}

async function compactPast(index: number, ids: readonly string[]): Promise<void> {
  const payload = { text: 'x'.repeat(300_000) }
  await until('the logs are compacted', async () => {
    await post('/publish', { topic: 'filler', event_id: `${++fillers}`, payload })
    return Math.min(...(await Promise.all(ids.map((id) => indexAt(id, 'first'))))) > index
  })
}

const tablesOf = (id: string) => tablesIn(stateOf(id))

/** In the last byte of each match. */
function flipBit(id: string, pattern: RegExp): void {
  let flipped = 0
  for (const table of tablesOf(id)) {
    const bytes = readFileSync(table)
    for (const match of bytes.toString('latin1').matchAll(pattern)) {
      bytes[match.index + match[0].length - 1]! ^= 1
      flipped += 1
    }
    writeFileSync(table, bytes)
  }
  expect(flipped).toBeGreaterThan(0)
}

async function rescue(id: string, folder: string, env: NodeEnv = {}): Promise<void> {
  cluster.start(id, { RESCUE: 'on', ...env })
  await untilOk(id, '/livez')
  await backup({ url: cluster.url(id) }, folder, { consistency: 'local' })
  await cluster.stop(id)
}

const ordersIn = async (folder: string) => idsIn(await restored(folder), '?topic=orders')

test.for(
  drawn(
    [
      { who: 'two damaged stores are', damaged: ['n1', 'n2'] },
      { who: 'while a node is down, a damaged store is', damaged: ['n1'] },
    ],
    1,
  ),
)('$who rebuilt from a node that lacks the last entry', async ({ damaged }, { newCluster }) => {
  await start(newCluster, 3)
  await untilOk('n3', '/events?topic=orders&consistency=linearizable')
  await cluster.kill('n3', 'SIGKILL')
  await order('last')
  await Promise.all(['n1', 'n2'].map((id) => cluster.kill(id, 'SIGKILL')))
  for (const table of damaged.flatMap(tablesOf)) rmSync(table)

  for (const id of [...damaged, 'n3']) cluster.start(id)

  for (const id of [...damaged, 'n3']) await untilOk(id, '/events/orders/last')
  await order('next')
})

test.runIf(IS_FULL)(
  'a rescue stops before an entry that meets a damaged id, and goes on from its backup',
  async ({ newCluster }) => {
    const folder = newFolder()
    await start(newCluster, 1)
    await order('paid-4710')
    // A table block is damaged as a whole, so these keep the id apart from the newer keys.
    for (const topic of ['aaaaaa', 'zzzzzz']) {
      const ids = Array.from({ length: 100 }, (_, number) => `${number}-${'y'.repeat(100)}`)
      await post(
        '/publish',
        ids.map((event_id) => ({ topic, event_id })),
      )
    }
    await backup({ url: cluster.url('n1') }, folder)
    await order('saved')
    await compactPast(await indexAt('n1', 'last'), ['n1'])
    await cluster.stop('n1')
    cluster.start('n1')
    await cluster.waitForAll()
    await post('/publish', { topic: 'after.checkpoint', event_id: 'before' })
    for (const id of ['paid-4710', 'behind']) await order(id)
    await cluster.kill('n1', 'SIGKILL')
    flipBit('n1', new RegExp(`paid-4710${'\x01'}.{20}`, 'gs'))

    cluster.start('n1', { RESCUE: 'on', RESCUE_FROM: folder })
    const [exit] = await once(cluster, 'exited')
    expect([exit.code, outputOf('n1')]).toEqual([2, expect.stringContaining('Take a newer backup')])

    await rescue('n1', folder)
    expect(outputOf('n1')).toContain('damage stops the rescue')
    expect(await ordersIn(folder)).toEqual(['paid-4710', 'saved'])
    expect(await idsIn(await restored(folder), '?topic=after.checkpoint')).toEqual(['before'])

    await rescue('n1', folder, { RESCUE_FROM: folder })
    expect(await ordersIn(folder)).toEqual(['paid-4710', 'saved', 'behind'])
  },
)

test('a backup and the log replace a store that does not open, with all erasures', async ({
  newCluster,
}) => {
  const folder = newFolder()
  await start(newCluster, 1)
  await cluster.stop('n1')
  cluster.start('n1', { LOG_KEEP_BYTES: '67108864' })
  await cluster.waitForAll()
  const erase = (event_id: string) => post('/forget', { ids: [{ topic: 'orders', event_id }] })
  for (const id of ['old', 'erased before', 'erased after']) await order(id)
  await erase('erased before')
  await backup({ url: cluster.url('n1') }, folder)
  await erase('erased after')
  await order('new')
  await cluster.stop('n1')
  writeFileSync(path.join(stateOf('n1'), 'CURRENT'), 'torn')

  await rescue('n1', folder, { RESCUE_FROM: folder })

  expect(await ordersIn(folder)).toEqual(['old', 'new'])
  expect(readFileSync(path.join(stateOf('n1'), 'CURRENT'), 'utf8')).toBe('torn')
})

test.runIf(IS_FULL)(
  'an intact store that no log reaches is continued from a quarantined one',
  async ({ newCluster }) => {
    const folder = newFolder()
    await start(newCluster, 3)
    await post('/publish', { topic: 'orders', event_id: 'old', payload: { text: 'STRUCK' } })
    await compactPast(await indexAt('n1', 'last'), cluster.ids)
    await untilOk('n3', '/events/orders/old?consistency=linearizable')
    await cluster.stop('n3')
    await order('new')
    await compactPast(await indexAt('n1', 'last'), ['n1', 'n2'])
    for (const id of ['n1', 'n2']) await cluster.stop(id)
    flipBit('n1', /STRUCK/g)
    cluster.start('n1')
    await untilOk('n1', '/livez')
    expect((await get('n1', '/events/orders/old'))?.status).toBe(503)
    await until('the store is in quarantine', () => existsSync(`${stateOf('n1')}.damaged`))
    await cluster.stop('n1')

    await rescue('n3', folder)
    renameSync(stateOf('n1'), path.join(newDirectory(), 'state'))
    renameSync(`${stateOf('n1')}.damaged`, stateOf('n1'))
    await rescue('n1', folder)

    expect(await ordersIn(folder)).toEqual(['old', 'new'])
  },
)
