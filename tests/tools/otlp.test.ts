// OpenTelemetry's own SDKs and exporters log to three real nodes through a load balancer, which loses responses, while
// the leader is killed. Each text is logged twice in a row, so a store that deduplicates by content would fail, too.

import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { buffer } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { Sekali } from '../../client/index.ts'
import { DataDir } from '../../cluster/local/data-dir.ts'
import { LOOPBACK, leasePorts } from '../../cluster/local/ports.ts'
import { ClusterProcesses } from '../../cluster/local/processes.ts'
import { program } from './programs.ts'

const { basePort: BASE_PORT } = await leasePorts()
const LINES = 20_000
/** Of about 40 batches, these lose their first response, and the leader is killed while this one is on its way. */
const LOST_BATCHES = [3, 12, 30]
const KILLING_BATCH = 20
const PYTHON_PACKAGES = ['opentelemetry-sdk', 'opentelemetry-exporter-otlp-proto-http']
const PYTHON_VERSION = '1.45.1'

const run = promisify(execFile)
const directory = mkdtempSync(path.join(tmpdir(), 'sekali-otlp-'))
let cluster: ClusterProcesses

beforeAll(() => {
  const dataDir = DataDir.open(path.join(directory, 'data'))
  cluster = new ClusterProcesses({ dataDir, count: 3, basePort: BASE_PORT })
})

afterAll(async () => {
  await cluster.stopAll()
  rmSync(directory, { recursive: true, force: true })
})

/** Sends each request to the next node that runs. */
class Balancer {
  lost = 0
  killed: string | null = null
  readonly #batches = new Set<string>()
  #requests = 0

  async listen(): Promise<string> {
    const server = createServer((incoming, outgoing) => {
      this.#relay(incoming, outgoing).catch(() => outgoing.writeHead(502).end())
    })
    onTestFinished(() => void server.close())
    await once(server.listen(0, LOOPBACK), 'listening')
    return `http://${LOOPBACK}:${(server.address() as AddressInfo).port}/v1/logs`
  }

  async #relay(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    const body = await buffer(incoming)
    const known = this.#batches.size
    this.#batches.add(body.toString('latin1'))
    const batch = this.#batches.size > known ? this.#batches.size : 0
    const leader = batch === KILLING_BATCH ? await cluster.waitForLeader() : null

    const { running } = cluster
    const node = cluster.url(running[this.#requests++ % running.length]!)
    const options = { method: 'POST', headers: incoming.headers, agent: false }
    const upstream = request(node + incoming.url, options)
    upstream.end(body, () => {
      if (leader === null) return
      this.killed = leader
      void cluster.kill(leader)
    })
    const [response] = (await once(upstream, 'response')) as [IncomingMessage]
    const responseBody = await buffer(response)

    if (LOST_BATCHES.includes(batch)) {
      this.lost += 1
      outgoing.destroy()
    } else outgoing.writeHead(response.statusCode!, response.headers).end(responseBody)
  }
}

interface Service {
  readonly command: readonly string[]
  readonly env: Readonly<Record<string, string>>
}

/** A busy CI machine can stall for longer than the 10 s that an exporter gives a batch. */
const patient = (timeout: string) => (process.env.CI ? { OTEL_EXPORTER_OTLP_TIMEOUT: timeout } : {})

const inNode = (encoding: string, env = {}): Service => ({
  command: [
    process.execPath,
    path.join(import.meta.dirname, 'otlp-service.ts'),
    `${LINES}`,
    encoding,
  ],
  env: { ...env, ...patient('25000') },
})

async function inPython(): Promise<Service> {
  const python = program('python3', 'python3-pip')
  const PYTHONPATH = path.join(directory, 'python')
  const packages = PYTHON_PACKAGES.map((name) => `${name}==${PYTHON_VERSION}`)
  await run(python, ['-m', 'pip', 'install', '--quiet', '--target', PYTHONPATH, ...packages])
  return {
    command: [python, path.join(import.meta.dirname, 'otlp-service.py'), `${LINES}`],
    // This SDK reads the timeout in seconds.
    env: { PYTHONPATH, NO_PROXY: LOOPBACK, ...patient('25') },
  }
}

test.each([
  ['node-protobuf', () => inNode('protobuf')],
  ['node-json', () => inNode('json', { OTEL_EXPORTER_OTLP_COMPRESSION: 'gzip' })],
  ['python', inPython],
])('%s: each of 20,000 lines is stored once', async (name, service) => {
  const { command, env } = await service()
  for (const id of cluster.ids) if (cluster.pid(id) === null) cluster.start(id)
  await cluster.waitForAll()
  const sekali = new Sekali({ nodes: cluster.urls })
  onTestFinished(() => sekali.close())
  const duplicates = async () =>
    Math.max(...[...(await cluster.stats()).values()].map((stats) => stats?.duplicate_dropped ?? 0))
  const before = await duplicates()
  const balancer = new Balancer()
  const own = { OTEL_EXPORTER_OTLP_LOGS_ENDPOINT: await balancer.listen(), OTEL_SERVICE_NAME: name }

  await run(command[0]!, command.slice(1), { env: { ...process.env, ...env, ...own } })

  const copies = new Map<unknown, number>()
  for await (const { payload } of sekali.events({
    topic: `logs.${name}`,
    consistency: 'linearizable',
  })) {
    copies.set(payload.body, (copies.get(payload.body) ?? 0) + 1)
  }
  const texts = Array.from({ length: LINES / 2 }, (_, number) => `line ${number}`)
  expect(texts.filter((text) => copies.get(text) !== 2).slice(0, 10)).toEqual([])
  expect(copies.size).toBe(texts.length)
  expect(balancer).toMatchObject({ lost: LOST_BATCHES.length, killed: expect.any(String) })
  await expect.poll(duplicates).toBeGreaterThan(before)
})
