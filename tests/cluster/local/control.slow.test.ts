// Which nodes `sekali kill` and `sekali restart` can reach, and which programs may ask for this.
// Small programs take the place of the nodes.

import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { Control } from '../../../cluster/local/control.ts'
import { DataDir } from '../../../cluster/local/data-dir.ts'
import { leasePorts } from '../../../cluster/local/ports.ts'
import { ClusterProcesses } from '../../../cluster/local/processes.ts'

const STUB = path.join(import.meta.dirname, 'stub-node.mjs')
const { basePort: BASE_PORT } = await leasePorts()
const NEVER = 3_600

let directory: string
let cluster: ClusterProcesses
let control: Control

beforeEach(async () => {
  directory = mkdtempSync(path.join(tmpdir(), 'sekali-control-'))
  const dataDir = DataDir.open(path.join(directory, 'data'))
  cluster = new ClusterProcesses({ dataDir, count: 3, basePort: BASE_PORT, entry: STUB })
  control = await Control.open([cluster])
  cluster.startAll()
  await cluster.waitForLeader()
})

afterEach(async () => {
  control.close()
  await cluster.stopAll()
  rmSync(directory, { recursive: true, force: true })
})

async function order(url: string, headers: Record<string, string> = {}) {
  const answer = await fetch(`${control.url}${url}`, { method: 'POST', headers })
  return { status: answer.status, headers: answer.headers, body: await answer.json() }
}

test('a killed node stays away as long as it is told, and is started again', async () => {
  const restarted = once(cluster, 'started')

  const killed = await order('/nodes/n2/kill?for=0.01')

  expect(killed).toMatchObject({ status: 200, body: { node: 'n2', for: 0.01 } })
  expect((await restarted)[0]).toBe('n2')
})

test('`leader` is the node that leads', async () => {
  expect(await order(`/nodes/leader/kill?for=${NEVER}`)).toMatchObject({ body: { node: 'n1' } })

  expect(cluster.running).toEqual(['n2', 'n3'])
})

test('nodes of two shards with the same name share a machine: they are killed and restarted together', async () => {
  const dataDir = cluster.dataDir.ofShard(1)
  const other = new ClusterProcesses({ dataDir, count: 3, basePort: BASE_PORT + 10, entry: STUB })
  onTestFinished(() => other.stopAll())
  other.startAll()
  control.close()
  control = await Control.open([cluster, other])

  await order(`/nodes/n2/kill?for=${NEVER}`)
  expect([cluster.running, other.running]).toEqual([
    ['n1', 'n3'],
    ['n1', 'n3'],
  ])
  await order('/nodes/n2/restart')

  expect([cluster.running.length, other.running.length]).toEqual([3, 3])
})

test('restart loads the present program, and a kill does not', async () => {
  const reloads = vi.spyOn(cluster, 'reloadProgram')

  await order(`/nodes/n2/kill?for=${NEVER}`)
  expect(reloads).not.toHaveBeenCalled()
  await order('/nodes/n2/restart')

  expect(reloads).toHaveBeenCalledOnce()
})

test('restart starts a killed node at once, and one that runs anew', async () => {
  await order(`/nodes/n2/kill?for=${NEVER}`)
  const before = cluster.pid('n3')

  await order('/nodes/n2/restart')
  await order('/nodes/n3/restart')

  expect(cluster.running).toEqual(['n1', 'n2', 'n3'])
  expect(cluster.pid('n3')).not.toBe(before)
})

test.each([
  ['/nodes/n4/kill', 404, 'there is no node n4'],
  ['/nodes/n1/kill?for=long', 400, 'for must be 0 to 3600 seconds'],
])('%s is refused, and nothing happens', async (url, status, error) => {
  expect(await order(url)).toMatchObject({ status, body: { error } })

  expect(cluster.running).toEqual(['n1', 'n2', 'n3'])
})

test('a node that is away cannot be killed', async () => {
  await order(`/nodes/n2/kill?for=${NEVER}`)

  expect(await order('/nodes/n2/kill')).toMatchObject({ status: 409 })
})

test('of all pages in a browser, only those of the nodes may use it', async () => {
  const own = `http://localhost:${BASE_PORT + 1}`

  const refused = await order('/nodes/n1/kill', { origin: 'http://evil.example' })
  const allowed = await order('/nodes/n1/restart', { origin: own })

  expect(refused.status).toBe(403)
  expect(refused.headers.get('access-control-allow-origin')).toBeNull()
  expect(allowed.status).toBe(200)
  expect(allowed.headers.get('access-control-allow-origin')).toBe(own)
})

test('restart with `wait` fails if the node does not become ready', async () => {
  cluster.once('started', () => void cluster.kill('n2', 'SIGKILL'))

  expect(await order('/nodes/n2/restart?wait')).toMatchObject({
    status: 500,
    body: { error: expect.stringContaining('n2 was started, but is not ready: it has ended') },
  })
})
