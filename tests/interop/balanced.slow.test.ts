// Three real nodes behind HAProxy or nginx with the settings of the manual, under webhooks that nobody retries:
// through a rolling restart, a crash, and with slow disks. `SLOW_SECONDS=120` gives the long run.

import { spawn } from 'node:child_process'
import { createHmac } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { Sekali } from '../../client/index.ts'
import { SlowDisk, slowDiskLacks } from '../../cluster/verify/chaos/slow-disk.ts'
import { machines } from '../failover/hand-made.ts'
import { SteadyLoad } from '../failover/steady-load.ts'
import { startNginx } from '../nginx.ts'
import { program } from '../programs.ts'
import { drawn, IS_FULL, volume } from '../volume.ts'

const ALL = [1, 2, 3]
const SECRET = 'h'.repeat(32)
const PER_SECOND = volume(10, 50)
const SLOW_MS = 1_000 * Number(process.env.SLOW_SECONDS ?? 20)
/** HAProxy checks every 2 s, and gives a node up after three failures. */
const NOTICED_MS = 6_000
const READY_GRACE_MS = 5_000
const EXAMPLES = path.join(import.meta.dirname, '../../docs/examples')
const example = (name: string) => readFileSync(path.join(EXAMPLES, name), 'utf8')
const SHUTDOWN_DELAY_MS = /SHUTDOWN_DELAY_MS=(\d+)/.exec(
  example('../../cluster/commands/init/sekali.service'),
)![1]

/** Their port for hooks is open beyond loopback, so they have the default SHUTDOWN_DELAY_MS. */
async function nodesWithHooks() {
  const m = await machines()
  const HOOKS_FILE = m.dataOf('hooks.json')
  writeFileSync(
    HOOKS_FILE,
    JSON.stringify({ hooks: [{ name: 'code', kind: 'github', secrets: [SECRET] }] }),
  )
  const hooksPorts = ALL.map(() => m.lease.spare())
  const start = (n: number) =>
    m.start(n, ALL, { HOOKS_FILE, HOOKS_HOST: '0.0.0.0', HOOKS_PORT: hooksPorts[n - 1] })
  const nodes = Object.fromEntries(ALL.map((n) => [n, start(n)]))
  await m.ready(...ALL)
  return { m, nodes, start }
}

async function behindNginx() {
  const { m, nodes, start } = await nodesWithHooks()
  const port = m.lease.spare()
  await startNginx(m.dataOf(''), port, m.url)
  return { m, nodes, start, front: `127.0.0.1:${port}/sekali` }
}

async function balanced() {
  const { m, nodes, start } = await nodesWithHooks()
  const front = `127.0.0.1:${m.lease.spare()}`
  const settings = example('haproxy.cfg')
    .replace(/bind \S+/, `bind ${front}`)
    .replaceAll(/10\.0\.0\.(\d):8001/g, (_, n) => new URL(m.url(Number(n))).host)
  writeFileSync(m.dataOf('haproxy.cfg'), settings)
  const proxy = spawn(program('haproxy', 'haproxy'), ['-db', '-f', m.dataOf('haproxy.cfg')])
  onTestFinished(() => void proxy.kill('SIGKILL'))
  let said = ''
  proxy.stderr.on('data', (text) => (said += text))
  const givenUp = (n: number) => expect.poll(() => said).toContain(`sekali/n${n} is DOWN`)
  await expect
    .poll(() =>
      fetch(`http://${front}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      ),
    )
    .toBe(true)
  const leadership = async () => {
    const { leader, term } = await m.cluster(1)
    return { leader: Number(leader?.node_id[1]), term }
  }
  return { m, nodes, start, front, leadership, givenUp }
}

function statusOf(front: string, id: number, text?: string): Promise<number | string> {
  const body = JSON.stringify({ id, text })
  const headers = {
    'x-github-delivery': `d-${id}`,
    'x-github-event': 'push',
    'x-hub-signature-256': `sha256=${createHmac('sha256', SECRET).update(body).digest('hex')}`,
  }
  return fetch(`http://${front}/hooks/code`, { method: 'POST', body, headers }).then(
    async (response) => (await response.text()) && response.status,
    String,
  )
}

function deliveriesTo(front: string) {
  const sent: Promise<{ atMs: number; tookMs: number; status: number | string }>[] = []
  const startMs = performance.now()
  const deliver = async (id: number) => {
    const atMs = performance.now()
    const status = await statusOf(front, id)
    return { atMs, tookMs: performance.now() - atMs, status }
  }
  const timer = setInterval(() => {
    while (sent.length < ((performance.now() - startMs) * PER_SECOND) / 1_000)
      sent.push(deliver(sent.length))
  }, 10)
  onTestFinished(() => clearInterval(timer))
  return async () => {
    clearInterval(timer)
    const all = await Promise.all(sent)
    const failed = all.filter(({ status }) => status !== 200)
    const slowestMs = Math.round(Math.max(...all.map(({ tookMs }) => tookMs)))
    console.log(
      `${all.length} deliveries, ${failed.length} failed, the slowest took ${slowestMs} ms`,
    )
    return { all, failed }
  }
}

async function slowDown(pids: number[], delayMs: number) {
  expect(await slowDiskLacks()).toBeNull()
  const disks = pids.map((pid) => new SlowDisk(pid, delayMs))
  onTestFinished(async () => void (await Promise.all(disks.map((disk) => disk.end()))))
  const isTraced = (pid: number) =>
    !/TracerPid:\s0/.test(readFileSync(`/proc/${pid}/status`, 'utf8'))
  await expect.poll(() => pids.every(isTraced), { interval: 5 }).toBe(true)
}

test('Kubernetes drains as long as systemd does, and replaces no pod by itself', () => {
  expect(example('kubernetes.yaml')).toContain(`SHUTDOWN_DELAY_MS, value: '${SHUTDOWN_DELAY_MS}'`)
  expect(example('kubernetes.yaml')).toContain('updateStrategy: { type: OnDelete }')
})

test.each(
  drawn(
    [
      ['HAProxy', balanced],
      ['nginx', behindNginx],
    ],
    1,
  ),
)('a rolling restart behind %s loses no webhook, and one of 5 MB passes', async (_, setUp) => {
  const { m, nodes, start, front } = await setUp()
  const end = deliveriesTo(front)

  for (const n of ALL) {
    expect(await nodes[n].stop()).toBe(0)
    start(n)
    await m.ready(n)
  }
  const { all, failed } = await end()

  expect(failed).toEqual([])
  expect((await m.call(1, '/stats?consistency=linearizable')).body.unique_processed).toBe(
    all.length,
  )
  expect(await statusOf(front, all.length, 'x'.repeat(5_000_000))).toBe(200)
})

test.each(volume(['leader'], ['leader', 'follower']))(
  'after kill -9 of a %s, only the webhooks that were in flight there fail',
  async (role) => {
    const { m, nodes, front, leadership, givenUp } = await balanced()
    const end = deliveriesTo(front)
    // Until a node has passed its first health check, HAProxy would give it up at the first failure.
    await expect
      .poll(async () => (await m.call(1, '/stats')).body.unique_processed)
      .toBeGreaterThan(2 * PER_SECOND)
    const { leader } = await leadership()
    const victim = role === 'leader' ? leader : (leader % 3) + 1

    await nodes[victim].stop('SIGKILL')
    const deadMs = performance.now()
    await givenUp(victim)
    const { all, failed } = await end()

    // A request in flight gets 502 or loses its connection. 503 means that nobody took it.
    expect(failed.filter(({ atMs, status }) => atMs > deadMs || status === 503)).toEqual([])
    expect(all.filter(({ atMs }) => atMs > deadMs).length).toBeGreaterThan(ALL.length)
  },
)

// The tests with slow disks hold the nodes to deadlines.
test.runIf(IS_FULL)(
  'while every write of all disks takes 2 s, no publish fails, and the leader stays',
  async () => {
    const { m, nodes, front, leadership } = await balanced()
    const before = await leadership()
    const sekali = new Sekali({ nodes: ALL.map(m.url) })
    onTestFinished(() => sekali.close())

    await slowDown(
      ALL.map((n) => nodes[n].pid),
      2_000,
    )
    const end = deliveriesTo(front)
    const load = new SteadyLoad(sekali, PER_SECOND)
    await sleep(SLOW_MS)
    const { all, failed } = await end()
    await load.stop()

    expect([failed, load.failures, await leadership()]).toEqual([[], [], before])
    expect(all.every(({ tookMs }) => tookMs > 1_000)).toBe(true)
    for (const n of ALL) expect((await m.call(n, '/readyz')).status).toBe(200)
  },
)

test.runIf(IS_FULL).each([
  ['leader', 4_000],
  ['follower', 4_000],
  ['follower', 12_000],
])('a %s whose writes take %i ms causes no error after the grace time', async (role, delayMs) => {
  const { m, nodes, front, leadership } = await balanced()
  const { leader } = await leadership()
  const slow = role === 'leader' ? leader : (leader % 3) + 1
  const end = deliveriesTo(front)

  await slowDown([nodes[slow].pid], delayMs)
  const dueMs = performance.now() + READY_GRACE_MS + NOTICED_MS
  await sleep(READY_GRACE_MS)
  const check = fetch(`${m.url(slow)}/readyz`, { signal: AbortSignal.timeout(2_000) })
  expect(
    await check.then(
      ({ ok }) => ok,
      () => false,
    ),
  ).toBe(false)
  await sleep(SLOW_MS - READY_GRACE_MS)
  const { may_fail } = await m.cluster((slow % 3) + 1)
  const { failed } = await end()

  expect([failed.filter(({ atMs }) => atMs > dueMs), may_fail]).toEqual([[], 0])
})
