// A node is killed again and again while its store gets packs, indexes, runs of ids and a saved filter. Shippers
// send new requests and repeat old ones meanwhile. It runs with the small limits of the model test, so all
// of that happens within a second.

import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'vitest'
import { PACKS_LOG_FORMAT } from '../../node/legacy/log-formats.ts'
import { NEWEST_LOG_FORMAT } from '../../node/machine/formats/log-format.ts'
import { test } from '../fixture.ts'
import { bundled, ROOT } from '../model/checkout.ts'
import { codeOf } from '../released/releases.ts'
import { streamsOf } from '../simulation/world/stream.ts'
import { volume } from '../volume.ts'

const [STORES, KILLS] = [volume(1, 20), volume(3, 10)]
const LINES = 60

const lineOf = (request, line) =>
  JSON.stringify({ time: '2026-03-04T10:00:00Z', msg: `line ${line} of request ${request}` })

async function ship(url, request) {
  const body = Array.from({ length: LINES }, (_, line) => lineOf(request, line)).join('\n')
  const query = `topic=logs.${request % 3}${request % 4 === 0 ? '&dedup=line' : ''}`
  const headers = { 'content-type': 'text/plain' }
  const response = await fetch(`${url}/v1/lines?${query}`, { method: 'POST', headers, body })
  await response.text()
  return response.ok
}

test.for(Array.from({ length: STORES }, (_, seed) => seed + 1))(
  `${KILLS} kills during the conversion of store %i lose and double nothing`,
  { timeout: 300_000 },
  async (seed, { newCluster, directory, ports }) => {
    const entry = (await bundled(ROOT))('node')
    const env = { PEER_WAIT_MS: '0', CHECKPOINT_BYTES: '1048576' }
    const both = { count: 1, data: path.join(directory, 'data'), ports, isStarted: false }
    const old = await newCluster({ ...both, entry: `${codeOf('be81193', directory)}/node/main.ts` })
    const [url, random] = [old.url('n1'), streamsOf(seed).faults]
    const get = async (route) => (await fetch(url + route)).text()
    old.start('n1', { LOG_FORMAT_MAX: `${PACKS_LOG_FORMAT - 1}` })
    await old.waitForAll()
    let acknowledged = 0
    while (acknowledged < 100) expect(await ship(url, acknowledged++)).toBe(true)
    await old.stopAll()
    const cluster = await newCluster({ ...both, entry, env })

    for (let kill = 0; kill < KILLS; kill++) {
      await cluster.up()
      await expect
        .poll(() => get('/cluster'), { timeout: 30_000, interval: 10 })
        .toContain(`"log_format":${NEWEST_LOG_FORMAT}`)
      const shipping = (async () => {
        while ((await ship(url, random.below(acknowledged))) && (await ship(url, acknowledged)))
          acknowledged += 1
      })().catch(() => {})
      await sleep(random.below(500))
      await cluster.kill('n1', 'SIGKILL')
      await shipping
    }

    await cluster.up()
    const stats = async () => JSON.parse(await get('/stats?consistency=linearizable'))
    expect(await ship(url, acknowledged++)).toBe(true)
    const due = { unique_processed: acknowledged * LINES, conflicts: 0 }
    expect(await stats()).toMatchObject(due)
    for (let request = 0; request < acknowledged; request++)
      expect(await ship(url, request)).toBe(true)
    expect(await stats()).toMatchObject(due)
    await expect
      .poll(() => get('/metrics'), { timeout: 60_000 })
      .toMatch(/^sekali_pack_pending_blocks 0$/m)
    expect(await get('/metrics')).toMatch(/^sekali_store_damage_total 0$/m)
    const messages = new Set()
    for await (const { payload } of cluster.client().events()) messages.add(payload.body)
    expect(messages.size).toBe(due.unique_processed)
  },
)
