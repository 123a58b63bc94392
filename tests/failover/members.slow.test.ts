// Real nodes are added and removed: under load, by `sekali start`, after a lost disk, and with cut links.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { Sekali } from '../../client/index.ts'
import type { NodeExit } from '../../cluster/local/exits.ts'
import { addMember, membersOf, removeMember, untilSettled } from '../../cluster/local/membership.ts'
import type { NodeEnv } from '../../cluster/local/processes.ts'
import { startCluster } from '../../cluster/testing.ts'
import { type Cluster, test } from '../fixture.ts'
import { unpack } from '../released/releases.ts'
import { IS_FULL, volume } from '../volume.ts'
import { SteadyLoad } from './steady-load.ts'

const ROOT = path.join(import.meta.dirname, '../..')
const PER_SECOND = volume(20, 200)
/** The last one whose members were fixed. */
const RELEASE = '2edddd3'
const PATIENTLY = { timeout: 150_000, interval: 100 }

async function addNodes(cluster: Cluster, count: number, env?: NodeEnv): Promise<string[]> {
  const ids = Array.from({ length: count }, () => cluster.add())
  for (const id of ids) cluster.start(id, env)
  for (const id of ids) await addMember(cluster, id)
  return ids
}

function exitOf(cluster: Cluster, id: string): Promise<NodeExit> {
  return new Promise((resolve) => cluster.on('exited', (exit) => exit.id === id && resolve(exit)))
}

async function run(...words: string[]): Promise<{ code: number; text: string }> {
  const child = spawn(process.execPath, [path.join(ROOT, 'cluster', 'sekali.mjs'), ...words])
  let text = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (text += data))
  const [code] = await once(child, 'close')
  return { code, text }
}

const event = (event_id: string) => ({ topic: 'members', event_id })

// Side by side, because released data waits a minute before its log format is raised.
test
  .runIf(IS_FULL)
  .concurrent(
    '1 → 3 → 5 → 3, then every machine is replaced, and no publish fails',
    async ({ expect, directory, newCluster, teardown }) => {
      unpack(RELEASE, 'store', directory)
      const cluster = await newCluster({ count: 1, data: directory })
      const sekali = cluster.client()
      const storedAt = async (id: string) =>
        (await (await fetch(`${cluster.url(id)}/stats?consistency=linearizable`)).json())
          .unique_processed
      const before = await storedAt('n1')
      const load = new SteadyLoad(sekali, PER_SECOND)
      teardown.add(() => load.stop())
      const remove = async (id: string, meanwhile = async () => {}) => {
        const exit = exitOf(cluster, id)
        await removeMember(cluster, id)
        await meanwhile()
        expect(await exit).toMatchObject({
          code: 4,
          lastWords: [expect.stringContaining('removed')],
        })
      }
      const killLeader = async () => {
        const leader = await cluster.waitForLeader()
        await cluster.kill(leader)
        cluster.start(leader)
      }

      await addNodes(cluster, 2)
      expect(await untilSettled(cluster)).toEqual(['n1', 'n2', 'n3'])
      await addNodes(cluster, 2)
      await killLeader()
      expect(await untilSettled(cluster)).toEqual(['n1', 'n2', 'n3', 'n4', 'n5'])
      for (const id of ['n4', 'n5']) await remove(id)
      expect(await untilSettled(cluster)).toEqual(['n1', 'n2', 'n3'])
      for (const old of ['n1', 'n2', 'n3']) {
        await addNodes(cluster, 1)
        await cluster.waitForAll()
        const isLeader = old === (await cluster.waitForLeader())
        await remove(old, isLeader ? undefined : killLeader)
        await untilSettled(cluster)
      }
      expect(await untilSettled(cluster)).toEqual(['n6', 'n7', 'n8'])
      const acknowledged = load.ids.length
      await expect.poll(() => load.ids.length).toBeGreaterThan(acknowledged + PER_SECOND)
      await load.stop()

      console.log(
        `${before} events before, ${load.ids.length} publishes, ${load.failures.length} failed`,
      )
      expect(load.failures).toEqual([])
      const ids = load.ids.map((event_id) => ({ topic: 'rolling', event_id }))
      const seen = await sekali.seen(ids, { consistency: 'linearizable' })
      expect(seen.filter(({ position }) => position === null)).toEqual([])
      expect(await run('compare', '--nodes', cluster.urls.join())).toMatchObject({ code: 0 })
      expect(await storedAt('n8')).toBe(before + ids.length)

      // None of the peers that it knows is left to tell it.
      const again = exitOf(cluster, 'n1')
      cluster.start('n1', { PEERS: `n1=${cluster.peerUrl('n1')}` })
      expect(await again).toMatchObject({ code: 4 })
    },
  )

test.concurrent('`start` grows the data of one node, and remembers who was removed', async ({
  expect,
  directory,
  ports,
  teardown,
}) => {
  if (IS_FULL) unpack(RELEASE, 'store', directory)
  const { basePort } = ports
  const common = ['--data', directory, '--base-port', String(basePort)]
  const start = (...more: string[]) => {
    const child = spawn(process.execPath, [
      path.join(ROOT, 'cluster', 'commands', 'start.ts'),
      ...common,
      ...more,
    ])
    const ended = once(child, 'close')
    let text = ''
    child.stdout.on('data', (data) => (text += data))
    const stop = async () => void (child.kill() && (await ended))
    teardown.add(stop)
    return { stop, says: (part: string) => expect.poll(() => text, PATIENTLY).toContain(part) }
  }
  const urlOf = (number: number) => `http://127.0.0.1:${basePort + number - 1}`
  const publishAt = (number: number) => {
    const sekali = new Sekali({ nodes: urlOf(number) })
    return sekali.publish(event('kept')).finally(() => sekali.close())
  }

  const one = start('--nodes', '1')
  await one.says('n1 leads')
  const first = await publishAt(1)
  await one.stop()
  const three = start('--nodes', '3')
  await three.says('The voters are now n1, n2, n3.')
  await three.stop()
  const five = start('--nodes', '5')
  await five.says('The voters are now n1, n2, n3, n4, n5.')
  for (const id of ['n1', 'n4']) {
    expect((await fetch(`${urlOf(2)}/members/${id}`, { method: 'DELETE' })).status).toBe(200)
    await five.says(`${id} is no member`)
  }
  await five.stop()
  const fewer = await run('start', ...common, '--nodes', '1')
  const again = start()
  await again.says(`3 nodes: ${[2, 3, 5].map(urlOf).join('  ')}\n`)

  expect(fewer).toEqual({ code: 1, text: expect.stringContaining('sekali members remove n5') })
  expect(await publishAt(5)).toMatchObject({
    ...{ outcome: 'duplicate', position: first.position },
  })
  expect(existsSync(path.join(directory, 'n1', 'state'))).toBe(true)
})

test('members that lose their disks come back, but never as a cluster of their own', async ({
  expect,
  directory,
  newCluster,
}) => {
  const cluster = await newCluster({ count: 1 })
  const backup = path.join(directory, 'backup')
  await cluster.client().publish(event('1'))
  expect(await run('backup', backup, '--nodes', cluster.url('n1'))).toMatchObject({ code: 0 })
  await addNodes(cluster, 2, { RESTORE_FROM: backup })
  await untilSettled(cluster)
  await cluster.client({ nodes: cluster.url('n2') }).publish(event('2'))
  const peers = (...ids: string[]) => ids.map((id) => `${id}=${cluster.peerUrl(id)}`).join()
  const wipe = async (id: string) => {
    await cluster.kill(id)
    rmSync(cluster.dataDir.nodeDir(id), { recursive: true })
  }
  const comeBack = async (id: string, env: NodeEnv) => {
    await wipe(id)
    cluster.start(id, env)
    const own = async () => (await cluster.stats()).get(id)
    await expect.poll(own).toMatchObject({ last_position: 2, node: { standing: 'member' } })
    await untilSettled(cluster)
  }

  await wipe('n1')
  const alone = exitOf(cluster, 'n1')
  cluster.start('n1', { PEERS: peers('n1') })
  expect(await alone).toMatchObject({ code: 4 })
  await comeBack('n1', { PEERS: peers('n1', 'n2') })
  await comeBack('n3', { PEERS: peers('n3', 'n1'), RESTORE_FROM: backup })
  await cluster.stop('n2')
  cluster.start('n2', { PEERS: peers('n2'), RESCUE: 'on' })

  const rescued = async () => (await cluster.stats()).get('n2')
  await expect.poll(rescued).toMatchObject({ last_position: 2, leader_id: null })
  const log = readFileSync(cluster.logPath('n2'), 'utf8')
  expect(log).toContain('sekali members add n2')
})

test.runIf(IS_FULL)(
  'nodes find each other although PEERS names only the first, which is gone',
  async ({ expect, newCluster }) => {
    const cluster = await newCluster({ count: 1 })
    const start = (id: string) =>
      cluster.start(id, { PEERS: `${id}=${cluster.peerUrl(id)},n1=${cluster.peerUrl('n1')}` })
    const ids = [cluster.add(), cluster.add(), cluster.add()]
    for (const id of ids) start(id)
    for (const id of ids) await addMember(cluster, id)
    await untilSettled(cluster)
    await removeMember(cluster, 'n1')
    await expect.poll(() => cluster.ids).toEqual(ids)
    await untilSettled(cluster)

    await Promise.all(ids.map((id) => cluster.kill(id)))
    for (const id of ids) start(id)
    await cluster.waitForAll()

    expect((await membersOf(cluster)).map(({ node_id }) => node_id)).toEqual(ids)
    expect(readFileSync(cluster.logPath('n2'), 'utf8')).toContain('PEERS names n1, but')
  },
)

test('a test cluster cuts the links to nodes that were added', async ({ expect }) => {
  await using cluster = await startCluster({ nodes: 3 })
  const added = await cluster.add()
  await cluster.remove('n1')
  const leaderOfAdded = async () =>
    ((await (await fetch(`${cluster.nodes.at(-1)}/stats`)).json()) as { leader_id: unknown })
      .leader_id

  await cluster.partition(added)
  await expect.poll(leaderOfAdded).toBeNull()
  await cluster.heal()

  expect([added, cluster.nodes.length]).toEqual(['n4', 3])
  expect(await leaderOfAdded()).not.toBeNull()
})
