// An erasure reaches every file of real nodes, and the log that it has cut still serves all that a compacted log does.

import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'vitest'
import { backup, newFolder } from '../../../cluster/commands/backup/tools.ts'
import { until } from '../../../cluster/follow-world.ts'
import { nodeOf } from '../../../damage/last-copy.ts'
import { type Cluster, test } from '../../../fixture.ts'
import { filesWith } from '../../../unpacked.ts'
import { drawn, IS_FULL } from '../../../volume.ts'
import { idsIn } from './tools.ts'

const SCRIPT = path.join(import.meta.dirname, '../../../../cluster/commands/forget.ts')
const ADDRESS = 'ana@example.com'
const DONE = 'no file of any member has erased content'
const ana = { topic: 'customers.4711', event_id: 'signed-up', payload: { address: ADDRESS } }
const order = (event_id) => ({ topic: 'orders', event_id, payload: { text: `TEXT-${event_id}` } })

function forget(url: string, ...words: string[]): Promise<{ code: unknown; output: string }> {
  return new Promise((resolve) =>
    execFile(process.execPath, [SCRIPT, ...words, '--nodes', url], (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, output: stdout + stderr }),
    ),
  )
}

const holders = (cluster: Cluster, ids = cluster.ids) =>
  ids.flatMap((id) => filesWith(cluster.dataDir.nodeDir(id), ADDRESS))

async function ordersAt(node): Promise<string[]> {
  await node.untilOk('/readyz')
  const { events } = await node.json('/events?topic=orders&after=0')
  return events.map(({ event_id }) => event_id)
}

test('--wait returns when no file of three nodes has the content, and later entries stay in the logs', async ({
  cluster,
}) => {
  const node = nodeOf(cluster, 'n1')
  for (const event of [order('before'), ana, ana, order('after')])
    await node.post('/publish', event)
  const { messages, token } = await node.post('/queue/consume', { topic: ana.topic })
  expect(messages).toHaveLength(1)
  await node.post('/queue/nack', {
    topic: ana.topic,
    token,
    mode: 'dead',
    reason: `bounced: ${ADDRESS}`,
  })
  await node.post('/publish', order('last'))
  await until('all have it', () => cluster.ids.every((id) => holders(cluster, [id]).length > 0))

  const ended = await forget(node.url, ana.topic, '--yes', '--wait')

  expect([ended, holders(cluster)]).toEqual([
    { code: 0, output: expect.stringContaining(DONE) },
    [],
  ])
  for (const id of cluster.ids) {
    const each = nodeOf(cluster, id)
    expect(filesWith(path.join(each.folder, 'log'), 'TEXT-last')).not.toEqual([])
    await cluster.kill(id, 'SIGKILL')
    cluster.start(id)
    expect(await ordersAt(each)).toEqual(['before', 'after', 'last'])
  }
})

test('--wait names a member that is down, which then gets a snapshot and erases its own files', async ({
  cluster,
}) => {
  const [node, away] = [nodeOf(cluster, 'n1'), nodeOf(cluster, 'n3')]
  await node.post('/publish', ana)
  await until('n3 has it', () => holders(cluster, ['n3']).length > 0)
  await cluster.kill('n3', 'SIGKILL')
  await until('n1 writes', async () =>
    (await forget(node.url, '--wait')).output.includes('n3 is down'),
  )
  await node.post('/publish', [order('missed'), ana])

  const first = await forget(node.url, ana.topic, ana.event_id, '--wait')
  expect(first).toEqual({ code: 1, output: expect.stringContaining('n3 is down') })
  expect(holders(cluster, ['n1', 'n2'])).toEqual([])

  cluster.start('n3')
  expect(await ordersAt(away)).toEqual(['missed'])
  expect([(await forget(node.url, '--wait')).code, holders(cluster)]).toEqual([0, []])
  expect(away.output()).toContain('snapshot')
})

test('a single node repairs itself after the cut, and --wait names the store that it has given up', async ({
  newCluster,
}) => {
  const cluster = await newCluster({ count: 1 })
  const node = nodeOf(cluster, 'n1')
  for (const event of [order('before'), ana, order('after')]) await node.post('/publish', event)
  expect((await forget(node.url, ana.topic, '--yes', '--wait')).code).toBe(0)
  expect(await node.metric('raft_first_index')).toBeGreaterThan(1)
  await node.post('/publish', order('last'))
  await cluster.kill('n1', 'SIGKILL')
  writeFileSync(path.join(node.state, 'CURRENT'), 'torn')

  cluster.start('n1')

  await until('it is repaired', () => node.output().includes('was repaired from its events'))
  expect(await ordersAt(node)).toEqual(['before', 'after', 'last'])
  mkdirSync(path.join(node.folder, 'first-release'))
  const { code, output } = await forget(node.url, '--wait')
  expect([code, output.match(/(?<=n1 keeps DATA_DIR\/)[\w.-]+/g)]).toEqual([
    1,
    ['first-release', 'state.damaged'],
  ])
  expect(existsSync(path.join(node.folder, 'state.damaged'))).toBe(true)
})

test('a rescue loses nothing with a backup from after the erased event, and refuses an older one', async ({
  newCluster,
}) => {
  const cluster = await newCluster({ count: 1 })
  const [node, older, newer] = [nodeOf(cluster, 'n1'), newFolder(), newFolder()]
  await node.post('/publish', order('before'))
  await backup(node, older)
  await node.post('/publish', ana)
  await node.post('/forget', { topic: ana.topic })
  await backup(node, newer)
  await node.post('/publish', order('after'))
  expect((await forget(node.url, '--wait')).code).toBe(0)
  await cluster.kill('n1', 'SIGKILL')
  rmSync(node.state, { recursive: true })

  cluster.start('n1', { RESCUE: 'on', RESCUE_FROM: older })
  await until('it refuses', () => node.output().includes('but this log begins at'))
  await cluster.kill('n1', 'SIGKILL')
  cluster.start('n1', { RESCUE: 'on', RESCUE_FROM: newer })

  await node.untilOk('/livez')
  expect(await idsIn(await node.savedAndRestored(), '')).toEqual(['before', 'after'])
})

test('--wait also waits for the ordering key, which stays while a worker holds the message', async ({
  newCluster,
}) => {
  const cluster = await newCluster({ count: 1 })
  const [node, { topic }] = [nodeOf(cluster, 'n1'), ana]
  const group = { method: 'PUT', headers: { 'content-type': 'application/json' } }
  await fetch(`${node.url}/queue/groups`, {
    ...group,
    body: JSON.stringify({ topic, order: 'source' }),
  })
  await node.post('/publish', { topic, event_id: '1', source: ADDRESS, payload: {} })
  const { token } = await node.post('/queue/consume', { topic, visibility_timeout_sec: 600 })
  await node.post('/forget', { topic })
  const { index } = await node.post('/purge', {})
  const state = async () => (await node.post('/purge', { index })).members[0].state

  await until(
    'the store is purged',
    async () =>
      (await state()) === 'working' && (await node.metric('retention_unpurged_erasures')) === 0,
  )
  await sleep(2_000)
  expect([await state(), await node.metric('raft_first_index')]).toEqual(['working', 1])
  await node.post('/queue/ack', { topic, token })

  await until('it is done', async () => (await state()) === 'done')
  expect(holders(cluster)).toEqual([])
})

test('--wait refuses a preview, and --yes without a topic', async ({ ports }) => {
  const url = `http://127.0.0.1:${ports.spare()}`

  expect(await forget(url, 'orders', '--wait')).toEqual({
    code: 2,
    output: expect.stringContaining('--wait needs --yes'),
  })
  expect(await forget(url, '--yes', '--wait')).toEqual({
    code: 2,
    output: expect.stringContaining('say which topic'),
  })
})

test.runIf(IS_FULL)(
  'a quiet node erases its files within five minutes without being asked',
  { timeout: 360_000 },
  async ({ newCluster }) => {
    const cluster = await newCluster({ count: 1 })
    const node = nodeOf(cluster, 'n1')
    await node.post('/publish', ana)

    await node.post('/forget', { topic: ana.topic })

    await expect.poll(() => holders(cluster), { timeout: 300_000, interval: 2_000 }).toEqual([])
  },
)

test.for(drawn(['an ack', 'the removal of its group'], 1))(
  '--wait covers a late reason, and the source of a held job that %s ends after its erasure',
  async (end, { newCluster }) => {
    const cluster = await newCluster({ count: 1 })
    const node = nodeOf(cluster, 'n1')
    const headers = { 'content-type': 'application/json' }
    const body = JSON.stringify({ topic: 'mails', order: 'source' })
    await fetch(`${node.url}/queue/groups`, { method: 'PUT', headers, body })
    await node.post('/publish', [{ topic: 'mails', event_id: '1', source: ADDRESS }, ana])
    const keyed = await node.post('/queue/consume', { topic: 'mails', visibility_timeout_sec: 600 })
    const plain = await node.post('/queue/consume', {
      topic: ana.topic,
      visibility_timeout_sec: 600,
    })
    await node.post('/forget', { topic: '**' })
    const metrics = async () => (await fetch(`${node.url}/metrics`)).text()
    await until('the store is purged', async () => /unpurged_erasures 0$/m.test(await metrics()))

    if (end === 'an ack') await node.post('/queue/ack', { topic: 'mails', token: keyed.token })
    else await fetch(`${node.url}/queue/groups?topic=mails`, { method: 'DELETE' })
    await node.post('/queue/nack', { topic: ana.topic, token: plain.token, reason: ADDRESS })

    expect([(await forget(node.url, '--wait')).code, holders(cluster)]).toEqual([0, []])
  },
)

test('--wait covers an event that a rule has hidden, and not purged yet', async ({
  newCluster,
}) => {
  const cluster = await newCluster({ count: 1 })
  const node = nodeOf(cluster, 'n1')
  const filler = (topic: string, id: number) => ({
    ...{ topic, event_id: `${id}` },
    payload: { text: randomBytes(300_000).toString('base64') },
  })
  await node.post('/publish', ana)
  for (let id = 0; id < 24; id += 1)
    await node.post('/publish', filler(id < 4 ? ana.topic : 'other', id))
  await node.post('/retention/change', { topic: ana.topic, max_bytes: 1024 * 1024 })
  const url = `${node.url}/events/${ana.topic}/${ana.event_id}`
  await until('the rule hides it', async () => (await fetch(url)).status === 410)

  const ended = await forget(node.url, ana.topic, ana.event_id, '--wait')

  expect([ended.code, holders(cluster)]).toEqual([0, []])
})
