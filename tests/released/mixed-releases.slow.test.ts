// Upgrades from releases whose code comes from this clone's history: a rolling one from the last release, and one stop
// of all nodes for older ones. be81193 reads less from a log line.

import { execFile } from 'node:child_process'
import { readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'vitest'
import {
  NEWEST_LOG_FORMAT,
  OLDEST_SERVED_LOG_FORMAT,
} from '../../node/machine/formats/log-format.ts'
import { compare, run } from '../cluster/load.ts'
import { test } from '../fixture.ts'
import { nodeWithShortFormatWait } from '../short-format-wait.ts'
import { IS_FULL, volume } from '../volume.ts'
import { checkOut, fileOf } from './releases.ts'

const LAST_RELEASE = '5556d54'
const ROOT = path.join(import.meta.dirname, '../..')

async function clusterOf(release, directory, newCluster) {
  const file = (name) => path.join(directory, name)
  checkOut(release, directory)
  symlinkSync(path.join(ROOT, 'node_modules'), file('node_modules'))
  writeFileSync(file('entry.mjs'), 'await import(process.env.PROGRAM)')
  const [OLD, NEW] = [{ PROGRAM: file('node/main.ts') }, { PROGRAM: nodeWithShortFormatWait() }]
  return { OLD, NEW, cluster: await newCluster({ entry: file('entry.mjs'), env: OLD }) }
}

test('nodes of the last release share the cluster, and can come back until the last one is upgraded', async ({
  directory,
  newCluster,
}) => {
  const { cluster, OLD, NEW } = await clusterOf(LAST_RELEASE, directory, newCluster)
  const sekali = cluster.client()
  const format = async () => (await (await fetch(`${cluster.url('n2')}/cluster`)).json()).log_format
  let published = 0
  const restart = async (id, release) => {
    await cluster.stop(id)
    const event = () => ({ topic: 't', event_id: `${published++}` })
    await Promise.all(Array.from({ length: volume(500, 2_000) }, () => sekali.publish(event())))
    cluster.start(id, release)
    await cluster.waitForAll()
  }

  const forget = [
    path.join(ROOT, 'cluster/sekali.mjs'),
    'forget',
    't',
    '--nodes',
    cluster.urls.join(),
  ]
  await expect(promisify(execFile)(process.execPath, forget)).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringContaining('a node runs release 0.8'),
  })
  await restart('n1', NEW)
  await restart('n2', NEW)
  await restart('n1', OLD)
  await cluster.stop('n1')
  rmSync(cluster.dataDir.nodeDir('n1'), { recursive: true })
  cluster.start('n1', NEW)
  await cluster.waitForAll()
  await expect.poll(() => compare(cluster.urls), { timeout: 60_000 }).toMatchObject({ code: 0 })
  expect(await format()).toBe(OLDEST_SERVED_LOG_FORMAT)
  await restart('n3', NEW)

  await expect.poll(format, { timeout: 150_000, interval: 500 }).toBe(NEWEST_LOG_FORMAT)
  expect(await compare(cluster.urls)).toMatchObject({ code: 0 })
  const stats = await fetch(`${cluster.url('n1')}/stats?consistency=linearizable`)
  expect(await stats.json()).toMatchObject({ unique_processed: published })
}, 400_000)

test.runIf(IS_FULL)(
  'nodes of 0.7 are told that they are too old, and their cluster works after one stop',
  async ({ directory, newCluster }) => {
    const { cluster, NEW } = await clusterOf('5d0dbb0', directory, newCluster)
    const logOf = (id) => () => readFileSync(cluster.dataDir.logPath(id), 'utf8')
    const post = (id) =>
      fetch(`${cluster.url(id)}/publish`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ topic: 't', event_id: 'e' }),
      }).then((response) => response.json())
    await post('n1')

    await cluster.stop('n1')
    cluster.start('n1', NEW)

    await expect
      .poll(logOf('n2'), { timeout: 60_000 })
      .toContain('n1 needs format 10 or a later one')
    await expect.poll(logOf('n1'), { timeout: 60_000 }).toContain('or one stop of all nodes')
    expect((await fetch(`${cluster.url('n1')}/readyz`)).status).toBe(503)
    await Promise.all(['n2', 'n3'].map((id) => cluster.stop(id)))
    for (const id of ['n2', 'n3']) cluster.start(id, NEW)
    await cluster.waitForAll()
    expect(await post('n1')).toMatchObject({ results: [{ outcome: 'duplicate' }] })
  },
  200_000,
)

test('the logs that be81193 has stored add no event and no conflict after the upgrade', async ({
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
      path.join(root, root === ROOT ? 'cluster/commands/publish.ts' : 'cluster/publish.ts'),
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
  const { last_position } = await stats()
  expect(last_position).toBeGreaterThan(requests.length + files.length)

  await Promise.all(cluster.ids.map((id) => cluster.stop(id)))
  for (const id of cluster.ids) cluster.start(id, NEW)
  await cluster.waitForAll()
  await Promise.all([...cluster.urls.map(send), ship(ROOT)])

  expect(await stats()).toMatchObject({ last_position, conflicts: 0 })
}, 200_000)
