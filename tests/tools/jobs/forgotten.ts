// How soon a fair or ordered group drops a forgotten backlog, and what that costs the jobs beside it.
// With `--nodes 0`, the node runs in this process, so that `node --cpu-prof` sees it.
//
//   node tests/tools/jobs/forgotten.ts [--nodes 1] [--jobs 400000] [--sources 1,10000] [--group fair]
//                                      [--spread 0] [topic] [pattern] [ids] [rule]
//
// `pattern` and `ids` leave a live job after each four forgotten ones. `rule` sets an age limit.
// `--spread` delays each job by up to so many seconds, so that they fall due in another order.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { FORGET_IDS_MAX, MAX_AGE_SEC_MIN } from '../../../client/contract/api/retention.ts'
import { Sekali } from '../../../client/index.ts'
import { leasePorts } from '../../../cluster/local/ports.ts'
import { startCluster } from '../../../cluster/testing.ts'
import { readConfig } from '../../../node/config/config.ts'
import { startNode } from '../../../node/node.ts'
import { createLog } from '../../../node/util/log.ts'

const BATCH = 5_000
const LIVE_EVERY = 5
const OTHER_JOBS = 20_000
const POLL_MS = 100
const CLOCK_ENTRIES_PER_SECOND_MAX = 5
const GROUPS = { fair: { fair: true }, ordered: { order: 'source' } }

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    nodes: { type: 'string', default: '1' },
    jobs: { type: 'string', default: '400000' },
    sources: { type: 'string', default: '1,10000' },
    spread: { type: 'string', default: '0' },
    group: { type: 'string', default: 'fair' },
  },
})
const forgottenCount = Number(values.jobs)
const spread = Number(values.spread)

async function startHere() {
  const directory = mkdtempSync(path.join(tmpdir(), 'sekali-forgotten-'))
  const { basePort, release } = await leasePorts()
  const env = {
    ...{ NODE_ID: 'n1', HOST: '127.0.0.1', PORT: `${basePort}`, DATA_DIR: directory },
    ...{ PEERS: `n1=http://127.0.0.1:${basePort + 1}`, PEER_HOST: '127.0.0.1' },
  }
  const monotonicMs = () => performance.now()
  const node = await startNode(readConfig(env, assert.fail).config, {
    ...{ version: '0.0.0', monotonicMs, wallMs: Date.now, random: Math.random },
    log: createLog({ level: 'error', nodeId: 'n1', monotonicMs }),
    drawStoreId: () => randomBytes(16).toString('hex'),
    drawLife: () => 1,
    drawSalt: () => randomBytes(16),
    onFatal: assert.ifError,
  })
  const url = `http://127.0.0.1:${node.port}`
  await until(async () => (await fetch(`${url}/readyz`)).ok)
  async function close() {
    await node.stop()
    await release()
    rmSync(directory, { recursive: true })
  }
  return { nodes: [url], close }
}

async function until(isSo) {
  while (!(await isSo())) await sleep(POLL_MS)
}

async function measure(kind, sources, nodes, sekali, warnings) {
  async function ask(method, route, body) {
    const headers = { 'content-type': 'application/json' }
    const reply = await fetch(nodes.at(-1) + route, { method, headers, body: JSON.stringify(body) })
    assert(reply.ok, await reply.clone().text())
    return reply.json()
  }
  const figures = async (topic) => (await ask('GET', `/queue/groups?topic=${topic}`)).groups[0]
  const isMixed = kind === 'pattern' || kind === 'ids'
  const liveCount = isMixed ? forgottenCount / (LIVE_EVERY - 1) : 0
  const events = Array.from({ length: forgottenCount + liveCount }, (_, at) => ({
    topic: isMixed && at % LIVE_EVERY === LIVE_EVERY - 1 ? 'jobs.live.a' : 'jobs.old.a',
    event_id: `${at}`,
    source: `customer-${Math.floor(at / LIVE_EVERY) % sources}`,
    ...(spread > 0 && { delay_sec: 1 + (at % spread) }),
  }))
  const others = Array.from({ length: OTHER_JOBS }, (_, at) => ({ topic: 'other', id: `${at}` }))
  await until(() => ask('PUT', '/queue/groups', { topic: 'other', fair: true }).catch(() => false))
  await ask('PUT', '/queue/groups', { topic: 'jobs.**', ...GROUPS[values.group] })
  for (const all of [others.map(({ topic, id }) => ({ topic, event_id: id })), events])
    for (let at = 0; at < all.length; at += BATCH)
      await ask('POST', '/publish', all.slice(at, at + BATCH))
  await sleep(1_000 * spread)
  // An ordered group loads its backlog only while a worker has one of its jobs.
  const { token } = await ask('POST', '/queue/consume', {
    topic: 'jobs.**',
    visibility_timeout_sec: 3_600,
  })
  await untilLoaded(nodes[0])
  await ask('POST', '/queue/nack', { topic: 'jobs.**', token, mode: 'release' })

  await forget(kind, events, ask)
  const startMs = performance.now()
  const startCpu = process.threadCpuUsage()
  const msUntil = (done) => done.then(() => Math.round(performance.now() - startMs))
  await ask('POST', '/forget', { topic: 'other' })
  await ask('POST', '/publish', { topic: 'jobs.live.a', event_id: 'new', source: 'customer-0' })
  const ran = Promise.withResolvers()
  const worker = sekali.work('jobs.**', { concurrency: 1 }, ({ topic }) => {
    assert.equal(topic, 'jobs.live.a')
    ran.resolve()
    return sleep(POLL_MS)
  })
  const isDropped = async (topic, count) => {
    const { waiting, held, done, forgotten } = await figures(topic)
    return forgotten === count && waiting + held + done === (topic === 'other' ? 0 : liveCount + 1)
  }
  const dropped = msUntil(until(() => isDropped('jobs.**', forgottenCount)))
  const [droppedMs, liveMs, otherMs, publishMs] = await Promise.all([
    dropped,
    msUntil(ran.promise),
    msUntil(until(() => isDropped('other', OTHER_JOBS))),
    longestMsOf(() => ask('POST', '/publish', { topic: 'logs', event_id: 'same' }), dropped),
  ])
  const { user, system } = process.threadCpuUsage(startCpu)
  const cpu =
    values.nodes === '0' ? ` (${Math.round((user + system) / 1_000)} ms of the main thread)` : ''
  await worker.stop()
  assert.deepEqual(warnings, [])
  return `dropped after ${droppedMs} ms${cpu}, a live job ran after ${liveMs} ms, another group dropped ${OTHER_JOBS} after ${otherMs} ms, a publish took at most ${publishMs} ms`
}

/** Resolves when the last event is forgotten. */
async function forget(kind, events, ask) {
  if (kind === 'topic') return ask('POST', '/forget', { topic: 'jobs.old.a' })
  if (kind === 'pattern') return ask('POST', '/forget', { topic: 'jobs.old.*' })
  if (kind === 'rule') {
    const rule = { topic: 'jobs.old.a', max_age_sec: MAX_AGE_SEC_MIN, also_unfinished: true }
    await ask('PUT', '/retention', { rules: [rule] })
    return until(
      async () => (await ask('GET', '/events?topic=jobs.old.a&limit=1')).events.length === 0,
    )
  }
  const ids = events
    .filter(({ topic }) => topic === 'jobs.old.a')
    .map(({ topic, event_id }) => ({ topic, event_id }))
  while (ids.length > 0) await ask('POST', '/forget', { ids: ids.splice(0, FORGET_IDS_MAX) })
}

/** No figure tells a loaded job from an unread one, but loading takes many more entries than the clock. */
async function untilLoaded(node) {
  const applied = async () => (await fetch(`${node}/cluster`)).headers.get('sekali-applied')
  await until(async () => {
    const before = await applied()
    await sleep(1_000)
    return (await applied()) - before <= CLOCK_ENTRIES_PER_SECOND_MAX
  })
}

async function longestMsOf(call, end) {
  let isOver = false
  void end.then(() => (isOver = true))
  let longestMs = 0
  while (!isOver) {
    const startMs = performance.now()
    await call()
    longestMs = Math.max(longestMs, performance.now() - startMs)
    await sleep(10)
  }
  return Math.round(longestMs)
}

for (const kind of positionals.length > 0 ? positionals : ['topic', 'pattern', 'ids', 'rule']) {
  for (const sources of values.sources.split(',').map(Number)) {
    const count = Number(values.nodes)
    const cluster = await (count === 0
      ? startHere()
      : startCluster({ nodes: count, env: { FSYNC: 'on' } }))
    const warnings = []
    const sekali = new Sekali({ nodes: cluster.nodes, onWarning: (text) => warnings.push(text) })
    try {
      const result = await measure(kind, sources, cluster.nodes, sekali, warnings)
      console.log(`${kind}, ${sources} sources: ${result}`)
    } finally {
      await sekali.close()
      await cluster.close()
    }
  }
}
// A node expects its process to end, and leaves threads behind.
process.exit()
