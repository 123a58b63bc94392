// Moves a cluster of one node to three new nodes, by a backup.

import { expect, test } from 'vitest'
import { Sekali } from '../../../../client/sekali.ts'
import { NodeClient } from '../../../../cluster/commands/common/node-client.ts'
import { startCluster, type TestCluster } from '../../../../cluster/testing.ts'
import { compare } from '../../load.ts'
import { backup as backupOf, newFolder } from './tools.ts'

const LOCK = { resource: 'r', client_id: 'c', ttl_ms: 600_000 }
const WORK = { topic: 'a', group: 'g' }

/** They depend on the time and on the node that answers. */
const NOT_STORED = new Set(['oldest_seconds', 'oldest_unfinished_seconds', 'state'])

/** What the node at this place answers about its locks, its queue and its cache. */
async function recordsAt({ nodes }: TestCluster, place: number) {
  const client = new NodeClient(nodes[place]!)
  const paths = ['/locks/state', '/queue/groups?topic=a', '/cache/get?key=k']
  const answers = await Promise.all(paths.map((path) => client.request('GET', path)))
  await client.close()
  const stored = (name: string, value: unknown) => (NOT_STORED.has(name) ? undefined : value)
  return answers.map(({ status, body }) => `${status} ${JSON.stringify(body, stored)}`)
}

const backup = ({ nodes }: TestCluster, folder: string) =>
  backupOf(
    nodes.map((url) => ({ url })),
    folder,
  )

async function publish({ nodes }: TestCluster, topic: string, count: number) {
  const sekali = new Sekali({ nodes })
  const events = Array.from({ length: count }, (_, place) => ({ topic, event_id: `${place}` }))
  const outcomes = await Promise.all(events.map((event) => sekali.publish(event)))
  await sekali.close()
  return new Set(outcomes.map(({ outcome }) => outcome))
}

async function post({ nodes }: TestCluster, path: string, body: object) {
  const client = new NodeClient(nodes[0]!)
  const answer = await client.request('POST', path, JSON.stringify(body))
  await client.close()
  expect(answer).toMatchObject({ status: 200 })
  return answer.body as Record<string, unknown>
}

test('three new nodes go on where one node has ended', async () => {
  const folder = newFolder()
  let token: number
  let records: unknown
  {
    await using old = await startCluster()
    await publish(old, 'a', 200)
    await backup(old, folder)
    await publish(old, 'b', 100)
    token = (await post(old, '/locks/acquire', LOCK)).token as number
    await post(old, '/cache/set', { key: 'k', value: { total: 42 } })
    await post(old, '/queue/consume', { ...WORK, max: 10, visibility_timeout_sec: 600 })
    records = await recordsAt(old, 0)
    await backup(old, folder)
  }

  await using cluster = await startCluster({ nodes: 3, env: { RESTORE_FROM: folder } })

  expect(await recordsAt(cluster, 1)).toEqual(records)
  expect(await publish(cluster, 'a', 200)).toEqual(new Set(['duplicate']))
  expect(await publish(cluster, 'c', 10)).toEqual(new Set(['accepted']))
  expect(await compare(cluster.nodes)).toMatchObject({ code: 0 })
  const other = await post(cluster, '/locks/acquire', { ...LOCK, resource: 's' })
  expect(other.token).toBeGreaterThan(token)
  await expect(backup(cluster, folder)).rejects.toThrow('begin a new folder')
})
