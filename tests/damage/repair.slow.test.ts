// A single node with a compacted log repairs all that is derived from its events. If more is lost, a rescue
// still saves each event that can be read.

import { once } from 'node:events'
import {
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { beforeAll, expect } from 'vitest'
import { openLevel } from '../../node/leveldb/open-level.ts'
import { tablesIn } from '../bit-flips.ts'
import { backup } from '../cluster/commands/backup/tools.ts'
import { until } from '../cluster/follow-world.ts'
import { clusterOfFile, SHORT_LOG, test } from '../fixture.ts'
import { idsIn } from '../node/capabilities/retention/tools.ts'
import { drawn } from '../volume.ts'
import { nodeOf } from './last-copy.ts'

const env = { ...SHORT_LOG, SCRUB_DAYS: '0.00001' }
const KEPT = ['first', 'struck', 'tail']

const filled = await clusterOfFile({ count: 1, env })
const order = (event_id) => ({ topic: 'orders', event_id, payload: { text: `TEXT-${event_id}` } })
let digest = ''
const earlierBackups = `${filled.dataDir.nodeDir('n1')}.backups`

beforeAll(async () => {
  const node = nodeOf(filled, 'n1')
  const erase = (event_id) => node.post('/forget', { ids: [{ topic: 'orders', event_id }] })
  for (const id of ['first', 'purged', 'struck', 'erased']) await node.post('/publish', order(id))
  await node.post('/cache/set', { key: 'k', value: 'cached' })
  await backup(node, earlierBackups)
  await erase('purged')
  await node.compactLog()
  await until('it is purged', async () => (await node.metric('retention_unpurged_erasures')) === 0)
  await node.post('/publish', order('tail'))
  await erase('erased')
  digest = (await node.json('/stats')).digest
  await node.untilOk('/events/orders/tail') // A read waits for the store.
  await filled.kill('n1', 'SIGKILL')
  // The write-ahead log must hold no intact copy of what a test damages, and no compaction may be due.
  const { store, compact } = await openLevel(node.state)
  await compact({})
  await store.close()
})

async function copy(newCluster) {
  const cluster = await newCluster({ count: 1, env, isStarted: false })
  const node = nodeOf(cluster, 'n1')
  cpSync(filled.dataDir.nodeDir('n1'), node.folder, { recursive: true })
  return { cluster, node }
}

async function loseKeys(state, prefix) {
  const { store } = await openLevel(state)
  await store.clear({ gte: Buffer.from(prefix), lte: Buffer.from(`${prefix}\xff`, 'latin1') })
  await store.close()
}

function overwrite(state, text, other = '~'.repeat(text.length)) {
  for (const table of tablesIn(state)) {
    const content = readFileSync(table, 'latin1')
    writeFileSync(table, content.replaceAll(text, other), 'latin1')
  }
}

async function expectWhole(node) {
  await node.untilOk('/readyz')
  const { events } = await node.json('/events?topic=orders&after=0')
  expect(events.map(({ event_id }) => event_id)).toEqual(KEPT)
  expect(await node.post('/publish', [...KEPT, 'purged'].map(order))).toMatchObject({ accepted: 0 })
  expect(await node.json('/stats')).toMatchObject({ digest })
  expect(await node.json('/cache/get?key=k')).toMatchObject({ value: 'cached' })
}

const REPAIRED = {
  'lost ids': (state) => loseKeys(state, 'd'),
  'a lost index of topics': (state) => loseKeys(state, 't'),
  'a key of an id that is out of order': (state) => overwrite(state, 'first\x01'),
  'a store that does not open': (state) => writeFileSync(path.join(state, 'CURRENT'), 'torn'),
  'one flipped bit in an event': (state) => overwrite(state, 'TEXT-struck', 'TEXT-strucj'),
}

test.for(drawn(Object.entries(REPAIRED), 2))(
  '%s: the node repairs its store, without a supervisor',
  async ([, harm], { newCluster }) => {
    const { cluster, node } = await copy(newCluster)
    await harm(node.state)

    cluster.start('n1')

    await until('it is repaired', () => node.output().includes('was repaired from its events'))
    await expectWhole(node)
    expect(await node.metric('store_damage_total')).toBe(1)
    expect(readdirSync(node.folder)).toEqual(['.lock', 'log', 'state', 'state.damaged'])
    await cluster.kill('n1', 'SIGKILL')
    cluster.start('n1')
    await expectWhole(node)
  },
)

test.for(
  drawn(
    [
      [
        'while the new store is written',
        (state) => cpSync(state, `${state}.repairing`, { recursive: true }),
      ],
      [
        'before the old store is moved',
        (state) => cpSync(state, `${state}.repaired`, { recursive: true }),
      ],
      ['between the two renames', (state) => renameSync(state, `${state}.repaired`)],
    ],
    1,
  ),
)('a crash %s leaves one whole store', async ([, crash], { newCluster }) => {
  const { cluster, node } = await copy(newCluster)
  crash(node.state)

  cluster.start('n1')

  await expectWhole(node)
  expect(readdirSync(node.folder)).toEqual(['.lock', 'log', 'state'])
})

test.for(
  drawn(
    [
      { what: 'the records', harm: (state) => loseKeys(state, 'a'), said: 'the records are lost' },
      {
        what: 'the erasures',
        harm: (state) => loseKeys(state, 'xl'),
        said: 'some erasures are lost',
        from: 'state',
      },
      {
        what: 'an event',
        harm: (state) => overwrite(state, 'TEXT-struck'),
        said: '"positions":"3"',
        from: 'state',
        ids: ['first', 'tail'],
      },
      {
        what: 'the folder state',
        harm: (state) => renameSync(state, `${state}.damaged`),
        said: 'from the files of a store',
      },
      {
        what: 'the log',
        harm: (state) => rmSync(path.join(state, '../log'), { recursive: true }),
        said: 'the log does not continue',
      },
      {
        what: 'a readable log',
        harm(state) {
          const log = path.join(state, '../log')
          for (const name of readdirSync(log))
            writeFileSync(path.join(log, name), readFileSync(path.join(log, name)).fill(7, 40, 400))
        },
        said: 'it is damaged',
      },
    ],
    2,
  ),
)(
  'without $what, a rescue saves the readable events, and no erased one',
  async ({ harm, said, from, ids = KEPT }, { newCluster }) => {
    const { cluster, node } = await copy(newCluster)
    await harm(node.state)

    cluster.start('n1', {
      RESCUE: 'on',
      ...(from && { RESCUE_FROM: path.join(node.folder, from) }),
    })

    await node.untilOk('/livez')
    expect(node.output()).toContain(said)
    const restored = await node.savedAndRestored()
    expect(await idsIn(restored, '?topic=orders')).toEqual(ids)
    expect((await restored.publish(order('purged'))).body).toMatchObject({ accepted: 0 })
    if (from)
      await expect(backup(node, earlierBackups, { consistency: 'local' })).rejects.toThrow(
        'begin a new folder',
      )
  },
)

test('a repair that would lose an event names it, and leaves the store in its place', async ({
  newCluster,
}) => {
  const { cluster, node } = await copy(newCluster)
  overwrite(node.state, 'TEXT-struck')

  cluster.start('n1')

  expect(await once(cluster, 'exited')).toMatchObject([{ code: 10 }])
  expect(node.output()).toContain('these positions are lost: 3')
  expect(existsSync(`${node.state}.damaged`)).toBe(false)
})

test('a store in quarantine is rescued beside the store and the log of another history', async ({
  newCluster,
}) => {
  const cluster = await newCluster({ count: 1, env })
  const node = nodeOf(cluster, 'n1')
  for (let round = 0; round < 2; round++) await node.compactLog()
  await cluster.stop('n1')
  cpSync(nodeOf(filled, 'n1').state, `${node.state}.damaged`, { recursive: true })

  cluster.start('n1', { RESCUE: 'on', RESCUE_FROM: `${node.state}.damaged` })

  await node.untilOk('/livez')
  expect(await idsIn(await node.savedAndRestored(), '?topic=orders')).toEqual(KEPT)
})
