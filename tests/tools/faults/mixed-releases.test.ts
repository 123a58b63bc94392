// Rolling upgrades from releases whose code comes from this clone's history. 415e360 is the last one without packs: nobody
// packs while such a node is a member, and it refuses a store with packs. be81193 reads less from a log line.

import { once } from 'node:events'
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { nodeProgram } from '../../../cluster/local/node-program.ts'
import { compare, run } from '../../cluster/load.ts'
import { test } from '../../fixture.ts'
import { checkOut, fileOf } from '../../released/releases.ts'

const RELEASE = '415e360'
const ROOT = path.join(import.meta.dirname, '../../..')

async function clusterOf(release, directory, newCluster) {
  const file = (name) => path.join(directory, name)
  checkOut(release, directory)
  symlinkSync(path.join(ROOT, 'node_modules'), file('node_modules'))
  writeFileSync(file('entry.mjs'), 'await import(process.env.PROGRAM)')
  const [OLD, NEW] = [{ PROGRAM: file('node/main.ts') }, { PROGRAM: nodeProgram() }]
  return { OLD, NEW, cluster: await newCluster({ entry: file('entry.mjs'), env: OLD }) }
}

test(`nodes of ${RELEASE} share the cluster until the last one is upgraded`, async ({
  directory,
  newCluster,
}) => {
  const { cluster, OLD, NEW } = await clusterOf(RELEASE, directory, newCluster)
  const sekali = cluster.client()
  const get = async (url, route) => (await fetch(url + route)).json()
  const packing = async () => {
    const { nodes } = await get(cluster.url('n2'), '/overview')
    return nodes.filter(({ report }) => report?.packed?.stored_bytes > 0).length
  }
  let published = 0
  const restart = async (id, release) => {
    await cluster.stop(id)
    const event = () => ({
      topic: 't',
      event_id: `${published}`,
      payload: { n: `#${published++}#` },
    })
    await Promise.all(Array.from({ length: 2_000 }, () => sekali.publish(event())))
    cluster.start(id, release)
    await cluster.waitForAll()
  }

  await restart('n1', NEW)
  await restart('n2', NEW)
  await restart('n1', OLD)
  await restart('n1', NEW)
  expect(await compare(cluster.urls)).toMatchObject({ code: 0 })
  expect(await packing()).toBe(0)
  const query = '/events?contains=%23123&limit=11&consistency=linearizable'
  const { events } = await get(cluster.url('n3'), query)
  await restart('n3', NEW)

  await expect.poll(packing, { timeout: 150_000, interval: 500 }).toBe(3)
  expect(events).toHaveLength(11)
  for (const url of cluster.urls) expect((await get(url, query)).events).toEqual(events)
  await cluster.stop('n1')
  cluster.start('n1', OLD)
  expect(await once(cluster, 'exited')).toMatchObject([{ code: 6 }])
  cluster.start('n1', NEW)
  await cluster.waitForAll()
  expect(await compare(cluster.urls)).toMatchObject({ code: 0 })
}, 400_000)

test('the logs that be81193 has stored add no event and no conflict at any step of an upgrade', async ({
  directory,
  newCluster,
}) => {
  const { cluster, NEW } = await clusterOf('be81193', directory, newCluster)
  const { requests, files } = JSON.parse(readFileSync(fileOf('be81193', 'logs.json'), 'utf8'))
  for (const { name, latin1 } of files) writeFileSync(path.join(directory, name), latin1, 'latin1')
  const send = async (url) => {
    for (const { route, headers, text, base64 } of requests) {
      const request = {
        method: 'POST',
        headers: { 'content-type': 'application/json', ...headers },
        body: text ?? Buffer.from(base64, 'base64'),
      }
      await expect
        .poll(async () => (await fetch(url + route, request)).ok, { timeout: 30_000 })
        .toBe(true)
    }
  }
  const ship = async (root) => {
    const command = [
      path.join(root, 'cluster/publish.ts'),
      '--nodes',
      cluster.urls.join(),
      '--parse',
    ]
    const options = { cwd: directory, env: { ...process.env, XDG_STATE_HOME: directory } }
    for (const { name, args } of files)
      await run(process.execPath, [...command, '--lines', name, ...args], options)
  }
  const stats = async () =>
    (await fetch(`${cluster.url('n1')}/stats?consistency=linearizable`)).json()
  await send(cluster.url('n1'))
  await ship(directory)
  const { last_position, conflicts } = await stats()
  expect(last_position).toBeGreaterThan(requests.length + files.length)

  for (const id of ['n1', 'n2', 'n3']) {
    await cluster.stop(id)
    cluster.start(id, NEW)
    await cluster.waitForAll()
    await Promise.all([...cluster.urls.map(send), ship(id === 'n2' ? directory : ROOT)])

    expect(await stats(), id).toMatchObject({ last_position, conflicts })
  }
  expect(conflicts).toBe(0)
}, 200_000)

test('a worker of 856617d works through the upgrade, and then also gets scheduled and replayed jobs', async ({
  directory,
  newCluster,
  teardown,
}) => {
  const { cluster, NEW } = await clusterOf('856617d', directory, newCluster)
  const { Sekali } = await import(path.join(directory, 'client/index.ts'))
  const old = new Sekali({ nodes: cluster.urls })
  teardown.add(() => old.close())
  const worked = []
  old.work('jobs', { onError() {} }, ({ id }) => void worked.push(id))
  const post = async (route, fields) => {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' } }
    const body = JSON.stringify({ topic: 'jobs', ...fields })
    return (await fetch(cluster.url('n1') + route, { ...init, body })).json()
  }
  const schedule = () => post('/publish', { event_id: 'later', delay_sec: 1 })
  const patiently = { timeout: 150_000, interval: 500 }

  for (const id of cluster.ids) {
    await cluster.stop(id)
    cluster.start(id, NEW)
    await cluster.waitForAll()
    await old.publish({ topic: 'jobs', event_id: id })
    await expect.poll(() => worked, patiently).toContain(id)
    expect(await compare(cluster.urls)).toMatchObject({ code: 0 })
    if (id !== 'n3') expect(await schedule()).toMatchObject({ code: 'upgrading' })
  }

  await expect.poll(schedule, patiently).toMatchObject({ accepted: 1 })
  await expect.poll(() => worked.at(-1), patiently).toBe('later')
  await post('/queue/replay', { name: 'again', positions: [1] })
  await expect.poll(() => worked.at(-1), patiently).toBe('n1')
  expect(await compare(cluster.urls)).toMatchObject({ code: 0 })
}, 400_000)

test('the workers of 0.6 and of today both work with the nodes of either', async ({
  directory,
  newCluster,
  teardown,
}) => {
  const { cluster, OLD, NEW } = await clusterOf('36fe3db', directory, newCluster)
  const { Sekali } = await import(path.join(directory, 'client/index.ts'))
  const old = new Sekali({ nodes: cluster.urls })
  teardown.add(() => old.close())
  const jobs = cluster.client().topic('jobs')
  const worked = { old: [], new: [] }
  const optionsOf = (group) => ({ group, retrySeconds: [1], onError() {} })
  const failingOnce = (group) => (message) => {
    if (message.deliveries === 1) throw new Error('not yet')
    worked[group].push(message.id)
  }
  old.work('jobs', optionsOf('old'), failingOnce('old'))
  jobs.work({ ...optionsOf('new'), onWarning() {} }, failingOnce('new'))
  const published = []
  const expectWork = async (id) => {
    await jobs.publish(id, {})
    published.push(id)
    await expect.poll(() => worked, { timeout: 60_000 }).toEqual({ old: published, new: published })
  }

  await expectWork('before')
  // 0.6 must read a log that has saved commit indexes, also after a crash.
  for (const release of [NEW, OLD]) {
    await cluster.kill('n1', 'SIGKILL')
    cluster.start('n1', release)
    await cluster.waitForAll()
    await expectWork(release === NEW ? 'upgraded' : 'rolled back')
  }
  for (const id of cluster.ids) {
    await cluster.stop(id)
    cluster.start(id, NEW)
    await cluster.waitForAll()
    await expectWork(id)
  }
  expect(await compare(cluster.urls)).toMatchObject({ code: 0 })
}, 300_000)
