// For tests of real nodes whose logs are compacted, so that a store can be the last copy of its events.

import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { backup, newFolder } from '../cluster/commands/backup/tools.ts'
import { until } from '../cluster/follow-world.ts'
import type { Cluster } from '../fixture.ts'
import { restored } from '../node/data-dir/restore/tools.ts'

export function nodeOf(cluster: Cluster, id: string) {
  const url = cluster.url(id)
  const folder = cluster.dataDir.nodeDir(id)
  const get = (route) => fetch(url + route).catch(() => null)
  const node = {
    id,
    url,
    folder,
    get,
    state: path.join(folder, 'state'),
    json: async (route) => (await get(route))?.json(),
    untilOk: (route) => until(`${id} serves ${route}`, async () => (await get(route))?.ok === true),
    output: () => readFileSync(cluster.dataDir.logPath(id), 'utf8'),
    async post(route, body) {
      const init = { method: 'POST', headers: { 'content-type': 'application/json' } }
      const response = await fetch(url + route, { ...init, body: JSON.stringify(body) })
      expect(response.status).toBe(200)
      return response.json()
    },
    async metric(name) {
      const text = (await (await get('/metrics'))?.text()) ?? ''
      return Number(new RegExp(`^sekali_${name} (\\S+)$`, 'm').exec(text)?.[1])
    },
    /** Publishes until the log has none of its present entries. */
    async compactLog() {
      const last = await node.metric('raft_last_index')
      const payload = { text: 'x'.repeat(300_000) }
      await until('the log is compacted', async () => {
        await node.post('/publish', { topic: 'filler', event_id: randomUUID(), payload })
        return (await node.metric('raft_first_index')) > last + 10
      })
    },
    /** A node in this process that has restored a local backup, and has passed a round of the scrubber. */
    async savedAndRestored() {
      const saved = newFolder()
      await backup({ url }, saved, { consistency: 'local' })
      const copy = await restored(saved)
      while (!(await copy.machine.maintenance.scrub()));
      return copy
    },
  }
  return node
}
