// A real node without peers whose log no longer has its first entry: its store is the last copy, and
// no start, kill or second process may move or delete it (node/README.md, rule 9).

import { spawnSync } from 'node:child_process'
import { hash } from 'node:crypto'
import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { beforeAll, expect } from 'vitest'
import { nodeProgram } from '../../cluster/local/node-program.ts'
import { backup as saveBackup } from '../cluster/commands/backup/tools.ts'
import { until } from '../cluster/follow-world.ts'
import { clusterOfFile, directoryOfFile, SHORT_LOG, test } from '../fixture.ts'
import { drawn, IS_FULL } from '../volume.ts'

const EVENTS = 30

const root = directoryOfFile()
const filled = await clusterOfFile({ data: path.join(root, 'filled'), count: 1, env: SHORT_LOG })
const { ports } = filled
const PORT = ports.basePort
let newCluster: typeof clusterOfFile

test.beforeEach(({ newCluster: ofThisTest }) => {
  newCluster = ofThisTest
})

async function clusterIn(name: string, more = {}, count = 1) {
  const [data, env] = [path.join(root, name), { ...SHORT_LOG, ...more }]
  const cluster = await newCluster({ data, count, ports, env, isStarted: false })
  return { cluster, url: cluster.urls[0]!, folder: cluster.dataDir.nodeDir('n1') }
}

beforeAll(async () => {
  const [url] = filled.urls
  for (let number = 0; number < EVENTS; number += 1) {
    const payload = { text: `PAYLOAD-${number}-${'x'.repeat(150_000)}` }
    const body = JSON.stringify({ topic: 't', event_id: `${number}`, payload })
    const headers = { 'content-type': 'application/json' }
    expect((await fetch(`${url}/publish`, { method: 'POST', headers, body })).status).toBe(200)
  }
  const metrics = async () => (await fetch(`${url}/metrics`)).text()
  await until(
    'the log is trimmed',
    async () => !/^sekali_raft_first_index 1$/m.test(await metrics()),
  )
  await filled.stopAll()
})

async function copy() {
  rmSync(path.join(root, 'copy'), { recursive: true, force: true })
  cpSync(path.join(root, 'filled'), path.join(root, 'copy'), { recursive: true })
  const made = await clusterIn('copy')
  return { ...made, state: path.join(made.folder, 'state') }
}

function runUntilItEnds(folder: string) {
  const env = { NODE_ID: 'n1', PEERS: `n1=http://127.0.0.1:${PORT + 1_001}`, PORT: `${PORT + 1}` }
  const options = { env: { ...process.env, ...env, DATA_DIR: folder }, timeout: 60_000 }
  return spawnSync(process.execPath, [nodeProgram()], { ...options, encoding: 'utf8' })
}

const tablesIn = (state: string) => readdirSync(state).filter((name) => name.endsWith('.ldb'))

async function expectWhole({ url, folder }: Awaited<ReturnType<typeof copy>>) {
  const { events } = (await (await fetch(`${url}/events?limit=1`)).json()) as { events: unknown[] }
  expect(events).toMatchObject([{ event_id: '0' }])
  expect(await (await fetch(`${url}/stats`)).json()).toMatchObject({ unique_processed: EVENTS })
  expect(readdirSync(folder)).toEqual(['.lock', 'log', 'state'])
}

test('three kills and an unfinished table lose nothing', async () => {
  const node = await copy()
  for (let kill = 0; kill < 3; kill += 1) {
    await node.cluster.up()
    await node.cluster.kill('n1', 'SIGKILL')
  }
  writeFileSync(path.join(node.state, '900000.ldb'), 'half a table')
  // A power cut can tear the files of the lock, too.
  writeFileSync(path.join(node.folder, '.lock', 'CURRENT'), 'torn')

  await node.cluster.up()

  await expectWhole(node)
})

test('a second process touches nothing, also beside a release that locks only its store', async () => {
  const node = await copy()
  await node.cluster.up()
  const starts = () => readFileSync(path.join(node.state, 'starts.json'), 'utf8')
  const before = starts()

  const first = runUntilItEnds(node.folder)
  rmSync(path.join(node.folder, '.lock'), { recursive: true })
  const second = runUntilItEnds(node.folder)

  expect([first.status, second.status]).toEqual([5, 5])
  expect(starts()).toBe(before)
  await expectWhole(node)
})

const HARM: Record<string, (state: string) => void> = {
  'a changed event': (state) => {
    for (const name of tablesIn(state)) {
      const table = readFileSync(path.join(state, name), 'latin1')
      writeFileSync(path.join(state, name), table.replaceAll('PAYLOAD-0-', 'PAYLOAG-0-'), 'latin1')
    }
  },
  'a lost log': (state) => rmSync(path.join(state, '..', 'log'), { recursive: true }),
}

test.each(Object.keys(HARM))('%s: the node ends with 10, and keeps its files', async (harm) => {
  const { folder, state } = await copy()
  HARM[harm]!(state)
  const payloads = () =>
    tablesIn(state).flatMap(
      (name) => readFileSync(path.join(state, name), 'latin1').match(/(?<=PAYLOA[DG]-)\d+/g) ?? [],
    )

  const { status, stderr } = runUntilItEnds(folder)

  expect(status).toBe(10)
  expect(stderr).toContain('restore a backup')
  const mark = harm === 'a lost log' ? ['catching-up'] : []
  expect(readdirSync(folder)).toEqual(['.lock', ...mark, 'log', 'state'])
  // Background work may have written a pack again, so the tables can have an event twice.
  expect(new Set(payloads()).size).toBe(EVENTS)
})

async function run(name: string, env = {}, count = 1) {
  const node = await clusterIn(name, env, count)
  await node.cluster.up()
  return node
}

const post = (url: string, body: object) =>
  fetch(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  })

/** Without the text logs of LevelDB, which the test for a second process rotates. */
const contentOf = (folder: string) =>
  ['log', 'state'].flatMap((part) =>
    readdirSync(path.join(folder, part))
      .filter((name) => !name.startsWith('LOG'))
      .map((name) => [name, hash('sha1', readFileSync(path.join(folder, part, name)))]),
  )

test.each(drawn(['a damaged event that waits for the purge', 'a log that lost its end'], 1))(
  '%s: RESCUE=on saves the new events, and changes no file',
  async (harm) => {
    const first = await copy()
    const { folder, state, url } = first
    const backup = path.join(mkdtempSync(path.join(root, 'rescue-')), 'backup')
    await first.cluster.up()
    await saveBackup(first, backup)
    await post(`${url}/publish`, { topic: 'new', event_id: 'saved' })
    if (harm.includes('purge')) {
      await post(`${url}/forget`, { topic: 't' })
      await first.cluster.kill('n1', 'SIGKILL')
      HARM['a changed event']!(state)
    } else {
      const log = path.join(folder, 'log')
      cpSync(log, `${backup}-log`, { recursive: true })
      await post(`${url}/publish`, { topic: 'new', event_id: 'lost with the log' })
      await fetch(`${url}/events?topic=new`) // A read waits for the store.
      await first.cluster.kill('n1', 'SIGKILL')
      rmSync(log, { recursive: true })
      cpSync(`${backup}-log`, log, { recursive: true })
    }
    await first.cluster.stopAll()
    expect(runUntilItEnds(folder).status).toBe(10)
    const before = contentOf(folder)

    const rescue = await run('copy', { RESCUE: 'on' })
    expect((await post(`${url}/publish`, { topic: 'new', event_id: 'refused' })).status).toBe(503)
    await saveBackup(rescue, backup, { consistency: 'local' })
    await rescue.cluster.stopAll()

    expect(contentOf(folder)).toEqual(before)
    expect(readdirSync(folder)).toEqual(['.lock', 'log', 'state'])
    await run(`restored-${harm.length}`, { RESTORE_FROM: backup })
    expect(await (await fetch(`${url}/events?topic=new`)).json()).toMatchObject({
      events: [{ event_id: 'saved' }],
    })
  },
)

test('a rescue outlives a backup that meets damage, spares a linked log, and leaves no copy', async () => {
  const { cluster, folder, state } = await copy()
  await cluster.stopAll()
  const log = path.join(root, 'copy', 'other-disk')
  renameSync(path.join(folder, 'log'), log)
  symlinkSync(log, path.join(folder, 'log'))
  HARM['a changed event']!(state)
  const before = contentOf(folder)

  const rescue = await run('copy', { RESCUE: 'on' })
  const saving = saveBackup(rescue, path.join(root, 'copy', 'backup'), { consistency: 'local' })
  await expect(saving).rejects.toThrow('no node sent a complete backup')
  expect((await fetch(`${rescue.url}/events?after=${EVENTS - 1}`)).status).toBe(200)
  await rescue.cluster.kill('n1', 'SIGKILL')
  await rescue.cluster.stopAll()
  expect(contentOf(folder)).toEqual(before)

  expect(runUntilItEnds(folder).status).toBe(10)
  expect(readdirSync(folder)).toEqual(['.lock', 'log', 'state'])
})

test('a follower catches up with the smallest frames', async () => {
  const limits = {
    FRAME_BYTES_MAX: '262144',
    BODY_BYTES_MAX: '200000',
    EVENT_BYTES_MAX: '150000',
    ENTRY_BYTES_TARGET: '100000',
    LOG_KEEP_BYTES: '67108864',
  }
  const { cluster, url } = await run('small-frames', limits, 3)
  await cluster.stop('n3')
  for (let number = 0; number < 12; number += 1) {
    const event = { topic: 't', event_id: `${number}`, payload: { text: 'x'.repeat(50_000) } }
    expect((await post(`${url}/publish`, event)).status).toBe(200)
  }

  cluster.start('n3')

  await cluster.waitForAll()
  await until('n3 is ready', async () => (await fetch(`${cluster.urls[2]}/readyz`)).ok)
  expect((await fetch(`${cluster.urls[2]}/events/t/11?min_position=12`)).status).toBe(200)
})

test('nodes that all lost their logs found no empty cluster, also after a restart', async () => {
  const { cluster, url, folder } = await run('three', {}, 3)
  await post(`${url}/publish`, { topic: 't', event_id: '1' })
  await cluster.stopAll()
  for (const id of cluster.ids) rmSync(path.join(folder, '..', id, 'log'), { recursive: true })
  const standings = () =>
    Promise.all(
      cluster.urls.map((url) =>
        fetch(`${url}/stats`)
          .then((r) => r.json())
          .then(
            (stats) => stats.node.standing,
            () => null,
          ),
      ),
    )

  for (let start = 0; start < 2; start += 1) {
    const { cluster: again } = await clusterIn('three', {}, 3)
    again.startAll()
    await until('they listen', async () => !(await standings()).includes(null))
    expect(await standings()).toEqual(['suspect', 'suspect', 'suspect'])
    await again.stopAll()
  }
  expect(readdirSync(folder)).toEqual(['.lock', 'catching-up', 'log', 'state', 'state.damaged'])
})

test('a last copy that was given up under an outdated PEERS is rescued, not forgotten', async () => {
  const { cluster, folder, url } = await copy()
  await cluster.stopAll()
  rmSync(path.join(folder, 'log'), { recursive: true })
  const PEERS = [1, 2, 3].map((n) => `n${n}=http://127.0.0.1:${PORT + 1_000 + n}`).join()
  const { cluster: outdated } = await clusterIn('copy', { PEERS })
  outdated.start('n1')
  await until('it gives up its store', () => readdirSync(folder).includes('state.damaged'))
  await until('it listens', () => fetch(`${url}/stats`).then(Boolean, () => false))
  await outdated.stopAll()

  const { status, stderr } = runUntilItEnds(folder)

  expect([status, stderr]).toEqual([10, expect.stringContaining('state.damaged')])
  renameSync(path.join(folder, 'state.damaged'), path.join(folder, 'state.damaged.superseded-1'))
  expect(runUntilItEnds(folder).status).toBe(10)
  const backup = path.join(root, 'given-up-backup')
  const rescue = await run('copy', { RESCUE: 'on' })
  await saveBackup(rescue, backup, { consistency: 'local' })
  await rescue.cluster.stopAll()
  await expectWhole(await run('given-up', { RESTORE_FROM: backup }))
})

test.runIf(IS_FULL)(
  'a member that reaches nobody is live and not ready, also while it waits to restore',
  async () => {
    const backup = path.join(root, 'backup')
    const node = await copy()
    await node.cluster.up()
    await saveBackup(node, backup)
    const ops = `http://127.0.0.1:${PORT + 5}`
    const status = (route: string) =>
      fetch(ops + route).then(
        ({ status }) => status,
        () => null,
      )

    for (const [name, more] of Object.entries({ new: {}, restoring: { RESTORE_FROM: backup } })) {
      const env = { OPS_PORT: `${PORT + 5}`, ...more }
      const alone = await newCluster({ env, isStarted: false })
      alone.start('n1')
      if (name === 'new') await until('it listens', async () => (await status('/metrics')) === 200)
      else await until('it is live', async () => (await status('/livez')) === 200)

      expect([await status('/livez'), await status('/readyz')]).toEqual([200, 503])
      await alone.kill('n1', 'SIGKILL')
    }
  },
)
