// raft/README.md, rule 17, with real nodes: `sekali found`, and what empty nodes do without it.

import { execFile } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { type Cluster, test } from '../../fixture.ts'
import { IS_FULL } from '../../volume.ts'

const COMMAND = path.join(import.meta.dirname, '../../../cluster/sekali.mjs')
const WAITING = { env: { NEW_CLUSTER: 'off' }, isStarted: false }
/** A refusal because of data waits this long for a leader. */
const SHORT_DEADLINE = { PUBLISH_DEADLINE_MS: '4000', READY_GRACE_MS: '3000' }
const FOUNDED = /^the cluster is founded: n1 voter.* one node may fail\n$/m
const EXISTS = /^the cluster exists already, and nothing was changed: n1 voter/m
const ADVICE = {
  code: 'no_leader',
  detail: expect.stringMatching(/sekali found.*RESTORE_FROM.*sekali members add/),
}

function sekali(words: string[], env = {}): Promise<{ code: unknown; text: string }> {
  return new Promise((resolve) => {
    const options = { env: { ...process.env, ...env } }
    execFile(process.execPath, [COMMAND, ...words], options, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, text: stderr + stdout }),
    )
  })
}

const found = (urls: string[], ...more: string[]) =>
  sekali(['found', '--nodes', urls.join(), ...more])
const result = (code: number, text: RegExp) => ({ code, text: expect.stringMatching(text) })

async function call(cluster: Cluster, id: string, route: string, body?: unknown) {
  const headers = { 'content-type': 'application/json' }
  const post = body === undefined ? {} : { method: 'POST', headers, body: JSON.stringify(body) }
  const response = await fetch(cluster.url(id) + route, post).catch(() => null)
  return response?.json()
}

const publish = (cluster: Cluster, id: string) =>
  call(cluster, id, '/publish', { topic: 'payments', event_id: 'p-1' })
const outcomeAt = async (cluster: Cluster, id: string) =>
  (await publish(cluster, id)).results?.[0].outcome

async function startWaiting(cluster: Cluster, ids = cluster.ids): Promise<void> {
  for (const id of ids) cluster.start(id)
  for (const id of ids) await expect.poll(() => call(cluster, id, '/readyz')).toMatchObject(ADVICE)
}

async function loseDisks(cluster: Cluster, ids = cluster.ids): Promise<void> {
  for (const id of ids) await cluster.kill(id)
  for (const id of ids) rmSync(cluster.dataDir.nodeDir(id), { recursive: true })
}

test('empty nodes wait, are founded once, and after a total loss wait again for a restore', async ({
  newCluster,
  directory,
}) => {
  const cluster = await newCluster(WAITING)
  await startWaiting(cluster, ['n1', 'n2'])
  expect(await publish(cluster, 'n1')).toMatchObject(ADVICE)
  expect(await call(cluster, 'n1', '/events')).toMatchObject(ADVICE)
  expect(await call(cluster, 'n1', '/events?consistency=linearizable')).toMatchObject(ADVICE)
  await expect.poll(() => readFileSync(cluster.logPath('n1'), 'utf8')).toContain('sekali found')
  expect(await found(cluster.urls, '--wait', '1')).toEqual(result(1, /not connected: n3/))

  await startWaiting(cluster, ['n3'])
  const both = await Promise.all([found([cluster.url('n1')]), found([cluster.url('n3')])])
  expect(both.map(({ code }) => code)).toEqual([0, 0])
  expect(both).toContainEqual(result(0, FOUNDED))
  expect(await outcomeAt(cluster, 'n2')).toBe('accepted')
  expect(await found(cluster.urls)).toEqual(result(0, EXISTS))

  await loseDisks(cluster, ['n2'])
  await cluster.up()
  await expect.poll(() => call(cluster, 'n2', '/readyz')).toMatchObject({ status: 'healthy' })
  expect(await outcomeAt(cluster, 'n2')).toBe('duplicate')
  const backup = path.join(directory, 'backup')
  expect(await sekali(['backup', backup, '--nodes', cluster.urls.join()])).toMatchObject({
    code: 0,
  })

  await loseDisks(cluster)
  await startWaiting(cluster)
  // The others go on waiting meanwhile, and one is killed: each leaves other files.
  await cluster.restart('n1')
  await expect.poll(() => call(cluster, 'n1', '/readyz')).toMatchObject(ADVICE)
  for (const id of cluster.ids) {
    await (id === 'n2' ? cluster.kill(id) : cluster.stop(id))
    cluster.start(id, { RESTORE_FROM: backup })
  }
  await cluster.waitForAll()
  expect(await outcomeAt(cluster, 'n3')).toBe('duplicate')
})

test('a node with data is not overridden by two empty ones', async ({ newCluster }) => {
  const cluster = await newCluster({ ...WAITING, env: { ...WAITING.env, ...SHORT_DEADLINE } })
  cluster.startAll()
  expect(await found(cluster.urls)).toEqual(result(0, FOUNDED))
  expect(await outcomeAt(cluster, 'n3')).toBe('accepted')
  await cluster.stop('n3')
  await loseDisks(cluster, ['n1', 'n2'])
  await startWaiting(cluster, ['n1', 'n2'])
  cluster.start('n3')

  expect(await found(cluster.urls)).toEqual(result(1, /n3 has data.*When the majority is lost/))
  expect(await call(cluster, 'n3', '/stats')).toMatchObject({ last_position: 1, leader_id: null })
})

test.runIf(IS_FULL)(
  'a trace in one directory stops the founding, and a replaced empty disk does not',
  async ({ newCluster }) => {
    const cluster = await newCluster({ ...WAITING, env: { ...WAITING.env, ...SHORT_DEADLINE } })
    const mark = path.join(cluster.dataDir.nodeDir('n2'), '.restore-failed')
    await startWaiting(cluster)
    writeFileSync(mark, '')
    expect((await call(cluster, 'n2', '/readyz')).detail).toContain('.restore-failed')
    expect(await found([cluster.url('n2')])).toEqual(
      result(1, /DATA_DIR of n2 has \.restore-failed/),
    )
    expect(await found([cluster.url('n1')])).toEqual(
      result(1, /DATA_DIR of n2 has \.restore-failed/),
    )

    await loseDisks(cluster, ['n2'])
    cluster.start('n2')
    await expect.poll(() => call(cluster, 'n2', '/cluster')).toMatchObject({ standing: 'suspect' })
    expect(await found([cluster.url('n2'), cluster.url('n3')])).toEqual(result(0, FOUNDED))
  },
)

test.runIf(IS_FULL)(
  'a single node with a secret waits too, and the command needs the right to operate',
  async ({ newCluster, directory }) => {
    const CLIENTS_FILE = path.join(directory, 'clients.json')
    const tokenWith = async (right: string): Promise<string> => {
      const { text } = await sekali(['client', 'add', right, '--may', right], { CLIENTS_FILE })
      return text.trim().split('\n').at(-1)!
    }
    const [observer, operator] = [await tokenWith('observe'), await tokenWith('operate')]
    const cluster = await newCluster({
      ...WAITING,
      count: 1,
      env: { ...WAITING.env, CLIENTS_FILE },
    })
    const words = ['found', '--nodes', cluster.url('n1')]
    await startWaiting(cluster)

    expect(await sekali(words, { SEKALI_TOKEN: observer })).toEqual(result(1, /operate/))
    expect(await call(cluster, 'n1', '/readyz')).toMatchObject(ADVICE)
    expect(await sekali(words, { SEKALI_TOKEN: operator })).toEqual(result(0, /is founded: n1/))
    expect(readFileSync(cluster.logPath('n1'), 'utf8')).toContain('"audit":"found_cluster"')

    await cluster.restart('n1')
    await expect.poll(() => call(cluster, 'n1', '/readyz')).toMatchObject({ status: 'healthy' })
  },
)

test('each shard is founded, and one that exists is left alone', async ({ newCluster }) => {
  const env = (shard: number) => ({ SHARD: `${shard}/2` })
  const old = await newCluster({ count: 1, env: env(0) })
  const added = await newCluster({ ...WAITING, count: 1, env: { ...WAITING.env, ...env(1) } })
  await startWaiting(added)

  expect(await found([`${old.urls};${added.urls}`])).toEqual(
    result(0, /^shard 0 of 2: the cluster exists.*\nshard 1 of 2: the cluster is founded/),
  )
})

test('even with NEW_CLUSTER=on, the rest of an unfinished repair keeps a node waiting over restarts', async ({
  newCluster,
}) => {
  const cluster = await newCluster({ count: 1, isStarted: false })
  mkdirSync(path.join(cluster.dataDir.nodeDir('n1'), 'state.repairing'), { recursive: true })
  for (let starts = 0; starts < 2; starts++) {
    await cluster.restart('n1')
    await expect.poll(async () => (await publish(cluster, 'n1'))?.detail).toContain('had-data')
  }

  rmSync(path.join(cluster.dataDir.nodeDir('n1'), 'had-data'))
  expect(await found(cluster.urls)).toEqual(result(0, /is founded: n1/))
})
