// Real nodes under a low hard limit of open files. Only Linux tells a node its limit.

import { execFileSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { readdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { nodeProgram } from '../../cluster/local/node-program.ts'
import { SHORT_LOG, test } from '../fixture.ts'
import { Wire } from '../node/front/http/wire.ts'
import { nodeOf } from './last-copy.ts'

const onLinux = test.runIf(process.platform === 'linux')
const LIVEZ = '/livez'
const STREAM = '/subscribe?topic=quiet'

function entryWithLimit(directory, limit) {
  const entry = path.join(directory, 'limited.mjs')
  const shell = JSON.stringify(['sh', '-c', `ulimit -n ${limit} && exec "$0" "$@"`])
  const node = `process.execPath, ...process.execArgv, ${JSON.stringify(nodeProgram())}`
  writeFileSync(entry, `process.execve('/bin/sh', [...${shell}, ${node}], process.env)`)
  return entry
}

/** Opens a connection for each request, and leaves it open. A refused one has received nothing. */
async function ask(port, route, count, addresses = 1) {
  const wires = []
  for (let number = 0; number < count; number++) {
    const wire = new Wire(Number(port), `127.0.0.${2 + (number % addresses)}`)
    wire.send(`GET ${route} HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n`)
    await wire.until('\r\n\r\n').catch(() => {})
    wires.push(wire)
  }
  return wires
}
const served = (wires) => wires.filter(({ received }) => received.startsWith('HTTP/1.1 200'))

onLinux(
  'with all ports full, a node still writes its files, answers probes and takes a peer',
  async ({ newCluster, directory, ports }) => {
    const [OPS_PORT, HOOKS_PORT] = [`${await ports.spare()}`, `${await ports.spare()}`]
    const HOOKS_FILE = path.join(directory, 'hooks.json')
    writeFileSync(HOOKS_FILE, '{"hooks":[]}', { mode: 0o600 })
    const cluster = await newCluster({
      ...{ ports, entry: entryWithLimit(directory, 700) },
      env: { ...SHORT_LOG, ELECTION_TIMEOUT_MS: '1200' },
      envOf: (id) => (id === 'n1' ? { OPS_PORT, HOOKS_PORT, HOOKS_FILE } : {}),
    })
    const [full, other] = ['n1', 'n2'].map((id) => nodeOf(cluster, id))
    const { port } = new URL(full.url)
    expect(full.output()).toMatch(/"openFilesMax":700.*LimitNOFILE.*too low for CONNECTIONS_MAX/)

    const hooks = await ask(HOOKS_PORT, '/', 400, 8)
    const clients = await ask(port, LIVEZ, 400, 8)
    const probes = await ask(OPS_PORT, LIVEZ, 60, 8)

    expect(hooks.at(-1).received).toBe('')
    expect(served(clients).length).toBeGreaterThan(30)
    expect(clients.at(-1).received).toBe('')
    expect(served(probes)).toHaveLength(60)
    await expect.poll(full.output).toMatch(/"openFilesMax":700.*a connection was refused/)
    // From here on, nothing commits without the full node, and n2 has to dial it again.
    await cluster.stop('n3')
    await cluster.stop('n2')
    cluster.start('n2')
    await other.untilOk('/readyz')
    await other.compactLog()
    const isReady = async () => (await fetch(`http://127.0.0.1:${OPS_PORT}/readyz`)).ok
    await expect.poll(isReady).toBe(true)
    expect(readdirSync(`/proc/${cluster.pid('n1')}/fd`).length).toBeLessThan(700 - 160)

    for (const wire of [...hooks, ...clients]) wire.hangUp()
    await full.untilOk('/readyz')
  },
)

onLinux('streams leave room for publishers', async ({ newCluster, directory }) => {
  const cluster = await newCluster({ count: 1, entry: entryWithLimit(directory, 256) })
  const node = nodeOf(cluster, 'n1')
  await node.untilOk('/readyz')

  const refused = (await ask(new URL(node.url).port, STREAM, 300)).at(-1)

  await refused.until('"limit":{"name":"openFilesMax","value":256}')
  expect(refused.received).toMatch(/^HTTP\/1.1 429.*LimitNOFILE/s)
  await node.post('/publish', { topic: 'orders', event_id: 'o-1' })
})

onLinux('settings that fit a limit of 1,024 hold in full', async ({ newCluster, directory }) => {
  const env = { CONNECTIONS_MAX: '600', SUBSCRIBERS_MAX: '500' }
  const cluster = await newCluster({ count: 1, env, entry: entryWithLimit(directory, 1_024) })
  const node = nodeOf(cluster, 'n1')
  const { port } = new URL(node.url)
  await node.untilOk('/readyz')

  // The fixture has a few connections of its own.
  expect(served(await ask(port, LIVEZ, 90, 2))).toHaveLength(90)
  expect(served(await ask(port, STREAM, 500, 2))).toHaveLength(500)
})

onLinux('a node that runs out all the same names the limit', async ({ newCluster }) => {
  const cluster = await newCluster({ count: 1, env: SHORT_LOG })
  const node = nodeOf(cluster, 'n1')
  await node.untilOk('/readyz')
  // The node could accept no further connection.
  const [large, small] = await ask(new URL(node.url).port, LIVEZ, 2)
  const publish = (wire, bytes) => {
    const payload = { text: 'x'.repeat(bytes) }
    const body = JSON.stringify({ topic: 'a', event_id: randomUUID(), payload })
    const headers = `host: 127.0.0.1\r\ncontent-type: application/json\r\ncontent-length: ${body.length}`
    wire.send(`POST /publish HTTP/1.1\r\n${headers}\r\n\r\n${body}`)
  }
  execFileSync('prlimit', [`--pid=${cluster.pid('n1')}`, '--nofile=3'])

  // A large body needs a new thread, and many small ones a new file of the log.
  publish(large, 300_000)
  await expect.poll(node.output).toMatch(/LimitNOFILE.*no file descriptor is left/)
  for (let number = 0; number < 200; number++) publish(small, 20_000)

  await expect.poll(() => cluster.pid('n1')).toBeNull()
  expect(node.output()).toMatch(/^sekali: .*Raise the hard limit of open files/m)
  expect(node.output()).not.toMatch(/DATA_DIR must be|because of a bug/)
})
