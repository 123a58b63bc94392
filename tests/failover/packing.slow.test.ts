// Real nodes are killed while they pack, beside erasures, a rule that expires ids, snapshots, damaged packs
// and full disks. They are the model test's bundle, whose small blocks keep packing and the purge at work.
//
// KILLS=200 npm run test:slow -- tests/failover/packing.slow.test.ts

import { execFile } from 'node:child_process'
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { compare } from '../cluster/load.ts'
import { SHORT_LOG, test } from '../fixture.ts'
import { bundled, ROOT } from '../model/checkout.ts'
import { unpackedText, ZSTD_MAGIC } from '../unpacked.ts'
import { volume } from '../volume.ts'

const KILLS = Number(process.env.KILLS ?? volume(4, 20))
/** So many kills have one full disk, and one store that is lost or damaged. */
const ROUND = volume(2, 10)
const programs = await bundled(ROOT)
const SOON = { timeout: 120_000, interval: 200 }
const textOf = (topic, id) => `<<${topic}>> ${id} `.repeat(topic === 'kept' ? 600 : 20)

/** False if the node has not taken it. */
async function send(url, method, route, body) {
  const headers = { 'content-type': 'application/json' }
  const request = {
    method,
    headers,
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(5_000),
  }
  return fetch(url + route, request)
    .then((response) => response.text().then(() => response.ok))
    .catch(() => false)
}

async function metric(url, name) {
  const lines = (await (await fetch(`${url}/metrics`)).text()).split('\n')
  return Number(lines.find((line) => line.startsWith(`sekali_${name} `))?.split(' ')[1])
}

/** The ids of the kept events whose content is right. */
async function keptAt(url) {
  const ids = new Set()
  for (let after = '0'; after !== null;) {
    const query = `topic=kept&limit=1000&consistency=linearizable&after=${after}`
    const { events, next } = await (await fetch(`${url}/events?${query}`)).json()
    for (const { event_id, payload } of events)
      if (payload.text === textOf('kept', event_id)) ids.add(event_id)
    after = next
  }
  return ids
}

const filesIn = (folder) => readdirSync(folder).map((name) => path.join(folder, name))

function damagePacks(state) {
  for (const file of filesIn(state).filter((name) => name.endsWith('.ldb'))) {
    const table = readFileSync(file)
    for (let at = table.indexOf(ZSTD_MAGIC); at !== -1; at = table.indexOf(ZSTD_MAGIC, at + 1))
      table[at + 20] ^= 1
    writeFileSync(file, table)
  }
}

test.concurrent.for(volume([1], [1, 3]))(
  `%i nodes survive ${KILLS} kills while they pack`,
  { timeout: (KILLS + 5) * 60_000 },
  async (count, { expect, directory, newCluster }) => {
    const started = (count, env) => newCluster({ count, env, entry: programs('node') })
    const cluster = await started(count, SHORT_LOG)
    const [url] = cluster.urls
    const stateOf = (id) => path.join(cluster.dataDir.nodeDir(id), 'state')
    const surely = (...request) => expect.poll(() => send(url, ...request), SOON).toBe(true)
    const acknowledged = []
    let batches = 0
    const publish = async () => {
      const event_id = `${batches++}`
      const events = ['kept', 'erased', 'expired'].map((topic) => ({
        ...{ topic, event_id, payload: { text: textOf(topic, event_id) } },
      }))
      if (await send(url, 'POST', '/publish', events)) acknowledged.push(event_id)
    }
    const expectKept = (at) =>
      expect
        .poll(() => keptAt(at).then((kept) => acknowledged.filter((id) => !kept.has(id))), SOON)
        .toEqual([])
    const rule = { topic: 'expired', max_age_sec: 1, max_id_age_sec: 2 }
    await surely('PUT', '/retention', { rules: [rule] })

    for (let kill = 1; kill <= KILLS; kill += 1) {
      const victim = cluster.ids[kill % count]
      const packed = () => metric(cluster.url(victim), 'pack_bytes{size="logical"}')
      if (kill % 3 === 0) await surely('POST', '/forget', { topic: 'erased' })
      const publishSome = () => Promise.all(Array.from({ length: 4 }, publish))
      // The purge lowers this figure, and only packing raises it.
      let seen = await packed()
      const isPacking = async () => {
        if ((await metric(cluster.url(victim), 'pack_pending_blocks')) < 8) await publishSome()
        const before = seen
        seen = await packed()
        return seen > before
      }
      await expect.poll(isPacking, { ...SOON, interval: 30 }).toBe(true)
      const inFlight = publishSome()
      await sleep(Math.random() * 100)
      const harm = count > 1 && kill % ROUND === 0 ? ['lost', 'damaged'][(kill / ROUND) % 2] : null
      const struck = cluster.ids.filter((id) => id === victim || (!harm && Math.random() < 0.2))
      await Promise.all(struck.map((id) => cluster.kill(id, 'SIGKILL')))
      if (harm === 'lost') rmSync(stateOf(victim), { recursive: true })
      if (harm === 'damaged') damagePacks(stateOf(victim))
      const isFull = kill % ROUND === ROUND / 2
      const full = { ...SHORT_LOG, DISK_RESERVE_BYTES: `${2 ** 40}` }
      for (const id of struck) cluster.start(id, isFull && id === victim ? full : SHORT_LOG)
      if (isFull) {
        await expect.poll(() => metric(cluster.url(victim), 'disk_low'), SOON).toBe(1)
        await cluster.kill(victim, 'SIGKILL')
        cluster.start(victim, SHORT_LOG)
      }
      await Promise.all([cluster.waitForAll(), inFlight])
      if (harm) await expectKept(cluster.url(victim))
    }

    await surely('POST', '/forget', { topic: 'erased' })
    for (const id of cluster.ids) {
      await expectKept(cluster.url(id))
      await expect.poll(() => metric(cluster.url(id), 'pack_pending_blocks'), SOON).toBe(0)
      const topics = () =>
        new Set(
          filesIn(stateOf(id)).flatMap((file) => [
            ...new Set(unpackedText(file).match(/<<(?:kept|erased|expired)>>/g)),
          ]),
        )
      await expect.poll(topics, SOON).toEqual(new Set(['<<kept>>']))
    }
    if (count > 1) expect(await compare(cluster.urls)).toMatchObject({ code: 0 })
    else expect(readdirSync(cluster.dataDir.nodeDir('n1'))).toEqual(['.lock', 'log', 'state'])
    const folder = path.join(directory, 'backup')
    await promisify(execFile)(process.execPath, [programs('backup'), folder, '--nodes', url])
    await expectKept((await started(1, { RESTORE_FROM: folder })).urls[0])
    const first = await metric(url, 'raft_first_index')
    console.log(`${count} nodes, ${KILLS} kills, ${acknowledged.length} batches, log from ${first}`)
  },
)
